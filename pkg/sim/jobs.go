package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The jobs of the users: two on a schedule, one that depends on the first, and one that
// comes and goes.
const (
	everyMinute dcos.JobID = "cron.often"
	oneAtATime  dcos.JobID = "cron.alone"
	follower    dcos.JobID = "after"
	fleeting    dcos.JobID = "fleeting"
)

// burstAt is when the jobs of a burst are due.
const burstAt = 2 * time.Minute

// bursts gives a burst rules that leave only the leaders to blame.
func (r *rules) bursts(run Run) {
	if run.Burst > 0 {
		*r = rules{
			masters: 3, machines: r.machines, late: r.late, sync: r.sync, loss: r.loss, double: r.double, snapshot: 1 << 20, level: state.Level,
			every: 8 * time.Second, write: time.Minute, calm: calmFor, rest: convergeIn, burst: run.Burst,
			faults: slices.DeleteFunc(slices.Clone(masterFaults), func(f fault) bool { return !slices.Contains(leaderFaults, f.name) }),
		}
	}
}

var leaderFaults = []string{"leader killed", "leadership handed over", "feed reset", "master killed before it acts"}

// workOf returns work whose processes end by themselves; see runFate.
func workOf(id dcos.AppID) dcos.Work {
	grace := int64(1000)
	return dcos.Work{
		Task:                  dcos.App{ID: id, Cmd: "chore", Need: resource.Set{CPUs: 50, Mem: resource.Whole(32)}, KillGraceMillis: &grace},
		MaxLaunchDelaySeconds: 2,
	}
}

func scheduled(id dcos.JobID, cron string, deadline int64) dcos.Job {
	return dcos.Job{ID: id, Work: workOf(id.Path()), Schedules: []dcos.Schedule{{ID: "s", Cron: cron, Zone: "UTC", StartingDeadlineSeconds: deadline}}}
}

// beginJobs starts the users of jobs, if there are any.
func (c *client) beginJobs() {
	w := c.w
	if w.rules.burst > 0 {
		c.burst()
	}
	if !w.rules.runs {
		return
	}
	var again func()
	again = func() {
		if w.now < w.length-w.rules.calm-quiet { // no request may overtake endJobs
			c.useJobs()
			c.teach()
			w.after(w.rng.between(500*time.Millisecond, 8*time.Second), "user with a job", 0, again)
		}
	}
	again()
}

// useJobs performs one action of a user of jobs.
func (c *client) useJobs() {
	g, m := &c.w.rng, c.any()
	if !m.up {
		return
	}
	v, ignore := m.store.View(), func(state.Item, error) {}
	active := slices.Collect(v.ActiveRuns())
	_, defined := v.Job(follower)
	switch n := g.below(12); {
	case !defined || n == 0:
		c.send(c.someJobs(), ignore)
	case n == 1:
		c.send(state.DeleteJob{ID: fleeting, Stop: g.one(2)}, ignore)
	case n < 8 || len(active) == 0:
		c.startRun()
	case n == 8:
		c.send(state.StopRun{ID: active[g.below(len(active))].ID}, ignore)
	case n == 9:
		c.send(state.RenewRun{ID: active[g.below(len(active))].ID}, ignore)
	default:
		tasks := slices.Collect(v.TasksOf(active[g.below(len(active))].App))
		c.send(state.StopTasks{Tasks: []dcos.TaskID{tasks[g.below(len(tasks))].ID}, Final: g.one(2), Message: "killed by a user"}, ignore)
	}
}

// someJobs returns the definitions of all jobs, which differ from time to time.
func (c *client) someJobs() state.Command {
	alone := scheduled(oneAtATime, "* * * * *", 60)
	alone.Schedules[0].Forbid, alone.Work = true, c.someWork(oneAtATime.Path())
	return state.All{Commands: append([]state.Command{
		state.PutJob{Job: scheduled(everyMinute, "* * * * *", 900)},
		state.PutJob{Job: alone},
		state.PutJob{Job: dcos.Job{ID: follower, Work: c.someWork(follower.Path()), Dependencies: []dcos.JobID{everyMinute}}},
		state.PutJob{Job: dcos.Job{ID: fleeting, Work: c.someWork(fleeting.Path())}},
	}, c.guessing()...)}
}

func (c *client) someWork(id dcos.AppID) dcos.Work {
	g, w := &c.w.rng, workOf(id)
	if w.Retry = g.one(2); w.Retry {
		w.MaxRetries, w.DeadlineSeconds = uint32(g.below(3)), int64(g.below(2)*20)
	}
	if g.one(2) {
		first := uint32(g.below(3))
		w.Array = &dcos.Array{First: first, Last: first + uint32(g.below(6)), Parallel: uint32(g.below(4))}
	}
	if g.one(5) {
		w.TimeoutSeconds = 10
	}
	return w
}

// startRun starts a run by hand, and sends some requests twice.
func (c *client) startRun() {
	w, g := c.w, &c.w.rng
	start := state.StartRun{ID: dcos.NewRunID(dcos.TimeOf(w.time()), fmt.Sprint(g.next())), Job: []dcos.JobID{everyMinute, oneAtATime, fleeting, ""}[g.below(4)]}
	if start.Job == "" {
		work := c.someWork("/run")
		if w.rules.frameworks {
			work.Task.Role = batchRole
		}
		start.Work, start.LeaseSeconds = &work, int64(g.below(2)*8)
	}
	for range 1 + g.below(2) {
		c.send(start, func(state.Item, error) {})
	}
}

// endJobs removes the schedules, so that the cluster can come to rest.
func (c *client) endJobs() {
	if c.w.rules.gangs {
		c.flood("")
	}
	if c.w.rules.runs {
		for _, id := range []dcos.JobID{everyMinute, oneAtATime} {
			c.insist(state.PutJob{Job: dcos.Job{ID: id, Work: workOf(id.Path())}}, func() {}, nil)
		}
	}
}

// burst makes many jobs that are due at once, and has leaders come and go at that time.
func (c *client) burst() {
	w := c.w
	var puts []state.Command
	for i := range w.rules.burst {
		puts = append(puts, state.PutJob{Job: scheduled(dcos.JobID(fmt.Sprint("burst.j", i)), fmt.Sprint(burstAt.Minutes(), " * * * *"), 900)})
	}
	for part := range slices.Chunk(puts, 100) {
		c.insist(state.All{Commands: part}, func() {}, nil)
	}
	for at := burstAt - time.Second; at < burstAt+40*time.Second; at += w.rng.between(200*time.Millisecond, 2*time.Second) {
		w.at(at, "fault", 0, func() {
			if f := w.rules.faults[w.rng.below(len(w.rules.faults))]; f.strike(w) {
				w.count("fault " + f.name)
			}
		})
	}
}

// runFate decides when and how the process of a run exits.
func (c *client) runFate() (after time.Duration, code int, ends bool) {
	g := &c.w.rng
	if c.w.calm || c.w.rules.burst > 0 {
		return g.between(time.Millisecond, 2*time.Second), 0, true
	}
	if g.one(4) {
		code = 1 + g.below(255)
	}
	return g.between(time.Millisecond, g.pick(time.Second, 5*time.Second, 25*time.Second)), code, true
}
