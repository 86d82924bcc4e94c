package bench

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/sleep"
)

const (
	// callers is how many connections a busy framework has for its calls.
	callers = 16
	// anHour is a refusal that outlasts a benchmark, in seconds.
	anHour = 3600.0
)

// withFrameworks measures one master with simulated agents, and frameworks that use its API.
func withFrameworks(ctx context.Context, b *bench) (out []figure, err error) {
	g, err := b.cluster(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.end()) }()
	b.say("%d simulated agents", b.fleet)
	if err := g.agents(ctx, b.fleet); err != nil {
		return nil, err
	}
	for _, one := range []struct {
		row     string
		measure func(context.Context, string) (figure, error)
	}{{"framework-offer", g.offerDelay}, {"framework-memory", g.frameworkMemory}, {"framework-launch", g.launchRate}} {
		if !b.wanted(one.row) {
			continue
		}
		b.say("%s", one.row)
		f, err := one.measure(ctx, one.row)
		if err != nil {
			return out, fmt.Errorf("%s: %w", one.row, err)
		}
		out = append(out, f)
	}
	return out, nil
}

// frameworkInfo describes the ith framework. It is torn down when it hangs up.
func frameworkInfo(i int) *mesospb.FrameworkInfo {
	return &mesospb.FrameworkInfo{User: new(""), Name: new(fmt.Sprint("bench-", i)), Role: new(string(roleOf(i)))}
}

// countRunning has a client count its running tasks, and fail if one ends.
func countRunning(c *mesosClient, running *atomic.Int64) {
	seen := map[string]bool{} // an update may come twice
	c.update = func(s *mesospb.TaskStatus) {
		switch id := s.GetTaskId().GetValue(); {
		case s.GetState() == mesospb.TaskState_TASK_STARTING || seen[id] && s.GetState() == mesospb.TaskState_TASK_RUNNING:
		case s.GetState() == mesospb.TaskState_TASK_RUNNING:
			seen[id] = true
			running.Add(1)
		default:
			c.fail(fmt.Errorf("task %s is %s: %s", id, s.GetState(), s.GetMessage()))
		}
	}
}

// awaitFrameworks is await, but also ends if one of some clients has failed.
func (g *group) awaitFrameworks(ctx context.Context, what string, clients []*mesosClient, done func() bool) error {
	return await(ctx, what, 5*time.Millisecond, g.children(), func() (bool, error) {
		for _, c := range clients {
			if err := context.Cause(c.ctx); err != nil {
				return false, err
			}
		}
		return done(), nil
	})
}

// awaitEmpty waits until the tasks of frameworks that have hung up are gone.
func (g *group) awaitEmpty(ctx context.Context) error {
	return await(ctx, "the end of all tasks", 50*time.Millisecond, g.children(), func() (bool, error) {
		n, err := g.tasks(ctx, "running")
		return n == 0 && g.fleetStatus().Running == 0, err
	})
}

// offerDelay measures how long a framework waits for the resources of a task that it kills.
// That includes the way of the kill to the agent, and two commits.
func (g *group) offerDelay(ctx context.Context, row string) (figure, error) {
	c := newMesosClient(ctx, 2*g.count)
	defer c.close()
	samples := make(chan float64, g.b.rounds*g.b.submits)
	var killed time.Time
	seen := 0
	c.offer = func(o *mesospb.Offer) {
		switch seen++; {
		case seen < g.count: // so that only the last node is offered again
			c.decline(o, new(anHour))
		case seen == g.count:
			c.launch(o, 1, new(anHour))
		case len(samples) < cap(samples):
			samples <- float64(time.Since(killed)) / 1e6
			c.launch(o, 1, new(anHour))
		}
	}
	c.update = func(s *mesospb.TaskStatus) {
		switch s.GetState() {
		case mesospb.TaskState_TASK_STARTING, mesospb.TaskState_TASK_KILLED:
		case mesospb.TaskState_TASK_RUNNING:
			killed = time.Now()
			c.call(schedulerpb.Call_KILL, &schedulerpb.Call{Kill: &schedulerpb.Call_Kill{TaskId: s.GetTaskId()}})
		default:
			c.fail(fmt.Errorf("a task is %s: %s", s.GetState(), s.GetMessage()))
		}
	}
	if err := c.subscribe(g.loadClient(g.masters[0], 2), frameworkInfo(0)); err != nil {
		return figure{}, err
	}
	if err := g.awaitFrameworks(ctx, "offers", []*mesosClient{c}, func() bool { return len(samples) == cap(samples) }); err != nil {
		return figure{}, err
	}
	c.close()
	var medians []float64
	for range g.b.rounds {
		var ms []float64
		for range g.b.submits {
			ms = append(ms, <-samples)
		}
		medians = append(medians, median(ms))
	}
	return summarize(row, medians, fmt.Sprintf("medians of %d each", g.b.submits)), g.awaitEmpty(ctx)
}

