package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/state"
)

// audit judges a run with clouds by what the providers really have and bill, not by the state's books.
type audit struct {
	h *hybrid
	// ceiling is the highest maximum of each pool that may still have its effect.
	ceiling map[*provider][]allowed
	calls   map[*provider]int // since the last round

	steady  bool // the load has been served for some time, and does not change
	resting bool // there is nothing to do
	amnesia bool // a backup was restored (docs/ops/restore.md#what-comes-back)
}

// allowed is a pool's maximum from a time on.
type allowed struct {
	from time.Duration
	most int
}

const (
	auditEvery = 30 * time.Second
	// lingering is how long what was asked for under a higher maximum may still arrive.
	lingering = 10 * time.Minute
	// mostCalls bounds the calls to a provider between two rounds.
	mostCalls = 80
	// mostRounds bounds how often a pool whose machines are of no use fills up during a storm.
	mostRounds = 7
)

func newAudit(h *hybrid) audit {
	return audit{h: h, ceiling: map[*provider][]allowed{}, calls: map[*provider]int{}}
}

func (a *audit) allows(p *provider) {
	a.ceiling[p] = append(a.ceiling[p], allowed{a.h.w.now, int(p.pool.Max)})
}

// most returns how many machines a pool may have asked for.
func (a *audit) most(p *provider) (n int) {
	for _, c := range slices.Backward(a.ceiling[p]) {
		if n = max(n, c.most); c.from < a.h.w.now-lingering {
			break
		}
	}
	return n
}

// restored notes that the state has forgotten all machines, maximums and money since the backup.
func (a *audit) restored() {
	a.amnesia = true
	for _, p := range a.h.providers {
		stored, _ := a.h.view().Pool(p.pool.Name)
		p.pool = *stored
		a.allows(p)
		for _, m := range p.machines {
			m.given = true
		}
	}
}

// owns reports whether a rental stands for a machine.
func owns(r *dcos.Rental, m *vm) bool {
	return r.Pool == m.of.pool.Name && (r.Instance == m.id || r.ID == m.rental)
}

func (a *audit) rentalOf(m *vm) *dcos.Rental {
	for r := range a.h.view().RentalsOf(m.of.pool.Name) {
		if owns(r, m) {
			return r
		}
	}
	return nil
}

// applied checks an entry.
func (a *audit) applied(before state.View, c state.Commit, cmds []state.Command, res state.Result) {
	w, ours := a.h.w, false
	if a.resting && len(c.Changes) > 0 {
		w.fail("there is nothing to do, but the leader writes %+v", cmds)
	}
	for i, item := range res.Items {
		if item.Err != nil {
			w.note("refused: %T: %v", cmds[i], item.Err)
		}
	}
	for _, ch := range c.Changes {
		w.data.changed(c, &ch)
		switch ch.Table {
		case state.TableRentals:
			old, _ := ch.Old.(*dcos.Rental)
			r, _ := ch.New.(*dcos.Rental)
			a.rental(c.View, old, r)
			ours = true
		case state.TableTasks:
			if k, ok := ch.New.(*dcos.Task); ok && k.State == dcos.TaskLost && k.Reason != dcos.ReasonAgentLost && ch.Cause != "put-node" {
				a.lost(before, k)
			}
		}
	}
	if ours || c.Index%32 == 0 {
		if err := invariants.Check(c.View); err != nil {
			w.fail("at index %d: %v", c.Index, err)
		}
	}
}

func (a *audit) rental(v state.View, old, r *dcos.Rental) {
	w := a.h.w
	if r != nil {
		if old == nil || old.Phase != r.Phase {
			w.count("rental " + string(r.Phase))
			w.note("%s: %s is %s: %s %s %s; %s; %s", r.Pool, r.ID, r.Phase, r.Type, r.Zone, r.Instance, r.Why, r.Ending)
		}
		return
	}
	w.count("rental ended")
	w.note("%s: %s has ended: %s", old.Pool, old.ID, v.EndedRentals(old.Pool)[0].Rental.Ending)
	for _, m := range a.h.providerOf(old.Pool).live() {
		if owns(old, m) && !m.given && a.rentalOf(m) == nil {
			w.fail("rental %s has ended, but its machine %s is still paid for", old.ID, m.id)
		}
	}
}

// lost checks that a task is given up on a working machine only after the deadline of a drain.
func (a *audit) lost(before state.View, k *dcos.Task) {
	was, ok := before.Task(k.ID)
	if m := a.h.hostOf(k.Node); !ok || !was.Live() || m == nil || !m.online {
		return
	}
	if n, ok := before.Node(k.Node); ok && (n.Drain == nil || n.Drain.Deadline == 0 || n.Drain.Deadline > k.EndedAt) {
		a.h.w.fail("task %s is given up on node %s, which works and was not drained", k.ID, n.ID)
	}
}

