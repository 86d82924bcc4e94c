package state

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// FreeDisks returns a node's further disks, each with the size that no volume has taken.
func (v View) FreeDisks(n *dcos.Node) []dcos.Disk {
	if len(n.Disks) == 0 {
		return nil
	}
	free := slices.Clone(n.Disks)
	for r := range v.ReservationsOn(n.ID) {
		for vol := range v.VolumesOf(r.ID) {
			switch d := diskAt(free, vol.Disk); {
			case d == nil:
			case d.Whole || vol.Whole > 0: // its type may have been changed since
				d.Size = 0
			default:
				d.Size = max(0, d.Size-vol.Size)
			}
		}
	}
	return free
}

func diskAt(disks []dcos.Disk, path string) *dcos.Disk {
	if i := slices.IndexFunc(disks, func(d dcos.Disk) bool { return d.Path == path }); i >= 0 {
		return &disks[i]
	}
	return nil
}

// diskWithRoom returns what is free of a further disk, or an error if that is less than size.
func (t *tables) diskWithRoom(on dcos.NodeID, path string, size resource.Scalar) (*dcos.Disk, error) {
	n, ok := View{t}.Node(on)
	if !ok {
		return nil, fmt.Errorf("%w: node %s", dcos.ErrNotFound, on)
	}
	d := diskAt(View{t}.FreeDisks(n), path)
	switch {
	case d == nil:
		return nil, fmt.Errorf("%w: %s does not offer the disk %s", dcos.ErrExhausted, n.Hostname, path)
	case d.Size < size:
		return nil, fmt.Errorf("%w: the disk %s of %s has %s MiB free, and %s are needed", dcos.ErrExhausted, path, n.Hostname, d.Size, size)
	}
	return d, nil
}

// takeDisk checks that a new volume fits on its further disk, if it names one, and sets Whole.
func (t *tables) takeDisk(on dcos.NodeID, v *dcos.Volume) error {
	if v.Whole = 0; v.Disk == "" {
		return nil
	}
	d, err := t.diskWithRoom(on, v.Disk, v.Size)
	if err == nil && d.Whole {
		v.Whole = d.Size
	}
	return err
}

// checkDiskGrowth returns an error if further disks lack the room for new sizes of the volumes
// in a reservation, which are given by their path.
func (t *tables) checkDiskGrowth(r *dcos.Reservation, sizes map[string]resource.Scalar) error {
	more := make(map[string]resource.Scalar)
	for vol := range (View{t}).VolumesOf(r.ID) {
		size := sizes[vol.Path]
		if vol.Disk == "" || size <= vol.Capacity() {
			continue
		}
		if vol.Whole > 0 {
			return fmt.Errorf("%w: the volume %s of %s has the whole disk %s of %s MiB, and cannot grow to %s", dcos.ErrExhausted, vol.Path, r.App, vol.Disk, vol.Whole, size)
		}
		more[vol.Disk] += size - vol.Size
		if _, err := t.diskWithRoom(r.Node, vol.Disk, more[vol.Disk]); err != nil {
			return err
		}
	}
	return nil
}
