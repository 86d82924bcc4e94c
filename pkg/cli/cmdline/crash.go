package cmdline

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// lastingRun is how long a task without checks must run before a command calls its start
// a success. A deployment is complete as soon as the process exists, even if it crashes.
const lastingRun = 3 * time.Second

// CrashOf returns an error if an instance has ended twice in a row with the app's current
// version. Once may be chance, such as a database that was not ready.
func CrashOf(ctx context.Context, api *client.Client, row client.Service) error {
	tasks, err := tasksOfVersion(ctx, api, row)
	if err != nil {
		return err
	}
	return crashAmong(ctx, api, row.ID, tasks)
}

func tasksOfVersion(ctx context.Context, api *client.Client, row client.Service) ([]client.Task, error) {
	tasks, err := client.All(ctx, api.Tasks, client.Query{Filter: "app=" + row.ID})
	return slices.DeleteFunc(tasks, func(k client.Task) bool { return k.Version != row.Version }), err
}

// crashed reports whether a task has ended though nobody stopped it and its node is there.
func crashed(k client.Task) bool {
	const healthKill = "TASK_HEALTH_CHECK_STATUS_UPDATED"
	return k.State == "failed" || k.State == "error" || k.State == "finished" || k.State == "killed" && strings.HasSuffix(k.Reason, healthKill)
}

func crashAmong(ctx context.Context, api *client.Client, app string, tasks []client.Task) error {
	type attempt struct {
		instance string
		number   int
	}
	ended, recovered := map[attempt]bool{}, map[string]bool{}
	for _, k := range tasks {
		ended[attempt{k.Instance, k.Attempt}] = crashed(k)
		recovered[k.Instance] = recovered[k.Instance] || k.State == "running" && PassesChecks(k)
	}
	for _, k := range slices.Backward(tasks) {
		if crashed(k) && ended[attempt{k.Instance, k.Attempt - 1}] && !recovered[k.Instance] {
			return crashError(ctx, api, app, k)
		}
	}
	return nil
}

// PassesChecks reports whether a task has checks, and they succeed.
func PassesChecks(k client.Task) bool { return k.Health == "healthy" || k.Health == "ready" }

// crashError explains a crash, with the end of the log if the user may read logs.
func crashError(ctx context.Context, api *client.Client, app string, k client.Task) error {
	why := fmt.Sprintf("task %s has ended, like the one before it: %s", ShortTask(k.ID), MessageOf(k))
	if w, err := api.Why(ctx, app); err == nil && w.Log != nil {
		why += fmt.Sprintf("\nIts %s ends with:\n  %s", w.Log.File, strings.Join(w.Log.Lines, "\n  "))
	}
	return Explanation{What: app + " crashes", Why: why, Next: fmt.Sprintf("dcos logs %s, or dcos rollback %s; the cluster keeps starting it", app, app)}
}

// Survive waits until the tasks of the apps' current versions have passed their checks or have
// run for lastingRun. It returns an error if they crash instead.
func (f *Follower) Survive(ctx context.Context, api *client.Client, apps ...string) error {
	seen := map[string]time.Time{} // when each task was first seen running, by this computer's clock
	f.WakeOn(api, apps...)
	return f.Repeat(ctx, func(ctx context.Context) (bool, error) {
		var young []string
		for _, app := range apps {
			switch ok, err := f.hasSurvived(ctx, api, app, seen); {
			case IsNotFound(err):
			case err != nil:
				return false, err
			case !ok:
				young = append(young, app)
			}
		}
		if apps = young; len(apps) > 0 && f.E.TTY {
			f.Say("%s: started; watching for a crash", apps[0])
		}
		return len(apps) == 0, nil
	})
}

func (f *Follower) hasSurvived(ctx context.Context, api *client.Client, app string, seen map[string]time.Time) (bool, error) {
	row, err := api.Service(ctx, app)
	if err != nil {
		return false, err
	}
	tasks, err := tasksOfVersion(ctx, api, row)
	if err != nil {
		return false, err
	}
	ok := row.Running >= row.Instances
	for _, k := range tasks {
		if k.State != "running" || PassesChecks(k) {
			continue
		}
		since := seen[k.ID]
		ok = f.Lasted(&since, true, lastingRun) && ok
		seen[k.ID] = since
	}
	if ok {
		return true, nil
	}
	return false, crashAmong(ctx, api, app, tasks)
}
