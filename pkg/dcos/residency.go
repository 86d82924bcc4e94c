package dcos

// Residency decides what happens to an instance with persistent volumes when
// its node is lost.
type Residency struct {
	// Relaunch starts the instance on another node after TimeoutSeconds, with
	// empty volumes; the old volumes are kept. Otherwise it waits for its node.
	Relaunch       bool  `cbor:"1,keyasint,omitempty"`
	TimeoutSeconds int64 `cbor:"2,keyasint,omitempty"`
	// Restore goes with Relaunch. The new volumes are filled from the instance's last backup, and
	// without one it waits.
	Restore bool `cbor:"760,keyasint,omitempty" json:",omitempty" since:"5"`
}
