package app

import (
	"cmp"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/state"
)

// Reconciler finds the apps that a change affects, and what each of them needs
// next. It implements the scheduler's reconciler for apps. Except for what
// edges have reported on canaries, which a new one observes anew, what it remembers
// only spares it work: a new one does the same from any view.
type Reconciler struct {
	started        bool
	changedNodes   map[dcos.NodeID]struct{} // since the last call of Due
	changedDrains  map[dcos.NodeID]struct{} // likewise: nodes whose drain began, changed or ended
	draining       map[dcos.NodeID]struct{} // nodes that are being drained
	onEveryNode    map[dcos.AppID]struct{}  // apps that run on every node
	remaining      map[dcos.AppID]int       // see reconcile
	growing        map[dcos.AppID]struct{}  // apps with volumes whose deployment may wait for room
	roomChanged    bool                     // since the last call of Due
	trials         map[dcos.AppID]*observation
	changedSecrets map[dcos.SecretID]bool // since the last call of Due
	rotating       map[dcos.AppID]bool    // apps whose tasks may have an old value of a secret
}

// NewReconciler returns a reconciler to which every app is due.
func NewReconciler() *Reconciler {
	return &Reconciler{
		changedNodes:   make(map[dcos.NodeID]struct{}),
		changedDrains:  make(map[dcos.NodeID]struct{}),
		draining:       make(map[dcos.NodeID]struct{}),
		onEveryNode:    make(map[dcos.AppID]struct{}),
		remaining:      make(map[dcos.AppID]int),
		growing:        make(map[dcos.AppID]struct{}),
		trials:         make(map[dcos.AppID]*observation),
		changedSecrets: make(map[dcos.SecretID]bool),
		rotating:       make(map[dcos.AppID]bool),
	}
}

// Absorb records a change and calls due for the apps that it affects. The view
// may be newer than the change.
func (r *Reconciler) Absorb(v state.View, ch *state.Change, due func(id string)) {
	switch ch.Table {
	case state.TableNodes:
		r.changedNodes[dcos.NodeID(ch.Key)] = struct{}{}
		r.absorbDrain(ch)
		r.roomChanged = true
	case state.TableSecrets:
		r.changedSecrets[dcos.SecretID(ch.Key)] = true
	case state.TableReservations, state.TableRoles:
		r.roomChanged = true
	case state.TableTasks:
		before, _ := ch.Old.(*dcos.Task)
		after, _ := ch.New.(*dcos.Task)
		if before != nil && before.Live() && (after == nil || !after.Live() || !after.Need.Equal(before.Need) || after.Version != before.Version) {
			r.roomChanged = true
		}
		switch k := cmp.Or(after, before); {
		case k.Unreachable == 0 && k.App.OfFramework() && !listed(v, k.App): // only a lost or drained node gives us work
		case after == nil:
			due(string(before.App))
		case before == nil || r.matters(v, before, after):
			due(string(after.App))
		}
	case state.TableApps:
		if row, ok := ch.New.(*state.AppRow); !ok || row.App.Framework == nil {
			due(ch.Key)
		}
		if row, ok := ch.New.(*state.AppRow); ok {
			r.noteEveryNode(row.App)
		} else {
			delete(r.onEveryNode, dcos.AppID(ch.Key))
			delete(r.remaining, dcos.AppID(ch.Key))
			delete(r.growing, dcos.AppID(ch.Key))
			delete(r.trials, dcos.AppID(ch.Key))
			delete(r.rotating, dcos.AppID(ch.Key))
		}
	case state.TableMoves:
		if m, ok := ch.Old.(*state.Move); ok && m.State == state.MoveActive {
			due(string(m.App))
		}
	case state.TableDeployments:
		for _, row := range []any{ch.Old, ch.New} {
			if d, ok := row.(*dcos.Deployment); ok {
				due(string(d.App))
			}
		}
	}
}

func listed(v state.View, id dcos.AppID) bool {
	row, ok := v.App(id)
	return ok && row.App.Listed()
}

func (r *Reconciler) noteEveryNode(a *dcos.App) {
	if a.EveryNode {
		r.onEveryNode[a.ID] = struct{}{}
	} else {
		delete(r.onEveryNode, a.ID)
	}
}

func (r *Reconciler) absorbDrain(ch *state.Change) {
	before, after := drainOf(ch.Old), drainOf(ch.New)
	if before == after || before != nil && after != nil && *before == *after {
		return
	}
	id := dcos.NodeID(ch.Key)
	r.changedDrains[id] = struct{}{}
	if after != nil {
		r.draining[id] = struct{}{}
	} else {
		delete(r.draining, id)
	}
}

func drainOf(row any) *dcos.Drain {
	if n, ok := row.(*dcos.Node); ok {
		return n.Drain
	}
	return nil
}

// matters reports whether a change of a task can change what its app needs.
// Most changes are tasks on their way to running, and reconciling a large app
// for each of them would be wasted work.
func (r *Reconciler) matters(v state.View, before, after *dcos.Task) bool {
	if before.Version != after.Version || before.Goal != after.Goal || before.Final != after.Final || after.State.Terminal() || after.Goal == dcos.GoalStop || before.Unreachable != after.Unreachable {
		return true
	}
	if after.State == dcos.TaskRunning && r.mayBeMoving(v, after.App) {
		return true // a task that is moving may end in return
	}
	d, deploying := v.DeploymentOf(after.App)
	if !deploying {
		return false
	}
	remaining := r.remaining[after.App]
	if remaining == 0 {
		return true
	}
	if up(before) && !up(after) {
		delete(r.remaining, after.App) // the count included it
		return true
	}
	if !up(after) || up(before) || after.Version != d.Target {
		return false
	}
	if remaining--; remaining > 0 {
		r.remaining[after.App] = remaining
		return false
	}
	delete(r.remaining, after.App)
	return true
}

