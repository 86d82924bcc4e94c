package resource

import (
	"fmt"
	"slices"
	"strings"
)

// Set holds an amount of each kind of resource. Methods do not change the receiver.
type Set struct {
	CPUs  Scalar `cbor:"1,keyasint,omitempty"` // cores
	Mem   Scalar `cbor:"2,keyasint,omitempty"` // MiB
	Disk  Scalar `cbor:"3,keyasint,omitempty"` // MiB
	GPUs  int64  `cbor:"4,keyasint,omitempty"` // whole devices
	Ports Ranges `cbor:"5,keyasint,omitempty"` // host ports
	// Shares are parts of further GPUs, ordered by Share.GPU.
	Shares []Share `cbor:"800,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Kind is the name of a kind of resource in Mesos.
type Kind string

// The kinds of resource, in the order in which a shortage is reported.
const (
	CPUs  Kind = "cpus"
	Mem   Kind = "mem"
	Disk  Kind = "disk"
	GPUs  Kind = "gpus"
	Ports Kind = "ports"
)

// Lacking returns the first kind of which free has less than s, if there is one.
func (s Set) Lacking(free Set) (kind Kind, ok bool) {
	switch {
	case s.CPUs > free.CPUs:
		return CPUs, true
	case s.Mem > free.Mem:
		return Mem, true
	case s.Disk > free.Disk:
		return Disk, true
	case s.GPUs > free.GPUs, len(s.Shares) > 0 && s.sharesBeyond(free) != nil:
		return GPUs, true
	case !free.Ports.Contains(s.Ports):
		return Ports, true
	}
	return "", false
}

// FitsIn reports whether free has at least s.
func (s Set) FitsIn(free Set) bool {
	_, lacks := s.Lacking(free)
	return !lacks
}

// Plus returns the sum of both sets. Ports in both count once; use Ports.Overlaps to
// detect them.
func (s Set) Plus(o Set) Set {
	sum := Set{s.CPUs + o.CPUs, s.Mem + o.Mem, s.Disk + o.Disk, s.GPUs + o.GPUs, s.Ports.Union(o.Ports), s.Shares}
	for _, h := range o.Shares {
		sum.addShare(h)
	}
	return sum
}

// Minus returns s without o. Amounts may be negative: a node that has become smaller
// than what its tasks use has negative free resources until some of them end.
func (s Set) Minus(o Set) Set {
	rest := Set{s.CPUs - o.CPUs, s.Mem - o.Mem, s.Disk - o.Disk, s.GPUs - o.GPUs, s.Ports.Minus(o.Ports), s.Shares}
	for _, h := range o.Shares {
		rest.takeShare(h)
	}
	return rest
}

// Excess returns by how much the amounts of s exceed those of o. A share for which o has no
// room counts in full.
func (s Set) Excess(o Set) Set {
	more := Set{CPUs: max(0, s.CPUs-o.CPUs), Mem: max(0, s.Mem-o.Mem), Disk: max(0, s.Disk-o.Disk), GPUs: max(0, s.GPUs-o.GPUs)}
	if len(s.Shares) > 0 {
		more.Shares = s.sharesBeyond(o)
	}
	return more
}

// IsZero reports whether the set is empty.
func (s Set) IsZero() bool {
	return s.CPUs == 0 && s.Mem == 0 && s.Disk == 0 && s.GPUs == 0 && len(s.Ports) == 0 && len(s.Shares) == 0
}

// Equal reports whether both sets are equal.
func (s Set) Equal(o Set) bool {
	if len(s.Ports) != len(o.Ports) {
		return false
	}
	for i, r := range s.Ports {
		if o.Ports[i] != r {
			return false
		}
	}
	return s.CPUs == o.CPUs && s.Mem == o.Mem && s.Disk == o.Disk && s.GPUs == o.GPUs && slices.Equal(s.Shares, o.Shares)
}

// String formats the set as Mesos does: "cpus:1; mem:128; ports:[80-80]".
func (s Set) String() string {
	var parts []string
	add := func(k Kind, v string) { parts = append(parts, fmt.Sprintf("%s:%s", k, v)) }
	if s.CPUs != 0 {
		add(CPUs, s.CPUs.String())
	}
	if s.Mem != 0 {
		add(Mem, s.Mem.String())
	}
	if s.Disk != 0 {
		add(Disk, s.Disk.String())
	}
	if s.GPUs != 0 || len(s.Shares) > 0 {
		add(GPUs, s.gpuText())
	}
	if len(s.Ports) != 0 {
		add(Ports, s.Ports.String())
	}
	return strings.Join(parts, "; ")
}
