package monitoring

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

type timelineFlags struct {
	query                     client.Query
	kind                      string
	failures, follow, details bool
	asJSON                    *bool
}

// TimelineCommand returns `dcos timeline`.
func TimelineCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "timeline [OBJECT]", Short: "Show changes and failures of the cluster, or of an app, job, group, task or node", Args: cmdline.RangeArgs(0, 1), GroupID: "see",
		ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
	}
	f := timelineFlags{asJSON: cmdline.JSONFlag(c)}
	c.Flags().IntVar(&f.query.Limit, "lines", 20, "number of events to show")
	c.Flags().StringVar(&f.query.Since, "since", "", "show only events from this `time` on, such as 8h or 2026-01-31T12:00:00Z")
	c.Flags().StringVar(&f.kind, "kind", "", "show only events of this kind, each by itself: "+strings.Join(happeningKinds(), ", "))
	c.Flags().BoolVar(&f.failures, "failures", false, "show only failures")
	c.Flags().BoolVar(&f.details, "details", false, "show the exit, memory and last lines of all dead tasks that are kept")
	c.Flags().BoolVarP(&f.follow, "follow", "f", false, "show events as they happen, until Ctrl-C")
	for _, other := range []string{"lines", "since", "kind"} {
		c.MarkFlagsMutuallyExclusive("follow", other)
	}
	_ = c.RegisterFlagCompletionFunc("kind", cobra.FixedCompletions(happeningKinds(), cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if err := f.settle(args); err != nil {
			return err
		}
		if f.follow {
			return f.followTimeline(ctx, e, api)
		}
		return f.list(ctx, e, api)
	})
	return c
}

func happeningKinds() (out []string) {
	for _, kind := range dcos.HappeningKinds() {
		out = append(out, string(kind))
	}
	return out
}

func (f *timelineFlags) settle(args []string) error {
	q := &f.query
	switch {
	case q.Limit < 1:
		return cmdline.Usagef("--lines %d: expected a number of at least 1", q.Limit)
	case slices.Contains(happeningKinds(), f.kind):
		q.Filter = "kind=" + f.kind
	case f.kind != "":
		return cmdline.Usagef("--kind %q: expected one of %s", f.kind, strings.Join(happeningKinds(), ", "))
	}
	if q.Object, q.Show = strings.Join(args, ""), client.ShowAll; f.failures {
		q.Show = client.ShowFailures
	}
	_, err := cmdline.MomentFlag("since", &q.Since)
	return err
}

func (f *timelineFlags) list(ctx context.Context, e *cmdline.Env, api *client.Client) error {
	page, err := api.Events(ctx, f.query)
	if err != nil {
		return err
	}
	// An empty list must not pass for a quiet night. Members of teams cannot ask, and exist only at level 4.
	if !slices.ContainsFunc(page.Items, func(ev client.Event) bool { return ev.Kind != "" }) {
		if c, err := api.Cluster(ctx); err == nil && c.Level < 4 {
			fmt.Fprintln(e.Err, "Failures are recorded from feature level 4 on: upgrade every master, then run `dcos upgrade finish`.")
		}
	}
	if *f.asJSON || len(page.Items) == 0 {
		return cmdline.PrintRows(e, *f.asJSON, page.Items, cmdline.NewTable(), "no events")
	}
	for _, ev := range page.Items {
		if err := f.write(e.Out, &ev); err != nil {
			return err
		}
	}
	if more := page.Total - len(page.Items); more > 0 {
		fmt.Fprintf(e.Err, "Not shown: %s. Raise --lines to see more.\n", english.Count(more, "older event"))
	}
	return nil
}

func (f *timelineFlags) followTimeline(ctx context.Context, e *cmdline.Env, api *client.Client) error {
	for frame, err := range api.Stream(ctx, client.Topics{Names: []string{"events"}, Object: f.query.Object, Show: f.query.Show}) {
		if err != nil {
			return err
		}
		if frame.Op == "reset" {
			fmt.Fprintln(e.Err, "Some events may have been missed. To list them: dcos timeline")
		}
		if frame.Op != "upsert" {
			continue
		}
		ev, err := client.Row[client.Event](frame)
		if err == nil && *f.asJSON {
			err = cmdline.PrintJSONLine(e, ev)
		} else if err == nil {
			err = f.write(e.Out, &ev)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// write prints an event. For one object, that includes the newest of its dead tasks.
func (f *timelineFlags) write(w io.Writer, ev *client.Event) error {
	head := fmt.Sprintf("%s  %-16s  %s", ev.Time, cmp.Or(ev.Kind, "change"), ev.Text)
	if ev.Objects > 0 {
		head += " (--kind " + ev.Kind + " lists them)"
	} else if ev.Since != "" && ev.Since != ev.Time {
		head += " (since " + ev.Since + ")"
	}
	lines := []string{head}
	for i := range ev.Deaths {
		if i == 0 && f.query.Object != "" || f.details && (i == 0 || !f.follow) {
			lines = append(lines, deathLines(&ev.Deaths[i])...)
		}
	}
	for i, line := range lines {
		lines[i] = strings.ReplaceAll(cmdline.Printable(line), "\n", " ")
	}
	if _, err := fmt.Fprintln(w, strings.Join(lines, "\n    ")); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return nil
}

func deathLines(d *client.Death) []string {
	when := d.At
	began, beganErr := time.Parse(time.RFC3339, d.StartedAt)
	if ended, err := time.Parse(time.RFC3339, d.At); err == nil && beganErr == nil {
		when += ", after " + ended.Sub(began).Round(time.Second).String()
	}
	out := []string{"task    " + d.Task + " on " + d.Host, "end     " + when + cmdline.InParentheses(d.Message)}
	switch {
	case d.MemPeakBytes > 0 && d.MemLimitBytes > 0:
		out = append(out, "memory  at most "+cmdline.Mebibytes(d.MemPeakBytes)+" of "+cmdline.Mebibytes(d.MemLimitBytes))
	case d.MemPeakBytes > 0:
		out = append(out, "memory  at most "+cmdline.Mebibytes(d.MemPeakBytes))
	}
	for _, line := range d.Stdout {
		out = append(out, "stdout  "+line)
	}
	for _, line := range d.Stderr {
		out = append(out, "stderr  "+line)
	}
	if d.Note != "" {
		out = append(out, d.Note)
	}
	return out
}
