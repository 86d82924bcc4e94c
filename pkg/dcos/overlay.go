package dcos

// Block is a range of overlay addresses, from which one node gives addresses to the tasks
// of one network.
type Block struct {
	Subnet  string `cbor:"1,keyasint"` // in CIDR form
	Node    NodeID `cbor:"2,keyasint"`
	Network string `cbor:"3,keyasint"`
}
