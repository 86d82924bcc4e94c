// Package relocate decides where the volumes of an instance move, and takes each move through its
// phases by what the two agents report.
//
// It remembers nothing outside the state, so any leader can continue a move. It makes a copy the
// home only if that was verified after the last task had ended. It copies nothing itself.
package relocate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/state"
)

// Plan returns the command that moves a volume, with the others of its instance, to a node, or to
// the best other one if to is nil. The error says why the instance could not run there.
func Plan(v state.View, id dcos.VolumeID, to *dcos.Node) (c state.MoveVolumes, err error) {
	if err := v.CheckLevel(c); err != nil {
		return c, err
	}
	home, err := v.Movable(id)
	if err != nil {
		return c, err
	}
	if from, _ := v.Node(home.Node); !launch.Disks.In(from.Features()) { // a node with volumes cannot be removed
		return c, fmt.Errorf("%w: %s; %s", dcos.ErrConflict, placement.TooOld(from, launch.Disks), placement.UpgradeAdvice(from))
	}
	if _, restoring := v.VolumeRestore(home.App); restoring {
		return c, fmt.Errorf("%w: %s is being restored: move its volumes when that has ended", dcos.ErrConflict, home.App)
	}
	r, err := request(v, &home, to == nil || to.ID != home.Node)
	if err != nil {
		return c, err
	}
	if to != nil && to.ID == home.Node {
		disks, fits := r.Disks.On(to)
		if fits && !slices.ContainsFunc(home.Volumes, func(vol *dcos.Volume) bool { return vol.Disk != disks[vol.Path] }) {
			return c, fmt.Errorf("%w: volume %s is on %s already, on the disk that it would get", dcos.ErrConflict, id, to.Hostname)
		}
		r.Ports = nil // the instance has them
	}
	n, lack := choose(v, &r, home.Node, to)
	if n == nil {
		return c, fmt.Errorf("%w: volume %s cannot move to %s", dcos.ErrConflict, id, lack)
	}
	c.Home, c.To = home.ID, n.ID
	c.Disks, _ = r.Disks.On(n) // it was chosen for them
	return c, nil
}

// choose returns the node for a request, or else which nodes it has tried and what they lack.
func choose(v state.View, r *placement.Request, from dcos.NodeID, to *dcos.Node) (*dcos.Node, string) {
	all, candidates := placement.New(), placement.New() // rules count the instances on all nodes
	for n := range v.Nodes() {
		free, _ := v.Placeable(n.ID)
		if to == nil && n.ID != from || to != nil && n.ID == to.ID {
			candidates.Set(n, free, v.Slack(n.ID))
		} else {
			free.Disk = 0 // every volume needs some
		}
		all.Set(n, free, v.Slack(n.ID))
	}
	if got := all.Place(r, 1); len(got) == 1 {
		n, _ := v.Node(got[0].Node)
		return n, ""
	}
	e := candidates.Count(r)
	var reasons []string
	for _, reason := range e.Reasons {
		if reason.Nodes > 0 {
			reasons = append(reasons, reason.Words)
		}
	}
	if e.Fit > 0 {
		reasons = append(reasons, "the app's constraints keep it apart from its other instances")
	}
	switch lack := strings.Join(reasons, "; "); {
	case to != nil:
		return nil, to.Hostname + ": " + lack + "; change that, or choose another node"
	case e.Nodes > 0:
		return nil, "any other node: " + lack
	}
	return nil, "another node: there is none"
}

// request returns what the instance of a home asks of a new node. If the app is gone, its volumes
// stay on their types of disks.
func request(v state.View, home *state.Home, withSharers bool) (placement.Request, error) {
	def := &dcos.App{ID: home.App}
	if row, ok := v.App(home.App); ok {
		def = row.App
	}
	rules, err := placement.Compile(def.Constraints)
	r := placement.NewRequest(def, rules, launch.Needs(def))
	if r.Feature.Since <= launch.Disks.Since {
		r.Feature = launch.Disks
	}
	if !def.Resident() {
		r.Reach = dcos.ReachOwn
	}
	need := home.Need()
	var mounts []dcos.VolumeMount
	for _, vol := range home.Volumes {
		p := &dcos.PersistentVolume{Size: vol.Size}
		if vol.Disk != "" {
			p.Disk = &dcos.DiskChoice{Whole: vol.Whole > 0}
		}
		for _, m := range def.Persistent() {
			if m.ContainerPath == vol.Path {
				p.Disk = m.Persistent.Disk
			}
		}
		need.Disk += dcos.AllocatedSize(p.Size, p.Disk != nil)
		mounts = append(mounts, dcos.VolumeMount{ContainerPath: vol.Path, Persistent: p})
	}
	r.Allocate(dcos.Allocation{Need: need})
	r.Disks = placement.DisksFor(mounts).Within(v.FreeDisks)
	for i, other := range v.Homes(home.App) {
		if m := v.Moving(other.ID); m != nil {
			r.Placed = append(r.Placed, m.To)
		} else if other.ID != home.ID && i < int(def.Instances) {
			r.Placed = append(r.Placed, other.Node)
		}
	}
	if withSharers {
		r, _ = WithCompany(v, def, r)
	}
	return r, err
}

// WithCompany adds to the request for a keeper's home what its sharers ask of that node, and reports
// whether there are any.
func WithCompany(v state.View, keeper *dcos.App, r placement.Request) (placement.Request, bool) {
	apps, need := v.Company(keeper.ID)
	if len(apps) == 0 {
		return r, false
	}
	all := slices.Clone(keeper.Constraints)
	for _, a := range apps {
		r.Image = r.Image || a.RunsInContainer()
		for _, c := range a.Constraints {
			if (c.Operator == dcos.Is || c.Operator == dcos.Like || c.Operator == dcos.Unlike) && !slices.Contains(all, c) {
				all = append(all, c)
			}
		}
	}
	if rules, err := placement.Compile(all); err == nil { // there may be too many
		r.Rules = rules
	}
	r.Need, r.Feature = r.Need.Plus(need), launch.Sharing
	return r, true
}