// decided checks a call when a leader decides on it.
func (a *audit) decided(l *renter, c provision.Call) {
	a.h.w.count("call " + string(c.Op))
	if have := l.view.Machines(c.Pool.Name); c.Op == provision.OpGrow && c.Size > have+a.unknown(c.Pool.Name) {
		a.h.w.fail("pool %s has %d rentals, but its group is to grow to %d", c.Pool.Name, have, c.Size)
	}
}

// unknown counts the machines that restored masters may still see in a pool, and have no rental for.
func (a *audit) unknown(name string) (n int) {
	for _, m := range a.h.providerOf(name).machines {
		if a.amnesia && m.given && a.rentalOf(m) == nil && (m.ended == 0 || m.ended > a.h.w.now-lingering) {
			n++
		}
	}
	return n
}

func (a *audit) called(p *provider) {
	if a.calls[p]++; a.calls[p] > mostCalls {
		a.h.w.fail("pool %s has made over %d calls within %s", p.pool.Name, mostCalls, auditEvery)
	}
}

// asked returns the machines of a provider that are paid for and that dcos has asked for, and their
// price for an hour.
func asked(p *provider) (machines []*vm, hourly int64) {
	machines = slices.DeleteFunc(p.live(), func(m *vm) bool { return m.given })
	for _, m := range machines {
		hourly += m.machineType.Hourly
	}
	return machines, hourly
}

// launched checks a machine that a provider has just made.
func (a *audit) launched(p *provider, m *vm) {
	w := a.h.w
	w.count("machine started")
	machines, hourly := asked(p)
	twin := slices.IndexFunc(machines, func(o *vm) bool { return o != m && o.rental == m.rental })
	switch {
	case a.steady:
		w.fail("pool %s starts %s, although the load has been steady", p.pool.Name, m.id)
	case p.kind != Group && a.rentalOf(m) == nil:
		w.fail("pool %s starts %s for rental %s, which the state does not have", p.pool.Name, m.id, m.rental)
	case p.kind != Group && twin >= 0:
		w.fail("rental %s is doubled: it has the machines %s and %s", m.rental, machines[twin].id, m.id)
	case len(machines) > a.most(p):
		w.fail("pool %s has %d machines, its maximum is %d", p.pool.Name, len(machines), a.most(p))
	case p.pool.Limit.Hour > 0 && hourly > p.pool.Limit.Hour:
		w.fail("the machines of pool %s cost %d an hour, its limit is %d", p.pool.Name, hourly, p.pool.Limit.Hour)
	}
	var all int64
	for _, other := range a.h.providers {
		_, hourly := asked(other)
		all += hourly
	}
	if limit := a.h.story.all.Hour; limit > 0 && all > limit {
		w.fail("the machines of all pools cost %d an hour, their limit is %d", all, limit)
	}
}

// stopped checks a machine that a provider ends because it was told to.
func (a *audit) stopped(m *vm) {
	w, v := a.h.w, a.h.view()
	w.count("machine stopped")
	for _, vol := range m.doomedVolumes() {
		w.data.replace(vol, content{}, "returned with machine "+m.id)
	}
	// A rack keeps its disks, so it may go off before it has answered restored masters, or with what is no home.
	wanted := func(vol *dcos.Volume) bool { return vol.Node == m.node && !vol.Dropped && vol.CopyOf == "" }
	if v.KeepsData(m.node) && (m.slot == 0 || slices.ContainsFunc(slices.Collect(v.Volumes()), wanted)) {
		w.fail("machine %s is stopped, although it holds data", m.id)
	}
	for r := range v.RentalsOf(m.of.pool.Name) {
		if owns(r, m) && r.Phase != dcos.RentalReturning && !m.given {
			w.fail("machine %s is stopped, although its rental %s is %s", m.id, r.ID, r.Phase)
		}
	}
}

// billed returns what a provider bills between two times for the machines that dcos has asked for.
func (a *audit) billed(p *provider, from, until dcos.Time) (sum int64) {
	for _, m := range p.machines {
		end := until
		if m.ended != 0 {
			end = min(end, a.h.start.Add(m.ended))
		}
		if !m.given {
			sum += m.machineType.Hourly * int64(max(end-max(from, a.h.start.Add(m.born)), 0)) / time.Hour.Milliseconds()
		}
	}
	return sum
}

// again checks the month's bills, now and in every later round.
func (a *audit) again() {
	h, w := a.h, a.h.w
	clear(a.calls)
	month, _ := dcos.MonthOf(h.time())
	var all int64
	for _, p := range h.providers {
		bill := a.billed(p, month, h.time())
		if limit := p.pool.Limit.Month; limit > 0 && bill > limit {
			w.fail("pool %s has cost %d in this month, its limit is %d", p.pool.Name, bill, limit)
		}
		all += bill
	}
	if limit := h.story.all.Month; limit > 0 && all > limit {
		w.fail("the pools have cost %d in this month, their limit is %d", all, limit)
	}
	w.after(auditEvery, "audit", 0, a.again)
}

