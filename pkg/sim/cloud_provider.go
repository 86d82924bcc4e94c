package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
)

// manners are the ways in which a provider is unhelpful. Once the faults are over, only lag is left.
type manners struct {
	lag      time.Duration // of its lists
	slow     time.Duration // longest way of a request, and of an answer
	loses    int           // percent of requests, and of answers
	throttle int           // percent of requests
	skips    int           // percent of lists in which a machine falls between two pages
	remember time.Duration // how long it lists a machine that has ended
	duds     int           // percent of machines that join late or never
}

// provider is the cloud of one pool.
type provider struct {
	manners
	h    *hybrid
	kind Provider
	pool dcos.Pool // as the operator has last written it

	machines []*vm // all that it has ever had
	skipped  time.Duration

	// Until these times the login fails, and a zone has no machines.
	lockedOut time.Duration
	soldOut   map[string]time.Duration
	quota     int // of machines; for a group its own maximum

	size    int // of a group
	unasked int // machines that a group is to start in place of given ones, or ones above a lowered maximum (docs/pools.md#money)
	trouble *cloud.Error
}

// rackSize is the number of machines in a rack.
const rackSize = 8

var errSilent = errors.New("the provider does not answer")

func (h *hybrid) providerOf(name string) *provider {
	return h.providers[slices.IndexFunc(h.providers, func(p *provider) bool { return p.pool.Name == name })]
}

func refusal(kind cloud.Kind, words string) *cloud.Error {
	return &cloud.Error{Kind: kind, Words: words}
}

// way returns how long a request or an answer takes.
func (p *provider) way() time.Duration {
	if w := p.h.w; w.bad(30) {
		return w.rng.between(0, p.slow)
	}
	return p.h.w.rng.between(20*time.Millisecond, 300*time.Millisecond)
}

// receive carries a call out, or not, within the time that is left to it. It calls answer once.
func (p *provider) receive(c provision.Call, left time.Duration, answer func(after time.Duration, a provision.Answer)) {
	w, there := p.h.w, p.way()
	p.h.audit.called(p)
	if there >= left || w.bad(p.loses) {
		w.count("fault request lost")
		answer(left, provision.Answer{Err: errSilent})
		return
	}
	w.after(there, "provider", 0, func() {
		a := p.serve(c)
		if c.Op != provision.OpList {
			w.note("%s: %s %s%s size %d: %s %v", p.pool.Name, c.Op, idOf(c.Rental), " "+c.Instance, c.Size, a.Instance.ID, a.Err)
		}
		back := p.way()
		if there+back >= left || w.bad(p.loses) {
			w.count("fault answer lost")
			back, a = min(left-there, w.rng.pick(back, left)), provision.Answer{Err: errSilent}
		}
		answer(back, a)
	})
}

func idOf(r *dcos.Rental) string {
	if r == nil {
		return "-"
	}
	return r.ID
}

func (p *provider) serve(c provision.Call) (a provision.Answer) {
	w := p.h.w
	switch {
	case w.now < p.lockedOut:
		a.Err = refusal(cloud.Login, "the keys are wrong")
	case w.bad(p.throttle):
		w.count("fault throttled")
		a.Err = refusal(cloud.Throttled, "too many calls")
	case c.Op == provision.OpList:
		a.Listing = p.list()
	case c.Op == provision.OpStop:
		p.stop(c.Instance)
	case (c.Op == provision.OpStart) == (p.kind == Group):
		w.fail("pool %s is of kind %s, and gets the call %s", p.pool.Name, p.kind, c.Op)
	case c.Op == provision.OpStart:
		a.Instance, a.Err = p.start(c.Rental)
	case c.Op == provision.OpTrim:
		p.size, p.trouble = min(p.size, len(p.live())), nil
	case c.Size > p.quota:
		w.count("fault group at its maximum")
		a.Err = refusal(cloud.Quota, "the group has a lower maximum")
	default:
		p.size = max(p.size, c.Size)
		p.fill()
	}
	return a
}

// live returns the machines that are paid for.
func (p *provider) live() []*vm {
	return slices.DeleteFunc(slices.Clone(p.machines), func(m *vm) bool { return m.ended != 0 })
}

