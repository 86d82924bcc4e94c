package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Every run with clouds has the same chapters: a storm of waves and faults; a steady load, which
// must be served and then replace no machine; the ebb, after which the pools must be at their
// minimum; and the removal of the pools, which must leave nothing.

const (
	unit     = 1_000_000 // one of the currency
	joinTime = 4 * time.Minute
	calmTime = 2 * time.Minute
	// recoverIn is how long the longest back-off, and a round of starts after it, may take.
	recoverIn = 80 * time.Minute
)

// flaw is what is wrong with the first pool throughout the storm.
type flaw uint8

const (
	noFlaw   flaw = iota
	badImage      // its machines never join
	tooSmall      // they join, and no task fits
	noQuota       // it gets no machines, also after the storm
)

// story holds the rules of a run with clouds.
type story struct {
	Cloud
	start         dcos.Time
	storm, steady time.Duration
	kinds         []Provider
	deaths        int // a leader is killed at one in so many steps; 0 for never
	timeouts      int // percent of proposals
	skew          time.Duration
	flaw          flaw
	own, all      dcos.SpendLimit
	spot          bool // /web allows spot machines
	data          int  // the most instances of an app that keeps its volumes in the first pool
	restores      bool
}

func drawStory(g *chance, r Run) story {
	c := *r.Cloud
	_, month := dcos.MonthOf(dcos.TimeOf(epoch))
	s := story{Cloud: c, start: month.Add(-g.between(20*time.Minute, 3*time.Hour))}
	if c.Provider != "" {
		s.storm, s.kinds, s.spot = 14*time.Minute, []Provider{c.Provider}, true
		s.own = dcos.SpendLimit{Hour: 6 * unit}
		return s
	}
	s.storm, s.steady, s.skew, s.spot = 90*time.Minute, time.Hour, g.pick(0, 2*time.Second), g.one(2)
	s.deaths, s.timeouts = []int{0, 15, 60, 300}[g.below(4)], g.below(3)*g.below(5)
	for range 1 + g.below(3) {
		s.kinds = append(s.kinds, Providers()[g.below(4)])
	}
	if s.flaw = []flaw{noFlaw, noFlaw, noFlaw, noFlaw, badImage, tooSmall, noQuota}[g.below(7)]; s.flaw == noQuota && len(s.kinds) == 1 {
		s.kinds = append(s.kinds, Forgetful)
	}
	limit := func() dcos.SpendLimit {
		return dcos.SpendLimit{Hour: int64(g.below(2) * (2 + g.below(5)) * unit), Month: int64(min(g.below(4), 1) * (2 + g.below(5)) * unit)}
	}
	switch g.below(6) {
	case 0, 1:
		s.own = limit()
	case 2:
		s.all = limit()
	}
	if s.restores = r.has(Restores, 40); r.has(Store, 40) {
		s.data, s.own.Month, s.all.Month = 1+g.below(2), 0, 0 // no limit ends a machine with data
	}
	return s
}

// newProvider returns the i-th provider of the story, with its pool.
func (h *hybrid) newProvider(i int) *provider {
	g, s := &h.w.rng, &h.story
	small := dcos.MachineType{Name: "small", Size: resource.Set{CPUs: 2200, Mem: resource.Whole(4096)}, Hourly: unit}
	large := dcos.MachineType{Name: "large", Size: resource.Set{CPUs: 4200, Mem: resource.Whole(8192)}, Hourly: 1.8 * unit}
	p := &provider{h: h, kind: s.kinds[i], soldOut: map[string]time.Duration{}, quota: 100, pool: dcos.Pool{
		Name: fmt.Sprint("p", i+1), Order: uint32(i), Types: []dcos.MachineType{small, large}, Zones: []string{"a", "b"}, Max: 5, Limit: s.own,
		Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "cloud"}}, JoinMillis: joinTime.Milliseconds(), CalmMillis: calmTime.Milliseconds(),
	}}
	lag := provision.Lag - 5*time.Second // the rest is for the leaders' clocks
	p.manners, p.pool.Spot = manners{lag: lag, slow: 50 * time.Second, loses: 15, throttle: 10}, true
	if s.Provider == "" {
		p.manners = manners{
			lag: g.pick(0, 5*time.Second, lag, lag), slow: g.pick(time.Second, 20*time.Second, 70*time.Second), loses: g.below(3) * g.below(10),
			throttle: g.below(2) * g.below(25), skips: g.below(2) * 30, remember: g.pick(0, 10*time.Minute), duds: g.below(2) * 20,
		}
		p.pool.Max, p.pool.Spot = uint32(4+g.below(4)), g.one(2) && (i > 1 || s.spot) && s.data == 0
		if s.flaw != noQuota && g.one(4) {
			p.pool.Min = 1
		}
	}
	switch p.kind {
	case Idempotent:
		p.pool.Provider = dcos.Provider{AWS: &dcos.AWSProvider{}}
	case Group:
		p.pool.Provider, p.pool.Types = dcos.Provider{AWS: &dcos.AWSProvider{Group: p.pool.Name}}, p.pool.Types[:1]
		p.quota = 4 + g.below(3)
	case Rack:
		p.pool.Provider.Command.Installed, p.pool.Types, p.pool.Spot, p.lag = true, p.pool.Types[:1], false, 0
	}
	if i == 0 && s.flaw == noQuota {
		p.quota = 0
	}
	return p
}

