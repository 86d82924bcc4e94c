package sim

import (
	"bytes"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The apps of a run with clouds. The own machines have room for eight instances of webApp.
const (
	webApp    = dcos.AppID("/web")
	batchApp  = dcos.AppID("/batch") // allows spot machines
	dataApp   = dcos.AppID("/data")  // has a volume, and requires the first pool
	hugeApp   = dcos.AppID("/huge")  // fits nowhere
	daemonApp = dcos.AppID("/daemon")
)

func (h *hybrid) putApp(id dcos.AppID, spot bool, fields string) {
	def, err := app.Parse(fmt.Appendf(nil, `{"id":%q,"cmd":"serve",%s}`, id, fields))
	if err != nil {
		h.w.fail("%v", err)
	}
	def.Spot = spot
	h.must(state.PutApp{App: def, Force: true})
}

func (h *hybrid) scale(id dcos.AppID, instances int) {
	h.w.note("%s is scaled to %d", id, instances)
	if id == batchApp {
		h.putApp(id, true, fmt.Sprintf(`"cpus":2,"mem":1024,"instances":%d`, instances))
	} else {
		h.putApp(id, h.story.spot, fmt.Sprintf(`"cpus":1,"mem":512,"instances":%d`, instances))
	}
}

func (h *hybrid) beginApps() {
	h.scale(webApp, 6)
	h.putApp(hugeApp, true, `"cpus":64,"mem":128`)
	h.putApp(daemonApp, false, `"cpus":0.1,"mem":32,"everyNode":true`)
}

// shortStorm is the storm of a story with one pool: it grows to its limit, loses a machine, and shrinks.
func (h *hybrid) shortStorm() {
	at := func(when time.Duration, f func()) {
		h.w.at(when, "user", 0, func() { h.insist("user", f) })
	}
	at(time.Second, func() { h.scale(webApp, 30) })
	at(7*time.Minute, func() {
		if live := h.providers[0].live(); len(live) > 0 && h.providers[0].pool.Spot {
			live[0].notice(true)
		}
	})
	at(10*time.Minute, func() { h.scale(webApp, 9) })
}

// beginStorm starts the users and the faults of a seed.
func (h *hybrid) beginStorm() {
	w, s := h.w, &h.story
	for _, p := range h.providers {
		if p.kind == Group && p.quota > 0 && w.rng.one(3) {
			p.size++
			p.launch("", "small", "a").given = true
		}
	}
	h.often(10*time.Second, w.rng.pick(3*time.Minute, 25*time.Minute), "wave", h.wave)
	if s.flaw == noFlaw || s.flaw == noQuota {
		h.often(time.Minute, w.rng.pick(3*time.Minute, 15*time.Minute), "fault", h.strike)
	}
	if s.data > 0 {
		h.often(10*time.Second, 5*time.Minute, "user of volumes", h.useData)
	}
	if s.restores {
		w.after(w.rng.between(0, 40*time.Minute), "backup", 0, h.backUp)
	}
}

// often runs f at random intervals during the storm.
func (h *hybrid) often(least, most time.Duration, what string, f func()) {
	h.w.after(h.w.rng.between(least, most), what, 0, func() {
		h.insist(what, func() {
			if !h.w.calm {
				f()
				h.often(least, most, what, f)
			}
		})
	})
}

func (h *hybrid) wave() {
	g := &h.w.rng
	switch n := g.below(6); {
	case h.story.flaw != noFlaw:
		h.scale(webApp, 20)
	case n < 3:
		h.scale(webApp, []int{2, 8, 9, 14, 20, 40}[g.below(6)])
	case n < 5:
		h.scale(batchApp, g.below(2)*g.below(8))
	default:
		work := workOf("/run")
		work.Task.Need, work.Task.Spot, work.Array = resource.Set{CPUs: 1000, Mem: resource.Whole(256)}, true, &dcos.Array{Last: uint32(g.below(6))}
		h.must(state.StartRun{ID: dcos.NewRunID(h.time(), fmt.Sprint(g.next())), Work: &work})
	}
}

// strike brings one fault upon a provider, or upon one of its machines.
func (h *hybrid) strike() {
	w, g := h.w, &h.w.rng
	p := h.providers[g.below(len(h.providers))]
	switch n, live := g.below(14), p.live(); {
	case n == 0 && w.now > p.lockedOut+20*time.Minute:
		w.count("fault keys wrong")
		w.note("%s refuses the keys", p.pool.Name)
		p.lockedOut = w.now + g.between(0, 2*time.Minute)
	case n <= 2:
		p.soldOut[p.pool.Zones[g.below(2)]] = min(w.now+g.between(0, 20*time.Minute), h.story.storm)
	case n == 3:
		w.count("fault maximum changed")
		p.pool.Max = uint32(1 + g.below(7))
		w.note("%s gets a maximum of %d", p.pool.Name, p.pool.Max)
		h.putPool(p)
	case n == 4 && p.kind != Rack && p.kind != Group:
		w.count("fault stray machine")
		m := p.launch("unknown", "small", "a")
		m.given = true
		w.note("%s has the stray %s", p.pool.Name, m.id)
	case len(live) > 0:
		h.strikeMachine(live[g.below(len(live))])
	}
}

func (h *hybrid) strikeMachine(m *vm) {
	w := h.w
	switch n := w.rng.below(8); {
	case !m.runs() || m.noticed != 0:
	case n < 4 && m.of.pool.Spot:
		m.notice(w.rng.percent(70))
	case n == 4:
		w.count("fault machine vanishes")
		m.vanish()
	case n == 5 && h.story.data == 0: // an operator would have to give its volumes up
		w.count("fault machine fails")
		w.note("%s fails", m.id)
		m.failed = w.now
		m.disconnect()
	case n == 6 && m.online:
		w.count("fault node decommissioned")
		w.note("%s is decommissioned", m.id)
		if !h.view().KeepsData(m.node) && m.of.kind != Rack {
			_ = h.write(state.DrainNode{Node: m.node, Remove: true}) // it may have been removed
		}
	case m.online:
		w.count("fault link cut")
		w.note("%s is cut off", m.id)
		m.disconnect()
		w.after(w.rng.pick(10*time.Second, time.Minute, 8*time.Minute), "link", 0, m.connect)
	}
}

// backUp takes a backup, which is restored some time later.
func (h *hybrid) backUp() {
	var file bytes.Buffer
	if err := h.view().WriteSnapshot(&file); err != nil {
		h.w.fail("%v", err)
	}
	backup, err := state.Restore(&file)
	if err != nil {
		h.w.fail("%v", err)
	}
	h.w.after(h.w.rng.between(0, 30*time.Minute), "disaster", 0, func() { h.insist("disaster", func() { h.restore(backup) }) })
}
