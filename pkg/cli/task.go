package cli

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

func taskCommand(e *Env) *cobra.Command {
	return commandGroup("task", "Manage tasks and show their logs and files", "see", withAtFlag(taskList(e)), taskUsage(e), taskLog(e), taskLs(e), taskDownload(e), taskExec(e), taskAttach(e), taskKill(e))
}

// endedStates are the states that a task never leaves.
var endedStates = map[string]bool{"finished": true, "failed": true, "killed": true, "error": true, "lost": true}

// matchesTask reports whether want, as typed by the user, selects a task: it
// may be the task's id, its short id or a part of it, an app, a folder of apps, or a pattern. For
// the task of a framework it may also be its own id or name, or the framework's id.
func matchesTask(k client.Task, want string) bool {
	if want == "" || isCalled(k, want) || k.Framework == want || strings.HasPrefix(k.App, appName(want)+"/") {
		return true
	}
	if strings.ContainsAny(want, "*?[") {
		for _, s := range append([]string{k.ID, k.App, strings.TrimPrefix(k.App, "/"), k.Name, k.Title}, k.Runs...) {
			if ok, err := path.Match(want, s); err == nil && ok {
				return true
			}
		}
		return false
	}
	return strings.Contains(k.ID, want) || isTask(k.ID, want) || !strings.HasSuffix(want, "/") && strings.HasPrefix(k.App, appName(want))
}

// isCalled reports whether want is exactly the id of a task or its app, or what a framework
// calls the task.
func isCalled(k client.Task, want string) bool {
	return k.ID == want || k.App == appName(want) || k.Framework != "" && (k.Name == want || k.Title == want || taskName(k) == want || slices.Contains(k.Runs, want))
}

// findTasks returns the tasks that want selects, with history also those that only frameworks
// remember. If it names a task or an app exactly, nothing else is selected: /db does not
// select /db2.
func findTasks(ctx context.Context, api *client.Client, want string, history bool) ([]client.Task, error) {
	all, err := client.All(ctx, api.Tasks, client.Query{History: history})
	if err != nil {
		return nil, err
	}
	all = client.Containers(all)
	exact := want != "" && slices.ContainsFunc(all, func(k client.Task) bool { return isCalled(k, want) })
	return slices.DeleteFunc(all, func(k client.Task) bool { return exact && !isCalled(k, want) || !matchesTask(k, want) }), nil
}

// taskName returns what the list calls a task: its app, or for that of a framework the group of
// the framework and the task's own name.
func taskName(k client.Task) string {
	if k.Framework == "" {
		return strings.TrimPrefix(k.App, "/")
	}
	return strings.TrimPrefix(path.Dir(k.App), "/") + "/" + cmp.Or(k.Title, k.Name)
}

func taskList(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "list [FILTER]", Short: "List all tasks, those of an app, or those whose id contains FILTER", Args: rangeArgs(0, 1),
		ValidArgsFunction: complete(e, taskNames),
	}
	asJSON := jsonFlag(c)
	quiet := c.Flags().BoolP("quiet", "q", false, "print ids only")
	all := c.Flags().Bool("all", false, "include tasks that have ended")
	completed := c.Flags().Bool("completed", false, "show only tasks that have ended")
	agent := c.Flags().String("agent-id", "", "show only tasks on the node with this id")
	c.RunE = withClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		want := ""
		if len(args) > 0 {
			want = args[0]
		}
		found, err := findTasks(ctx, api, want, *all || *completed)
		if err != nil {
			return err
		}
		if len(found) == 0 && want != "" { // no error, since scripts wait for the empty list after a removal
			if _, err := resolve(ctx, api, want); isNotFound(err) {
				printWarning(e, explain(err).what)
			}
		}
		if *agent != "" && !slices.ContainsFunc(found, func(k client.Task) bool { return k.Node == *agent }) {
			// A node that has been removed has no tasks, and a member of a team may not see nodes.
			if id, err := findNode(ctx, api, *agent); err == nil {
				*agent = id
			} else if isNotFound(err) {
				printWarning(e, explain(err).what)
			}
		}
		found = slices.DeleteFunc(found, func(k client.Task) bool {
			return *agent != "" && k.Node != *agent || !*all && endedStates[k.State] != *completed
		})
		t := newTable("NAME", "HOST", "STATE", "HEALTH", "ID", "PORTS", "AGENT ID", "MESSAGE")
		for _, k := range found {
			if *quiet {
				fmt.Fprintln(e.Out, k.ID)
			}
			t.add(taskName(k), cmp.Or(k.Hostname, k.IP), cmp.Or(k.Status, k.State), k.Health, k.ID, portsOf(k), k.Node, messageOf(k))
		}
		if *quiet {
			return nil
		}
		return printRows(e, *asJSON, found, t, "no tasks match; use --all to include those that have ended")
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

func messageOf(k client.Task) string {
	switch x := k.Exit; {
	case k.Message != "":
		return k.Message
	case x == nil || x.Unknown:
		return ""
	case x.OOM:
		return "out of memory"
	case x.Signal != 0:
		return fmt.Sprintf("signal %d", x.Signal)
	default:
		return fmt.Sprintf("exit code %d", x.Code)
	}
}

func taskKill(e *Env) *cobra.Command {
	c := &cobra.Command{Use: "kill TASK", Short: "Kill one task; its app replaces it", Args: exactArgs(1), ValidArgsFunction: complete(e, taskNames)}
	dry := dryRunFlag(c)
	c.RunE = withClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		found, err := findLiveTasks(ctx, api, args[0])
		if err != nil {
			return err
		}
		if len(found) != 1 {
			return usagef("%q matches %d tasks; use the id of one of them (dcos task list)", args[0], len(found))
		}
		if *dry {
			return dryRun(e, api, func(c *client.Client) error { _, err := c.KillTask(ctx, found[0].ID); return err })
		}
		k, err := api.KillTask(ctx, found[0].ID)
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
	found, err := findTasks(ctx, api, want, false)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(k client.Task) bool { return endedStates[k.State] })
	if len(found) == 0 {
		return nil, notFound(fmt.Sprintf("no live task matches %q", want), "dcos task list --all")
	}
	return found, nil
}
