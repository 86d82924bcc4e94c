package replay

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest/poolfile"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxTurns is how many turns the pools' reconciler may take at one time.
const maxTurns = 10_000

// lessor is a cluster with the real reconciler of pools, and a cloud that answers at once.
type lessor struct {
	*cluster
	o           *RentOptions
	bill        *Bill
	provisioner *provision.Core
	chance      func() float64
	machines    []*leased // that exist
	waited      time.Duration
}

// leased is a machine of the cloud.
type leased struct {
	rental *dcos.Rental
	joins  dcos.Time // 0 once it has
}

func newLessor(c *cluster, o *RentOptions, b *Bill) *lessor {
	return &lessor{cluster: c, o: o, bill: b, provisioner: provision.New(), chance: trace.Chance(o.Seed, 0).Float64}
}

// runUntil lets time pass from event to event.
func (l *lessor) runUntil(end dcos.Time) {
	for l.now < end && l.err == nil {
		next, hourly := end, int64(0)
		for _, at := range l.rest() {
			if at > l.now {
				next = min(next, at)
			}
		}
		for _, m := range l.machines {
			if hourly += m.rental.Hourly; m.joins != 0 {
				next = min(next, m.joins)
			}
		}
		b, span := l.bill, next.Sub(l.now)
		b.Peak, b.PeakHourly = max(b.Peak, len(l.machines)), max(b.PeakHourly, poolfile.Money(hourly))
		b.Cost += poolfile.Money(hourly) * span.Hours()
		l.waited += span * time.Duration(l.waiting())
		l.now = next
	}
}

func (l *lessor) waiting() (tasks int) {
	for _, n := range l.view.WaitingApps() {
		tasks += n
	}
	return tasks
}

// rest lets everybody act until nothing more happens now. It returns when the scheduler and the
// reconciler want to look again.
func (l *lessor) rest() [2]dcos.Time {
	for range maxTurns {
		l.join()
		wake := l.settle()
		p := l.provisioner.Turn(l.now, l.view)
		for _, call := range p.Calls {
			l.provisioner.Answer(l.now, l.answer(call))
		}
		if len(p.Commands) > 0 {
			l.provisioner.Done(l.now, l.apply(p.Commands), nil)
		}
		if slices.ContainsFunc(p.Commands, func(c state.Command) bool { _, asks := c.(state.AskRentals); return asks }) {
			l.bill.Purchases++
		}
		if l.err != nil || len(p.Calls)+len(p.Commands) == 0 && !slices.ContainsFunc(l.machines, l.booted) {
			return [2]dcos.Time{wake, max(p.Wake, l.now+1)}
		}
	}
	l.fail(errors.New("the pools never come to rest"))
	return [2]dcos.Time{}
}

func (l *lessor) booted(m *leased) bool { return m.joins != 0 && m.joins <= l.now }

// join lets one machine join that has booted.
func (l *lessor) join() {
	i := slices.IndexFunc(l.machines, l.booted)
	if i < 0 {
		return
	}
	m := l.machines[i]
	m.joins = 0
	r, ok := l.view.Rental(m.rental.ID)
	if !ok || !r.Coming() {
		return
	}
	p, _ := l.view.Pool(r.Pool)
	t, _ := p.Type(r.Type)
	n := l.newNode(t.Size)
	l.do(state.JoinRental{ID: r.ID, Node: n.ID}, state.PutNode{Node: n})
}

func (l *lessor) answer(call provision.Call) provision.Answer {
	a := provision.Answer{ID: call.ID}
	switch call.Op {
	case provision.OpStart:
		boot := time.Duration(float64(l.o.Boot) * (0.75 + l.chance()/2))
		m := &leased{call.Rental, l.now.Add(boot) + 1}
		l.machines, a.Instance = append(l.machines, m), m.instance()
		l.bill.Rented++
	case provision.OpStop:
		had := len(l.machines)
		l.machines = slices.DeleteFunc(l.machines, func(m *leased) bool { return m.rental.ID == call.Instance })
		l.bill.Returned += had - len(l.machines)
	case provision.OpList:
		for _, m := range l.machines {
			if m.rental.Pool == call.Pool.Name {
				a.Listing.Instances = append(a.Listing.Instances, m.instance())
			}
		}
	default:
		l.fail(fmt.Errorf("the call %s is only for groups", call.Op))
	}
	return a
}

func (m *leased) instance() cloud.Instance {
	return cloud.Instance{ID: m.rental.ID, Rental: m.rental.ID, Type: m.rental.Type, Zone: m.rental.Zone}
}
