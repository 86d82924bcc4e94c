package workloads

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// TaskCommand returns `dcos task`.
func TaskCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("task", "Manage tasks and show their logs and files", "see", cmdline.WithAtFlag(taskList(e)), taskUsage(e), taskLog(e), taskLs(e), taskDownload(e), taskExec(e), taskAttach(e), taskKill(e))
}

func taskList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "list [FILTER]", Short: "List all tasks, those of an app, or those whose id contains FILTER", Args: cmdline.RangeArgs(0, 1),
		ValidArgsFunction: cmdline.Complete(e, cmdline.TaskNames),
	}
	asJSON := cmdline.JSONFlag(c)
	quiet := c.Flags().BoolP("quiet", "q", false, "print ids only")
	all := c.Flags().Bool("all", false, "include tasks that have ended")
	completed := c.Flags().Bool("completed", false, "show only tasks that have ended")
	agent := c.Flags().String("agent-id", "", "show only tasks on the node with this id")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		want := cmp.Or(args...)
		found, err := cmdline.FindTasks(ctx, api, want, *all || *completed)
		if err != nil {
			return err
		}
		if len(found) == 0 && want != "" { // no error, since scripts wait for the empty list after a removal
			if _, err := cmdline.Resolve(ctx, api, want); cmdline.IsNotFound(err) {
				cmdline.PrintWarning(e, cmdline.Explain(err).What)
			}
		}
		if *agent != "" && !slices.ContainsFunc(found, func(k client.Task) bool { return k.Node == *agent }) {
			// A node that has been removed has no tasks, and a member of a team may not see nodes.
			if id, err := cmdline.FindNode(ctx, api, *agent); err == nil {
				*agent = id
			} else if cmdline.IsNotFound(err) {
				cmdline.PrintWarning(e, cmdline.Explain(err).What)
			}
		}
		found = slices.DeleteFunc(found, func(k client.Task) bool {
			return *agent != "" && k.Node != *agent || !*all && cmdline.EndedStates[k.State] != *completed
		})
		t := cmdline.NewTable("NAME", "HOST", "STATE", "HEALTH", "ID", "PORTS", "AGENT ID", "MESSAGE")
		for _, k := range found {
			if *quiet {
				fmt.Fprintln(e.Out, k.ID)
			}
			t.Add(cmdline.TaskName(k), cmp.Or(k.Hostname, k.IP), cmp.Or(k.Status, k.State), k.Health, k.ID, portsOf(k), k.Node, cmdline.MessageOf(k))
		}
		if *quiet {
			return nil
		}
		return cmdline.PrintRows(e, *asJSON, found, t, "no tasks match; use --all to include those that have ended")
	})
	return c
}

// portsOf returns a task's host ports. A port on the overlay may have none.
func portsOf(k client.Task) string {
	var ports []string
	for _, p := range k.Ports {
		if p != 0 {
			ports = append(ports, strconv.Itoa(p))
		}
	}
	return strings.Join(ports, ",")
}

func taskKill(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "kill TASK", Short: "Kill one task; its app replaces it", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.TaskNames)}
	dry := cmdline.DryRunFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		found, err := oneLiveTask(ctx, api, args[0])
		if err != nil {
			return err
		}
		k, err := cmdline.Change(e, api, *dry, func(api *client.Client) (client.Task, error) { return api.KillTask(ctx, found.ID) })
		if err != nil {
			return err
		}
		fmt.Fprintln(e.Out, k.ID)
		return nil
	})
	return c
}

// findLiveTasks returns the selected tasks that have not ended. It returns
// dcos.ErrNotFound if there are none.
func findLiveTasks(ctx context.Context, api *client.Client, want string) ([]client.Task, error) {
	found, err := cmdline.FindTasks(ctx, api, want, false)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(k client.Task) bool { return cmdline.EndedStates[k.State] })
	if len(found) == 0 {
		return nil, cmdline.NotFound(fmt.Sprintf("no live task matches %q", want), "dcos task list --all")
	}
	return found, nil
}

// oneLiveTask returns an error unless want selects exactly one task that has not ended.
func oneLiveTask(ctx context.Context, api *client.Client, want string) (client.Task, error) {
	found, err := findLiveTasks(ctx, api, want)
	if err != nil {
		return client.Task{}, err
	}
	// The container called server, as in services, stands for its instance.
	row := dcos.TaskID(found[0].ID).Row()
	server := slices.IndexFunc(found, func(k client.Task) bool { return dcos.TaskID(k.ID) == dcos.ContainerTaskID(row, "server") })
	if server >= 0 && !slices.ContainsFunc(found, func(k client.Task) bool { return dcos.TaskID(k.ID).Row() != row }) {
		return found[server], nil
	}
	if len(found) != 1 {
		return client.Task{}, cmdline.Usagef("%q matches %d tasks; use the id of one of them (dcos task list)", want, len(found))
	}
	return found[0], nil
}