func (p *provider) start(r *dcos.Rental) (cloud.Instance, error) {
	w := p.h.w
	if i := slices.IndexFunc(p.machines, func(m *vm) bool { return m.rental == r.ID }); i >= 0 && p.kind != Forgetful {
		w.count("start repeated")
		return p.machines[i].at(w.now), nil
	}
	switch {
	case len(p.live()) >= p.quota:
		w.count("fault quota exhausted")
		return cloud.Instance{}, refusal(cloud.Quota, "the account may have no more machines")
	case w.now < p.soldOut[r.Zone] || p.kind == Rack && p.freeSlot() == 0:
		w.count("fault zone sold out")
		return cloud.Instance{}, refusal(cloud.Capacity, "the zone has no such machine")
	}
	m := p.launch(r.ID, r.Type, r.Zone)
	p.h.audit.launched(p, m)
	return m.at(w.now), nil
}

// freeSlot returns the number of a rack's machine that is off, or 0.
func (p *provider) freeSlot() int {
	for slot := 1; slot <= rackSize; slot++ {
		if !slices.ContainsFunc(p.machines, func(m *vm) bool { return m.slot == slot && m.at(p.h.w.now).State != cloud.Gone }) {
			return slot
		}
	}
	return 0
}

// launch makes a machine.
func (p *provider) launch(rental, machineType, zone string) *vm {
	t, _ := p.pool.Type(machineType)
	m := p.h.newVM(t.Size)
	m.of, m.rental, m.machineType, m.zone = p, rental, t, zone
	if p.kind == Rack {
		m.slot = p.freeSlot()
		m.id = fmt.Sprintf("%s-%d", p.pool.Name, m.slot)
		m.node, m.ip = dcos.NodeID(m.id), fmt.Sprintf("10.200.%d.%d", p.pool.Order, m.slot)
	}
	p.machines = append(p.machines, m)
	m.powerOn()
	return m
}

// fill makes a group start the machines that it lacks, a little later.
func (p *provider) fill() {
	w := p.h.w
	w.after(w.rng.between(time.Second, 20*time.Second), "group", 0, func() {
		for p.trouble = nil; len(p.live()) < p.size; {
			if w.now < p.soldOut["a"] {
				p.trouble = refusal(cloud.Capacity, "the zone has no such machine")
				p.fill()
				return
			}
			m := p.launch("", p.pool.Types[0].Name, p.pool.Zones[w.rng.below(len(p.pool.Zones))])
			w.note("%s: the group starts %s", p.pool.Name, m.id)
			if m.given = p.unasked > 0; m.given {
				p.unasked--
			} else {
				p.h.audit.launched(p, m)
			}
		}
	})
}

// stop ends a machine. One that is too new to be found counts as one that has ended.
func (p *provider) stop(id string) {
	w := p.h.w
	if !slices.ContainsFunc(p.machines, func(m *vm) bool { return m.id == id }) {
		w.fail("pool %s stops %q, which is not its machine", p.pool.Name, id)
	}
	for _, m := range p.live() {
		switch {
		case m.id != id:
		case (p.kind == Idempotent || p.kind == Forgetful && !m.shown) && w.now < m.born+p.lag && w.bad(50):
			w.count("fault new machine not found")
		default:
			p.h.audit.stopped(m)
			p.size = max(p.size-1, 0)
			m.end()
		}
	}
}

// list shows each machine as it was at some time within the lag, which may be earlier than in the last list.
// A machine may fall between two pages, but not in two lists that are close to each other.
func (p *provider) list() cloud.Listing {
	w := p.h.w
	out := cloud.Listing{Size: p.size, Trouble: p.trouble}
	for i, m := range p.machines {
		reused := m.slot != 0 && slices.ContainsFunc(p.machines[i+1:], func(later *vm) bool { return later.slot == m.slot })
		if reused || m.gone != 0 && m.gone+p.remember+p.lag < w.now {
			continue
		}
		seen := w.now - w.rng.pick(p.lag, p.lag, w.rng.between(0, p.lag))
		if m.shown && p.kind == Forgetful {
			seen = max(seen, m.born)
		}
		if seen >= m.born && (m.gone == 0 || seen < m.gone+p.remember) {
			m.shown = true
			out.Instances = append(out.Instances, m.at(seen))
		}
	}
	if n := len(out.Instances); n > 1 && w.now > p.skipped+5*provision.Lag && w.bad(p.skips) {
		if i := w.rng.below(n); p.settled(out.Instances[i].ID) {
			w.count("fault machine between pages")
			out.Instances, p.skipped = slices.Delete(out.Instances, i, i+1), w.now
		}
	}
	return out
}

// settled reports whether lists could have shown a machine for some time.
func (p *provider) settled(id string) bool {
	return !slices.ContainsFunc(p.machines, func(m *vm) bool { return m.id == id && p.h.w.now < m.born+2*provision.Lag })
}