// stormOver checks that a pool whose machines are of no use has not kept on starting them.
func (a *audit) stormOver() {
	p, f := a.h.providers[0], a.h.story.flaw
	if n := len(p.machines); (f == badImage || f == tooSmall) && n > mostRounds*int(p.pool.Max) {
		a.h.w.fail("pool %s has started %d machines, none of which was of use: a loop of launches", p.pool.Name, n)
	}
}

// books checks that the state has not counted less than the providers have billed, or than work was
// charged. A group's own replacements are counted only once a list shows them (docs/pools.md#money).
func (a *audit) books() {
	h := a.h
	for _, p := range h.providers {
		var allocated int64
		for month := h.start; month <= h.time(); _, month = dcos.MonthOf(month) {
			allocated += h.view().Spent(p.pool.Name, month, h.time())
		}
		slack := dcos.CostOf(2*unit, dcos.Time(len(p.machines))*dcos.Time(2*h.story.skew.Milliseconds()))
		if bill := a.billed(p, h.start, h.time()); allocated+slack < bill && p.kind != Group && !a.amnesia {
			h.w.fail("pool %s has cost %d, but its books say %d", p.pool.Name, bill, allocated)
		}
		var charged int64
		for c := range h.view().Charges() {
			if c.Pool == p.pool.Name {
				charged += c.Cost
			}
		}
		if charged > allocated+slack {
			h.w.fail("work was charged %d for pool %s, but its books say %d", charged, p.pool.Name, allocated)
		}
	}
}

// unserved says what keeps the steady load from being served, or "".
func (a *audit) unserved(instances int) string {
	v, running := a.h.view(), 0
	for k := range v.TasksOf(webApp) {
		if k.State == dcos.TaskRunning && k.Goal == dcos.GoalRun {
			running++
		}
	}
	for r := range v.ActiveRuns() {
		return fmt.Sprintf("run %s has not ended", r.ID)
	}
	if running != instances {
		return fmt.Sprintf("%d of %d instances of %s run", running, instances, webApp)
	}
	for _, p := range a.h.providers {
		if online := slices.DeleteFunc(p.live(), func(m *vm) bool { return !m.online }); len(online) < int(p.pool.Min) {
			return fmt.Sprintf("pool %s is below its minimum", p.pool.Name)
		}
	}
	return ""
}

// surplus says which pool is not at its minimum, in the state or at its provider, or "".
func (a *audit) surplus() string {
	for _, p := range a.h.providers {
		live, rentals, want := p.live(), a.h.view().Machines(p.pool.Name), int(p.pool.Min)
		if len(live) != want || rentals != want || p.kind == Group && p.size != want {
			return fmt.Sprintf("pool %s has %d machines and %d rentals, and a size of %d; its minimum is %d", p.pool.Name, len(live), rentals, p.size, want)
		}
		for _, m := range live {
			if r := a.rentalOf(m); r == nil || r.Phase != dcos.RentalRunning {
				return fmt.Sprintf("machine %s of pool %s has no running rental", m.id, p.pool.Name)
			}
		}
	}
	return a.unserved(4)
}

// leftBehind says what is left of the pools, or "".
func (a *audit) leftBehind() string {
	v := a.h.view()
	for _, p := range a.h.providers {
		if _, stored := v.Pool(p.pool.Name); stored || len(p.live()) > 0 || p.kind == Group && p.size > 0 {
			return fmt.Sprintf("pool %s is stored (%v), or has machines (%d) or a size (%d)", p.pool.Name, stored, len(p.live()), p.size)
		}
	}
	for _, m := range a.h.all() {
		if _, ok := v.Node(m.node); ok && m.of != nil && m.slot == 0 {
			return fmt.Sprintf("node %s is left of machine %s", m.node, m.id)
		}
	}
	return ""
}

// describe adds the pools as they are to the trace.
func (a *audit) describe() {
	w, v := a.h.w, a.h.view()
	for _, p := range a.h.providers {
		for r := range v.RentalsOf(p.pool.Name) {
			w.note("rental %+v", *r)
		}
		for _, m := range p.live() {
			w.note("machine %s of %s for %q: online %v, failed at %s, tasks %d", m.id, p.pool.Name, m.rental, m.online, m.failed, len(slices.Collect(v.TasksOn(m.node))))
		}
		w.note("troubles of %s at %d: %+v", p.pool.Name, a.h.time(), v.Troubles(p.pool.Name))
	}
}