// mayBeMoving reports whether a drain or rebalancing may be waiting for an app's new instances.
func (r *Reconciler) mayBeMoving(v state.View, id dcos.AppID) bool {
	return len(r.draining) > 0 || v.MoveOf(id) != nil
}

// up reports whether a task runs and its checks do not say otherwise.
func up(t *dcos.Task) bool { return t.State == dcos.TaskRunning && !t.Health.NotReady() }

// Due calls due for the apps that are affected by the nodes that have changed:
// apps that run on every node, apps whose deployment or move counts tasks there, and
// apps with tasks on a node whose drain has changed; and for those that may wait
// for room beside their volumes. The first call names every app.
func (r *Reconciler) Due(v state.View, due func(id string)) {
	if !r.started {
		r.start(v, due)
		return
	}
	if len(r.changedNodes) > 0 {
		for _, id := range slices.Sorted(maps.Keys(r.onEveryNode)) {
			due(string(id))
		}
	}
	for _, n := range slices.Sorted(maps.Keys(r.changedNodes)) {
		for t := range v.TasksOn(n) {
			if _, deploying := v.DeploymentOf(t.App); deploying || r.mayBeMoving(v, t.App) {
				due(string(t.App))
			}
		}
	}
	for _, n := range slices.Sorted(maps.Keys(r.changedDrains)) {
		for t := range v.TasksOn(n) {
			due(string(t.App))
		}
	}
	if r.roomChanged {
		for _, id := range slices.Sorted(maps.Keys(r.growing)) {
			due(string(id))
		}
	}
	r.dueForSecrets(v, due)
	r.roomChanged = false
	clear(r.changedNodes)
	clear(r.changedDrains)
}

func (r *Reconciler) start(v state.View, due func(id string)) {
	r.started = true
	for n := range v.DrainingOrSuspect() {
		if n.Drain != nil {
			r.draining[n.ID] = struct{}{}
		}
	}
	for row := range v.AllApps() {
		due(string(row.App.ID))
		r.noteEveryNode(row.App)
		if len(row.App.Secrets) > 0 {
			r.rotating[row.App.ID] = true
		}
	}
}

// Reconcile returns the next commands for an app, and when to ask again though
// nothing has changed: 0 means never. The commands may be carried out in whole
// or in part, once or twice. place reports whether the app's waiting tasks may
// be placed in the same batch.
func (r *Reconciler) Reconcile(v state.View, nodes *placement.Index, id string, now dcos.Time) (cmds []state.Command, wake dcos.Time, place bool) {
	row, ok := v.App(dcos.AppID(id))
	if !ok {
		return nil, 0, false
	}
	if cmds := followNodes(v, nodes, row); len(cmds) > 0 {
		return cmds, 0, false
	}
	if cmds := r.rotate(v, row); len(cmds) > 0 {
		return cmds, 0, false
	}
	if _, deploying := v.DeploymentOf(row.App.ID); deploying && !row.App.OwnerKeepsVolumes() && row.App.Resident() {
		r.growing[row.App.ID] = struct{}{}
	} else {
		delete(r.growing, row.App.ID)
	}
	cmds, wake, remaining := reconcile(v, row, now)
	if remaining > 0 {
		r.remaining[row.App.ID] = remaining
	} else {
		delete(r.remaining, row.App.ID)
	}
	cmds, wake = r.judge(v, row, now, cmds, wake)
	return cmds, wake, !row.Deleting
}

// followNodes keeps an app that runs on every node at one task for each node
// that it may run on. The app always wants at least one instance, so that one
// waits and can say why. It returns nothing for other apps, and when the app
// fits its nodes already.
func followNodes(v state.View, nodes *placement.Index, row *state.AppRow) (cmds []state.Command) {
	a := row.App
	if !a.EveryNode || row.Deleting || a.Instances == 0 {
		return nil
	}
	rules, err := placement.Compile(a.Constraints)
	if err != nil {
		return nil // the scheduler's Explain reports it
	}
	req := placement.NewRequest(a, rules, launch.Needs(a))
	hosts := nodes.Hosts(&req)
	wanted := uint32(len(hosts))
	var surplus []dcos.TaskID
	for t := range v.TasksOf(a.ID) {
		if !t.Live() || t.Final {
			continue
		}
		switch {
		case hosts[t.Node]:
		case awaitsTurn(v, a, t):
			wanted++
		default:
			surplus = append(surplus, t.ID)
		}
		delete(hosts, t.Node) // a second task on the node is surplus
	}
	for _, part := range inParts(surplus) {
		cmds = append(cmds, state.StopTasks{Tasks: part, Final: true, Message: "the app may no longer run on its node"})
	}
	if wanted = max(1, wanted); wanted != a.Instances {
		cmds = append(cmds, state.FollowNodes{App: a.ID, Version: a.Version, Instances: wanted})
	}
	return cmds
}
