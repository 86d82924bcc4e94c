package api

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/isolation"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// warden checks what a principal with only a part of /apps asks for. Its view is the whole one.
type warden struct {
	who  auth.Principal
	view state.View
}

func hasAllApps(p auth.Principal, action string) bool {
	return auth.ScopeOf(p, auth.Permission{Path: auth.AppsPath, Action: action}).All()
}

// mayLeaveIsolation returns dcos.ErrDenied if commands lead out of a team without the grant for that.
func mayLeaveIsolation(p auth.Principal, v state.View, cmds []state.Command) error {
	if hasAllApps(p, auth.ActionWrite) {
		return nil
	}
	g, restored := warden{p, v.Whole()}, dcos.AppID("")
	cmds = state.Effects(cmds...)
	for _, c := range cmds {
		if put, ok := c.(state.PutRestore); ok {
			restored = put.Restore.App.ID
		} else if put, ok := c.(state.PutApp); ok && put.App.ID == restored {
			continue // the stand-in, which is made from the app that has passed
		}
		if err := g.command(c); err != nil {
			return err
		}
	}
	return g.superusers(cmds)
}

// OnlyEnded is the query of a request to attach to a task that MayEnter did not find. The agent
// then shows what an ended task wrote, but lets nobody into a running one.
const OnlyEnded = "ended"

// MayEnter returns dcos.ErrDenied if a task reaches more than the request's principal may. An
// operator can put such a task into the group of a team.
func MayEnter(r *http.Request, v state.View, id dcos.TaskID) error {
	g := warden{PrincipalOf(r.Context()), v.Whole()}
	if hasAllApps(g.who, auth.ActionExec) {
		return nil
	}
	if t, ok := g.view.Task(id.Row()); ok {
		if a, ok := g.view.AppVersion(t.App, t.Version); ok {
			return g.enter(a)
		}
	}
	return fmt.Errorf("task %.200q: %w", id, dcos.ErrNotFound)
}

func (g warden) enter(a *dcos.App) error {
	var foreign error
	for _, id := range a.UsedSecrets() {
		if !dcos.AppID(id).Within("/" + dcos.AppID(dcos.GroupRole(a.ID))) {
			foreign = cmp.Or(foreign, auth.AllowSecret(g.who, id, auth.ActionExec))
		}
	}
	if foreign != nil {
		return fmt.Errorf("%s has a secret from outside its team: %w", a.ID, foreign)
	}
	if keeper := a.Keeper(); keeper != "" {
		return g.allow(a.ID, isolation.On(auth.ActionExec, keeper), isolation.Reach(g.view, a))
	}
	return g.allow(a.ID, isolation.Reach(g.view, a))
}

func (g warden) allow(id dcos.AppID, needs ...[]isolation.Need) error {
	for _, n := range slices.Concat(needs...) {
		if image, ok := strings.CutPrefix(n.Path, auth.FilesPath); ok && auth.AllowPull(g.who, dcos.AppID(image)) == nil {
			continue
		}
		if auth.Allow(g.who, auth.Permission{Path: n.Path, Action: n.Action}) != nil && !g.ownBackups(n) {
			return fmt.Errorf("%w: %s %s: %s, or ask an operator for the grant %s=%s", dcos.ErrDenied, id, n.What, n.Instead, n.Path, n.Action)
		}
	}
	return nil
}

func (g warden) command(c state.Command) error {
	switch c := c.(type) {
	case state.PutApp:
		return g.app(&c.App)
	case state.PutJob:
		return g.job(c)
	case state.StartRun:
		if c.Work != nil {
			return g.allow(c.Work.Task.ID, isolation.Of(g.view, &c.Work.Task))
		}
		if j, ok := g.view.Job(c.Job); ok {
			return g.allow(j.ID.Path(), isolation.Share(g.view, unsized(j)))
		}
	case state.PutService:
		return g.service(&c)
	case state.StartGroupDeployment:
		for i := range c.Actions {
			if group := c.Actions[i].Put.Group; group != nil {
				if err := g.allow(group.ID, isolation.On(auth.ActionRead, group.Dependencies...)); err != nil {
					return err
				}
			}
		}
	case state.SetAppRightsize:
		return g.allow(c.App, isolation.Rightsize(c.Rightsize))
	case state.SetJobRightsize:
		return g.allow(c.Job.Path(), isolation.Rightsize(c.Rightsize))
	case state.SetGroupRightsize:
		return g.allow(c.Group, isolation.Rightsize(c.Rightsize))
	case state.PutBackups:
		if c.Series.App != nil && !c.Series.Stopped && !c.Remove {
			return cmp.Or(g.moveData(c.Series.Of), g.enter(c.Series.App))
		}
	case state.PutRestore:
		return cmp.Or(g.moveData(c.Restore.App.ID), g.app(&c.Restore.App))
	}
	return nil
}

