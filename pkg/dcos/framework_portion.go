package dcos

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/resource"
)

// Limits of portions.
const (
	// MaxPortions is the number of portions of one task, executor or operation.
	MaxPortions = 256
	// MaxReserverBytes bounds the principal and the labels of a Reserver together.
	MaxReserverBytes = 4096
)

// Reserver is one level of a reservation. Resources with equal levels are one reservation.
type Reserver struct {
	Role      RoleID            `cbor:"1,keyasint"`
	Principal string            `cbor:"2,keyasint,omitempty"`
	Labels    map[string]string `cbor:"3,keyasint,omitempty"`
}

// Equal reports whether both are the same level.
func (r Reserver) Equal(o Reserver) bool {
	return r.Role == o.Role && r.Principal == o.Principal && maps.Equal(r.Labels, o.Labels)
}

// Stack holds the levels of a reservation, lowest first. Each refines the one before it for
// a role below. Unreserved resources have none.
type Stack []Reserver

// Equal reports whether both stacks name the same reservation.
func (s Stack) Equal(o Stack) bool { return slices.EqualFunc(s, o, Reserver.Equal) }

// Role returns the role for which the resources are reserved, or DefaultRole.
func (s Stack) Role() RoleID {
	if len(s) == 0 {
		return DefaultRole
	}
	return s[len(s)-1].Role
}

// Stack returns the levels of the reservation.
func (r *Reservation) Stack() Stack {
	return append(slices.Clip(r.Below), Reserver{r.Role, r.Principal, r.Labels})
}

// DynamicPrefix begins the ids of the reservations that Mesos' operations make.
const DynamicPrefix ReservationID = "dynamic-"

// Dynamic reports whether an operation of a framework or an operator has made the reservation.
func (r *Reservation) Dynamic() bool { return strings.HasPrefix(string(r.ID), string(DynamicPrefix)) }

// Is reports whether the reservation is the one that a stack names. That of an app never is.
func (r *Reservation) Is(s Stack) bool {
	top := len(s) - 1
	return r.App == "" && top >= 0 && s[top].Equal(Reserver{r.Role, r.Principal, r.Labels}) && r.Below.Equal(s[:top])
}

// Portion is a part of a node's resources as frameworks name it: unreserved, of one
// reservation, or one volume.
type Portion struct {
	Stack Stack `cbor:"1,keyasint,omitempty"`
	// Resources of a volume are only Disk, its size.
	Resources resource.Set   `cbor:"2,keyasint"`
	Volume    *PortionVolume `cbor:"3,keyasint,omitempty"`
	// Revocable resources are CPUs and memory that other tasks leave idle. A task that has them
	// is best-effort.
	Revocable bool `cbor:"255,keyasint,omitempty" since:"4"`
}

// PortionVolume makes a Portion a persistent volume.
type PortionVolume struct {
	// Name is Mesos' persistence id. It is unique for a role on a node.
	Name      string `cbor:"1,keyasint"`
	Principal string `cbor:"2,keyasint,omitempty"`
	Path      string `cbor:"3,keyasint,omitempty"` // its mount point
	ReadOnly  bool   `cbor:"4,keyasint,omitempty"`
	// Shared volumes may be used by several tasks at once.
	Shared bool `cbor:"5,keyasint,omitempty"`
}

// SumPortions returns what portions hold together, without their volumes.
func SumPortions(portions []Portion) (sum resource.Set) {
	for i := range portions {
		if p := &portions[i]; p.Volume == nil {
			sum = sum.Plus(p.Resources)
		}
	}
	return sum
}

// Revocable reports whether any of the portions is revocable.
func Revocable(portions []Portion) bool {
	return slices.ContainsFunc(portions, func(p Portion) bool { return p.Revocable })
}

// CheckRevocable returns ErrInvalid if the portions of one container mix revocable resources with
// guaranteed CPUs or memory, or with reservations.
func CheckRevocable(portions []Portion) error {
	if !Revocable(portions) {
		return nil
	}
	for i := range portions {
		switch p := &portions[i]; {
		case len(p.Stack) > 0:
			return fmt.Errorf("%w: a task with revocable resources cannot use reservations or persistent volumes", ErrInvalid)
		case !p.Revocable && SizeOf(p.Resources) != Size{}:
			return fmt.Errorf("%w: the cpus and mem of an executor and its tasks must all be revocable, or none", ErrInvalid)
		}
	}
	return nil
}

// CheckPortions returns ErrInvalid if no node can have the portions.
func CheckPortions(portions []Portion) error {
	if len(portions) > MaxPortions {
		return fmt.Errorf("%w: resources in %d reservations and volumes, expected at most %d", ErrInvalid, len(portions), MaxPortions)
	}
	var ports resource.Ranges
	for i := range portions {
		p := &portions[i]
		if err := p.check(); err != nil {
			return err
		}
		if ports.Overlaps(p.Resources.Ports) {
			return fmt.Errorf("%w: a port of %s is named twice", ErrInvalid, p.Resources.Ports)
		}
		ports = ports.Union(p.Resources.Ports)
	}
	return nil
}

func (p *Portion) check() error {
	if err := CheckSet(p.Resources); err != nil {
		return err
	}
	if p.Revocable && (len(p.Stack) > 0 || p.Volume != nil || !p.Resources.Equal(SizeOf(p.Resources).Set())) {
		return fmt.Errorf("%w: only unreserved cpus and mem can be revocable", ErrInvalid)
	}
	if err := p.Stack.check(); err != nil || p.Volume == nil {
		return err
	}
	v := p.Volume
	switch err := CheckMesosID("volume", v.Name); {
	case err != nil:
		return err
	case len(p.Stack) == 0:
		return fmt.Errorf("%w: volume %s: its disk is not reserved: reserve it first", ErrInvalid, v.Name)
	case p.Resources.Disk <= 0 || !p.Resources.Equal(resource.Set{Disk: p.Resources.Disk}):
		return fmt.Errorf("%w: volume %s: expected some disk and nothing else", ErrInvalid, v.Name)
	case max(len(v.Principal), len(v.Path)) > MaxName:
		return fmt.Errorf("%w: volume %s: a principal or path of over %d bytes", ErrInvalid, v.Name, MaxName)
	}
	return nil
}

func (s Stack) check() error {
	for i, r := range s {
		size := len(r.Principal)
		for key, value := range r.Labels {
			size += len(key) + len(value) + 1
		}
		switch _, err := ParseRoleID(string(r.Role)); {
		case err != nil:
			return err
		case r.Role == DefaultRole:
			return fmt.Errorf("%w: nothing can be reserved for role %s", ErrInvalid, r.Role)
		case i > 0 && (s[i-1].Role == r.Role || !s[i-1].Role.Covers(r.Role)):
			return fmt.Errorf("%w: a reservation for role %s can be refined only for a role below it, not for %s", ErrInvalid, s[i-1].Role, r.Role)
		case size > MaxReserverBytes:
			return fmt.Errorf("%w: a reservation with %d bytes of principal and labels, expected at most %d", ErrInvalid, size, MaxReserverBytes)
		}
	}
	return nil
}

// Draw is the part of a task's Need that comes from one reservation.
type Draw struct {
	Reservation ReservationID `cbor:"1,keyasint"`
	Resources   resource.Set  `cbor:"2,keyasint"` // without ports
}
