package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// kindOfName is what a name stands for.
type kindOfName string

const (
	namesApp     kindOfName = "an app"
	namesPod     kindOfName = "a pod"
	namesService kindOfName = "a service"
	namesMember  kindOfName = "a part of a service"
	namesGroup   kindOfName = "a group"
	namesJob     kindOfName = "a job"
	namesRun     kindOfName = "a run"
	namesTask    kindOfName = "a task"
)

// named is what a user means by a name.
type named struct {
	kind kindOfName
	id   string
	// rows holds the app, pod or service, or all of them in a group.
	rows []client.Service
	// members holds the pods of a service.
	members []client.Service
	// tasks holds the task, the containers of a pod's task, or the tasks of a run.
	tasks []client.Task
}

// resolve finds what a name stands for. A full id, with or without its first slash, comes
// first. Then follow the end of an id, a package that is installed once, a task and a run.
func resolve(ctx context.Context, api *client.Client, name string) (named, error) {
	rows, jobs, err := knownNames(ctx, api)
	if err != nil {
		return named{}, err
	}
	found := candidates(name, rows, jobs)
	if len(found) > 1 {
		return named{}, ambiguous(name, found)
	}
	if len(found) == 1 {
		return namedBy(found[0], rows, jobs), nil
	}
	return resolveTask(ctx, api, name)
}

// knownNames returns the apps, pods and services, and the paths of the jobs.
func knownNames(ctx context.Context, api *client.Client) (rows []client.Service, jobs []string, err error) {
	if rows, err = client.All(ctx, api.Services, client.Query{}); err == nil {
		jobs, err = jobPaths(ctx, api)
	}
	return rows, jobs, err
}

func ambiguous(name string, ids []string) error {
	return usagef("%q can mean several things; use one of these names: %s", name, excerpt(strings.Join(ids, ", ")))
}

// endingIn returns the id that is a name, or else those that end with it.
func endingIn(ids []string, name string) []string {
	full := appName(name)
	if slices.Contains(ids, full) {
		return []string{full}
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return strings.HasPrefix(name, "/") || !strings.HasSuffix(id, full) })
}

