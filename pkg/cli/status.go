package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func statusCommand(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "status", Short: "Show what needs attention in the cluster, and what helps", Args: noArgs, GroupID: "see",
		Long: "Show what needs attention in the cluster, worst first, and what helps. Everything with the same cause is one entry.\n" +
			"Without --check, the exit code is 0 whatever the state of the cluster is, unless no master answers.",
	}
	asJSON := jsonFlag(c)
	check := c.Flags().Bool("check", false, "exit with 1 if anything needs attention, silenced or not")
	c.RunE = withClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		s, stale, err := readableStatus(ctx, api)
		if err != nil {
			return err
		}
		if !s.Partial {
			rememberMasters(e, s)
		}
		if *asJSON {
			err = printJSON(e, s)
		} else {
			if stale != "" {
				fmt.Fprintln(e.Err, printable("Stale: "+stale))
			}
			err = printAttention(e, &s)
		}
		if err == nil && *check && (stale != "" || len(s.Attention) > 0 || s.Headline == "" && len(s.Problems) > 0) {
			return quietExit(exitFailed)
		}
		return err
	})
	return c
}

// readableStatus is statusOf with the problems that alerts tell, also for members of teams.
func readableStatus(ctx context.Context, api *client.Client) (s client.ClusterStatus, stale string, err error) {
	s, err = api.OwnStatus(ctx, false)
	if errors.Is(err, dcos.ErrDenied) || isNotFound(err) { // an older master lacks the route
		return statusOf(ctx, api)
	}
	if errors.Is(err, dcos.ErrUnavailable) || errors.Is(err, dcos.ErrUnknown) {
		if own, unanswered := api.OwnStatus(ctx, true); unanswered == nil {
			return own, "as of " + own.AsOf + ", the last state this master knows: " + explain(err).what, nil
		}
	}
	return s, "", err
}

// severityGlyphs are the signs that the web page shows too.
var severityGlyphs = map[string]string{"bad": "\u22a0", "warn": "\u25b2"}

func printAttention(e *Env, s *client.ClusterStatus) error {
	var out strings.Builder
	say := func(indent, text string) {
		if text != "" {
			out.WriteString(wrapped(indent, strings.ReplaceAll(printable(text), "\n", " "), e.Width))
		}
	}
	say("", cmp.Or(s.Headline, strings.Join(s.Problems, "\n"))) // an older master sends no headline
	for _, a := range s.Attention {
		out.WriteString("\n")
		say("", cmp.Or(severityGlyphs[a.Severity], "-")+" "+a.Title)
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
		fmt.Fprintf(&out, "\nYour apps reserve %s CPUs and %s MiB of memory. Tasks: %s\n", formatNumber(s.Allocated.CPUs), formatNumber(s.Allocated.Mem), counts(s.TaskStatus, s.Tasks))
	} else {
		printClusterTotals(&out, s)
	}
	if _, err := fmt.Fprint(e.Out, out.String()); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return nil
}

func printClusterTotals(out io.Writer, s *client.ClusterStatus) {
	fmt.Fprintf(out, "\n%-8s%s\n", "Nodes", counts(s.NodeStatus, s.Nodes))
	if s.Rented != nil {
		fmt.Fprintf(out, "%-8s%s\n", "Rented", oneLine(rentedWords(s.Rented)))
	}
	fmt.Fprintf(out, "%-8s%s\n", "Tasks", counts(s.TaskStatus, s.Tasks))
	for _, r := range []struct {
		name, unit  string
		used, total float64
	}{{"CPUs", "", s.Allocated.CPUs, s.Total.CPUs}, {"Memory", " MiB", s.Allocated.Mem, s.Total.Mem}, {"Disk", " MiB", s.Allocated.Disk, s.Total.Disk}} {
		share := 0.0
		if r.total > 0 {
			share = 100 * r.used / r.total
		}
		fmt.Fprintf(out, "%-8s%s of %s%s reserved (%.0f%%)\n", r.name, formatNumber(r.used), formatNumber(r.total), r.unit, share)
	}
}

// wrapped breaks text into lines of at most width characters, each with the indent. A
// width of 0 means no limit.
func wrapped(indent, text string, width int) string {
	var out strings.Builder
	line := indent
	for _, word := range strings.Fields(text) {
		if line != indent && width > 0 && len([]rune(line))+1+len([]rune(word)) > width {
			out.WriteString(line + "\n")
			line = indent
		}
		if line != indent {
			line += " "
		}
		line += word
	}
	return out.String() + line + "\n"
}
