package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Disks chooses further disks for the new volumes of one instance.
type Disks struct {
	// Free returns the disks of a node with their free sizes. If it is nil, they count as empty.
	Free  func(*dcos.Node) []dcos.Disk
	wants []diskWant // the largest first
}

type diskWant struct {
	dcos.PersistentVolume
	name  string
	rules *Rules // nil if they are invalid
}

// DisksFor returns nil if none of the volumes asks for a further disk.
func DisksFor(volumes []dcos.VolumeMount) *Disks {
	var wants []diskWant
	for _, v := range volumes {
		if p := v.Persistent; p != nil && p.Disk != nil {
			rules, _ := Compile(p.Disk.Constraints) // no disk suits invalid ones
			wants = append(wants, diskWant{*p, v.ContainerPath, rules})
		}
	}
	if wants == nil {
		return nil
	}
	slices.SortStableFunc(wants, func(a, b diskWant) int { return cmp.Compare(b.Size, a.Size) })
	return &Disks{wants: wants}
}

// Within sets Free, unless d is nil, and returns d.
func (d *Disks) Within(free func(*dcos.Node) []dcos.Disk) *Disks {
	if d != nil {
		d.Free = free
	}
	return d
}

func (w *diskWant) suits(d dcos.Disk) bool {
	c := w.Disk
	return d.Whole == c.Whole && d.Size >= w.Size && (c.MaxSize == 0 || d.Size <= c.MaxSize) && (c.Profile == "" || c.Profile == d.Profile) &&
		w.rules != nil && !slices.ContainsFunc(w.rules.fixed, func(r rule) bool { return !r.allows(d.Path, true) })
}

// maxDiskTries bounds the search on one node, which is exponential at worst.
const maxDiskTries = 512

// On returns the disks of a node for the volumes, by their names, and whether all have found
// one. Each gets the smallest that leaves room for the others. d may be nil.
func (d *Disks) On(n *dcos.Node) (map[string]string, bool) {
	if d == nil || len(n.Disks) == 0 {
		return nil, d == nil
	}
	free := slices.Clone(n.Disks)
	if d.Free != nil {
		free = d.Free(n)
	}
	slices.SortStableFunc(free, func(a, b dcos.Disk) int { return cmp.Compare(a.Size, b.Size) })
	chosen, tries := make(map[string]string), 0
	var fit func(wants []diskWant) bool
	fit = func(wants []diskWant) bool {
		if len(wants) == 0 {
			return true
		}
		for i, disk := range free {
			if tries == maxDiskTries || !wants[0].suits(disk) {
				continue
			}
			tries++
			if free[i].Size -= wants[0].Size; disk.Whole {
				free[i].Size = 0
			}
			if chosen[wants[0].name] = disk.Path; fit(wants[1:]) {
				return true
			}
			free[i] = disk
		}
		return false
	}
	return chosen, fit(d.wants)
}

func (d *Disks) fit(n *dcos.Node) bool {
	_, ok := d.On(n)
	return ok
}

// String says what is asked for.
func (d *Disks) String() string {
	var all []string
	for _, w := range d.wants {
		text := fmt.Sprintf("%s MiB on a %s disk", w.Size, dcos.DiskType(w.Disk.Whole))
		if w.Disk.MaxSize > 0 {
			text += fmt.Sprintf(" of at most %s MiB", w.Disk.MaxSize)
		}
		if w.Disk.Profile != "" {
			text += " with the profile " + w.Disk.Profile
		}
		for _, c := range w.Disk.Constraints {
			text += " " + constraintText(c)
		}
		all = append(all, text)
	}
	return strings.Join(all, " and ")
}

// Mounts are the volumes of a task that exist without it: network volumes, and shared ones.
type Mounts struct {
	Volumes []dcos.VolumeMount
	// InUse says why no node can have them now, or is "".
	InUse string
	// Keeper is the app whose volumes it shares, or "". At is their node, or nil.
	Keeper dcos.AppID
	At     *dcos.Node
}

func (m *Mounts) none() bool { return m.Volumes == nil && m.Keeper == "" }

func (m *Mounts) fit(n *dcos.Node) bool {
	return m.InUse == "" && n.CannotMount(m.Volumes) == nil && (m.At == nil || m.At.ID == n.ID)
}

// Obstacle says why a node cannot have them, or returns "".
func (m *Mounts) Obstacle(n *dcos.Node) string {
	if m.At != nil && m.At.ID != n.ID && m.InUse == "" {
		return "the volumes that it shares with " + string(m.Keeper) + " are on " + m.At.Hostname
	}
	if lacked := n.CannotMount(m.Volumes); lacked != nil && m.InUse == "" {
		return "has no driver for the network volume " + lacked.ID()
	}
	return m.InUse
}
