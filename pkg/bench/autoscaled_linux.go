package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// appsPerAgent is how many apps are scaled and sized for each agent.
const appsPerAgent = 2

// busyCommand is the command of the tasks whose use simulated agents report.
const busyCommand = "busy"

// use implements agent.Parts.TaskUse. A busy task uses 0.2 to 0.3 cores and about 100 MiB.
func (p *fakeRuntime) use() map[dcos.TaskID]agent.TaskUse {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out map[dcos.TaskID]agent.TaskUse
	for id, t := range p.tasks {
		if !t.busy || t.over {
			continue
		}
		if out == nil {
			out = map[dcos.TaskID]agent.TaskUse{}
		}
		noise := rand.Int64N(100)
		out[id] = agent.TaskUse{CPUMilli: 200 + noise, MemBytes: (1000 + noise) * 100 << 10}
	}
	return out
}

// autoscaled measures what it costs the leader to scale and size every app. It compares two
// clusters that differ in nothing else.
func autoscaled(ctx context.Context, b *bench) ([]figure, error) {
	b.say("%d plain apps on %d simulated agents", appsPerAgent*b.fleet, b.fleet)
	plainCPU, plainMB, err := costOfApps(ctx, b, "")
	if err != nil {
		return nil, err
	}
	b.say("%d scaled and sized apps", appsPerAgent*b.fleet)
	cpu, mb, err := costOfApps(ctx, b, `,"rightsize":"all","autoscale":{"min":1,"max":10,"cpu":70}`)
	if err != nil {
		return nil, err
	}
	return []figure{
		{row: "steered-cpu", value: cpu - plainCPU, note: fmt.Sprintf("%s %% against %s %% with plain apps", number(cpu), number(plainCPU))},
		{row: "steered-memory", value: mb - plainMB, note: fmt.Sprintf("%s MB against %s MB with plain apps", number(mb), number(plainMB))},
	}, nil
}

// costOfApps returns the percentage of a core and the megabytes that a master uses for busy apps
// with some more fields.
func costOfApps(ctx context.Context, b *bench, fields string) (cpu, mb float64, err error) {
	g, err := b.cluster(ctx, 1)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, g.end()) }()
	if err := g.agents(ctx, b.fleet); err != nil {
		return 0, 0, err
	}
	specs := make([][]byte, appsPerAgent*b.fleet)
	for i := range specs {
		specs[i] = fmt.Appendf(nil, `{"id":"/bench/app-%05d","cmd":%q,"cpus":1,"mem":8192%s}`, i, busyCommand, fields)
	}
	if err := g.post(ctx, specs); err != nil {
		return 0, 0, err
	}
	if err := g.awaitRunning(ctx, len(specs)); err != nil {
		return 0, 0, err
	}
	if err := letSettle(ctx, 6*b.window); err != nil { // until all agents report use, and sizes have begun to fall
		return 0, 0, err
	}
	pid := g.masters[0].pid()
	before, from := cpuOf(pid), time.Now()
	var sizes []float64
	for range 2 * b.rounds {
		if !sleep.For(ctx, b.window) {
			return 0, 0, ctx.Err()
		}
		rss, err := procBytes(pid, "status", "VmRSS:")
		if err != nil {
			return 0, 0, err
		}
		sizes = append(sizes, rss/1e6)
	}
	cpu = 100 * float64(cpuOf(pid)-before) / float64(time.Since(from))
	return cpu, slices.Max(sizes), nil
}
