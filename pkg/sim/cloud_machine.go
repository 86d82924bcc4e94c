package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// vm is a machine from its start to its end, with an agent that does as it is told.
type vm struct {
	h  *hybrid
	of *provider // nil for an own machine

	id, rental, zone string
	machineType      dcos.MachineType
	slot             int  // in a rack, from 1
	shown            bool // by a list
	given            bool // dcos has not asked for it, or has lost its rental with a restored backup

	// When it was made, broke, got its notice, was no longer paid for, and was gone; 0 if it has not.
	born, failed, noticed, ended, gone time.Duration

	node     dcos.NodeID
	ip, boot string
	size     resource.Set
	joined   bool
	online   bool // its agent has a session
	outages  int
}

// Delays of machines, and of the leader's verdicts on them.
const (
	noticePeriod = 2 * time.Minute
	suspectAfter = 3 * time.Second
	lostAfter    = 30 * time.Second
	joinPatience = 20 * time.Minute
)

func (h *hybrid) newVM(size resource.Set) *vm {
	h.made++
	size.Disk, size.Ports = resource.Whole(10_000), resource.NewRanges(resource.Range{First: 31000, Last: 31099})
	return &vm{
		h: h, id: fmt.Sprint("i-", h.made), node: dcos.TransientID(fmt.Sprint(h.made)), boot: fmt.Sprint(h.made),
		ip: fmt.Sprintf("10.1.%d.%d", h.made/200, h.made%200+1), size: size, born: max(h.w.now, 1),
	}
}

// all returns the own machines and those that the providers have had.
func (h *hybrid) all() []*vm {
	out := slices.Clone(h.own)
	for _, p := range h.providers {
		out = append(out, p.machines...)
	}
	return out
}

// hostOf returns the machine on which a node's agent runs, or nil.
func (h *hybrid) hostOf(id dcos.NodeID) *vm {
	for _, m := range h.all() {
		if m.node == id && m.runs() {
			return m
		}
	}
	return nil
}

func (m *vm) runs() bool { return m.failed == 0 && m.ended == 0 }

// at returns what the provider would have said of the machine at a time.
func (m *vm) at(t time.Duration) cloud.Instance {
	out := cloud.Instance{ID: m.id, Rental: m.rental, Addresses: []string{m.ip}, Type: m.machineType.Name, Zone: m.zone, StartedAt: m.h.start.Add(m.born)}
	by := func(when time.Duration) bool { return when != 0 && when <= t }
	if by(m.noticed) {
		out.NoticeAt = m.h.start.Add(m.noticed + noticePeriod)
	}
	switch {
	case by(m.gone):
		out.State = cloud.Gone
	case by(m.ended):
		out.State = cloud.Ending
	case by(m.failed):
		out.State, out.Cause = cloud.Failed, "its host has failed"
	}
	return out
}

// powerOn boots a rented machine. Some join too late, and some never.
func (m *vm) powerOn() {
	w, s := m.h.w, &m.h.story
	took := w.rng.between(20*time.Second, 80*time.Second)
	first, dud := m.of == m.h.providers[0] && !w.calm, w.bad(m.of.duds)
	switch {
	case first && s.flaw == badImage || dud && w.rng.one(2):
		w.count("fault machine never joins")
		return
	case first && s.flaw == tooSmall:
		w.count("fault machine too small")
		m.size.Mem = resource.Whole(64)
	case dud:
		w.count("fault machine joins late")
		took = joinTime + w.rng.between(-20*time.Second, 30*time.Second)
	}
	w.after(took, "boot", 0, m.join)
}

// join shows the machine's token until it is accepted, and then registers.
func (m *vm) join() {
	h := m.h
	if !m.runs() || h.w.now > m.born+joinPatience {
		return
	}
	if h.leader != nil && m.admitted() {
		m.joined = true
		h.w.after(h.w.rng.between(0, 3*time.Second), "register", 0, m.connect)
		return
	}
	h.w.after(10*time.Second, "join again", 0, m.join)
}

func (m *vm) admitted() bool {
	id := m.rental
	switch m.of.kind {
	case Rack:
		return true
	case Group:
		r, ok := m.h.view().RentalOfInstance(m.of.pool.Name, m.id)
		if !ok {
			return false
		}
		id = r.ID
	}
	return m.h.write(state.JoinRental{ID: id, Node: m.node}) == nil
}

