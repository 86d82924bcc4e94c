package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/resolver"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// sleepersApp is an app whose tasks do nothing.
const sleepersApp = "/bench/sleepers"

// agentCosts measures an agent in its own process: first idle, then with sleeping
// tasks.
func agentCosts(ctx context.Context, b *bench) (out []figure, err error) {
	r, err := b.pair(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.end()) }()
	if b.wanted("agent-rss") || b.wanted("agent-cpu") {
		if out, err = b.idle(ctx, r, ""); err != nil {
			return out, err
		}
	}
	for _, m := range []struct {
		row   string
		tasks int
	}{{"task-memory-20", b.few}, {"task-memory-100", b.many}} {
		if !b.wanted(m.row) {
			continue
		}
		f, err := b.taskMemory(ctx, r, m.row, m.tasks)
		if err != nil {
			return out, fmt.Errorf("%s: %w", m.row, err)
		}
		out = append(out, f)
	}
	return out, nil
}

// idle measures the agent while nothing happens. The row names end with suffix.
func (b *bench) idle(ctx context.Context, r *running, suffix string) ([]figure, error) {
	b.say("agent-rss%s, agent-cpu%s: %d windows of %s", suffix, suffix, b.rounds, b.window)
	var rss, cpu []float64
	if !sleep.For(ctx, b.settle) {
		return nil, ctx.Err()
	}
	for range b.rounds {
		before, from := cpuOf(r.agent.pid()), time.Now()
		if !sleep.For(ctx, b.window) {
			return nil, ctx.Err()
		}
		cpu = append(cpu, 100*float64(cpuOf(r.agent.pid())-before)/float64(time.Since(from)))
		bytes, err := procBytes(r.agent.pid(), "status", "VmRSS:")
		if err != nil {
			return nil, err
		}
		rss = append(rss, bytes/1e6)
	}
	return []figure{
		summarize("agent-rss"+suffix, rss, "1 master, 1 agent"),
		summarize("agent-cpu"+suffix, cpu, fmt.Sprintf("windows of %s", b.window)),
	}, nil
}

// taskMemory measures the memory that n running tasks add: the growth of the
// agent plus all shims, in proportional set size.
func (b *bench) taskMemory(ctx context.Context, r *running, row string, n int) (figure, error) {
	var each, shims []float64
	for i := range b.rounds {
		b.say("%s %d of %d", row, i+1, b.rounds)
		before, _, _, err := r.memory()
		if err != nil {
			return figure{}, err
		}
		err = r.startSleepers(ctx, fmt.Sprintf(`"cpus":0.01,"mem":16,"instances":%d`, n), n)
		if err == nil {
			err = letSettle(ctx, b.settle)
		}
		if err != nil {
			return figure{}, err
		}
		agent, shim, _, err := r.memory()
		if err != nil {
			return figure{}, err
		}
		each = append(each, (agent+shim-before)/1e6/float64(n))
		shims = append(shims, shim/1e6/float64(n))
		if err := r.remove(ctx, sleepersApp); err != nil {
			return figure{}, err
		}
	}
	return summarize(row, each, fmt.Sprintf("%d tasks; shims take %s MB each; without kernel memory", n, number(median(shims)))), nil
}

// memory returns the proportional set size of the agent, its shims and its DNS
// server, in bytes.
func (r *running) memory() (agent, shims, names float64, err error) {
	pid := r.agent.pid()
	if agent, err = procBytes(pid, "smaps_rollup", "Pss:"); err != nil {
		return 0, 0, 0, err
	}
	self, err := os.Stat(procFile(pid, "exe"))
	if err != nil {
		return 0, 0, 0, fmt.Errorf("read the agent's binary: %w", err)
	}
	for _, p := range descendants(pid) {
		exe, err := os.Stat(procFile(p, "exe"))
		if err != nil || !os.SameFile(self, exe) {
			continue // it has ended or is the task itself
		}
		pss, err := procBytes(p, "smaps_rollup", "Pss:")
		args, argsErr := os.ReadFile(procFile(p, "cmdline"))
		switch {
		case err != nil || argsErr != nil: // it has ended
		case bytes.Contains(args, []byte(resolver.ChildWord)):
			names += pss
		default:
			shims += pss
		}
	}
	return agent, shims, names, nil
}

// crowded measures an agent with many sleeping tasks.
func crowded(ctx context.Context, b *bench) (out []figure, err error) {
	r, err := b.pair(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.end()) }()
	b.say("agent-rss-500, agent-cpu-500, shim-memory: starting %d tasks", b.crowd)
	if err := r.startSleepers(ctx, fmt.Sprintf(`"cpus":0.001,"mem":8,"instances":%d`, b.crowd), b.crowd); err != nil {
		return nil, err
	}
	if out, err = b.idle(ctx, r, "-500"); err != nil {
		return nil, err
	}
	_, shims, names, err := r.memory()
	if err != nil {
		return nil, err
	}
	each := shims / 1e6 / float64(b.crowd)
	note := fmt.Sprintf("%d tasks; without the DNS server, which takes %s MB", b.crowd, number(names/1e6))
	return append(out, summarize("shim-memory", []float64{each}, note)), r.remove(ctx, sleepersApp)
}

// startSleepers starts n tasks of sleepersApp and waits until all run.
func (r *running) startSleepers(ctx context.Context, size string, n int) error {
	spec := fmt.Appendf(nil, `{"id":%q,"cmd":"exec sleep 100000",%s}`, sleepersApp, size)
	if _, err := r.client.CreateApp(ctx, spec); err != nil {
		return fmt.Errorf("create %s: %w", sleepersApp, err)
	}
	return await(ctx, "the tasks", 20*time.Millisecond, r.children, func() (bool, error) {
		a, err := r.client.App(ctx, sleepersApp)
		return a.TasksRunning == n, err
	})
}

// letSettle leaves the cluster alone for a while. It fails if ctx ends.
func letSettle(ctx context.Context, d time.Duration) error {
	sleep.For(ctx, d)
	return ctx.Err()
}
