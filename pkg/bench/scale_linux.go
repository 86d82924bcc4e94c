package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// fleetLoads returns the loads that run on simulated agents. The last one stands
// for a batch job of 1,000 tasks: as many apps with one task each.
func fleetLoads(s sizes) []load {
	return append(loads(s.instances), load{"batch", s.batch, 1, `[]`})
}

func fleetRows() []string {
	return []string{
		"fleet-cpu", "list-page", "list-whole",
		"fleet-one-app", "fleet-20-apps", "fleet-spread", "fleet-batch", "fleet-churn", "fleet-memory",
	}
}

// withFleet measures one master with many simulated agents.
func withFleet(ctx context.Context, b *bench) (out []figure, err error) {
	g, err := b.cluster(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.end()) }()
	b.say("%d simulated agents", b.fleet)
	if err := g.agents(ctx, b.fleet); err != nil {
		return nil, err
	}
	do := func(row string, f func(context.Context, string) (figure, error)) {
		if err != nil || !b.wanted(row) {
			return
		}
		b.say("%s", row)
		var got figure
		if got, err = f(ctx, row); err == nil {
			out = append(out, got)
		} else {
			err = fmt.Errorf("%s: %w", row, err)
		}
	}
	do("fleet-cpu", g.idleCPU)
	do("list-page", func(ctx context.Context, row string) (figure, error) {
		return g.reads(ctx, row, "/dcos/v1/nodes?limit=100")
	})
	do("list-whole", func(ctx context.Context, row string) (figure, error) {
		return g.reads(ctx, row, "/dcos/v1/nodes?limit=5000")
	})
	for _, l := range fleetLoads(b.sizes) {
		do("fleet-"+l.row, func(ctx context.Context, row string) (figure, error) { return g.runLoad(ctx, row, l) })
	}
	do("fleet-churn", g.churn)
	do("fleet-memory", g.memory)
	return out, err
}

// idleCPU measures the master's CPU usage while the agents are idle.
func (g *group) idleCPU(ctx context.Context, row string) (figure, error) {
	if !sleep.For(ctx, g.b.settle) {
		return figure{}, ctx.Err()
	}
	pid := g.masters[0].pid()
	var shares []float64
	for range g.b.rounds {
		before, from := cpuOf(pid), time.Now()
		if !sleep.For(ctx, g.b.window) {
			return figure{}, ctx.Err()
		}
		shares = append(shares, 100*float64(cpuOf(pid)-before)/float64(time.Since(from)))
	}
	rss, err := procBytes(pid, "status", "VmRSS:")
	return summarize(row, shares, fmt.Sprintf("%d agents, windows of %s; the master uses %s MB", g.count, g.b.window, number(rss/1e6))), err
}

// tasks returns the number of tasks in a state.
func (g *group) tasks(ctx context.Context, state string) (int, error) {
	s, err := g.masters[0].client.Cluster(ctx)
	return s.Tasks[state], err
}

// awaitRunning waits until want tasks are reported as running.
func (g *group) awaitRunning(ctx context.Context, want int) error {
	return await(ctx, fmt.Sprintf("%d running tasks", want), 10*time.Millisecond, g.children(), func() (bool, error) {
		n, err := g.tasks(ctx, "running")
		return n == want, err
	})
}

// runLoad measures a load from the first POST until the API counts the last task
// as running. After the last round, the master is killed immediately and must
// still have all tasks when it is back.
func (g *group) runLoad(ctx context.Context, row string, l load) (figure, error) {
	var rates []float64
	var cost *Cost
	want := l.apps * l.each
	m := g.masters[0]
	for i := range g.b.rounds {
		before, from := g.spent(), time.Now()
		if err := g.post(ctx, l.specs()); err != nil {
			return figure{}, err
		}
		if err := g.awaitRunning(ctx, want); err != nil {
			return figure{}, err
		}
		rates = append(rates, float64(want)/time.Since(from).Seconds())
		if i == g.b.rounds-1 {
			if err := g.crash(ctx, want); err != nil {
				return figure{}, err
			}
		} else {
			cost = g.spent().since(before)
		}
		if err := g.clear(ctx); err != nil {
			return figure{}, err
		}
	}
	rss, err := procBytes(m.pid(), "status", "VmRSS:")
	f := summarize(row, rates, fmt.Sprintf("tasks running after kill -9: %d; the master uses %s MB", want, number(rss/1e6)))
	f.cost = cost
	return f, err
}

// post creates the apps, a few at a time.
func (g *group) post(ctx context.Context, specs [][]byte) error {
	const atOnce = 32
	e, ctx := errgroup.WithContext(ctx)
	e.SetLimit(atOnce)
	for _, spec := range specs {
		e.Go(func() error { _, err := g.masters[0].client.CreateApp(ctx, spec); return err })
	}
	return e.Wait()
}

