package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/journal/journaltest"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// calmFor is the length of the phase without faults at the end of a run. The
	// cluster must come to rest within convergeIn, and stay at rest.
	calmFor    = 100 * time.Second
	convergeIn = 60 * time.Second
	// longest is the longest duration of a fault.
	longest = 25 * time.Second
	// LeastKinds is the least number of kinds of faults in a run.
	LeastKinds = 5
)

// fault is a kind of fault. strike reports whether it was possible.
type fault struct {
	name   string
	strike func(w *world) bool
}

var errDisk = errors.New("input/output error")

// allFaults are all kinds of faults. Each run has some of them.
var allFaults = slices.Concat(masterFaults, diskFaults, memberFaults, restoreFaults, networkFaults, machineFaults)

// faults makes faults happen until shortly before the phase without them.
func (w *world) faults() {
	if len(w.rules.faults) == 0 {
		return
	}
	w.after(w.rng.between(0, 2*w.rules.every), "fault", 0, func() {
		if w.now > w.length-w.rules.calm-longest {
			return
		}
		if f := w.nextFault(); f.strike(w) {
			w.struck[f.name] = true
			w.count("fault " + f.name)
		} else {
			w.missed++
		}
		w.faults()
	})
}

// nextFault prefers kinds that have not happened yet until there were LeastKinds. A seed may
// have too few that are possible, as with one master. It then gets faults of machines, which
// every cluster has. A burst keeps to the faults of its leader.
func (w *world) nextFault() fault {
	kinds, few := w.rules.faults, len(w.struck) < LeastKinds
	if few && w.missed >= 2*LeastKinds && w.rules.burst == 0 {
		kinds = machineFaults
	}
	f := kinds[w.rng.below(len(kinds))]
	for range 20 {
		if !few || !w.struck[f.name] {
			break
		}
		f = kinds[w.rng.below(len(kinds))]
	}
	return f
}

func (w *world) aMaster() *master {
	all := w.members()
	return all[w.rng.below(len(all))]
}

func (w *world) aMachine() *machine { return w.machines[w.rng.below(len(w.machines))] }

// aLeader returns a master that believes it leads, or nil.
func (w *world) aLeader() *master {
	for _, m := range w.members() {
		if m.up && m.leader.leads {
			return m
		}
	}
	return nil
}

// cutOff cuts a host off from others, optionally in one direction only.
func (w *world) cutOff(host int, oneWay bool, from func(int) bool) {
	w.note("host %d is cut off (one way: %v)", host, oneWay)
	for o := range w.net.cut {
		if o == host || !from(o) {
			continue
		}
		w.net.sever(host, o)
		if !oneWay {
			w.net.sever(o, host)
		}
	}
	w.after(w.rng.between(300*time.Millisecond, longest), "heal", host, func() {
		for o := range w.net.cut {
			w.net.join(host, o)
		}
	})
}

// calmDown ends all faults that still last.
func (w *world) calmDown() {
	w.note("the faults are over")
	w.calm = true
	for a := range w.net.cut {
		for b := range w.net.cut[a] {
			w.net.heal(a, b)
		}
	}
	clear(w.net.lossy)
	clear(w.net.slow)
	w.endCopy()
	const never = 1 << 50
	for _, m := range w.masters {
		m.stall, m.slow, m.low, m.killIn = 0, 0, false, 0
		if m.held { // do not wait for the older build
			m.held, m.level = false, state.Level
			w.after(0, "supervisor", m.host, m.start)
		}
		m.clock.set = min(max(m.clock.set, -5*time.Second), 5*time.Second) // as with NTP
		for _, fs := range []*journaltest.FS{m.logFS, m.snapFS} {
			fs.CrashAfter(never)
			fs.SetCapacity(0)
			for _, op := range []journaltest.Op{journaltest.OpSync, journaltest.OpWrite, journaltest.OpRead, journaltest.OpCreate, journaltest.OpRename, journaltest.OpSyncDir} {
				fs.FailNth(op, never, errDisk)
			}
		}
		for _, o := range w.members() {
			o.after(0, "space", func() { o.step(consensus.Space{ID: m.id}) })
		}
	}
	for _, m := range w.machines {
		m.stall, m.killIn = 0, 0
		if w.drained[m.id] { // often the last event, so that nothing else makes apps use the node
			w.after(w.rng.between(0, 10*time.Second), "maintenance ends", 0, func() {
				over := func() { delete(w.drained, m.id) }
				w.client.insist(state.ActivateNode{Node: m.id}, over, over)
			})
		}
		m.fs.CrashAfter(never)
		m.fs.SetCapacity(0)
		for _, op := range []journaltest.Op{journaltest.OpSync, journaltest.OpWrite, journaltest.OpRead} {
			m.fs.FailNth(op, never, errDisk)
		}
		if m.up { // a journal reports a fault that followed its last fsync only at the next call
			if err := m.log.Append(); err != nil {
				m.failed(err)
			}
		}
		if !m.power {
			w.after(w.rng.between(0, time.Second), "power on", m.host, m.powerOn)
		}
	}
	w.client.makeRoom()
	w.client.keepRotated()
	w.client.endJobs()
	w.client.endFrameworks()
	if w.rules.service {
		w.service.curePlans()
	}
	w.after(w.rng.between(0, 2*time.Second), "user", 0, w.client.lastWrite)
	w.check.awaitRest(w.now)
}
