package cmdline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// KindOfName is what a name stands for.
type KindOfName string

// The kinds of names.
const (
	NamesApp     KindOfName = "an app"
	NamesPod     KindOfName = "a pod"
	NamesService KindOfName = "a service"
	namesMember  KindOfName = "a part of a service"
	NamesGroup   KindOfName = "a group"
	NamesJob     KindOfName = "a job"
	NamesRun     KindOfName = "a run"
	NamesTask    KindOfName = "a task"
)

// Named is what a user means by a name.
type Named struct {
	Kind KindOfName
	ID   string
	// Rows holds the app, pod or service, or all of them in a group.
	Rows []client.Service
	// Members holds the pods of a service.
	Members []client.Service
	// Tasks holds the task, the containers of a pod's task, or the tasks of a run.
	Tasks []client.Task
}

// Resolve finds what a name stands for. A full id, with or without its first slash, comes
// first. Then follow the end of an id, a package that is installed once, a task and a run.
func Resolve(ctx context.Context, api *client.Client, name string) (Named, error) {
	rows, jobs, err := knownNames(ctx, api)
	if err != nil {
		return Named{}, err
	}
	found := Candidates(name, rows, jobs)
	if len(found) > 1 {
		return Named{}, Ambiguous(name, found)
	}
	if len(found) == 1 {
		return NamedBy(found[0], rows, jobs), nil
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

// Ambiguous returns the error for a name that fits several ids.
func Ambiguous(name string, ids []string) error {
	return Usagef("%q can mean several things; use one of these names: %s", name, Excerpt(strings.Join(ids, ", ")))
}

// EndingIn returns the id that is a name, or else those that end with it.
func EndingIn(ids []string, name string) []string {
	full := AppName(name)
	if slices.Contains(ids, full) {
		return []string{full}
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return strings.HasPrefix(name, "/") || !strings.HasSuffix(id, full) })
}

// Candidates returns the ids of the apps, jobs and groups that a name can stand for.
func Candidates(name string, rows []client.Service, jobs []string) []string {
	ids := slices.Clone(jobs)
	for _, s := range rows {
		ids = append(ids, s.ID)
	}
	ids = WithGroups(ids)
	full := AppName(name)
	if asPath := strings.ReplaceAll(full, ".", "/"); !slices.Contains(ids, full) && slices.Contains(jobs, asPath) {
		return []string{asPath}
	}
	if full == "/" {
		return []string{full}
	}
	if ids = EndingIn(ids, name); len(ids) > 0 {
		return ids
	}
	ids = EndingIn(jobs, strings.ReplaceAll(name, ".", "/"))
	for _, s := range rows {
		if s.Package == name {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// WithGroups returns the ids and the groups that hold them, sorted.
func WithGroups(ids []string) []string {
	all := slices.Clone(ids)
	for _, id := range ids {
		for group := path.Dir(id); len(group) > 1; group = path.Dir(group) {
			all = append(all, group)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// NamedBy says what an id stands for among services and jobs.
func NamedBy(id string, rows []client.Service, jobs []string) Named {
	if i := slices.IndexFunc(rows, func(s client.Service) bool { return s.ID == id }); i >= 0 {
		members := slices.DeleteFunc(slices.Clone(rows), func(s client.Service) bool { return s.Service != id })
		return Named{Kind: kindOfRow(rows[i]), ID: id, Rows: rows[i : i+1], Members: members}
	}
	if slices.Contains(jobs, id) {
		return Named{Kind: NamesJob, ID: id}
	}
	return Named{Kind: NamesGroup, ID: id, Rows: slices.DeleteFunc(rows, func(s client.Service) bool { return !Below(s.ID, id) })}
}

func kindOfRow(s client.Service) KindOfName {
	switch {
	case s.Kind == KindService:
		return NamesService
	case s.Service != "":
		return namesMember
	case s.Pod:
		return NamesPod
	}
	return NamesApp
}

// Below reports whether an id lies in a group, at any depth.
func Below(id, group string) bool { return strings.HasPrefix(id, strings.TrimSuffix(group, "/")+"/") }

func resolveTask(ctx context.Context, api *client.Client, name string) (Named, error) {
	all, err := client.All(ctx, api.Tasks, client.Query{})
	if err != nil {
		return Named{}, err
	}
	var found []client.Task
	for _, k := range all {
		if IsTask(k.ID, name) {
			found = append(found, k)
			continue
		}
		found = append(found, slices.DeleteFunc(client.Containers([]client.Task{k}), func(c client.Task) bool { return !IsTask(c.ID, name) })...)
	}
	if live := slices.DeleteFunc(slices.Clone(found), func(k client.Task) bool { return EndedStates[k.State] }); len(live) > 0 {
		found = live // an instance's name stands for its present task
	}
	switch {
	case len(found) == 0:
		return resolveOwned(ctx, api, name)
	case slices.ContainsFunc(found, func(k client.Task) bool { return k.Instance != found[0].Instance }):
		return Named{}, Usagef("%q matches %d tasks; use the full id of one of them (dcos task list)", name, len(found))
	}
	newest := slices.MaxFunc(found, func(a, b client.Task) int { return a.Attempt - b.Attempt })
	return Named{Kind: NamesTask, ID: newest.ID, Tasks: client.Containers([]client.Task{newest})}, nil
}

// resolveOwned finds a run, or else a task by what its framework calls it. Of several with one
// name, one that has not ended wins, and else the newest.
func resolveOwned(ctx context.Context, api *client.Client, name string) (Named, error) {
	run, unknown := resolveRun(ctx, api, name)
	if !IsNotFound(unknown) {
		return run, unknown
	}
	found, err := FindTasks(ctx, api, name, true)
	found = slices.DeleteFunc(found, func(k client.Task) bool { return k.Framework == "" || !IsCalled(k, name) && !IsTask(k.ID, name) })
	if len(found) == 0 {
		return Named{}, cmp.Or(err, unknown)
	}
	live := slices.DeleteFunc(slices.Clone(found), func(k client.Task) bool { return EndedStates[k.State] })
	if len(live) > 1 {
		return Named{}, Usagef("%q matches %d tasks; use the full id of one of them (dcos task list)", name, len(live))
	}
	k := append(live, slices.MaxFunc(found, func(a, b client.Task) int { return strings.Compare(a.CreatedAt, b.CreatedAt) }))[0]
	return Named{Kind: NamesTask, ID: k.ID, Tasks: []client.Task{k}}, nil
}

// jobPaths returns the paths of all jobs. A master of an older build has none.
func jobPaths(ctx context.Context, api *client.Client) ([]string, error) {
	jobs, err := client.All(ctx, api.JobStatuses, client.Query{})
	if IsNotFound(err) {
		return nil, nil
	}
	var paths []string
	for _, j := range jobs {
		paths = append(paths, j.Path)
	}
	return paths, err
}

// resolveRun finds a run by its id, or a task that only one of the newest runs remembers.
func resolveRun(ctx context.Context, api *client.Client, name string) (Named, error) {
	unknown := NotFound(fmt.Sprintf("no app, group, job, run or task is called %q", name), "dcos app list")
	if strings.Contains(name, "/") {
		return Named{}, unknown
	}
	run, err := api.Run(ctx, name)
	if err == nil || !IsNotFound(err) && !errors.Is(err, dcos.ErrInvalid) {
		return Named{Kind: NamesRun, ID: run.ID, Tasks: TasksOfRuns(run)}, err
	}
	runs, err := api.Runs(ctx, client.Query{})
	if err != nil && !IsNotFound(err) {
		return Named{}, err
	}
	for _, k := range TasksOfRuns(runs.Items...) {
		if IsTask(k.ID, name) {
			return Named{Kind: NamesTask, ID: k.ID, Tasks: []client.Task{k}}, nil
		}
	}
	return Named{}, unknown
}

// TasksOfRuns returns the tasks that runs remember.
func TasksOfRuns(runs ...client.Run) []client.Task {
	var out []client.Task
	for _, run := range runs {
		for _, k := range run.Tasks {
			out = append(out, client.Task{
				ID: k.ID, App: AppOfTask(k.ID), State: k.State, Goal: "run", Job: run.Job, Run: run.ID, Node: k.Node, Hostname: k.Hostname, Message: k.Message, Exit: k.Exit,
				CreatedAt: cmp.Or(k.StartedAt, run.CreatedAt), StartedAt: k.StartedAt, EndedAt: k.EndedAt,
			})
		}
	}
	return out
}

// AppOfTask returns the app that a task's id begins with.
func AppOfTask(id string) string {
	app, _, _ := strings.Cut(id, ".instance-")
	return "/" + strings.ReplaceAll(app, "_", "/")
}

// AllTasks returns the tasks that a name stands for, with a pod's containers in place of its
// instances. Those that have ended are included; of a job, only those of its newest run.
func (n Named) AllTasks(ctx context.Context, api *client.Client) ([]client.Task, error) {
	switch n.Kind {
	case NamesTask, NamesRun:
		return n.Tasks, nil
	case NamesJob:
		runs, err := api.Runs(ctx, client.Query{Object: n.ID})
		if len(runs.Items) == 0 {
			return nil, err
		}
		return TasksOfRuns(append(slices.DeleteFunc(runs.Items[1:], client.Run.Ended), runs.Items[0])...), err
	default:
	}
	tasks, err := client.All(ctx, api.Tasks, client.Query{})
	whole := n.Kind == NamesGroup || n.Kind == NamesService
	return client.Containers(slices.DeleteFunc(tasks, func(k client.Task) bool {
		return whole && !Below(k.App, n.ID) || !whole && k.App != n.ID
	})), err
}

// Refuse returns the error of a command that cannot do its work on this kind of thing.
func (n Named) Refuse(act string) error {
	next, id := "dcos app list", strings.TrimPrefix(n.ID, "/")
	switch n.Kind {
	case NamesService:
		next = fmt.Sprintf("dcos package update %s, or dcos service plan --help", id)
	case namesMember:
		next = "dcos service pod --help"
	case NamesJob, NamesRun:
		next = "dcos job --help"
	case NamesTask:
		next = "the name of its app, " + n.Tasks[0].App
	case NamesGroup:
		next = "one of its apps: dcos app list " + n.ID
	case NamesApp, NamesPod:
	}
	what := fmt.Sprintf("cannot %s %s: it is %s", act, n.ID, n.Kind)
	return Explanation{What: what, Next: next, Err: Conflict(what)}
}

// namedFunc is the body of a command about a name. args lacks the name.
type namedFunc func(ctx context.Context, api *client.Client, n Named, args []string) error

// WithNamed resolves the first argument and runs body.
func WithNamed(e *Env, body namedFunc) func(*cobra.Command, []string) error {
	return WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		n, err := Resolve(ctx, api, args[0])
		if err != nil {
			return err
		}
		return body(ctx, api, n, args[1:])
	})
}
