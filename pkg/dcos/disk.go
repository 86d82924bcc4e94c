package dcos

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/resource"
)

// MaxDisks is the most further disks that a node may have.
const MaxDisks = 128

// Disk is a file system for persistent volumes that a node has besides its data disk.
// It is no part of the node's Total.
type Disk struct {
	Path string `cbor:"1,keyasint"` // where it is mounted
	// Whole means that one volume gets all of it. Otherwise volumes share it.
	Whole   bool            `cbor:"2,keyasint,omitempty"`
	Profile string          `cbor:"3,keyasint,omitempty"`
	Size    resource.Scalar `cbor:"4,keyasint,omitempty"` // MiB; 0 if it is not mounted
}

// DiskChoice says on which further disks a new volume may lie.
type DiskChoice struct {
	Whole   bool            `cbor:"1,keyasint,omitempty"`
	Profile string          `cbor:"2,keyasint,omitempty"` // "" means any
	MaxSize resource.Scalar `cbor:"3,keyasint,omitempty"` // of a whole disk, in MiB; 0 means any
	// Constraints are LIKE and UNLIKE on the disk's path.
	Constraints []Constraint `cbor:"4,keyasint,omitempty"`
}

// DiskType returns Marathon's word for a whole or a shared disk.
func DiskType(whole bool) string {
	if whole {
		return "mount"
	}
	return "path"
}

// ChoosesDisks reports whether a volume of the app asks for a further disk.
func (a *App) ChoosesDisks() bool {
	return slices.ContainsFunc(a.VolumeMounts(), func(v VolumeMount) bool { return v.Persistent != nil && v.Persistent.Disk != nil })
}

// AllocatedSize returns what a volume of a size takes of its reservation, and so of the data disk.
// One on a further disk takes 1 MiB for the agent's records, so no reservation is ever empty.
func AllocatedSize(size resource.Scalar, further bool) resource.Scalar {
	if further {
		return resource.Whole(1)
	}
	return size
}

// Allocated returns the volume's AllocatedSize.
func (v *Volume) Allocated() resource.Scalar { return AllocatedSize(v.Size, v.Disk != "") }

// Capacity returns how many MiB the volume may hold.
func (v *Volume) Capacity() resource.Scalar { return cmp.Or(v.Whole, v.Size) }