// candidates returns the ids of the apps, jobs and groups that a name can stand for.
func candidates(name string, rows []client.Service, jobs []string) []string {
	ids := slices.Clone(jobs)
	for _, s := range rows {
		ids = append(ids, s.ID)
	}
	ids = withGroups(ids)
	full := appName(name)
	if asPath := strings.ReplaceAll(full, ".", "/"); !slices.Contains(ids, full) && slices.Contains(jobs, asPath) {
		return []string{asPath}
	}
	if full == "/" {
		return []string{full}
	}
	if ids = endingIn(ids, name); len(ids) > 0 {
		return ids
	}
	ids = endingIn(jobs, strings.ReplaceAll(name, ".", "/"))
	for _, s := range rows {
		if s.Package == name {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// withGroups returns the ids and the groups that hold them, sorted.
func withGroups(ids []string) []string {
	all := slices.Clone(ids)
	for _, id := range ids {
		for group := path.Dir(id); len(group) > 1; group = path.Dir(group) {
			all = append(all, group)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func namedBy(id string, rows []client.Service, jobs []string) named {
	if i := slices.IndexFunc(rows, func(s client.Service) bool { return s.ID == id }); i >= 0 {
		members := slices.DeleteFunc(slices.Clone(rows), func(s client.Service) bool { return s.Service != id })
		return named{kind: kindOfRow(rows[i]), id: id, rows: rows[i : i+1], members: members}
	}
	if slices.Contains(jobs, id) {
		return named{kind: namesJob, id: id}
	}
	return named{kind: namesGroup, id: id, rows: slices.DeleteFunc(rows, func(s client.Service) bool { return !below(s.ID, id) })}
}

func kindOfRow(s client.Service) kindOfName {
	switch {
	case s.Kind == kindService:
		return namesService
	case s.Service != "":
		return namesMember
	case s.Pod:
		return namesPod
	}
	return namesApp
}

// below reports whether an id lies in a group, at any depth.
func below(id, group string) bool { return strings.HasPrefix(id, strings.TrimSuffix(group, "/")+"/") }

func resolveTask(ctx context.Context, api *client.Client, name string) (named, error) {
	all, err := client.All(ctx, api.Tasks, client.Query{})
	if err != nil {
		return named{}, err
	}
	var found []client.Task
	for _, k := range all {
		if isTask(k.ID, name) {
			found = append(found, k)
			continue
		}
		found = append(found, slices.DeleteFunc(client.Containers([]client.Task{k}), func(c client.Task) bool { return !isTask(c.ID, name) })...)
	}
	if live := slices.DeleteFunc(slices.Clone(found), func(k client.Task) bool { return endedStates[k.State] }); len(live) > 0 {
		found = live // an instance's name stands for its present task
	}
	switch {
	case len(found) == 0:
		return resolveOwned(ctx, api, name)
	case slices.ContainsFunc(found, func(k client.Task) bool { return k.Instance != found[0].Instance }):
		return named{}, usagef("%q matches %d tasks; use the full id of one of them (dcos task list)", name, len(found))
	}
	newest := slices.MaxFunc(found, func(a, b client.Task) int { return a.Attempt - b.Attempt })
	return named{kind: namesTask, id: newest.ID, tasks: client.Containers([]client.Task{newest})}, nil
}

// resolveOwned finds a run, or else a task by what its framework calls it. Of several with one
// name, one that has not ended wins, and else the newest.
func resolveOwned(ctx context.Context, api *client.Client, name string) (named, error) {
	run, unknown := resolveRun(ctx, api, name)
	if !isNotFound(unknown) {
		return run, unknown
	}
	found, err := findTasks(ctx, api, name, true)
	found = slices.DeleteFunc(found, func(k client.Task) bool { return k.Framework == "" || !isCalled(k, name) && !isTask(k.ID, name) })
	if len(found) == 0 {
		return named{}, cmp.Or(err, unknown)
	}
	live := slices.DeleteFunc(slices.Clone(found), func(k client.Task) bool { return endedStates[k.State] })
	if len(live) > 1 {
		return named{}, usagef("%q matches %d tasks; use the full id of one of them (dcos task list)", name, len(live))
	}
	k := append(live, slices.MaxFunc(found, func(a, b client.Task) int { return strings.Compare(a.CreatedAt, b.CreatedAt) }))[0]
	return named{kind: namesTask, id: k.ID, tasks: []client.Task{k}}, nil
}

// jobPaths returns the paths of all jobs. A master of an older build has none.
func jobPaths(ctx context.Context, api *client.Client) ([]string, error) {
	jobs, err := client.All(ctx, api.JobStatuses, client.Query{})
	if isNotFound(err) {
		return nil, nil
	}
	var paths []string
	for _, j := range jobs {
		paths = append(paths, j.Path)
	}
	return paths, err
}

// resolveRun finds a run by its id, or a task that only one of the newest runs remembers.
func resolveRun(ctx context.Context, api *client.Client, name string) (named, error) {
	unknown := notFound(fmt.Sprintf("no app, group, job, run or task is called %q", name), "dcos app list")
	if strings.Contains(name, "/") {
		return named{}, unknown
	}
	run, err := api.Run(ctx, name)
	if err == nil || !isNotFound(err) && !errors.Is(err, dcos.ErrInvalid) {
		return named{kind: namesRun, id: run.ID, tasks: tasksOfRuns(run)}, err
	}
	runs, err := api.Runs(ctx, client.Query{})
	if err != nil && !isNotFound(err) {
		return named{}, err
	}
	for _, k := range tasksOfRuns(runs.Items...) {
		if isTask(k.ID, name) {
			return named{kind: namesTask, id: k.ID, tasks: []client.Task{k}}, nil
		}
	}
	return named{}, unknown
}

// tasksOfRuns returns the tasks that runs remember.
func tasksOfRuns(runs ...client.Run) []client.Task {
	var out []client.Task
	for _, run := range runs {
		for _, k := range run.Tasks {
			out = append(out, client.Task{
				ID: k.ID, App: appOfTask(k.ID), State: k.State, Goal: "run", Job: run.Job, Run: run.ID, Node: k.Node, Hostname: k.Hostname, Message: k.Message, Exit: k.Exit,
				CreatedAt: cmp.Or(k.StartedAt, run.CreatedAt), StartedAt: k.StartedAt, EndedAt: k.EndedAt,
			})
		}
	}
	return out
}

// appOfTask returns the app that a task's id begins with.
func appOfTask(id string) string {
	app, _, _ := strings.Cut(id, ".instance-")
	return "/" + strings.ReplaceAll(app, "_", "/")
}

// allTasks returns the tasks that a name stands for, with a pod's containers in place of its
// instances. Those that have ended are included; of a job, only those of its newest run.
func (n named) allTasks(ctx context.Context, api *client.Client) ([]client.Task, error) {
	switch n.kind {
	case namesTask, namesRun:
		return n.tasks, nil
	case namesJob:
		runs, err := api.Runs(ctx, client.Query{Object: n.id})
		if len(runs.Items) == 0 {
			return nil, err
		}
		return tasksOfRuns(append(slices.DeleteFunc(runs.Items[1:], client.Run.Ended), runs.Items[0])...), err
	default:
	}
	tasks, err := client.All(ctx, api.Tasks, client.Query{})
	whole := n.kind == namesGroup || n.kind == namesService
	return client.Containers(slices.DeleteFunc(tasks, func(k client.Task) bool {
		return whole && !below(k.App, n.id) || !whole && k.App != n.id
	})), err
}

// refuse returns the error of a command that cannot do its work on this kind of thing.
func (n named) refuse(act string) error {
	next, id := "dcos app list", strings.TrimPrefix(n.id, "/")
	switch n.kind {
	case namesService:
		next = fmt.Sprintf("dcos package update %s, or dcos service plan --help", id)
	case namesMember:
		next = "dcos service pod --help"
	case namesJob, namesRun:
		next = "dcos job --help"
	case namesTask:
		next = "the name of its app, " + n.tasks[0].App
	case namesGroup:
		next = "one of its apps: dcos app list " + n.id
	case namesApp, namesPod:
	}
	what := fmt.Sprintf("cannot %s %s: it is %s", act, n.id, n.kind)
	return explanation{what: what, next: next, err: conflict(what)}
}
