package workloads

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// taskUsage shows what tasks use. For a single task it also shows the limits
// and counters.
func taskUsage(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "usage [FILTER]", Short: "Show the resource usage of all running tasks, those of an app, or those whose id contains FILTER", Args: cmdline.RangeArgs(0, 1),
		ValidArgsFunction: cmdline.Complete(e, cmdline.TaskNames),
		Long: "Show the resource usage of running tasks. WAITS is the share of the last ten seconds in which a process of\n" +
			"the task was waiting for CPU, memory or disk. If FILTER matches one task, its limits and counters are shown too.",
		Example: "  dcos task usage\n  dcos task usage web",
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		want := ""
		if len(args) > 0 {
			want = args[0]
		}
		found, err := findLiveTasks(ctx, api, want)
		if err != nil {
			return err
		}
		if len(found) == 1 && want != "" && found[0].Node != "" {
			usage, err := api.TaskUsage(ctx, found[0].Node, found[0].ID)
			if err != nil || *asJSON {
				return cmdline.PrintAnswer(e, usage, err)
			}
			return usageTable(usage).Write(e, "")
		}
		rows, err := taskUsages(ctx, api, found)
		if err != nil {
			return err
		}
		t := cmdline.NewTable("NAME", "HOST", "CPUS", "MEM", "PIDS", "WAITS", "ID")
		for i := range rows {
			r := &rows[i]
			t.Add(r.name, r.host, fmt.Sprintf("%.2f", r.CPUs), cmdline.Mebibytes(r.MemBytes), fmt.Sprint(r.Pids), formatWaits(r.UsageSample), r.Task)
		}
		return cmdline.PrintRows(e, *asJSON, rows, t, "no usage data: tasks that run as plain processes are not measured")
	})
	return c
}

// usageRow is one task in the table.
type usageRow struct {
	client.TaskNow
	name, host string
}

// taskUsages returns the newest sample of each task. It makes one request per
// node.
func taskUsages(ctx context.Context, api *client.Client, tasks []client.Task) ([]usageRow, error) {
	now := map[string]client.TaskNow{}
	asked := map[string]bool{"": true}
	for _, k := range tasks {
		if asked[k.Node] {
			continue
		}
		asked[k.Node] = true
		all, err := api.NodeTaskUsage(ctx, k.Node)
		if err != nil {
			return nil, err
		}
		for _, usage := range all.Tasks {
			now[usage.Task] = usage
		}
	}
	rows := []usageRow{}
	for _, k := range tasks {
		if usage, ok := now[k.ID]; ok {
			rows = append(rows, usageRow{TaskNow: usage, name: strings.TrimPrefix(k.App, "/"), host: cmp.Or(k.Hostname, k.IP)})
		}
	}
	return rows, nil
}

func formatWaits(s client.UsageSample) string {
	return fmt.Sprintf("cpu %.0f%% mem %.0f%% io %.0f%%", s.WaitCPU, s.WaitMem, s.WaitIO)
}

func usageTable(u client.TaskUsage) *cmdline.Table {
	t := cmdline.NewTable("WHAT", "NOW", "LIMIT", "MORE")
	limit := func(n float64, text string) string {
		if n == 0 {
			return "none"
		}
		return text
	}
	var last client.UsageSample
	if n := len(u.Window); n > 0 {
		last = u.Window[n-1]
	}
	t.Add("cpus", fmt.Sprintf("%.2f", last.CPUs), limit(u.CPULimit, fmt.Sprintf("%.2f", u.CPULimit)),
		fmt.Sprintf("share %.2f, %.1f s used, %.1f s throttled by the limit", u.CPUs, u.CPUSeconds, u.ThrottledSeconds))
	t.Add("memory", cmdline.Mebibytes(last.MemBytes), limit(float64(u.MemLimit), cmdline.Mebibytes(u.MemLimit)),
		fmt.Sprintf("at most %s so far, cache %s, %d processes killed by the limit", cmdline.Mebibytes(u.MemPeak), cmdline.Mebibytes(u.MemCache), u.OOMKills))
	t.Add("processes", fmt.Sprint(last.Pids), limit(float64(u.PidsLimit), fmt.Sprint(u.PidsLimit)), "includes threads")
	if u.DiskBytes != nil {
		t.Add("sandbox", cmdline.Mebibytes(*u.DiskBytes), "", "")
	}
	t.Add("waits", formatWaits(last), "", "share of the last ten seconds")
	return t
}
