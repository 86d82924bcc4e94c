package workloads

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/rehearsal"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
)

func packageSimulate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "simulate DIR", Short: "Simulate the life cycle of a package's service", Args: cmdline.ExactArgs(1),
		Long: "Simulate the life cycle of a package's service, without a cluster: it is deployed, loses a machine,\n" +
			"grows, shrinks, is changed, runs its own plans and is uninstalled. The real scheduler decides, but nothing is\n" +
			"started: every process is assumed to start, and every command to succeed. The exit code is 1 if something does\n" +
			"not end.",
		Example: "  dcos package simulate packages/C/cassandra/0\n  dcos package simulate . --nodes 3 --options small.json",
	}
	options := c.Flags().String("options", "", "file with the package's options as JSON; - reads standard input")
	machines := c.Flags().Int("nodes", 5, "number of machines")
	cpus := c.Flags().Int64("cpus", 16, "CPUs of each machine")
	mem := c.Flags().Int64("mem", 65536, "memory of each machine in MiB")
	disk := c.Flags().Int64("disk", 1<<20, "disk space of each machine in MiB")
	asJSON := cmdline.JSONFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		if *machines < 1 || *machines > 1000 || *cpus < 1 || *mem < 1 || *disk < 1 || max(*cpus, *mem, *disk) > 1<<40 {
			return cmdline.Usagef("--nodes, --cpus, --mem and --disk must be at least 1, with at most 1000 nodes")
		}
		p, err := readPackageDir(e, args[0])
		if err != nil {
			return err
		}
		if p.Service == "" {
			return cmdline.Usagef("%s has no service.yaml: only services can be simulated", args[0])
		}
		var given []byte
		if *options != "" {
			if given, err = cmdline.ReadFileOrStdin(e, *options); err == nil {
				err = cmdline.CheckJSON(*options, given)
			}
			if err != nil {
				return err
			}
		}
		if *machines == 1 {
			if given, err = smallOptions(p, given); err != nil {
				return err
			}
		}
		configure := func(options []byte) (dcos.ServiceConfig, error) { return packageConfig(p, options) }
		cfg, err := configure(given)
		if err != nil {
			return invalidPackage(args[0], err)
		}
		report, err := rehearsal.Run(rehearsal.Play{Config: cfg, Configure: configure, Machines: *machines, Size: resource.Set{
			CPUs: resource.Whole(*cpus), Mem: resource.Whole(*mem), Disk: resource.Whole(*disk), Ports: resource.NewRanges(resource.Range{First: 1025, Last: 32000}),
		}})
		if err != nil {
			return invalidPackage(args[0], err)
		}
		if *asJSON {
			err = cmdline.PrintJSON(e, report)
		} else {
			printRehearsal(e.Out, &report)
		}
		if err == nil && !report.Ended() {
			return cmdline.QuietExit(1)
		}
		return err
	}
	return c
}

// smallOptions adds the options that a package has for a single machine to those of the
// user.
func smallOptions(p *catalog.Package, given []byte) ([]byte, error) {
	small, err := service.SmallOptions(p.Service)
	if err != nil || small == nil {
		return given, err
	}
	var base, over map[string]any
	if err := json.Unmarshal(small, &base); err != nil {
		return nil, err
	}
	if len(given) > 0 {
		if err := json.Unmarshal(given, &over); err != nil {
			return nil, fmt.Errorf("%w: options: %w", dcos.ErrInvalid, err)
		}
	}
	return json.Marshal(catalog.MergeOptions(base, over))
}

// printRehearsal prints what happened in a rehearsal.
func printRehearsal(out io.Writer, r *rehearsal.Report) {
	for i, s := range r.Scenes {
		if i > 0 {
			fmt.Fprintln(out)
		}
		fmt.Fprintln(out, cmdline.Printable(s.Title))
		for _, ev := range s.Events {
			fmt.Fprintf(out, "  %9s  %-10s %s\n", seconds(ev.Seconds), ev.Plan, cmdline.Printable(ev.What))
		}
		switch {
		case s.Stuck != "":
			fmt.Fprintf(out, "  It does not end: %s\n", cmdline.Printable(s.Stuck))
		case len(s.Restarted) > 0:
			fmt.Fprintf(out, "  Done after %s. Restarted: %s.\n", seconds(s.Seconds), strings.Join(s.Restarted, ", "))
		default:
			fmt.Fprintf(out, "  Done after %s. Nothing was restarted.\n", seconds(s.Seconds))
		}
	}
}

// seconds formats a duration such as 1m20s.
func seconds(n int64) string { return (time.Duration(n) * time.Second).String() }