// connect opens a session, and does what the agent has missed.
func (m *vm) connect() {
	h := m.h
	h.insist("register", func() {
		if !m.runs() {
			return
		}
		m.outages++
		n := dcos.Node{ID: m.node, Hostname: m.id, IP: m.ip, Addr: m.ip + ":7445", Boot: m.boot, Total: m.size, Isolation: dcos.IsolationContainer}
		if m.online = h.write(state.PutNode{Node: n}) == nil; m.online {
			m.compareVolumes()
			for k := range h.view().TasksOn(m.node) {
				h.tell(k)
			}
		}
	})
}

// disconnect ends the session. The leader suspects the node and then counts it as lost, unless it is back.
func (m *vm) disconnect() {
	m.online = false
	m.outages++
	outage := m.outages
	verdict := func(after time.Duration, s dcos.NodeState) {
		m.h.w.after(after, "verdict", 0, func() {
			m.h.insist("verdict", func() {
				if n, ok := m.h.view().Node(m.node); ok && outage == m.outages && n.Boot == m.boot && n.State < s {
					m.h.must(state.SetNodeState{Node: m.node, Boot: m.boot, State: s})
				}
			})
		})
	}
	verdict(suspectAfter, dcos.NodeSuspect)
	verdict(lostAfter, dcos.NodeLost)
}

// reconnectAll makes all agents meet a state that they do not know.
func (h *hybrid) reconnectAll() {
	for _, m := range h.all() {
		if m.runs() && m.joined {
			m.online = false
			h.w.after(h.w.rng.between(0, suspectAfter), "register", 0, m.connect)
		} else {
			m.disconnect()
		}
	}
}

// end switches the machine off. Its provider takes a moment to clear it away.
func (m *vm) end() {
	w := m.h.w
	clear(m.disk().owns)
	m.ended, m.gone = w.now, w.now+w.rng.between(time.Second, 40*time.Second)
	m.disconnect()
}

// vanish ends a machine without a call. A group then replaces it.
func (m *vm) vanish() {
	if m.ended == 0 {
		m.h.w.note("%s ends by itself", m.id)
		for _, v := range m.doomedVolumes() {
			m.h.w.data.lose(v)
		}
		if m.end(); m.of.kind == Group {
			if others, _ := asked(m.of); (m.given || len(others) >= m.h.audit.most(m.of)) && len(m.of.live()) < m.of.size {
				m.of.unasked++
			}
			m.of.fill()
		}
	}
}

// notice announces the end of a spot machine. Not every agent passes that on.
func (m *vm) notice(byAgent bool) {
	h := m.h
	h.w.count("fault spot notice")
	h.w.note("%s gets a notice", m.id)
	m.noticed = h.w.now
	h.w.after(noticePeriod, "taken back", 0, m.vanish)
	if !byAgent {
		return
	}
	h.insist("notice", func() {
		if r, ok := h.view().RentalOfNode(m.node); ok && m.online {
			h.must(state.NoticeRental{ID: r.ID, At: m.at(h.w.now).NoticeAt})
		}
	})
}

// tellAgents passes on what a commit asks of agents.
func (h *hybrid) tellAgents(c state.Commit) {
	for _, ch := range c.Changes {
		switch row := ch.New.(type) {
		case *dcos.Task:
			h.tell(row)
		case *dcos.Volume:
			h.destroy(row)
		}
	}
}

// tell makes an agent start or stop a task. The tasks of runs end by themselves.
func (h *hybrid) tell(k *dcos.Task) {
	w := h.w
	row, _ := h.view().App(k.App)
	took, status := w.rng.between(200*time.Millisecond, 3*time.Second), dcos.Status{Task: k.ID, Epoch: k.Epoch, State: dcos.TaskRunning}
	switch {
	case !k.Live():
		return
	case k.Goal == dcos.GoalStop:
		status.State, status.Reason = dcos.TaskKilled, dcos.ReasonCommand
	case k.State != dcos.TaskRunning:
	case row.App.Run != nil:
		took, status.State, status.Exit = w.rng.between(time.Minute, 8*time.Minute), dcos.TaskFinished, &dcos.Exit{}
	default:
		return
	}
	w.after(took, "task", 0, func() {
		h.insist("task", func() {
			now, ok := h.view().Task(k.ID)
			if m := h.hostOf(k.Node); ok && m != nil && m.online && now.Epoch == k.Epoch && now.State.CanBecome(status.State) {
				status.Seq, status.At, status.State = now.StatusSeq+1, h.time(), m.useVolumes(k, status.State)
				h.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{status}})
			}
		})
	})
}
