package scheduling

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/replay"
	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/problem"
)

const (
	replayNode = "cpus:64;mem:262144"
	maxCopies  = 1000
	// stepsInWait keeps a rush that lasts one step small beside the time that it may wait.
	stepsInWait = 30
)

// ReplayCommand returns `dcos replay`.
func ReplayCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "replay FILE...", Short: "Replay workload traces through the real scheduler, and count machines", GroupID: "see",
		Long: "Replay workload traces through the real scheduler, right-sizing and rebalancing, in virtual time and without a\n" +
			"cluster. A file is recognised by its content: tasks that come and go, series of CPU or memory use, or a list of\n" +
			"machines. Right-sizing learns from the first half of a series and is judged by the second. Several workloads are\n" +
			"replayed separately and in one pool. The formats and the method are in docs/reference/replay.md.",
		Example:                    "  dcos replay generate cpu > cpu.csv\n  dcos replay cpu.csv --node 'cpus:32;mem:131072'\n  dcos replay cpu.csv memory.csv jobs.csv --wait 15m",
		SuggestionsMinimumDistance: 2,
	}
	c.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && len(cmd.SuggestionsFor(args[0])) > 0 {
			if _, err := os.Stat(args[0]); err != nil {
				return cmdline.KnownCommand(cmd, args)
			}
		}
		return cmdline.RangeArgs(0, -1)(cmd, args)
	}
	var o replay.Options
	node := nodeSizeFlag(c)
	seed := seedFlag(c)
	c.Flags().IntVar(&o.Copies, "copies", 1, "number of apps to make of each series")
	c.Flags().DurationVar(&o.Step, "step", trace.Interval, "time between samples of the cluster; tasks that come and go in between are not played")
	c.Flags().DurationVar(&o.For, "for", 0, "time to judge, in which shorter traces begin again (default: that of the shortest)")
	c.Flags().BoolVar(&o.KeepSizing, "keep-sizing", false, "go on with right-sizing and rebalancing in the second half, as a cluster does")
	c.Flags().DurationVar(&o.Wait, "wait", 0, "let tasks queue for at most this long, on all sides alike; --step is then a thirtieth of it unless given")
	c.Flags().IntVar(&o.Bundle, "bundle", 1, "with --wait: play up to this many instances of a row as one task, which is faster")
	requests := c.Flags().String("requests", "", "file of tasks from which to draw the requests of series that have none")
	prices := c.Flags().String("prices", "", "price list as CSV (default: the built-in one)")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if o.Wait > 0 && !cmd.Flags().Changed("step") {
			o.Step = min(max((o.Wait/stepsInWait).Truncate(time.Second), time.Second), trace.Interval)
		}
		switch {
		case len(args) == 0:
			return cmd.Help()
		case o.Copies < 1 || o.Copies > maxCopies:
			return cmdline.Usagef("--copies %d: expected 1 to %d", o.Copies, maxCopies)
		case o.Step < time.Second || o.For < 0:
			return cmdline.Usagef("--step must be at least 1s, and --for must not be negative")
		case o.Wait != 0 && o.Wait < o.Step:
			return cmdline.Usagef("--wait %s: expected at least one --step, which is %s", o.Wait, o.Step)
		case o.Bundle < 1 || o.Bundle > 1 && o.Wait == 0:
			return cmdline.Usagef("--bundle must be at least 1, and needs --wait")
		}
		if o.Machine, err = machineOf(*node); err != nil {
			return err
		}
		if o.Prices, err = pricesOf(e, *prices); err != nil {
			return err
		}
		if *requests != "" {
			if o.Requests, err = readTrace(e, *requests); err != nil {
				return err
			}
		}
		o.Seed = uint64(*seed)
		return playTraces(cmd, e, args, o, *asJSON)
	}
	c.AddCommand(replayPack(e), replayRent(e), replayGenerate(e))
	return c
}

func playTraces(cmd *cobra.Command, e *cmdline.Env, names []string, o replay.Options, asJSON bool) error {
	traces := make([]*trace.Trace, len(names))
	for i, name := range names {
		t, err := readTrace(e, name)
		switch {
		case err != nil:
			return err
		case t.Kind == trace.Machines && cmd.Flags().Changed("node"):
			return cmdline.Usagef("%s lists the machines: leave out either it or --node", name)
		case t.Kind == trace.Machines && o.Wait > 0:
			return cmdline.Usagef("%s lists the machines, and --wait searches for their number: leave out one of them", name)
		case t.Kind == trace.Tasks && o.KeepSizing:
			return cmdline.Usagef("%s has tasks that come and go, which are neither sized nor moved: leave out either it or --keep-sizing", name)
		}
		traces[i] = t
	}
	r, err := replay.Run(cmd.Context(), traces, o)
	switch {
	case err != nil:
		return replayError(err)
	case asJSON:
		return cmdline.PrintJSON(e, r)
	}
	return printReplay(e, r)
}

