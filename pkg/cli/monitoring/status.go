package monitoring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/capacity"
	"github.com/dcos-go/dcos/pkg/cli/cluster"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

// StatusCommand returns `dcos status`.
func StatusCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "status", Short: "Show what needs attention in the cluster, and what helps", Args: cmdline.NoArgs, GroupID: "see",
		Long: "Show what needs attention in the cluster, worst first, and what helps. Everything with the same cause is one entry.\n" +
			"Without --check, the exit code is 0 whatever the state of the cluster is, unless no master answers.",
	}
	asJSON := cmdline.JSONFlag(c)
	check := c.Flags().Bool("check", false, "exit with 1 if anything needs attention, silenced or not")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		s, stale, err := readableStatus(ctx, api)
		if err != nil {
			return err
		}
		if !s.Partial {
			cmdline.RememberMasters(e, s)
		}
		if *asJSON {
			err = cmdline.PrintJSON(e, s)
		} else {
			if stale != "" {
				fmt.Fprintln(e.Err, cmdline.Printable("Stale: "+stale))
			}
			if err = printAttention(e, &s); stale == "" && !s.Partial {
				warnOfGaps(ctx, e, api)
			}
		}
		if err == nil && *check && (stale != "" || len(s.Attention) > 0 || s.Headline == "" && len(s.Problems) > 0) {
			return cmdline.QuietExit(cmdline.ExitFailed)
		}
		return err
	})
	return c
}

// readableStatus is StatusOf with the problems that alerts tell, also for members of teams.
func readableStatus(ctx context.Context, api *client.Client) (s client.ClusterStatus, stale string, err error) {
	s, err = api.OwnStatus(ctx, false)
	if errors.Is(err, dcos.ErrDenied) || cmdline.IsNotFound(err) { // an older master lacks the route
		return cluster.StatusOf(ctx, api)
	}
	if errors.Is(err, dcos.ErrUnavailable) || errors.Is(err, dcos.ErrUnknown) {
		if own, unanswered := api.OwnStatus(ctx, true); unanswered == nil {
			return own, "as of " + own.AsOf + ", the last state this master knows: " + cmdline.Explain(err).What, nil
		}
	}
	return s, "", err
}

func printAttention(e *cmdline.Env, s *client.ClusterStatus) error {
	var out strings.Builder
	say := func(indent, text string) {
		if text != "" {
			out.WriteString(cmdline.Wrapped(indent, strings.ReplaceAll(cmdline.Printable(text), "\n", " "), e.Width))
		}
	}
	say("", cmp.Or(s.Headline, strings.Join(s.Problems, "\n"))) // an older master sends no headline
	for _, a := range s.Attention {
		out.WriteString("\n")
		say("", cmp.Or(cmdline.SeverityGlyphs[a.Severity], "-")+" "+a.Title)
		say("  ", a.Cause)
		if a.LastError != "" {
			say("  ", "Last error: "+a.LastError)
		}
		if a.Since != "" {
			say("  ", "Since "+a.Since)
		}
		say("  ", a.Act)
		if a.Command != "" {
			say("  ", "Try: "+a.Command)
		}
		if a.Task != "" {
			say("  ", "Log: dcos task log "+a.Task+" stderr")
		}
		if a.SilencedUntil != "" {
			say("  ", "Silenced until "+a.SilencedUntil)
		}
	}
	if s.Partial {
		fmt.Fprintf(&out, "\nYour apps reserve %s CPUs and %s MiB of memory. Tasks: %s\n", cmdline.FormatNumber(s.Allocated.CPUs), cmdline.FormatNumber(s.Allocated.Mem), cmdline.Counts(s.TaskStatus, s.Tasks))
	} else {
		printClusterTotals(&out, s)
	}
	if _, err := fmt.Fprint(e.Out, out.String()); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return nil
}

func printClusterTotals(out io.Writer, s *client.ClusterStatus) {
	fmt.Fprintf(out, "\n%-8s%s\n", "Nodes", cmdline.Counts(s.NodeStatus, s.Nodes))
	if s.Rented != nil {
		fmt.Fprintf(out, "%-8s%s\n", "Rented", cmdline.OneLine(capacity.RentedWords(s.Rented)))
	}
	fmt.Fprintf(out, "%-8s%s\n", "Tasks", cmdline.Counts(s.TaskStatus, s.Tasks))
	for _, r := range []struct {
		name, unit  string
		used, total float64
	}{{"CPUs", "", s.Allocated.CPUs, s.Total.CPUs}, {"Memory", " MiB", s.Allocated.Mem, s.Total.Mem}, {"Disk", " MiB", s.Allocated.Disk, s.Total.Disk}} {
		share := 0.0
		if r.total > 0 {
			share = 100 * r.used / r.total
		}
		fmt.Fprintf(out, "%-8s%s of %s%s reserved (%.0f%%)\n", r.name, cmdline.FormatNumber(r.used), cmdline.FormatNumber(r.total), r.unit, share)
	}
}

// warnOfGaps names data without backups. That counts as a problem only once the whole cluster is to have them.
func warnOfGaps(ctx context.Context, e *cmdline.Env, api *client.Client) {
	if b, err := api.ClusterBackups(ctx); err == nil && b.State == "off" && len(b.Gaps) > 0 {
		whose := b.Gaps[0].Of
		if more := len(b.Gaps) - 1; more > 0 {
			whose += " and " + english.Count(more, "other")
		}
		fmt.Fprintf(e.Err, "No backup covers the data of %s: see `dcos backup cluster set --help`.\n", cmdline.Printable(whose))
	}
}