func (g warden) moveData(id dcos.AppID) error {
	return auth.Allow(g.who, auth.Permission{Path: auth.AppsPath, Action: auth.ActionExec}.On(id))
}

// app lets a team scale what an operator has defined for it, within its quota.
func (g warden) app(a *dcos.App) error {
	err := g.allow(a.ID, isolation.Of(g.view, a))
	if err == nil || !onlyScales(g.view, a) {
		return err
	}
	if row, _ := g.view.App(a.ID); a.Instances <= row.App.Instances {
		return nil
	}
	return g.allow(a.ID, isolation.Share(g.view, a))
}

func (g warden) job(c state.PutJob) error {
	j, needs := &c.Job, isolation.Of
	if keepsWork(g.view, c) {
		needs = isolation.Share
	}
	var sizing []isolation.Need
	if old, ok := g.view.Job(j.ID); !ok || old.Work.Task.Rightsize != j.Work.Task.Rightsize {
		sizing = isolation.Rightsize(j.Work.Task.Rightsize)
	}
	awaited := slices.Clone(j.After)
	for _, id := range j.Dependencies {
		awaited = append(awaited, id.Path())
	}
	return g.allow(j.ID.Path(), needs(g.view, unsized(j)), sizing, isolation.On(auth.ActionRead, awaited...), isolation.On(auth.ActionWrite, j.Before...))
}

// unsized returns the task of a job without its setting for right-sizing, which takes a grant only to change.
func unsized(j *dcos.Job) *dcos.App {
	task := j.Work.Task
	task.Rightsize = dcos.RightsizeUnset
	return &task
}

// superusers checks which of the definitions in commands get the password of a superuser.
func (g warden) superusers(cmds []state.Command) (err error) {
	s := isolation.Superusers{View: g.view}
	for _, c := range cmds {
		if put, ok := c.(state.PutService); ok && put.Add != nil {
			s.Coming = append(s.Coming, put.Add)
		}
	}
	for _, c := range s.Coming {
		err = cmp.Or(err, g.allow(c.Service, s.InService(c)))
	}
	for _, c := range cmds {
		var a, old *dcos.App
		if w := workOf(c); w != nil {
			a = &w.Task
		}
		switch c := c.(type) {
		case state.PutApp:
			a, old = &c.App, g.view.Definition(state.Target{Kind: state.KindApp, ID: c.App.ID}).App
		case state.PutJob:
			if j, ok := g.view.Job(c.Job.ID); ok {
				old = &j.Work.Task
			}
		}
		if a != nil {
			err = cmp.Or(err, g.allow(a.ID, s.InTask(a, old)))
		}
	}
	return err
}

// service checks the pods of a new configuration. Any other change may start a plan, whose
// parameters reach commands beside the present instances.
func (g warden) service(c *state.PutService) (err error) {
	if c.Add == nil {
		for row := range g.view.Members(c.Service.ID) {
			if row.App.IsInstance() {
				err = cmp.Or(err, g.allow(c.Service.ID, isolation.Reach(g.view, row.App)))
			}
		}
		return err
	}
	def, err := service.Open(c.Add)
	if err != nil {
		return err
	}
	if c.Add.Backup != nil || c.Add.Restore != nil {
		err = g.moveData(c.Add.Service)
	}
	for _, a := range def.Outline(g.view) {
		err = cmp.Or(err, g.allow(c.Add.Service, isolation.Of(g.view, &a)))
	}
	return cmp.Or(err, g.keptPlace(c.Add.Service))
}

// keptPlace checks the directory of backups that a new configuration takes over.
func (g warden) keptPlace(id dcos.AppID) error {
	b := g.view.ActiveSeries(id)
	if b == nil {
		return nil
	}
	return g.allow(id, isolation.HostPath(cmp.Or(b.Target.Within, b.Place().HostPath())))
}
