package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/agent/cold"
	"github.com/dcos-go/dcos/pkg/agent/container"
	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/machine/facts"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// nodeUse adapts the machine's meter to agent.Parts.Usage.
func nodeUse(dir string, reclaimer *cold.Reclaimer) func(context.Context) (wire.Usage, error) {
	var machine facts.Meter
	return func(context.Context) (wire.Usage, error) {
		u := machine.Read(dir)
		if reclaimer != nil {
			s := reclaimer.Status()
			u.Cold = wire.Cold{On: true, Bytes: s.Cold, SavedBytes: s.Saved, Refused: english.Cut(s.Refusal.String(), dcos.MaxMessage)}
		}
		return u, nil
	}
}

// tasksUse adapts a meter to agent.Parts.TaskUse.
func tasksUse(m *container.Meter) func() map[dcos.TaskID]agent.TaskUse {
	return func() map[dcos.TaskID]agent.TaskUse {
		all := m.Use()
		if all == nil {
			return nil
		}
		out := make(map[dcos.TaskID]agent.TaskUse, len(all))
		for id, t := range all {
			out[id] = agent.TaskUse{
				CPUMilli: t.CPUMilli, MemBytes: t.MemBytes, PeakCPUMilli: t.PeakCPUMilli, PeakMemBytes: t.PeakMemBytes,
				Net: wire.NetUse{In: t.NetIn, Out: t.NetOut, Known: t.NetKnown},
			}
		}
		return out
	}
}

// reclaimer returns what compresses cold memory, or nil if that is off.
func (a *localAgent) reclaimer() *cold.Reclaimer {
	if !a.c.CompressCold {
		return nil
	}
	return a.runtime.NewReclaimer()
}

// watch returns what the node's guard reads from. Plain processes are not measured.
func (a *localAgent) watch(meter *container.Meter) *container.Watch {
	if a.node.Isolation != dcos.IsolationContainer {
		meter = nil
	}
	return a.runtime.NewWatch(meter)
}

// taskUsage adapts the meter of tasks to the API.
type taskUsage struct {
	meter *container.Meter
	boxes *sandbox.Sandboxes
}

// Newest implements v1.TaskUsage.
func (t taskUsage) Newest() map[dcos.TaskID]client.UsageSample {
	out := make(map[dcos.TaskID]client.UsageSample)
	for id, s := range t.meter.Newest() {
		out[id] = sampleOf(s)
	}
	return out
}

// Measure implements v1.TaskUsage.
func (t taskUsage) Measure(ctx context.Context, id dcos.TaskID) (client.TaskUsage, error) {
	out, err := t.counters(id)
	if err != nil {
		return out, err
	}
	// Measuring a sandbox with very many files takes too long.
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if n, err := t.boxes.Usage(ctx, id); err == nil {
		out.DiskBytes = &n
	}
	return out, nil
}

// all returns what each running task uses, without its disk.
func (t taskUsage) all() (out []client.TaskUsage) {
	for _, id := range slices.Sorted(maps.Keys(t.meter.Newest())) {
		if u, err := t.counters(id); err == nil { // or it has just ended
			out = append(out, u)
		}
	}
	return out
}

func (t taskUsage) counters(id dcos.TaskID) (client.TaskUsage, error) {
	m, err := t.meter.Measure(id)
	if err != nil {
		return client.TaskUsage{}, err
	}
	out := client.TaskUsage{
		Task: string(id), CPUSeconds: m.CPUTime.Seconds(), ThrottledSeconds: m.Throttled.Seconds(), CPUs: cores(m.CPUShare), CPULimit: cores(m.CPULimit),
		MemPeak: m.MemPeak, MemCache: m.MemCache, MemLimit: m.MemLimit, MemReserved: m.MemReserve, PidsLimit: m.PidsLimit, OOMKills: m.OOMKills,
		Window: make([]client.UsageSample, len(m.Window)),
	}
	for i, s := range m.Window {
		out.Window[i] = sampleOf(s)
	}
	return out, nil
}

func cores(milli int64) float64 { return float64(milli) / 1000 }

func sampleOf(s container.Sample) client.UsageSample {
	share := func(hundredths int64) float64 { return float64(hundredths) / 100 }
	return client.UsageSample{
		At: s.At.UTC().Format(time.RFC3339Nano), CPUs: cores(s.CPUMilli), MemBytes: s.MemBytes, Pids: s.Pids,
		WaitCPU: share(s.WaitCPU), WaitMem: share(s.WaitMem), WaitIO: share(s.WaitIO),
	}
}

// weigh implements agent.Parts.Weigh.
func (a *localAgent) weigh(ctx context.Context, id dcos.TaskID) (agent.Weight, error) {
	share, text, err := sandbox.Share(ctx, a.sandboxes.Dir(id), a.runtime.Dir(id))
	if err != nil {
		return agent.Weight{}, fmt.Errorf("weigh %s: %w", id, err)
	}
	return agent.Weight{Task: id, Share: share, Text: text}, nil
}
