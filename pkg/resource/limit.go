package resource

// Limit limits the amount of each kind of resource. A kind that is nil is unlimited,
// and ports always are, because they belong to nodes.
type Limit struct {
	CPUs *Scalar `cbor:"1,keyasint,omitempty"`
	Mem  *Scalar `cbor:"2,keyasint,omitempty"`
	Disk *Scalar `cbor:"3,keyasint,omitempty"`
	GPUs *int64  `cbor:"4,keyasint,omitempty"`
}

// IsZero reports whether nothing is limited.
func (l Limit) IsZero() bool { return l.CPUs == nil && l.Mem == nil && l.Disk == nil && l.GPUs == nil }

// Exceeded returns the first kind of which s has more than the limit, if there is
// one.
func (l Limit) Exceeded(s Set) (kind Kind, ok bool) {
	switch {
	case l.CPUs != nil && s.CPUs > *l.CPUs:
		return CPUs, true
	case l.Mem != nil && s.Mem > *l.Mem:
		return Mem, true
	case l.Disk != nil && s.Disk > *l.Disk:
		return Disk, true
	case l.GPUs != nil && s.AllGPUs() > Whole(*l.GPUs):
		return GPUs, true
	}
	return "", false
}

// Amounts returns the set without its ports, which cannot be added up over nodes.
func (s Set) Amounts() Set {
	s.Ports = nil
	return s
}
