package monitoring

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// EventsCommand returns `dcos events`.
func EventsCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "events", Short: "Show recent changes and who made them, or follow live events", Args: cmdline.NoArgs, GroupID: "see"}
	asJSON := cmdline.JSONFlag(c)
	follow := c.Flags().BoolP("follow", "f", false, "show events as they happen, until Ctrl-C")
	lines := c.Flags().Int("lines", 20, "number of changes to show")
	of := c.Flags().String("of", "", "show only changes of this app, service or node")
	topics := c.Flags().StringSlice("topic", []string{"nodes", "services", "tasks", "deployments"}, "topics to follow: cluster, nodes, services, tasks, packages, deployments")
	c.MarkFlagsMutuallyExclusive("of", "follow")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		if *follow {
			return followEvents(ctx, e, api, *topics, *asJSON)
		}
		if *lines < 1 {
			return cmdline.Usagef("--lines %d: expected a number of at least 1", *lines)
		}
		page, err := api.Events(ctx, client.Query{Limit: *lines, Object: *of})
		if err != nil {
			return err
		}
		t := cmdline.NewTable("TIME", "BY", "WHAT")
		for _, ev := range page.Items {
			t.Add(ev.Time, ev.By, strings.TrimPrefix(ev.Text, ev.By+": "))
		}
		if !*asJSON {
			defer fmt.Fprintln(e.Err, "For crashes, lost nodes and other failures too: dcos timeline")
		}
		return cmdline.PrintRows(e, *asJSON, page.Items, t, "no changes yet")
	})
	return c
}

// followEvents prints changes as they happen, without the state at the start.
func followEvents(ctx context.Context, e *cmdline.Env, api *client.Client, topics []string, asJSON bool) error {
	for ev, err := range api.Stream(ctx, client.Topics{Names: topics}) {
		switch {
		case err != nil:
			return err
		case ev.Op == "denied":
			fmt.Fprintln(e.Err, cmdline.Printable(ev.Topic+" are not shown: "+ev.Text))
			continue
		case ev.Op == "reset":
			fmt.Fprintln(e.Err, "Some events are not shown: there were more than the cluster keeps. To list recent changes: dcos events")
			continue
		case ev.Op != "upsert" && ev.Op != "delete":
			continue
		case asJSON:
			if err := cmdline.PrintJSONLine(e, ev); err != nil {
				return err
			}
			continue
		}
		text := ev.Text
		if text == "" {
			text = stateIn(ev)
		}
		if _, err := fmt.Fprintln(e.Out, cmdline.Printable(strings.Join([]string{ev.Time, ev.Topic, ev.Key, text}, "  "))); err != nil {
			return fmt.Errorf("write: %w", err)
		}
	}
	return nil
}

// stateIn returns what the row in an event tells about its state, for events
// without a text.
func stateIn(ev client.Event) string {
	if ev.Op == "delete" {
		return "gone"
	}
	row, err := client.Row[struct{ Status, State, Condition, Message, Why, Text string }](ev)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(cmp.Or(row.Status, row.Condition, row.State, row.Text) + cmdline.InParentheses(cmp.Or(row.Message, row.Why)))
}