// crash kills the master, restarts it and checks that all tasks are still
// running.
func (g *group) crash(ctx context.Context, want int) error {
	m := g.masters[0]
	m.kill()
	before, err := g.newFleetStatus(ctx)
	if err != nil {
		return err
	}
	if err := m.restart(g.b); err != nil {
		return err
	}
	if err := m.answers(ctx); err != nil {
		return err
	}
	if n, err := g.tasks(ctx, "running"); err != nil || n != want {
		return errors.Join(err, fmt.Errorf("%d tasks were reported as running, but %d run after kill -9: the throughput does not count", want, n))
	}
	if err := g.allOnline(ctx, 0); err != nil {
		return err
	}
	// No healthy task may be replaced when the agents reconnect.
	if err := g.awaitRunning(ctx, want); err != nil {
		return err
	}
	return g.noneRestarted(ctx, before)
}

// noneRestarted returns an error if the fleet has started tasks since then.
func (g *group) noneRestarted(ctx context.Context, since FleetStatus) error {
	now, err := g.newFleetStatus(ctx)
	if err != nil {
		return err
	}
	if restarted := now.Started - since.Started; restarted > 0 {
		return fmt.Errorf("%d tasks were restarted although all were running: the result does not count (before %+v, now %+v)", restarted, since, now)
	}
	return nil
}

// clear deletes all apps and waits until nothing runs.
func (g *group) clear(ctx context.Context) error {
	c := g.masters[0].client
	apps, err := client.All(ctx, c.Services, client.Query{})
	if err != nil {
		return fmt.Errorf("list the apps: %w", err)
	}
	e, ectx := errgroup.WithContext(ctx)
	e.SetLimit(32)
	for _, a := range apps {
		e.Go(func() error { _, err := c.DeleteApp(ectx, a.ID, client.Write{Force: true}); return err })
	}
	if err := e.Wait(); err != nil {
		return fmt.Errorf("delete the apps: %w", err)
	}
	return await(ctx, "the end of all apps", 50*time.Millisecond, g.children(), func() (bool, error) {
		s, err := c.Cluster(ctx)
		if err != nil || s.Apps > 0 || s.Tasks["running"] > 0 {
			return false, err
		}
		deployments, err := c.Deployments(ctx)
		return len(deployments) == 0, err
	})
}

// churn measures repeatedly stopping half of the tasks and starting as many.
func (g *group) churn(ctx context.Context, row string) (figure, error) {
	l := loads(g.b.instances)[0]
	if err := g.post(ctx, l.specs()); err != nil {
		return figure{}, err
	}
	if err := g.awaitRunning(ctx, l.each); err != nil {
		return figure{}, err
	}
	var rates []float64
	half := l.each / 2
	before := g.spent()
	for range g.b.rounds {
		from := time.Now()
		for _, n := range []int{half, l.each} {
			if _, err := g.masters[0].client.ScaleApp(ctx, "/bench/app-000", n, client.Write{Force: true}); err != nil {
				return figure{}, fmt.Errorf("scale: %w", err)
			}
			if err := g.awaitRunning(ctx, n); err != nil {
				return figure{}, err
			}
		}
		rates = append(rates, float64(2*(l.each-half))/time.Since(from).Seconds())
	}
	f := summarize(row, rates, fmt.Sprintf("scaled from %d to %d and back; counts ends and starts", l.each, half))
	f.cost = g.spent().since(before)
	if err := g.crash(ctx, l.each); err != nil {
		return figure{}, err
	}
	return f, g.clear(ctx)
}

// memory measures the master's memory while many tasks run.
func (g *group) memory(ctx context.Context, row string) (figure, error) {
	const apps = 50
	l := load{"memory", apps, g.b.tasks / apps, `[]`}
	if err := g.post(ctx, l.specs()); err != nil {
		return figure{}, err
	}
	if err := g.awaitRunning(ctx, apps*l.each); err != nil {
		return figure{}, err
	}
	var sizes []float64
	for range g.b.rounds {
		if !sleep.For(ctx, g.b.settle) {
			return figure{}, ctx.Err()
		}
		rss, err := procBytes(g.masters[0].pid(), "status", "VmRSS:")
		if err != nil {
			return figure{}, err
		}
		sizes = append(sizes, rss/1e6)
	}
	peak, err := procBytes(g.masters[0].pid(), "status", "VmHWM:")
	return summarize(row, sizes, fmt.Sprintf("%d agents, %d running tasks; peak %s MB", g.count, apps*l.each, number(peak/1e6))), errors.Join(err, g.clear(ctx))
}
