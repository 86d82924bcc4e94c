package scaledown

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/state"
)

// judgement is one survey of the machines.
type judgement struct {
	*rebalance.Survey
	view    state.View
	bounds  map[string]Bounds
	nodes   int                    // that take tasks
	running map[string]int         // by pool: machines that run, and were not found to be unneeded
	failed  map[dcos.NodeID]string // why a move off the node was skipped
	doomed  map[dcos.AppID]bool    // have tasks on machines with a notice
	wishes  []*dcos.Pool           // those that wish for spare room
	spare   []dcos.Size            // of each of them, by now
}

// judge gives each machine its verdict, and sorts them by which is to go first. since says from when on
// machines have been unneeded. Those go before others, so that each survey chooses the same ones.
func judge(v state.View, now dcos.Time, machines []*machine, bounds map[string]Bounds, since map[string]dcos.Time) *judgement {
	j := &judgement{Survey: rebalance.NewSurvey(v, now), view: v, bounds: bounds, running: make(map[string]int), doomed: make(map[dcos.AppID]bool)}
	j.read(now, machines)
	markReplaced(now, machines)
	slices.SortStableFunc(machines, func(a, b *machine) int {
		return cmp.Or(cmp.Compare(cmp.Or(since[a.ID], now), cmp.Or(since[b.ID], now)), cmp.Compare(b.node.Tier(), a.node.Tier()),
			cmp.Compare(j.Fill(a.node.ID), j.Fill(b.node.ID)), cmp.Compare(b.Hourly, a.Hourly), cmp.Compare(b.AskedAt, a.AskedAt))
	})
	// Closed and replaced machines have been promised their room. Idle ones must not be filled only to
	// empty others, and work that can go home must not be moved twice.
	for _, m := range machines {
		if m.closed() || m.replaced {
			j.try(m, false)
		}
	}
	for _, pass := range []struct{ busy, home bool }{{false, true}, {true, true}, {true, false}} {
		for _, m := range machines {
			if m.Phase == dcos.RentalRunning && m.verdict.Needed && m.work.any() == pass.busy {
				j.try(m, pass.home)
			}
		}
	}
	for _, m := range machines {
		if m.Phase == dcos.RentalRunning && m.verdict.Needed && !m.data && j.running[m.Pool] > bounds[m.Pool].Max {
			m.excess = true
			j.running[m.Pool]--
		}
	}
	return j
}

func (j *judgement) read(now dcos.Time, machines []*machine) {
	v := j.view
	for range j.Free() {
		j.nodes++
	}
	for p := range v.Pools() {
		if !p.Removing && dcos.SizeOf(p.Spare) != (dcos.Size{}) {
			j.wishes = append(j.wishes, p)
		}
	}
	j.spare = j.spareRoom()
	for _, m := range machines {
		m.work, m.data = workOn(v, m.node.ID), v.KeepsData(m.node.ID)
		if m.verdict.Needed = m.data; m.data {
			m.verdict.Words = "it holds data, and is not returned before its volumes and reservations are given up (dcos volume list)"
		}
		if m.Phase == dcos.RentalRunning {
			m.verdict.Needed = true
			j.running[m.Pool]++
		}
		if m.NoticeAt != 0 {
			for k := range v.TasksOn(m.node.ID) {
				j.doomed[k.App] = true
			}
		}
	}
	if last := v.Rebalance(); last.Skipped > 0 && (last.Running() || now.Sub(last.EndedAt).Abs() < rebalance.Rest) {
		j.failed = make(map[dcos.NodeID]string)
		for m := range v.Moves(0) {
			if m.State != state.MoveSkipped || !v.Stays(m.Task) || j.failed[m.From] != "" {
				continue
			}
			if row, _ := v.App(m.App); row.App.Version <= last.StartedAt { // otherwise a deployment has only come between
				j.failed[m.From] = fmt.Sprintf("a move of %s was skipped: %s", m.App, m.Why)
			}
		}
	}
}

// try finds out whether the cluster can do without a machine, too.
func (j *judgement) try(m *machine, home bool) {
	running, b := m.Phase == dcos.RentalRunning, j.bounds[m.Pool]
	excess := running && j.running[m.Pool] > b.Max
	replaces := slices.IndexFunc(m.For, func(id dcos.AppID) bool { return j.doomed[id] })
	switch failed := j.failed[m.node.ID]; {
	case m.data:
	case failed != "" && (excess || !running && j.view.Rebalance().StartedAt >= m.Since): // others have a calm period before the next try
		m.verdict = rebalance.Verdict{Needed: true, Words: failed}
	case running && j.running[m.Pool] <= b.Min:
		m.verdict.App, m.verdict.Words = "", fmt.Sprintf("its pool has a minimum of %d", b.Min)
	case running && !excess && replaces >= 0: // a run stays where it is until the deadline
		m.verdict.App, m.verdict.Words = "", fmt.Sprintf("it was started for %s, which is on a machine that the provider takes back", m.For[replaces])
	default:
		m.verdict = j.Vacate(m.node.ID, home, func() string { return j.takeSpare(running && !excess) })
		if running && !m.verdict.Needed {
			m.excess = excess
			j.running[m.Pool]--
		}
	}
}

// takeSpare records the spare room that is left now. With check it says instead which pool would
// lack some, and would rent a machine for that.
func (j *judgement) takeSpare(check bool) (why string) {
	left := j.spareRoom()
	for i, p := range j.wishes {
		lacks := left[i].CPUs < min(j.spare[i].CPUs, p.Spare.CPUs) || left[i].Mem < min(j.spare[i].Mem, p.Spare.Mem)
		if check && lacks {
			return fmt.Sprintf("pool %s keeps %s cpus and %s MiB of memory spare", p.Name, p.Spare.CPUs, p.Spare.Mem)
		}
	}
	j.spare = left
	return ""
}

// spareRoom returns for each pool with a wish what is free on own machines and on its own.
func (j *judgement) spareRoom() []dcos.Size {
	if len(j.wishes) == 0 {
		return nil
	}
	sums := make([]dcos.Size, len(j.wishes))
	for n, free := range j.Free() {
		for i, p := range j.wishes {
			if n.Rented == nil || n.Rented.Pool == p.Name {
				sums[i] = sums[i].Plus(free)
			}
		}
	}
	return sums
}
