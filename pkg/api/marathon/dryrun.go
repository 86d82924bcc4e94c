package marathon

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/state"
)

// dryRun responds with what changes of apps would do. It returns the same error
// as the changes themselves would.
func (s *server) dryRun(w http.ResponseWriter, r *http.Request, v state.View, o options, puts []state.PutApp) error {
	out := client.DryRun{DryRun: true, Would: []string{}, Changed: changedFields(v, puts)}
	cmds := make([]state.Command, len(puts))
	for i, p := range puts {
		if err := checkLock(v, p.App.ID, o.force); err != nil {
			return err
		}
		cmds[i] = p
		fields, updates := out.Changed[string(p.App.ID)]
		if updates && len(fields) == 0 {
			out.Would = append(out.Would, describeSame(v, &p))
			continue
		}
		out.Would = append(out.Would, describe(v, &p.App))
		if updates {
			out.Would = append(out.Would, fmt.Sprintf("change these fields of %s: %s", p.App.ID, strings.Join(fields, ", ")))
		}
	}
	f, err := scheduler.Try(v, s.State.Time(), cmds...)
	if err != nil {
		return err
	}
	if len(puts) == 1 {
		a := puts[0].App
		if a.Pod != nil {
			shown := app.RenderPod(&a)
			out.Pod = &shown
		} else {
			shown := app.Render(&a)
			out.App = &shown
		}
		countFits(v, &a, &out)
	}
	api.AddOutcomes(&out, f.Apps)
	if puts[0].Mode != state.PutCreate && auth.Allow(api.PrincipalOf(r.Context()), readApps.On(puts[0].App.ID)) != nil {
		out.App, out.Pod = nil, nil // it may be merged with the stored one
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// dryRunCommand responds with what a command on one app would do.
func (s *server) dryRunCommand(w http.ResponseWriter, v state.View, o options, id dcos.AppID, would string, cmd state.Command) error {
	if err := checkLock(v, id, o.force); err != nil {
		return err
	}
	f, err := scheduler.Try(v, s.State.Time(), cmd)
	if err != nil {
		return err
	}
	out := client.DryRun{DryRun: true, Would: []string{would}}
	api.AddOutcomes(&out, f.Apps)
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// checkLock returns an error if a deployment locks the app.
func checkLock(v state.View, id dcos.AppID, force bool) error {
	if d, ok := v.DeploymentOf(id); ok && !force {
		return state.ErrLocked{App: id, Deployments: []dcos.DeploymentID{v.Outermost(d)}}
	}
	return nil
}

// countLive counts the live tasks of an app.
func countLive(v state.View, id dcos.AppID) int {
	n := 0
	for k := range v.TasksOf(id) {
		if k.Live() {
			n++
		}
	}
	return n
}

// describe returns what putting a definition would do.
func describe(v state.View, a *dcos.App) string {
	row, ok := v.App(a.ID)
	if !ok || row.Deleting {
		return fmt.Sprintf("create %s %s with %s", kindOf(a), a.ID, english.Count(int(a.Instances), "instance"))
	}
	if before := row.App.Instances; before != a.Instances {
		return fmt.Sprintf("change %s %s and scale it from %d to %s", kindOf(a), a.ID, before, english.Count(int(a.Instances), "instance"))
	}
	if _, restarts := v.Differs(a); !restarts {
		return fmt.Sprintf("change %s %s and keep its tasks", kindOf(a), a.ID)
	}
	return fmt.Sprintf("change %s %s and replace its tasks that have another definition (at most %d)", kindOf(a), a.ID, countLive(v, a.ID))
}

// countFits adds the number of nodes on which one more instance would fit right
// now.
func countFits(v state.View, a *dcos.App, out *client.DryRun) {
	rules, err := placement.Compile(a.Constraints)
	if err != nil {
		return // the definition was checked
	}
	x := placement.New()
	for n := range v.Nodes() {
		if free, ok := v.Placeable(n.ID); ok {
			x.Set(n, free, v.Slack(n.ID))
		}
	}
	req := placement.NewRequest(a, rules, launch.Needs(a))
	if row, ok := v.App(a.ID); ok && !row.Deleting {
		if _, restarts := v.Differs(a); !restarts {
			req.Allocate(row.Allocation(row.App))
		}
	}
	if req.Disks.Within(v.FreeDisks) != nil && len(v.Homes(a.ID)) > 0 { // an instance has its disks already
		req.Disks = nil
	}
	e := x.Count(&req)
	out.Nodes, out.Fits = e.Nodes, e.Fit
	if e.Fit > 0 {
		out.Would = append(out.Would, fmt.Sprintf("one instance fits on %d of %s right now", e.Fit, english.Count(e.Nodes, "node")))
	}
}

// describeSame says what a change does in which no field differs.
func describeSame(v state.View, p *state.PutApp) string {
	row, _ := v.App(p.App.ID) // it is updated
	if then, ok := v.AppVersion(p.App.ID, p.ImagesOf); ok && v.OtherImage(row, then) {
		return fmt.Sprintf("restart %s %s with the image of version %s", kindOf(then), then.ID, then.Version)
	}
	return fmt.Sprintf("leave %s %s unchanged", kindOf(&p.App), p.App.ID)
}
