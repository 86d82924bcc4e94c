package workloads

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// follow waits until everything in the files is up, whether it has changed or not.
func (a *applying) follow(ctx context.Context, api *client.Client, w *cmdline.WaitOptions, answer *client.Applied) error {
	switch {
	case answer.UnderWay:
		fmt.Fprintf(a.e.Err, "Deployment %s is making these changes already\n", answer.Deployment)
	case answer.Deployment != "":
		fmt.Fprintf(a.e.Err, "Created deployment %s\n", answer.Deployment)
	}
	if w.NoWait {
		return nil
	}
	var err error
	if answer.Deployment != "" {
		if err = w.Group(ctx, a.e, api, answer.Deployment); ctx.Err() == nil {
			err = a.outcome(ctx, api, answer.Deployment, err)
		}
	}
	if err == nil {
		err = a.allUp(ctx, api, w, answer)
	}
	if err != nil && ctx.Err() != nil {
		if !errors.As(err, new(cmdline.QuietExit)) {
			fmt.Fprintln(a.e.Err, "Stopped waiting; the cluster keeps working on it.")
		}
		fmt.Fprintf(a.e.Err, "To follow it again: %s\n", a.again())
		return cmdline.QuietExit(cmdline.ExitTimeout)
	}
	return err
}

// again returns the command that applies the same files.
func (a *applying) again() string {
	return cmdline.Printable(strings.Join(append([]string{"dcos"}, slices.DeleteFunc(slices.Clone(a.e.Args), func(arg string) bool { return arg == "--force" })...), " "))
}

// outcome returns nil if a deployment has succeeded. Otherwise it adds to the error of the wait
// what the task at fault has written last.
func (a *applying) outcome(ctx context.Context, api *client.Client, id string, waited error) error {
	d, err := api.GroupDeployment(ctx, id)
	if err != nil || d.State == client.GroupSucceeded {
		return waited
	}
	if waited == nil { // its canaries wait for a person
		return cmdline.Explanation{What: "not everything is up yet", Next: "once you have decided: " + a.again(), Err: context.DeadlineExceeded}
	}
	out := cmdline.Explain(waited)
	for _, step := range d.Steps {
		for _, action := range step.Actions {
			if action.State != client.ActionFailed && action.Stuck == "" {
				continue
			}
			look := "dcos logs "
			switch {
			case action.Stuck == client.StuckCanary:
				return waited
			case action.Stuck == client.StuckUnplaced:
				look = "dcos why "
			case action.Run != "":
				out.Why += runLog(ctx, api, action.Run)
			case action.Stuck == client.StuckCrashing: // waiting longer would not help
				out.What, out.Err = fmt.Sprintf("%s crashes, in step %d of %d", action.ID, d.CurrentStep, d.TotalSteps), client.ErrNotDeployed
				fallthrough
			default:
				out.Why = withLastTask(ctx, api, action.ID, out.Why)
			}
			if out.Next = look + action.ID + "; fix the files and apply them again"; d.State == client.GroupRunning || canGoBack(ctx, api, d.Group) {
				out.Next += ", or go back with dcos rollback " + d.Group
			}
			return out
		}
	}
	return waited
}

// canGoBack reports whether a rollback of a group would change something.
func canGoBack(ctx context.Context, api *client.Client, id string) bool {
	dry, err := api.Warned(func(string) {}).Try(func(c *client.Client) error {
		_, err := c.RollBackGroup(ctx, id, "", client.Write{})
		return err
	})
	return err == nil && !slices.Contains(dry.Would, "leave group "+id+" unchanged")
}

// withLastTask adds to a reason how the last task of an app has failed, and the end of its log.
func withLastTask(ctx context.Context, api *client.Client, app, reason string) string {
	why, _ := api.Why(ctx, app) // it is only an addition
	if k := why.LastError; k != nil && !strings.Contains(reason, k.Message) {
		reason += fmt.Sprintf("\nTask %s has ended: %s", cmdline.ShortTask(k.TaskID), k.Message)
	}
	if why.Log != nil {
		reason += logEnd(why.Log.File, why.Log.Lines)
	}
	return reason
}

// runLog returns the end of the log of a run's last failed task, or "".
func runLog(ctx context.Context, api *client.Client, id string) string {
	const lines = 10
	run, _ := api.Run(ctx, id) // the log is only an addition
	for _, k := range slices.Backward(run.Tasks) {
		if k.State == "finished" {
			continue
		}
		for _, file := range []string{"stderr", "stdout"} {
			var tail []string
			for entry, err := range api.Log(ctx, k.ID, client.Logs{File: file, Lines: lines, Node: k.Node}) {
				if err != nil {
					break
				}
				tail = append(tail, entry.Text)
			}
			if len(tail) > 0 {
				return logEnd(file, tail)
			}
		}
		break
	}
	return ""
}

func logEnd(file string, lines []string) string {
	return fmt.Sprintf("\nIts %s ends with:\n  %s", file, strings.Join(lines, "\n  "))
}

