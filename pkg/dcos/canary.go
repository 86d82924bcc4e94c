package dcos

// Trial is the part of a deployment in which canaries of the new version run beside the
// old one.
type Trial struct {
	// Share is the canaries' share of the requests through edges, in percent.
	Share uint8 `cbor:"1,keyasint"`
}
