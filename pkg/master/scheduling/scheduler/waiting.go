package scheduler

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/state"
)

// waiting holds the tasks of an app that wait for a node.
type waiting struct {
	placed  []dcos.NodeID // nodes of the instances that stay
	claimed []dcos.NodeID // nodes on which room is kept for waiting tasks
	groups  []waitingGroup
	members int // instances that stay, placed or not
	// kin is set for an instance of a service. placed and members then include its
	// siblings.
	kin  kin
	view state.View
}

// waitingGroup holds the waiting tasks of one version of an app.
type waitingGroup struct {
	version dcos.Version
	tasks   []dcos.TaskID
}

// waitingOf returns the waiting tasks of an app, except those in stopping.
func waitingOf(v state.View, row *state.AppRow, stopping map[dcos.TaskID]bool) *waiting {
	w := &waiting{kin: kinOf(row.App), view: v}
	if w.kin != (kin{}) {
		w.placed, w.members = siblings(v, row.App.ID, w.kin)
	}
	var claimants []*dcos.Task
	for t := range v.TasksOf(row.App.ID) {
		if t.Final || t.Goal != dcos.GoalRun || stopping[t.ID] {
			if row.App.EveryNode && t.Live() {
				w.placed = append(w.placed, t.Node) // its successor waits until it has ended
			}
			continue
		}
		w.members++
		switch {
		case t.Live():
			w.placed = append(w.placed, t.Node)
		case t.Claim() != nil:
			claimants, w.claimed = append(claimants, t), append(w.claimed, t.Claim().Node)
		case t.State == dcos.TaskWaiting:
			w.add(t)
		}
	}
	for _, t := range claimants { // they take other room only if no other task wants it
		w.add(t)
	}
	// The newest version first: it is the one that is wanted.
	slices.SortFunc(w.groups, func(a, b waitingGroup) int { return cmp.Compare(b.version, a.version) })
	return w
}

func (w *waiting) add(t *dcos.Task) {
	i := slices.IndexFunc(w.groups, func(g waitingGroup) bool { return g.version == t.Version })
	if i < 0 {
		i = len(w.groups)
		w.groups = append(w.groups, waitingGroup{version: t.Version})
	}
	w.groups[i].tasks = append(w.groups[i].tasks, t.ID)
}

// request returns what to ask the index for on behalf of a group, which must
// not be empty.
func (w *waiting) request(row *state.AppRow, def *dcos.App, rules *placement.Rules, g waitingGroup) placement.Request {
	r := placement.NewRequest(def, rules, launch.Needs(def))
	r.Allocate(row.Allocation(def))
	r.Placed = w.placed
	at, wait := w.view.SharedNode(def)
	r.Mounts.At, r.Mounts.InUse = at, cmp.Or(wait, w.view.VolumeInUse(def))
	if r.Disks != nil {
		r.Disks.Free = w.view.FreeDisks
	}
	r.Instances = int(row.App.Instances)
	r.Wanted = max(r.Instances, w.members)
	r.Seed = seedOf(g.tasks[0])
	if w.kin != (kin{}) {
		r.Apart = apartWords(w.kin.service)
	}
	return r
}

func apartWords(service dcos.AppID) string {
	return "another instance of " + string(service) + " runs there"
}

// seedOf hashes a task id with FNV-1a, so that different tasks get different
// ports.
func seedOf(id dcos.TaskID) uint64 {
	h := uint64(14695981039346656037)
	for _, b := range []byte(id) {
		h = (h ^ uint64(b)) * 1099511628211
	}
	return h
}