// begin sets the cluster up, and starts the storm.
func (h *hybrid) begin() {
	w, s := h.w, &h.story
	w.note("%+v", *s)
	h.must(state.InitCluster{Info: dcos.ClusterInfo{ID: cluster, Level: state.Level}}, state.SetSpendLimit{Limit: s.all})
	h.elect()
	for i := range 2 {
		m := h.newVM(resource.Set{CPUs: 4200, Mem: resource.Whole(8192)})
		m.node, m.joined = dcos.NodeID(fmt.Sprint("own", i+1)), true
		h.own = append(h.own, m)
		m.connect()
	}
	for i := range s.kinds {
		p := h.newProvider(i)
		w.note("pool %s: %s, %d to %d machines, spot %v, quota %d, %+v", p.pool.Name, p.kind, p.pool.Min, p.pool.Max, p.pool.Spot, p.quota, p.manners)
		h.providers = append(h.providers, p)
		h.putPool(p)
	}
	h.beginApps()
	h.audit.again()
	if s.Provider != "" {
		h.shortStorm()
	} else {
		h.beginStorm()
	}
	w.at(s.storm, "calm", 0, func() { h.insist("calm", h.serve) })
}

func (h *hybrid) putPool(p *provider) {
	h.audit.allows(p)
	h.must(state.PutPool{Pool: p.pool})
}

// await continues with then as soon as lacks returns "". It fails with those words after some time.
func (h *hybrid) await(within time.Duration, lacks func() string, then func()) {
	w := h.w
	from := w.now
	var look func()
	look = func() {
		h.endUnknown()
		h.repairKept()
		switch words := lacks(); {
		case words == "" && h.leader != nil:
			w.converged = max(w.converged, w.now-from)
			then()
		case w.now > from+within:
			h.audit.describe()
			w.fail("after %s without faults: %s", within, words)
		default:
			w.after(20*time.Second, "await", 0, look)
		}
	}
	w.after(20*time.Second, "await", 0, look)
}

// serve ends the faults, and waits until a steady load is served.
func (h *hybrid) serve() {
	w, s := h.w, &h.story
	w.calm = true
	w.note("the storm is over")
	h.audit.stormOver()
	s.all = dcos.SpendLimit{}
	h.must(state.SetSpendLimit{})
	if s.flaw == badImage || s.flaw == tooSmall {
		h.providers[0].pool.Attributes = map[string]string{"image": "mended"}
	}
	for _, p := range h.providers {
		p.pool.Limit, p.pool.Max = dcos.SpendLimit{}, max(p.pool.Max, 4)
		h.putPool(p)
	}
	h.scale(webApp, 12)
	h.scale(batchApp, 0)
	h.await(recoverIn, func() string { return h.audit.unserved(12) }, func() {
		if s.steady == 0 {
			h.ebb()
			return
		}
		w.after(20*time.Minute, "steady", 0, func() { // what the storm has left is gone by then
			h.audit.steady = true
			w.after(s.steady, "ebb", 0, h.ebb)
		})
	})
}

// ebb takes the load away, and waits until the pools are at their minimum and at rest.
func (h *hybrid) ebb() {
	w := h.w
	w.note("the load falls")
	h.audit.steady = false
	h.scale(webApp, 4)
	if _, ok := h.view().App(dataApp); ok {
		h.must(state.DeleteApp{App: dataApp, Force: true})
	}
	h.await(recoverIn, func() string { h.dropVolumes(); return h.audit.surplus() }, func() {
		if h.story.steady == 0 {
			h.removePools()
			return
		}
		w.after(recoverIn, "rest", 0, func() { // troubles may still expire
			h.audit.resting = true
			w.after(15*time.Minute, "remove", 0, h.removePools)
		})
	})
}

func (h *hybrid) removePools() {
	h.audit.resting = false
	for _, p := range slices.Collect(h.view().Pools()) {
		h.must(state.RemovePool{Name: p.Name})
	}
	h.await(15*time.Minute, func() string { h.dropVolumes(); return h.audit.leftBehind() }, func() {
		h.audit.books()
		h.over = true
	})
}
