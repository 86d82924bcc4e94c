package provision

import (
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaledown"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaleup"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// Calm is how long the waiting work must have stayed the same for machines to be planned, so that
	// a burst gets one plan.
	Calm = 200 * time.Millisecond
	// Patience bounds that wait.
	Patience = 600 * time.Millisecond
	// planChanged is the time between plans while the state changes in other ways. It grows to
	// planFutile while work waits that nothing can be bought for.
	planChanged = time.Second
	planFutile  = 4 * time.Second
	// planIdle is that time while the state stays the same: time alone ends back-offs and months.
	planIdle = 10 * time.Second
	// takesWork is how long the scheduler has to place work on the machine that was rented for it.
	takesWork = 10 * time.Second
)

// need says when machines are planned.
type need struct {
	// waiting is a hash of the waiting work and the machines that are nodes or about to go. It has
	// changed from first to last since the last plan.
	waiting     uint64
	first, last instant
	// again means that a plan is due because the machines or what may be bought have changed.
	again   bool
	bars    int // troubles in their pause
	futile  int // plans in a row that have left work waiting, and bought nothing
	planned instant
	index   dcos.Index // of the last plan's view
}

// planDue reports whether it is time to plan, and otherwise asks for a turn then.
func (t *turn) planDue(pools []*account) bool {
	n, h, bars := &t.need, fnv.New64a(), 0
	for id, count := range t.v.WaitingApps() {
		_, _ = fmt.Fprint(h, id, " ", count) // a hash takes everything
	}
	var nodes, going int
	for r := range t.v.RentalsOf(state.AllPools) {
		if r.Going() {
			going++
		} else if !r.Coming() {
			nodes++
		}
	}
	_, _ = fmt.Fprint(h, nodes, going) // as above
	if sum := h.Sum64(); sum != n.waiting {
		if n.waiting, n.last = sum, t.clock; n.first == 0 {
			n.first = t.clock
		}
	}
	for _, a := range pools {
		for _, tr := range t.v.Troubles(a.pool.Name) {
			if !t.past(tr.RetryAt) {
				bars++
			}
		}
	}
	n.again, n.bars = n.again || bars != n.bars, bars
	switch {
	case n.first != 0:
		return t.due(min(n.last.add(Calm), n.first.add(Patience)))
	case n.again:
		return true
	case t.base.Index() != n.index:
		return t.due(n.planned.add(doubling(planChanged, planFutile, n.futile)))
	}
	return t.due(n.planned.add(planIdle))
}

// buy asks for the machines that waiting work, spare room and the minimums need, or else for
// cheaper ones.
func (t *turn) buy(pools []*account) {
	if !t.planDue(pools) {
		return
	}
	t.need.first, t.need.again, t.need.planned, t.need.index = 0, false, t.clock, t.base.Index()
	if t.v.Recovery().Awaits > 0 { // all work waits, and new machines would take none either
		return
	}
	work := scheduler.Waiting(t.v, t.now)
	for _, a := range pools {
		t.distrust(a, work)
	}
	options := t.options()
	purchases := scaleup.Plan(t.v, work, options)
	if t.need.futile++; len(work) == 0 || len(purchases) > 0 {
		t.need.futile = 0
	}
	of := func(a *account) []scaleup.Purchase {
		return slices.DeleteFunc(slices.Clone(purchases), func(p scaleup.Purchase) bool { return p.Pool != a.pool.Name })
	}
	// What changes the plan comes before all of it.
	for _, a := range pools {
		if t.reopen(a, len(of(a))) {
			return
		}
	}
	if len(purchases) == 0 {
		purchases = t.scaleDown.Exchange(t.v, t.now, options)
	}
	for _, a := range pools {
		t.ask(a, of(a))
	}
}

// options returns what may be bought. Machines that are being emptied count as if they could be bought.
func (t *turn) options() scaleup.Options {
	m := scheduler.PoolOptions(t.v, t.now)
	more := func(room *int64, hourly int64) {
		if *room < dcos.NoSpendLimit-hourly {
			*room += hourly
		}
	}
	for i := range m.Supplies {
		s := &m.Supplies[i]
		a, barred := t.accounts[s.Pool.Name], s.Barred
		probed := t.probed(a)
		s.Barred = func(machineType, zone string) bool {
			return a.blind > tolerated || t.uncounted(a) || barred(machineType, zone) || concerns(probed, machineType, zone)
		}
		s.Machines = max(s.Machines-a.strays, 0)
		for _, room := range []*int64{&s.Hourly, &m.Hourly} {
			if *room != dcos.NoSpendLimit && a.strays > 0 {
				*room = max(*room-a.strayHourly, 0)
			}
		}
		for _, r := range t.reopenable(a) {
			s.Machines++
			more(&s.Hourly, r.Hourly)
			more(&m.Hourly, r.Hourly)
		}
	}
	return m
}

// reopenable returns the machines of a pool that leave only because they were not needed, and that
// the maximum has room for.
func (t *turn) reopenable(a *account) (out []*dcos.Rental) {
	room := int(a.bounds.Max)
	for r := range t.v.RentalsOf(a.pool.Name) {
		if !r.Going() {
			room--
		} else if n, ok := t.v.NodeOfRental(r); ok && r.Phase == dcos.RentalLeaving && r.Ending == scaledown.Unneeded && n.State == dcos.NodeActive {
			out = append(out, r)
		}
	}
	return out[:max(min(len(out), room), 0)]
}

