package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Gangs compete for disk, which little else wants, so that they wait for each other and not for apps.
// A machine has this much.
const machineDisk = 1 << 20

func diskShare(percent int64) resource.Scalar { return resource.Whole(machineDisk * percent / 100) }

var gangEvents = []string{"gang placed", "gang stopped for a member", "gang has a claim", "run suspended", "large run started in a flood"}

// beginGangs starts a user who runs gangs, and suspends and resumes any run.
func (c *client) beginGangs() {
	w := c.w
	if !w.rules.gangs {
		return
	}
	var again func()
	again = func() {
		if w.now < w.length-w.rules.calm-quiet {
			c.useGangs()
			w.after(w.rng.between(500*time.Millisecond, 6*time.Second), "user with a gang", 0, again)
		}
	}
	again()
}

func (c *client) useGangs() {
	g, m := &c.w.rng, c.any()
	if !m.up {
		return
	}
	active, ignore := slices.Collect(m.store.View().ActiveRuns()), func(state.Item, error) {}
	switch n := g.below(8); {
	case len(active) == 0 || n < 5 && len(active) < 8:
		c.startWork(c.someGang())
	case n == 5:
		c.send(state.SuspendRun{ID: active[g.below(len(active))].ID, Restart: g.one(2)}, ignore)
	default:
		c.send(state.ResumeRun{ID: active[g.below(len(active))].ID}, ignore)
	}
}

func (c *client) someGang() dcos.Work {
	g, w := &c.w.rng, workOf("/gang")
	w.Array, w.Gang = &dcos.Array{First: 1, Last: 2}, &dcos.Gang{Apart: g.one(2)}
	if w.Gang.Apart {
		w.Gang.Led = g.one(3)
	} else if g.one(2) {
		w.Array.Last, w.Gang.Within = 3, "@zone"
	}
	w.Task.Need.Disk = diskShare(30)
	if w.Gang.Apart {
		w.Task.Need.Disk = diskShare(int64(30 + 30*g.below(3)))
	}
	if w.Retry = g.one(2); w.Retry {
		w.MaxRetries = uint32(1 + g.below(2))
	}
	if c.w.rules.ranked {
		w.Task.Priority = []dcos.Priority{dcos.PriorityLow, dcos.PriorityNormal, dcos.PriorityHigh}[g.below(3)]
	}
	w.TimeoutSeconds = int64(g.below(2) * 20)
	return w
}

func (c *client) startWork(work dcos.Work) dcos.RunID {
	id := dcos.NewRunID(dcos.TimeOf(c.w.time()), fmt.Sprint(c.w.rng.next()))
	c.send(state.StartRun{ID: id, Work: &work}, func(state.Item, error) {})
	return id
}

// flood is the last act of the user of gangs. It resumes what is suspended, and fills the cluster with
// small runs for as long as a large gang waits. Unless room is kept for that, there is no rest.
func (c *client) flood(large dcos.RunID) {
	const queued, small, most = 8, 24, 90
	w := c.w
	c.flooding = true
	if l := w.aLeader(); l != nil {
		v, waiting := l.store.View(), 0
		for r := range v.ActiveRuns() {
			if r.Suspended {
				c.send(state.ResumeRun{ID: r.ID}, func(state.Item, error) {})
			}
			if r.App == "/flood/"+dcos.AppID(r.ID) && r.Queued() {
				waiting++
			}
		}
		r, known := v.Run(large)
		if known && r.StartedAt != 0 {
			w.count("large run started in a flood")
			c.flooding = false
			return
		}
		if !known && waiting >= queued/2 {
			work := workOf("/large")
			work.Array, work.Gang, work.Task.Need.Disk = &dcos.Array{Last: 1}, &dcos.Gang{Apart: true}, diskShare(most)
			large = c.startWork(work)
		}
		for range queued - waiting {
			work := workOf("/flood")
			work.Task.Need.Disk, work.Task.Cmd = diskShare(small), lasting(w.rng.between(2*time.Second, 4*time.Second), 0)
			c.startWork(work)
		}
	}
	w.after(500*time.Millisecond, "user with a gang", 0, func() { c.flood(large) })
}

// gangsAreWhole checks that no part of a gang holds or claims room alone, beyond its grace period.
func (c *checker) gangsAreWhole(v state.View) {
	for r := range v.ActiveRuns() {
		var waiting, claiming, meant, broken int
		for k := range v.TasksOf(r.App) {
			switch {
			case k.Claim() != nil:
				claiming++
			case k.State == dcos.TaskWaiting:
				waiting++
			case k.Live() && k.Goal == dcos.GoalRun:
				meant++
			case k.State != dcos.TaskFinished || r.Gang != nil && r.Gang.Led && k.Ordinal == r.Array.Start():
				broken++
			}
		}
		whole := int(r.Elements())
		switch {
		case r.Suspended && waiting+claiming+meant > 0:
			c.w.fail("run %s is suspended, but %d of its tasks wait and %d are meant to run", r.ID, waiting+claiming, meant)
		case r.Gang != nil && (waiting%whole != 0 || claiming%whole != 0 || meant > 0 && broken > 0):
			c.w.fail("of the %d members of run %s, %d wait, %d have a claim, %d are meant to run and %d have failed or stop", whole, r.ID, waiting, claiming, meant, broken)
		}
	}
}

// gangTask is runTask for a member of a gang, whose attempts count for all members.
func (c *checker) gangTask(f *runFacts, before, k *dcos.Task) {
	r := f.row
	switch {
	case before == nil && (k.Attempt != f.attempts[k.Ordinal]+1 || tooMany(r, k.Attempt-uint32(len(f.yields)))):
		c.w.fail("run %s makes attempt %d after attempt %d, of which %d gave way; retries: %t, at most %d", r.ID, k.Attempt, f.attempts[k.Ordinal], len(f.yields), r.Retry, r.MaxRetries)
	case before == nil:
		f.attempts[k.Ordinal] = k.Attempt
		delete(f.finished, k.Ordinal)
	case k.State == dcos.TaskFinished:
		f.finished[k.Ordinal] = true
		for i := range r.Elements() {
			if r.Gang.Led && k.Ordinal == r.Array.Start() {
				f.finished[k.Ordinal+i] = true
			}
		}
	case k.Preempted():
		f.yields[k.Attempt] = 1
	case k.Claim() != nil:
		c.w.count("gang has a claim")
	case k.Live() && !before.Live():
		c.w.count("gang placed")
	case k.Goal != before.Goal && r.Stopped == "":
		c.w.count("gang stopped for a member")
	}
}
