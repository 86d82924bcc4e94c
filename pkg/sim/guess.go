package sim

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// With both jobs and sizes, the jobs are right-sized. Their tasks use little, until one takes all
// that it has asked for just when its machine has no memory left. The kernel then chooses a victim
// by the scores that the agent has set.

const (
	// runHolds is what a task of a run usually holds.
	runHolds = 8 << 20
	// othersHold is the most that another task holds, within its reservation. It is more than any run
	// asks for, so a kernel without scores would kill such a task.
	othersHold = 64 << 20
)

// guessing returns the commands that right-size the scheduled jobs. One of them agrees to be
// repeated. The other only inherits the setting, so its memory follows only while it has retries.
func (c *client) guessing() []state.Command {
	if !c.w.rules.sizes {
		return nil
	}
	return []state.Command{
		state.SetJobRightsize{Job: everyMinute, Rightsize: dcos.RightsizeAll},
		state.SetGroupRightsize{Group: "/cron", Rightsize: dcos.RightsizeAll},
	}
}

// teach starts further runs of a right-sized job, so that it soon has a history.
func (c *client) teach() {
	if !c.w.rules.sizes {
		return
	}
	for range 2 {
		c.send(state.StartRun{ID: dcos.NewRunID(dcos.TimeOf(c.w.time()), fmt.Sprint(c.w.rng.next())), Job: everyMinute}, func(state.Item, error) {})
	}
}

// findings returns what the agent's shell learns of an ended process.
func (r *containers) findings(c *container) *agent.Findings {
	if !r.m.w.rules.sizes || !r.m.w.check.runs.tasks[c.id] {
		return nil
	}
	return &agent.Findings{Remains: dcos.Remains{MemPeak: runHolds, Used: dcos.Size{CPUs: 10}}}
}

// outgrow lets a task with a guess go beyond it, and the kernel kill a task. Its job then has no
// guess for many runs.
func (m *machine) outgrow(ranks []guard.Rank) {
	w, tasks := m.w, m.containers.tasks
	if !w.rules.sizes || !w.rules.runs || w.calm || w.check.runs.reused {
		return
	}
	guessed := func(id dcos.TaskID) bool { return w.check.runs.guessed[id] }
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(tasks)), func(id dcos.TaskID) bool { return !tasks[id].alive || tasks[id].borrows > 0 })
	i := slices.IndexFunc(ids, guessed)
	if i < 0 {
		return
	}
	size := int64(m.config().Node.Total.Mem) / 1000 << 20
	badness := func(id dcos.TaskID) int64 {
		c := tasks[id]
		held, score := min(c.limit, othersHold), int64(0)
		rank := slices.IndexFunc(ranks, func(r guard.Rank) bool { return r.Task == id })
		switch {
		case id == ids[i]:
			held = c.limit
		case guessed(id) || rank >= 0 && ranks[rank].Mem < size/500: // a score cannot tell such small amounts apart
			held = runHolds
		case rank >= 0:
			held = min(held, ranks[rank].Mem)
		}
		if rank >= 0 {
			score = ranks[rank].Score(held, size)
		} else if c.guessed {
			score = guard.HighestScore
		}
		return held + score*size/1000
	}
	victim := slices.MaxFunc(ids, func(a, b dcos.TaskID) int { return int(badness(a) - badness(b)) })
	w.count("task outgrows its guess")
	if !guessed(victim) {
		w.fail("the kernel of %s kills %s, which is within its reservation, because %s has outgrown its guess", m.addr(), victim, ids[i])
	}
	tasks[victim].crowded = true
	m.containers.endIn(victim, 0, dcos.Exit{Code: -1, Signal: 9})
}

// checkGuess judges a change of a task of a run: only one that may be repeated gets less memory
// than it asks for, and none does after one has outgrown that.
func (c *checker) checkGuess(v state.View, f *runFacts, before, k *dcos.Task) {
	if k.Allocation().Gap() > 0 {
		c.runs.guessed[k.ID] = true
	}
	switch row, ok := v.App(k.App); {
	case before == nil || f == nil:
	case k.Reason == dcos.ReasonOutgrown && before.Live():
		f.outgrown = true
		c.w.count("task gives way for its guess")
	case k.Reason == dcos.ReasonNodeMemory && c.runs.guessed[k.ID]:
		c.w.fail("task %s fails because its guess was too small", k.ID)
	case before.Live() || !k.Live() || k.Allocation().Gap() == 0:
	case f.outgrown:
		c.w.fail("task %s gets a guess of %s MiB, which its run has outgrown", k.ID, k.Need.Mem)
	case ok && !f.row.Retry && row.App.Rightsize != dcos.RightsizeAll:
		c.w.fail("task %s gets a guess of %s MiB, but must start at most once", k.ID, k.Need.Mem)
	}
}