// reopen keeps up to n machines that were about to go, instead of renting others.
func (t *turn) reopen(a *account, n int) (some bool) {
	if n == 0 {
		return false
	}
	rentals := t.reopenable(a)
	for _, r := range rentals[:min(len(rentals), n)] {
		some = t.stay(r, "it is needed again") || some
	}
	t.need.again = t.need.again || some
	return some
}

// suspected returns the troubles of a pool that only a machine can disprove. One machine at a time is
// risked on each.
func (t *turn) suspected(a *account) (out []dcos.Trouble) {
	for _, tr := range t.v.Troubles(a.pool.Name) {
		if tr.Kind == TroubleNoJoin || tr.Kind == TroubleUnused || tr.Kind == TroubleFailed && tr.Failures > 1 {
			out = append(out, tr)
		}
	}
	return out
}

// probed returns the suspected troubles that a machine is testing.
func (t *turn) probed(a *account) []dcos.Trouble {
	return slices.DeleteFunc(t.suspected(a), func(tr dcos.Trouble) bool {
		for r := range t.v.RentalsOf(a.pool.Name) {
			if tr.Concerns(r.Type, r.Zone) && (r.Coming() || !r.Going() && r.AskedAt >= tr.RetryAt && t.now.Sub(r.JoinedAt) < young) {
				return false
			}
		}
		return true
	})
}

func concerns(troubles []dcos.Trouble, machineType, zone string) bool {
	return slices.ContainsFunc(troubles, func(tr dcos.Trouble) bool { return tr.Concerns(machineType, zone) })
}

// distrust looks for machines that stand empty while the work that they were rented for still waits,
// and that a plan would rent again. They would be returned and rented for ever.
func (t *turn) distrust(a *account, work []scaleup.Work) {
	for r := range t.v.RentalsOf(a.pool.Name) {
		m := t.machineOf(a, r)
		id := t.waitingBeside(a, r, work)
		switch {
		case id == "":
			m.unused = 0
		case m.unused == 0:
			m.unused = t.clock
		case t.clock.sub(m.unused) >= takesWork || r.Going():
			m.judged = true
			// Whoever may read nodes sees troubles, so these words name no app.
			t.raiseFor(a, r, TroubleUnused, fmt.Sprintf(
				"machine %s has joined, and the work that it was started for does not run on it: see `dcos why` for that work, "+
					"and correct the pool's types, attributes or image", r.ID))
		}
	}
}

// waitingBeside returns an app that waits although the machine of a rental has joined for it, or "".
func (t *turn) waitingBeside(a *account, r *dcos.Rental, work []scaleup.Work) dcos.AppID {
	m := t.machineOf(a, r)
	if r.JoinedAt == 0 || m.judged || r.AskedAt < a.redefined {
		return ""
	}
	n, ok := t.v.NodeOfRental(r)
	if m.judged = ok && t.hasWork(n); m.judged {
		return ""
	}
	// One that is returned before this is sure stays under suspicion.
	if open := ok && n.Schedulable(); !open && (m.unused == 0 || r.Ending != scaledown.Unneeded) {
		return ""
	}
	for _, w := range work {
		row, isApp := t.v.App(w.App)
		if !isApp || w.Home == 0 || row.App.Version > r.AskedAt || !slices.Contains(r.For, w.App) {
			continue
		}
		if t.v.Waiting(w.App) == 0 {
			continue // it still runs, on a machine with a notice
		}
		if a.pool.Installed() { // plans forget what such a machine was like once it is off
			return w.App
		}
		if t.templates == nil {
			t.templates = scaleup.NewTemplates(t.v)
		}
		kinds, _ := t.templates.Suitable(placement.New(), a.pool, &w.Request)
		if slices.ContainsFunc(kinds, func(k scaleup.Kind) bool { return k.Type.Name == r.Type }) {
			return w.App
		}
	}
	return ""
}

// hasWork reports whether a node has a task for which a machine would be rented.
func (t *turn) hasWork(n *dcos.Node) bool {
	for k := range t.v.TasksOn(n.ID) {
		if row, ok := t.v.App(k.App); ok && !row.App.EveryNode && !row.App.BestEffort() {
			return true
		}
	}
	return false
}

// ask stores the intent to rent machines.
func (t *turn) ask(a *account, purchases []scaleup.Purchase) {
	if len(purchases) == 0 {
		return
	}
	cmd := state.AskRentals{Pool: a.pool.Name, Have: t.v.Machines(a.pool.Name)}
	suspected := t.suspected(a)
	var probed []dcos.Trouble
	for _, p := range purchases {
		if concerns(probed, p.Type, p.Zone) {
			continue // the next plan looks elsewhere
		}
		for _, tr := range suspected {
			if tr.Concerns(p.Type, p.Zone) {
				probed = append(probed, tr)
			}
		}
		cmd.Machines = append(cmd.Machines, state.Ask{Type: p.Type, Zone: p.Zone, Why: p.Why, For: p.For, Load: p.Load})
	}
	for ; len(cmd.Machines) > 0; cmd.Machines = cmd.Machines[:len(cmd.Machines)/2] {
		if t.do(cmd, Note{Event: fmt.Sprintf("asking for machines: %d", len(cmd.Machines)), Pool: cmd.Pool, Why: cmd.Machines[0].Why}) {
			t.need.again = true // a plan has a limited number of machines
			return
		}
	}
}
