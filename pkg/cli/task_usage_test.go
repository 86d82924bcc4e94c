package cli

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// meter reports the same usage for every placed task.
type meter struct{ w *world }

func (m meter) Newest() map[dcos.TaskID]client.UsageSample {
	out := map[dcos.TaskID]client.UsageSample{}
	for k := range m.w.cluster.View().Tasks() {
		out[k.ID] = client.UsageSample{CPUs: 0.25, MemBytes: 12 << 20, Pids: 3, WaitMem: 7}
	}
	return out
}

func (m meter) Measure(_ context.Context, id dcos.TaskID) (client.TaskUsage, error) {
	s, ok := m.Newest()[id]
	if !ok {
		return client.TaskUsage{}, dcos.ErrNotFound
	}
	return client.TaskUsage{Task: string(id), CPULimit: 0.5, MemPeak: 20 << 20, OOMKills: 4, Window: []client.UsageSample{s}}, nil
}

func TestUsageIsShownForAllTasksAndInDetailForOne(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitNotFound, "", "task", "usage")
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	id := string(w.cluster.Run("/clock", "n1")[0])
	out, _ := w.run(cmdline.ExitOK, "", "task", "usage")
	contains(t, out, "WAITS", id, "0.25", "12.0 MiB", "cpu 0% mem 7% io 0%")
	out, _ = w.run(cmdline.ExitOK, "", "task", "usage", "/clock")
	contains(t, out, "0.50", "none", "4 processes killed by the limit", "at most 20.0 MiB")
	out, _ = w.run(cmdline.ExitOK, "", "task", "usage", "--json", "/clock")
	var one client.TaskUsage
	if err := json.Unmarshal([]byte(out), &one); err != nil || one.Task != id || one.OOMKills != 4 {
		t.Errorf("%v: %s", err, out)
	}
	out, _ = w.run(cmdline.ExitOK, "", "task", "usage", "--json")
	var all []client.TaskNow
	if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != 1 || all[0].Task != id || all[0].Pids != 3 {
		t.Errorf("%v: %s", err, out)
	}
}