// frameworkMemory measures the master's memory with many frameworks that have launched some
// tasks. Then half of them decline all offers, and half sit on theirs.
func (g *group) frameworkMemory(ctx context.Context, row string) (figure, error) {
	var clients []*mesosClient
	closeAll := func() {
		for _, c := range clients {
			c.close()
		}
	}
	defer closeAll()
	var running, offers, lost atomic.Int64
	each := g.b.instances / g.b.frameworks
	for i := range g.b.frameworks {
		c := newMesosClient(ctx, 1024)
		clients = append(clients, c)
		countRunning(c, &running)
		count, wanted := c.update, each
		c.update = func(s *mesospb.TaskStatus) {
			if s.GetReason() != mesospb.TaskStatus_REASON_INVALID_OFFERS {
				count(s)
				return
			}
			lost.Add(1)
			wanted++
			c.call(schedulerpb.Call_REVIVE, &schedulerpb.Call{})
		}
		c.offer = func(o *mesospb.Offer) {
			switch offers.Add(1); {
			case c.tasks < wanted:
				c.launch(o, min(5, wanted-c.tasks), nil)
			case i%2 == 0:
				c.decline(o, nil)
			}
		}
		if err := c.subscribe(g.loadClient(g.masters[0], 1), frameworkInfo(i)); err != nil {
			return figure{}, err
		}
	}
	want := int64(each * len(clients))
	if err := g.awaitFrameworks(ctx, "the frameworks' tasks", clients, func() bool { return running.Load() == want }); err != nil {
		return figure{}, err
	}
	pid := g.masters[0].pid()
	var sizes []float64
	cpu, offered, from := cpuOf(pid), offers.Load(), time.Now()
	for range g.b.rounds {
		if !sleep.For(ctx, g.b.window) {
			return figure{}, ctx.Err()
		}
		rss, err := procBytes(pid, "status", "VmRSS:")
		if err = errors.Join(err, g.awaitFrameworks(ctx, "nothing", clients, func() bool { return true })); err != nil {
			return figure{}, err
		}
		sizes = append(sizes, rss/1e6)
	}
	took := time.Since(from)
	peak, err := procBytes(pid, "status", "VmHWM:")
	note := fmt.Sprintf("peak %s MB; %d tasks lost a race; then %s offers a second, for %s %% of a core",
		number(peak/1e6), lost.Load(), number(float64(offers.Load()-offered)/took.Seconds()), number(100*float64(cpuOf(pid)-cpu)/float64(took)))
	closeAll()
	return summarize(row, sizes, note), errors.Join(err, g.awaitEmpty(ctx))
}

// launchRate measures a framework that fills all agents evenly. After the last round the master
// is killed, and must still have all tasks when it is back.
func (g *group) launchRate(ctx context.Context, row string) (figure, error) {
	var rates []float64
	var cost *Cost
	for i := range g.b.rounds {
		before, last := g.spent(), i == g.b.rounds-1
		took, err := g.launchAll(ctx, last)
		if err != nil {
			return figure{}, err
		}
		rates, cost = append(rates, float64(g.b.tasks)/took.Seconds()), g.spent().since(before)
		if last {
			err = g.crash(ctx, g.b.tasks)
		} else {
			err = g.awaitEmpty(ctx)
		}
		if err != nil {
			return figure{}, err
		}
	}
	f := summarize(row, rates, fmt.Sprintf("tasks running after kill -9: %d", g.b.tasks))
	f.cost = cost
	return f, nil
}

// launchAll returns the time from a SUBSCRIBE until all tasks are reported running and those
// updates are acknowledged. The tasks end afterwards, unless they are to stay.
func (g *group) launchAll(ctx context.Context, stay bool) (time.Duration, error) {
	want := g.b.tasks
	each := (want + g.count - 1) / g.count
	c := newMesosClient(ctx, 2*want+g.count)
	defer c.close()
	var running atomic.Int64
	countRunning(c, &running)
	c.offer = func(o *mesospb.Offer) {
		if c.tasks < want {
			c.launch(o, min(each, want-c.tasks), new(anHour))
		}
	}
	info := frameworkInfo(0)
	if stay {
		info.FailoverTimeout = new(anHour)
	}
	from := time.Now()
	if err := c.subscribe(g.loadClient(g.masters[0], callers), info); err != nil {
		return 0, err
	}
	err := g.awaitFrameworks(ctx, fmt.Sprintf("%d running tasks", want), []*mesosClient{c}, func() bool {
		return running.Load() == int64(want) && c.unanswered.Load() == 0
	})
	return time.Since(from), err
}