func replayPack(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "pack TASKS.csv", Short: "Place a list of tasks on as few machines as the scheduler can", Args: cmdline.ExactArgs(1),
		Long: "Place the tasks of a file with the columns cpu_milli, mem_mib and num_gpu, in the order of their arrival, on\n" +
			"machines of one size. That order is the one of the column arrive_s, or else of the rows. No task ends. GPUs count\n" +
			"only if --node names them. The placements have the columns index and node, which both count from 0; index is the\n" +
			"task's row. A task that is larger than a machine gets an empty node, and is left out of the figures.",
		Example: "  dcos replay pack tasks.csv --node 'cpus:64;mem:262144' --placements out.csv\n" +
			"  dcos replay pack tasks.csv --node 'cpus:96;mem:393216;gpus:8' --rebalance",
	}
	node := nodeSizeFlag(c)
	out := c.Flags().String("placements", "", "file to write the node of each task to, as CSV")
	rebalance := c.Flags().Bool("rebalance", false, "then move tasks, to empty as many machines as possible")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		m, err := machineOf(*node)
		if err != nil {
			return err
		}
		t, err := readTrace(e, args[0])
		if err != nil {
			return err
		}
		if err := checkPlacements(args[0], *out); err != nil {
			return err
		}
		p, err := replay.Pack(cmd.Context(), t, m, *rebalance)
		if err != nil {
			return replayError(err)
		}
		if err := writePlacements(e, *out, p.Nodes); err != nil || *out == "-" {
			printNotes(e, p.Notes)
			return err
		}
		if *asJSON {
			return cmdline.PrintJSON(e, p)
		}
		return printPacking(e, p, *rebalance)
	}
	return c
}

// checkPlacements refuses a file for the placements before the work is done.
func checkPlacements(in, out string) error {
	target, err := os.Stat(out)
	if err != nil {
		return nil
	}
	if target.IsDir() {
		return cmdline.Usagef("--placements %s is a folder: name a file", out)
	}
	if source, err := os.Stat(in); err == nil && target.Mode().IsRegular() && os.SameFile(source, target) {
		return cmdline.Usagef("--placements %s would overwrite the tasks: name another file", out)
	}
	return nil
}

func writePlacements(e *cmdline.Env, name string, nodes []int) error {
	text := []byte("index,node\n")
	for i, node := range nodes {
		if text = fmt.Appendf(text, "%d,", i); node != replay.Nowhere {
			text = strconv.AppendInt(text, int64(node), 10)
		}
		text = append(text, '\n')
	}
	switch info, err := os.Lstat(name); {
	case name == "":
		return nil
	case name == "-":
		_, err := e.Out.Write(text)
		return err
	case err == nil && !info.Mode().IsRegular(): // a link, a pipe or a device stays what it is
		return cmdline.FileError(os.WriteFile(name, text, 0o644))
	}
	return cmdline.FileError(cmdline.ReplaceFile(name, text))
}

func replayGenerate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "generate KIND", Short: "Print a synthetic trace", Args: cmdline.ExactArgs(1),
		Long:    "Print a synthetic trace. The same seed gives the same trace. The kinds are:\n",
		Example: "  dcos replay generate services --rows 5000 > services.csv",
	}
	all := trace.Generators()
	for _, g := range all {
		c.Long += fmt.Sprintf("\n  %-9s %s", g.Name, g.About)
		c.ValidArgs = append(c.ValidArgs, g.Name)
	}
	const most = 20_000
	rows := c.Flags().Int("rows", 1000, "number of tasks or series")
	seed := seedFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		i := slices.Index(c.ValidArgs, args[0])
		switch {
		case i < 0:
			return cmdline.Usagef("unknown kind %.40q: expected one of %s", args[0], strings.Join(c.ValidArgs, ", "))
		case *rows < 1 || *rows > most:
			return cmdline.Usagef("--rows %d: expected 1 to %d", *rows, most)
		}
		_, err := e.Out.Write(all[i].Make(*rows, uint64(*seed)))
		return err
	}
	return c
}

func nodeSizeFlag(c *cobra.Command) *string {
	return c.Flags().String("node", replayNode, "size of the machines, with mem in MiB; GPUs count only if it names them, as in ;gpus:8")
}

func seedFlag(c *cobra.Command) *int {
	return c.Flags().Int("seed", 1, "random seed")
}

func machineOf(text string) (replay.Machine, error) {
	m, err := replay.ParseMachine(text)
	if err != nil {
		return m, cmdline.Usagef("--node: %w", err)
	}
	return m, nil
}

func pricesOf(e *cmdline.Env, name string) (*dcos.PriceList, error) {
	if name == "" {
		return cost.BuiltIn(), nil
	}
	file, err := cmdline.ReadRaw(e, name, cmdline.InputLimit)
	if err != nil {
		return nil, err
	}
	list, err := cost.Read(file)
	if err != nil {
		return nil, cmdline.Usagef("%s: %w", name, err)
	}
	return list, nil
}

func readTrace(e *cmdline.Env, name string) (*trace.Trace, error) {
	file, err := cmdline.ReadRaw(e, name, trace.MaxBytes)
	if err != nil {
		return nil, err
	}
	t, err := trace.Read(cmdline.NameOfInput(name), file)
	if err != nil {
		return nil, cmdline.Usagef("%s: %w", cmdline.NameOfInput(name), err)
	}
	return t, nil
}

// replayError makes a usage error of a replay that cannot be played as it was asked for.
func replayError(err error) error {
	if errors.Is(err, dcos.ErrInvalid) {
		return cmdline.Usagef("%s", problem.Words(err, dcos.ErrInvalid))
	}
	return err
}
