package scheduler

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaleup"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxWaiting is how many apps and runs Waiting looks at, the first in line.
const maxWaiting = 10_000

// PoolBounds returns the minimum and the maximum of a pool, with its schedules.
func PoolBounds(p *dcos.Pool, now dcos.Time) scale.Range {
	rule := dcos.Autoscale{Min: p.Min, Max: p.Max, Schedules: p.Schedules}
	if p.Removing {
		rule = dcos.Autoscale{}
	}
	return scale.Bounds(&rule, now)
}

// PoolOptions returns what the pools may buy at present.
func PoolOptions(v state.View, now dcos.Time) scaleup.Options {
	m := scaleup.Options{Hourly: v.Purse(state.AllPools, now).Room()}
	for p := range v.Pools() {
		bounds := PoolBounds(p, now)
		s := scaleup.Supply{Pool: p, Machines: int(bounds.Max), AtLeast: int(bounds.Min), Hourly: v.Purse(p.Name, now).Room()}
		for r := range v.RentalsOf(p.Name) {
			if s.Machines--; !r.Going() && r.NoticeAt == 0 {
				s.AtLeast--
			}
		}
		s.Machines, s.AtLeast = max(s.Machines, 0), max(s.AtLeast, 0)
		s.Barred = func(machineType, zone string) bool { return barring(v, p, machineType, zone, now) != nil }
		m.Supplies = append(m.Supplies, s)
	}
	return m
}

// barring returns the trouble for which a pool does not ask for a type in a zone, or nil.
func barring(v state.View, p *dcos.Pool, machineType, zone string, now dcos.Time) *dcos.Trouble {
	all := v.Troubles(p.Name)
	for i := range all {
		if t := &all[i]; t.RetryAt > now && t.Concerns(machineType, zone) {
			return t
		}
	}
	return nil
}

// Waiting returns the work that more machines would let run, in the order in which it is served.
// That includes the tasks on machines that their provider is about to take back. It leaves out
// best-effort work, the apps of every node, and what a back-off, a crash loop, a limit, a secret or
// the node of its volumes holds back.
func Waiting(v state.View, now dcos.Time) []scaleup.Work {
	doomed := doomedTasks(v)
	var rows []*state.AppRow
	add := func(id dcos.AppID) {
		row, ok := v.App(id)
		if ok && !row.Deleting && rentsFrom(v, row, now) <= now && !row.App.BestEffort() && !row.App.EveryNode && row.App.Framework == nil && !row.App.IsTrial() {
			rows = append(rows, row)
		}
	}
	for id := range v.WaitingApps() {
		add(id)
	}
	for id := range doomed {
		if v.Waiting(id) == 0 {
			add(id)
		}
	}
	slices.SortFunc(rows, servedFirst)
	var out []scaleup.Work
	shares := share.New(v)
	for _, row := range rows[:min(len(rows), maxWaiting)] {
		out = appendWork(out, v, now, shares, row, doomed[row.App.ID])
	}
	present := share.New(v)
	for i := range out {
		row, _ := v.App(out[i].App) // it was just read
		out[i].Shortfall = present.Role(row.App.EffectiveRole()).Shortfall(out[i].Request.Need)
	}
	out = append(out, queuedWork(v, shares)...)
	slices.SortStableFunc(out, func(a, b scaleup.Work) int { return cmp.Compare(b.Priority, a.Priority) })
	return out
}

// servedFirst orders by priority, then apps before runs, then by age.
func servedFirst(a, b *state.AppRow) int {
	isRun := func(row *state.AppRow) int {
		if row.App.Run != nil {
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(b.App.Priority, a.App.Priority), isRun(a)-isRun(b), cmp.Compare(a.Incarnation, b.Incarnation), cmp.Compare(a.App.ID, b.App.ID))
}

// doomedTasks returns the tasks that run on machines with a notice.
func doomedTasks(v state.View) map[dcos.AppID][]dcos.TaskID {
	doomed := map[dcos.AppID][]dcos.TaskID{}
	for r := range v.RentalsOf(state.AllPools) {
		if r.NoticeAt == 0 {
			continue
		}
		for k := range v.TasksOn(r.Node) {
			if v.Stays(k.ID) {
				doomed[k.App] = append(doomed[k.App], k.ID)
			}
		}
	}
	return doomed
}

// appendWork appends the work of an app, and takes it from what its role may have.
func appendWork(out []scaleup.Work, v state.View, now dcos.Time, shares *share.Tree, row *state.AppRow, doomed []dcos.TaskID) []scaleup.Work {
	w, role := waitingOf(v, row, nil), shares.Role(row.App.EffectiveRole())
	if !row.App.Transient() && w.kin == (kin{}) { // some have their successors already
		doomed = doomed[:min(len(doomed), max(0, int(row.App.Instances)-w.members+len(doomed)))]
	}
	for _, id := range doomed {
		w.add(&dcos.Task{ID: id, Version: row.App.Version})
		role.Return(share.Allocated(row))
	}
	for _, g := range w.groups {
		def, ok := v.AppVersion(row.App.ID, g.version)
		if !ok || len(v.MissingSecrets(def)) > 0 || v.DrainedHost(def) != "" {
			continue
		}
		rules, err := placement.Compile(def.Constraints)
		if err != nil {
			continue
		}
		r := w.request(row, def, rules, g)
		r.Allocate(row.Demand(def))
		r.Placed = slices.Concat(w.placed, w.claimed)
		n := min(len(unclaimed(v, row, g, now)), role.FitLimits(r.Need))
		if whole := def.Gang() != nil; n > 0 && (!whole || n == len(g.tasks)) {
			out = append(out, scaleup.Work{App: row.App.ID, Priority: row.App.Priority, Request: r, Count: n, Home: allowed(role, r.Need, n), Whole: whole})
			role.TakeEach(r.Need, n)
		}
	}
	return out
}

// queuedWork returns the instances of the finite services for which admission lacks room.
func queuedWork(v state.View, shares *share.Tree) (out []scaleup.Work) {
	if countQueued(v) == 0 {
		return nil
	}
	for n, why := range inQueue(v, new(service.Newcomers).All(v)) {
		if why.Kind != problem.NoRoom {
			continue
		}
		before := len(out)
		for _, d := range n.Demands(v) {
			r, err := requestOf(&d)
			role := shares.Role(d.Pod.EffectiveRole())
			if err != nil || role.FitLimits(r.Need) < len(d.Names) {
				out = out[:before] // it runs whole or not at all
				break
			}
			if !r.BestEffort {
				out = append(out, scaleup.Work{App: n.Service.ID, Priority: d.Pod.Priority, Request: r, Count: len(d.Names), Home: len(d.Names), Queued: true})
				role.TakeEach(r.Need, len(d.Names))
			}
		}
	}
	return out
}
