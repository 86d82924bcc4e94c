package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// masterCommands returns the subcommands of `dcos master` that call the API.
func masterCommands(e *cmdline.Env) []*cobra.Command {
	return []*cobra.Command{
		masterList(e), masterRemove(e),
		masterChange(e, "leave MASTER", "Remove a running master from the cluster",
			"MASTER is its id, name or address. If it leads, it hands over leadership first. Its process then exits;\nto remove its files, run `dcos uninstall` on its machine.",
			"  dcos master leave 5013d9a506d1ee3a", masterAction{do: (*client.Client).LeaveMaster, done: "has left the cluster", removes: true}),
		masterChange(e, "promote MASTER", "Make a learner a voter again",
			"A new master starts as a learner and becomes a voter by itself when it has caught up. A master that was\ndemoted stays a learner until you promote it.",
			"  dcos master promote 10.0.0.3", masterAction{do: changeMaster("promote"), done: "is a voter"}),
		masterChange(e, "demote MASTER", "Make a voter a learner, which does not count towards the majority",
			"It stays a learner until `dcos master promote`. If it leads, it hands over leadership first.",
			"  dcos master demote 10.0.0.3", masterAction{do: changeMaster("demote"), done: "is a learner"}),
		masterChange(e, "lead MASTER", "Make a master the leader",
			"Use this before maintenance on the machine of the current leader.",
			"  dcos master lead 10.0.0.2", masterAction{do: changeMaster("lead"), done: "leads the cluster"}),
		cmdline.CommandGroup("snapshot", "Back up the state of the cluster", "", snapshotSave(e), snapshotSchedule(e), snapshotList(e), snapshotInspect(e)),
	}
}

// masterAction is a change of one master.
type masterAction struct {
	do      func(api *client.Client, ctx context.Context, id string) error
	done    string // what to print after the master's id when it is done
	removes bool   // the master no longer exists afterwards
}

func changeMaster(change string) func(*client.Client, context.Context, string) error {
	return func(api *client.Client, ctx context.Context, id string) error {
		return api.ChangeMaster(ctx, id, change)
	}
}

func masterList(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List masters", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(list)
	list.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		s, stale, err := StatusOf(ctx, api)
		if err != nil {
			return err
		}
		cmdline.RememberMasters(e, s)
		if stale != "" {
			fmt.Fprintln(e.Err, cmdline.Printable("stale, "+stale))
		}
		if s.Leader == "" && len(s.Problems) > 0 {
			fmt.Fprintln(e.Err, cmdline.Printable(s.Problems[0]))
		}
		t := cmdline.NewTable("NAME", "API", "ID", "LEADS", "VOTES", "ALIVE", "HEALTHY", "VERSION")
		for _, m := range s.Masters {
			t.Add(m.Name, m.API, m.ID, strconv.FormatBool(m.Leader), strconv.FormatBool(m.Voter), strconv.FormatBool(m.Alive), strconv.FormatBool(m.Problem == ""), m.Version)
			if m.Problem != "" {
				fmt.Fprintln(e.Err, cmdline.Printable(fmt.Sprintf("master %s (%s) %s", m.Name, m.API, m.Problem)))
			}
		}
		return cmdline.PrintRows(e, *asJSON, s.Masters, t, "no masters")
	})
	return list
}

func masterRemove(e *cmdline.Env) *cobra.Command {
	remove := &cobra.Command{
		Use: "remove MASTER", Short: "Remove a dead master, so that it no longer counts towards the majority", Args: cmdline.ExactArgs(1),
		Example: "  dcos master list\n  dcos master remove 5013d9a506d1ee3a",
	}
	retry := masterRetryFlags(remove)
	remove.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		return retry.run(ctx, e, api, args[0], masterAction{do: (*client.Client).RemoveMaster, done: "has been removed", removes: true})
	})
	return remove
}

func masterChange(e *cmdline.Env, use, short, long, example string, action masterAction) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Long: short + ".\n\n" + long, Example: "  dcos master list\n" + example, Args: cmdline.ExactArgs(1)}
	retry := masterRetryFlags(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		return retry.run(ctx, e, api, args[0], action)
	})
	return c
}

// retryPause is the time between two tries of a write that the masters cannot take yet.
const retryPause = 200 * time.Millisecond

// masterRetry repeats a change of the masters until it succeeds or times out:
// another change may be in progress, a learner may have to catch up, or
// leadership may move.
type masterRetry struct{ timeout time.Duration }

func masterRetryFlags(c *cobra.Command) *masterRetry {
	r := &masterRetry{}
	c.Flags().DurationVar(&r.timeout, "timeout", 30*time.Second, "how long to keep trying")
	return r
}

// run makes the change. The API accepts the same change more than once, so it
// can be repeated after an unknown outcome.
func (r *masterRetry) run(ctx context.Context, e *cmdline.Env, api *client.Client, name string, action masterAction) error {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	id := ""
	for first := true; ; first = false {
		var err error
		if id == "" {
			id, err = findMaster(ctx, api, name)
		}
		if err == nil {
			err = action.do(api, ctx, id)
		}
		switch {
		case err == nil, !first && cmdline.IsNotFound(err) && action.removes: // an earlier attempt succeeded
			fmt.Fprintf(e.Err, "Master %s %s\n", id, action.done)
			return nil
		case ctx.Err() != nil, !errors.Is(err, dcos.ErrUnavailable) && !errors.Is(err, dcos.ErrUnknown):
			return err
		}
		if first {
			fmt.Fprintf(e.Err, "Not possible yet, trying again: %s\n", cmdline.Printable(cmdline.Explain(err).What))
		}
		if !sleep.For(ctx, retryPause) {
			return err
		}
	}
}

// findMaster returns the id of the master with the given id, name or address.
func findMaster(ctx context.Context, api *client.Client, name string) (string, error) {
	masters, err := client.All(ctx, api.Masters, client.Query{})
	if err != nil {
		return "", err
	}
	var found []string
	for _, m := range masters {
		host, _, _ := net.SplitHostPort(m.API) // empty if the master has not said it yet
		if m.ID == name {
			return name, nil
		}
		if name == m.Name || name == m.API || name == m.Peer || name == host {
			found = append(found, m.ID)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return "", cmdline.NotFound("there is no master "+name, "dcos master list")
	}
	return "", cmdline.Usagef("%q matches %d masters; use the id of one of them (dcos master list)", name, len(found))
}