// allUp waits until the apps, pods and packages of the files run, and until those that have just
// started have not crashed for a moment.
func (a *applying) allUp(ctx context.Context, api *client.Client, w *cmdline.WaitOptions, answer *client.Applied) error {
	restarts := answer.UnderWay || slices.ContainsFunc(answer.Changes, func(d client.Difference) bool { return d.Kind == "secret" && d.Action == client.ApplyUpdate })
	fresh := map[string]bool{} // by id
	for _, d := range answer.Changes {
		if slices.Contains([]string{"app", "pod", "package"}, d.Kind) && slices.Contains([]string{client.ApplyCreate, client.ApplyUpdate, client.ApplyUnchanged}, d.Action) {
			fresh[d.ID] = restarts || d.Changes()
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	ids := slices.Sorted(maps.Keys(fresh))
	u := upWatch{Follower: w.FollowDeployment(a.e, ids[0]), api: api, ids: ids, fresh: fresh, patient: w.Wait}
	u.WakeOn(api, ids...)
	err := u.During(ctx, func(ctx context.Context) error {
		if err := u.Repeat(ctx, u.look); err != nil {
			return err
		}
		return u.Survive(ctx, api, u.young...)
	})
	if err == nil {
		fmt.Fprintln(a.e.Err, "Everything is up")
		a.showRoutes(ctx, api, ids)
	}
	return err
}

// showRoutes prints the first addresses at which some apps answer, or why they do not.
func (a *applying) showRoutes(ctx context.Context, api *client.Client, ids []string) {
	const most = 10
	if !slices.ContainsFunc(a.request.Documents, func(d client.Document) bool { return bytes.Contains(d.Definition, []byte(`"routes"`)) }) {
		return
	}
	all, _ := client.All(ctx, api.AppRoutes, client.Query{}) // they are only an addition
	all = slices.DeleteFunc(all, func(r client.RouteStatus) bool { _, ours := slices.BinarySearch(ids, r.App); return !ours })
	for _, r := range all[:min(len(all), most)] {
		fmt.Fprintln(a.e.Err, cmdline.Printable(cmp.Or(r.URL, r.Address)+cmdline.InParentheses(cmp.Or(r.Problem, r.App))))
	}
}

// upWatch waits until apps run.
type upWatch struct {
	*cmdline.Follower
	api *client.Client
	ids []string // sorted
	// fresh has all apps, and is true for those whose tasks may yet crash.
	fresh     map[string]bool
	young     []string // the fresh ones that are up, without services
	patient   bool     // wait even for what finds no node
	heldSince time.Time
}

// rows reads the apps, and none that sort before the first or after the last. Filters have no >=,
// so the bounds lie just outside: "!" sorts before every character of an id, and "~" after.
func (u *upWatch) rows(ctx context.Context) ([]client.Service, error) {
	first, last := []byte(u.ids[0]), u.ids[len(u.ids)-1]
	first[len(first)-1]--
	rows, err := client.All(ctx, u.api.Services, client.Query{Filter: fmt.Sprintf("id>%s~,id<%s!", first, last)})
	return slices.DeleteFunc(rows, func(row client.Service) bool { _, ours := u.fresh[row.ID]; return !ours }), err
}

// look reports whether all apps are up. It returns an error if one crashes or is gone.
func (u *upWatch) look(ctx context.Context) (bool, error) {
	rows, err := u.rows(ctx)
	if err != nil {
		return false, err
	}
	if len(rows) < len(u.fresh) {
		for id := range u.fresh {
			if !slices.ContainsFunc(rows, func(row client.Service) bool { return row.ID == id }) {
				return false, cmdline.NotFound(id+" was removed in the meantime", "dcos events")
			}
		}
	}
	u.young = nil
	for _, row := range rows {
		down := row.Deployment != "" || row.State != "running" && row.State != "suspended" || row.Condition == "unhealthy"
		if u.fresh[row.ID] = u.fresh[row.ID] || down || row.Condition != ""; down {
			return false, u.behind(ctx, row)
		}
		if u.fresh[row.ID] && row.Kind != cmdline.KindService {
			u.young = append(u.young, row.ID)
		}
	}
	return true, nil
}

// behind shows the app that is not up yet. It returns an error if that crashes or is blocked.
func (u *upWatch) behind(ctx context.Context, row client.Service) error {
	u.What, u.Why, u.Check = "the deployment of "+row.ID, row.Why, "dcos why "+row.ID
	u.Say("%s", cmdline.ProgressLine(row.ID, row))
	err := cmdline.CrashOf(ctx, u.api, row)
	if err == nil && u.Lasted(&u.heldSince, row.State == "waiting" && !u.patient, cmdline.BlockedAfter) {
		return cmdline.Explanation{What: row.ID + " is not running", Why: row.Why, Next: u.Check, Err: context.DeadlineExceeded}
	}
	return err
}
