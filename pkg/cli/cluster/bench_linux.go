//go:build cgo

package cluster

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/bench"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// benchCommand measures this binary on this machine.
func benchCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "bench", Short: "Measure this binary against its budgets", GroupID: "run", Hidden: true, Args: cmdline.NoArgs}
	o := bench.Options{Progress: e.Err}
	c.Flags().BoolVar(&o.JSON, "json", false, "print the rows as JSON")
	c.Flags().StringVar(&o.Run, "rows", "", "run only the rows whose name matches this regular expression")
	c.Flags().StringVar(&o.Run, "run", "", "the same as --rows")
	_ = c.Flags().MarkHidden("run") // it only fails if the flag does not exist
	c.Flags().StringVar(&o.Binary, "binary", "", "measure this binary instead of this program")
	c.Flags().StringVar(&o.Against, "against", "", "also measure this binary, and print both side by side")
	c.Flags().DurationVar(&o.FsyncDelay, "fsync-delay", 0, "delay each fsync by this time (needs strace)")
	c.Flags().IntVar(&o.Rounds, "rounds", 0, "runs of each benchmark; 0 means the default of the suite")
	c.AddCommand(benchAgents(e), benchCompare(e), benchOpen(e))
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		if o.Rounds < 0 || o.FsyncDelay < 0 {
			return cmdline.Usagef("--rounds %d and --fsync-delay %v must not be negative", o.Rounds, o.FsyncDelay)
		}
		return bench.Main(cmd.Context(), o, e.Out)
	}
	return c
}

// benchAgents joins a cluster with many simulated agents and serves it until
// Ctrl-C.
func benchAgents(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "agents", Short: "Join a cluster with many simulated agents", Args: cmdline.NoArgs,
		Long: "Join a cluster with many simulated agents.\n\nEach agent has its own certificate and session. It keeps track of its tasks but runs nothing.\nThe join token (dcos token create agent) comes from --token-file or DCOS_TOKEN.",
	}
	var o bench.FleetOptions
	var file string
	c.Flags().IntVar(&o.Count, "count", 5000, "number of agents")
	c.Flags().StringSliceVar(&o.Masters, "master", nil, "peer address of a master, as HOST:PORT; can be repeated")
	c.Flags().StringVar(&file, "token-file", "", "file that holds the join token")
	c.Flags().IntVar(&o.Zones, "zones", 3, "number of zones to spread the agents over")
	c.Flags().IntVar(&o.VIPs, "vips", 0, "number of virtual IPs, called bench-0 and so on, of which each agent looks up some")
	c.Flags().StringVar(&o.Status, "status", "", "file to which the agents' status is written as JSON")
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		o.Token = e.Get("DCOS_TOKEN")
		if file != "" {
			b, err := os.ReadFile(file)
			if err != nil {
				return fmt.Errorf("%w: read the join token: %w", dcos.ErrInvalid, err)
			}
			o.Token = strings.TrimSpace(string(b))
		}
		return bench.Fleet(cmd.Context(), o, e.Out)
	}
	return c
}

// benchCompare prints two runs side by side.
func benchCompare(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "compare OLD.json NEW.json", Short: "Compare two runs of `dcos bench --json`", Args: cobra.ExactArgs(2)}
	asJSON := c.Flags().Bool("json", false, "print the rows as JSON")
	c.RunE = func(_ *cobra.Command, args []string) error {
		return bench.Compare(args[0], args[1], *asJSON, e.Out)
	}
	return c
}

// benchOpen is started by the benchmark itself: it opens a master's log,
// reports that and waits while its memory is measured.
func benchOpen(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "open DIR", Hidden: true, Args: cobra.ExactArgs(1)}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		return bench.OpenLog(cmd.Context(), args[0], e.In, e.Out)
	}
	return c
}
