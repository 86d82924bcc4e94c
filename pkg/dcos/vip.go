package dcos

// VirtualIP is an address that leads to the ready instances of all apps whose ports name it.
type VirtualIP struct {
	// Name is NAME.FRAMEWORK, or the address itself if a label gives one.
	Name string `cbor:"1,keyasint"`
	Addr string `cbor:"2,keyasint"`
}

// Literal reports whether a label gives the address itself, so that nobody looks it up.
func (v *VirtualIP) Literal() bool { return v.Name == v.Addr }
