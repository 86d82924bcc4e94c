package service

import (
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

// Reconciler finds the services that a change affects, and what each of them needs
// next. It implements the scheduler's reconciler for services. What it remembers only
// spares it work.
type Reconciler struct {
	started bool
	defs    definitions
	members map[dcos.AppID]dcos.AppID // the service of each pod
	nodes   map[dcos.NodeID]struct{}  // that have changed since the last call of Due
	calm    dcos.Time                 // see engine
}

// calmAfter is how long a new leader stops no instance. By then it has judged the
// machines that did not come back (see docs/ops/lost-tasks.md).
const calmAfter = 30 * time.Second

// NewReconciler returns a reconciler to which every service is due.
func NewReconciler() *Reconciler {
	return &Reconciler{
		defs:    definitions{known: make(map[definitionKey]opened)},
		members: make(map[dcos.AppID]dcos.AppID), nodes: make(map[dcos.NodeID]struct{}),
	}
}

// Absorb records a change and calls due for the service that it affects.
func (r *Reconciler) Absorb(v state.View, ch *state.Change, due func(id string)) {
	switch ch.Table {
	case state.TableServices:
		due(ch.Key)
	case state.TableSecrets:
		for s := range v.Services() {
			due(string(s.ID))
		}
	case state.TableApps:
		id := dcos.AppID(ch.Key)
		if row, ok := ch.New.(*state.AppRow); ok && row.App.Member != nil {
			r.members[id] = row.App.Member.Service
		}
		if s, ok := r.members[id]; ok {
			due(string(s))
		}
		if ch.New == nil {
			delete(r.members, id)
		}
	case state.TableTasks:
		if len(r.members) == 0 {
			return
		}
		for _, row := range []any{ch.New, ch.Old} {
			if t, ok := row.(*dcos.Task); ok && t != nil {
				if s, ok := r.members[t.App]; ok {
					due(string(s))
				}
				return
			}
		}
	case state.TableDeployments:
		for _, row := range []any{ch.Old, ch.New} {
			if d, ok := row.(*dcos.Deployment); ok && d != nil {
				if s, ok := r.members[d.App]; ok {
					due(string(s))
				}
			}
		}
	case state.TableNodes:
		if len(r.members) > 0 {
			r.nodes[dcos.NodeID(ch.Key)] = struct{}{}
		}
	}
}

// Due calls due for the services with instances on nodes that have changed. The first
// call names every service.
func (r *Reconciler) Due(v state.View, due func(id string)) {
	if !r.started {
		r.started = true
		for s := range v.Services() {
			due(string(s.ID))
			for row := range v.Members(s.ID) {
				r.members[row.App.ID] = s.ID
			}
		}
		return
	}
	for _, n := range slices.Sorted(maps.Keys(r.nodes)) {
		for t := range v.TasksOn(n) {
			if s, ok := r.members[t.App]; ok {
				due(string(s))
			}
		}
	}
	clear(r.nodes)
}

// Reconcile returns the next command for a service, and when to ask again though
// nothing has changed.
func (r *Reconciler) Reconcile(v state.View, _ *placement.Index, id string, now dcos.Time) (cmds []state.Command, wake dcos.Time, place bool) {
	s, ok := v.Service(dcos.AppID(id))
	if !ok {
		return nil, 0, false
	}
	if cmds := finish(v, s); cmds != nil {
		return cmds, 0, false
	}
	if cmd := followSecrets(v, s); cmd != nil {
		return []state.Command{cmd}, 0, false
	}
	if cmd := endRestore(v, s); cmd != nil {
		return []state.Command{cmd}, 0, false
	}
	if r.calm == 0 || r.calm.Sub(now) > calmAfter { // the first turn may have gone by a clock that is ahead
		r.calm = now.Add(calmAfter)
	}
	e := newEngine(v, s, now, &r.defs)
	e.calm = r.calm
	e.turn()
	if cmd := e.next(); cmd != nil {
		cmds = append(cmds, cmd)
	}
	return cmds, e.wake, false
}

// finish returns the commands that remove an uninstalled service, nil if it is not
// uninstalled or still has pods.
func finish(v state.View, s *dcos.Service) []state.Command {
	i := slices.IndexFunc(s.Plans, func(p dcos.Plan) bool { return p.Name == PlanUninstall && p.EndedAt != 0 && !p.Stopped })
	if i < 0 {
		return nil
	}
	var cmds []state.Command
	for row := range v.Members(s.ID) { // of commands
		if !row.Deleting {
			cmds = append(cmds, state.DeleteApp{App: row.App.ID, Force: true})
		} else if cmds == nil {
			cmds = []state.Command{}
		}
	}
	if cmds != nil {
		return cmds
	}
	all := state.All{Commands: []state.Command{state.RemoveService{ID: s.ID, Revision: s.Revision}}}
	if _, ok := v.Package(s.ID); ok {
		all.Commands = append(all.Commands, state.RemovePackage{App: s.ID})
	}
	return []state.Command{all}
}
