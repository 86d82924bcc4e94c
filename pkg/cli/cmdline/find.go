package cmdline

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
)

// FindNode returns the id of the node with the given id, host name or IP
// address.
func FindNode(ctx context.Context, api *client.Client, name string) (id string, err error) {
	if _, err = api.Node(ctx, name); !IsNotFound(err) {
		return name, err
	}
	all, lerr := client.All(ctx, api.Nodes, client.Query{})
	if lerr != nil {
		return "", lerr
	}
	var found []string
	for _, n := range all {
		if n.Hostname == name || n.IP == name {
			found = append(found, n.ID)
		}
	}
	switch len(found) {
	case 0:
		return "", err
	case 1:
		return found[0], nil
	}
	return "", Usagef("%d nodes are called %s; use the id of one of them: %s", len(found), name, strings.Join(found, ", "))
}

// FindRented returns the rented machine that has a name or an address.
func FindRented(ctx context.Context, api *client.Client, name string) (pool client.Pool, machine client.PoolMachine, err error) {
	pools, err := client.All(ctx, api.Pools, client.Query{})
	if err != nil {
		return pool, machine, err
	}
	var found []string
	for _, p := range pools {
		for _, m := range p.Machines {
			if name != "" && slices.Contains(append([]string{m.ID, m.Instance, m.Node, m.Hostname}, m.Addresses...), name) {
				pool, machine, found = p, m, append(found, m.ID)
			}
		}
	}
	switch len(found) {
	case 0:
		err = NotFound("no pool has a machine "+name, "dcos pool list")
	case 1:
	default:
		err = Usagef("%d machines are called %s; use the id of one of them: %s", len(found), name, strings.Join(found, ", "))
	}
	return pool, machine, err
}

// EndedStates are the states that a task never leaves.
var EndedStates = map[string]bool{"finished": true, "failed": true, "killed": true, "error": true, "lost": true}

// matchesTask reports whether want, as typed by the user, selects a task: it
// may be the task's id, its short id or a part of it, an app, a folder of apps, or a pattern. For
// the task of a framework it may also be its own id or name, or the framework's id.
func matchesTask(k client.Task, want string) bool {
	if want == "" || IsCalled(k, want) || k.Framework == want || strings.HasPrefix(k.App, AppName(want)+"/") {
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
	return strings.Contains(k.ID, want) || IsTask(k.ID, want) || !strings.HasSuffix(want, "/") && strings.HasPrefix(k.App, AppName(want))
}

// IsCalled reports whether want is exactly the id of a task or its app, or what a framework
// calls the task.
func IsCalled(k client.Task, want string) bool {
	return k.ID == want || k.App == AppName(want) || k.Framework != "" && (k.Name == want || k.Title == want || TaskName(k) == want || slices.Contains(k.Runs, want))
}

// FindTasks returns the tasks that want selects, with history also those that only frameworks
// remember. If it names a task or an app exactly, nothing else is selected: /db does not
// select /db2.
func FindTasks(ctx context.Context, api *client.Client, want string, history bool) ([]client.Task, error) {
	all, err := client.All(ctx, api.Tasks, client.Query{History: history})
	if err != nil {
		return nil, err
	}
	all = client.Containers(all)
	exact := want != "" && slices.ContainsFunc(all, func(k client.Task) bool { return IsCalled(k, want) })
	return slices.DeleteFunc(all, func(k client.Task) bool { return exact && !IsCalled(k, want) || !matchesTask(k, want) }), nil
}

// TaskName returns what the list calls a task: its app, or for that of a framework the group of
// the framework and the task's own name.
func TaskName(k client.Task) string {
	if k.Framework == "" {
		return strings.TrimPrefix(k.App, "/")
	}
	return strings.TrimPrefix(path.Dir(k.App), "/") + "/" + cmp.Or(k.Title, k.Name)
}

// MessageOf returns a task's message, or else how it has ended.
func MessageOf(k client.Task) string {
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
