package dcos

// VIPZone is the domain of the names of virtual IPs.
const VIPZone = "l4lb.thisdcos.directory"

// VirtualIP is an address that leads to the ready instances of all apps whose ports name it.
type VirtualIP struct {
	// Name is NAME.FRAMEWORK, or the address itself if a label gives one.
	Name string `cbor:"1,keyasint"`
	Addr string `cbor:"2,keyasint"`
	// Freed is when the last app ceased to name it, or 0. The row then only keeps the
	// address from other names for a while.
	Freed Time `cbor:"3,keyasint,omitempty"`
}

// Literal reports whether a label gives the address itself, so that nobody looks it up.
func (v *VirtualIP) Literal() bool { return v.Name == v.Addr }
