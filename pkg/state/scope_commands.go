package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Touches returns the apps, services, jobs and groups that a command would change, or RootGroup
// for a command that is not limited to some of them. It returns dcos.ErrNotFound if the command
// names a row that the view lacks. Secrets are left out: they have permissions of their own.
func (v View) Touches(c Command) ([]dcos.AppID, error) {
	t := touched{view: v, ended: map[dcos.DeploymentID]bool{}}
	t.command(c)
	return t.ids, t.err
}

type touched struct {
	view  View
	ids   []dcos.AppID
	ended map[dcos.DeploymentID]bool
	err   error
}

func (t *touched) add(id dcos.AppID) {
	if id == "" || id.OfFramework() {
		id = RootGroup
	}
	t.ids = append(t.ids, id)
}

// found reports ok, and notes the error otherwise.
func (t *touched) found(ok bool, what string, id any) bool {
	if !ok {
		t.err = fmt.Errorf("%w: %s %.300s", dcos.ErrNotFound, what, id)
	}
	return ok
}

func (t *touched) command(c Command) {
	switch c := c.(type) {
	case All:
		for _, c := range c.Commands {
			t.command(c)
		}
	case PutApp:
		t.target(Target{KindApp, c.App.ID}, c.Force)
	case RestartApp:
		t.target(Target{KindApp, c.App}, c.Force)
	case DeleteApp:
		t.target(Target{KindApp, c.App}, c.Force)
	case PutJob:
		t.add(c.Job.ID.Path())
	case DeleteJob:
		t.add(c.ID.Path())
	case PutService:
		t.add(c.Service.ID)
	case PutPackage:
		t.add(c.Package.App)
	case RemovePackage:
		t.add(c.App)
	case ResetBackoff:
		t.add(c.App)
	case PromoteDeployment:
		t.add(c.App)
	case SetAppRightsize:
		t.add(c.App)
	case SetJobRightsize:
		t.add(c.Job.Path())
	case SetGroupRightsize:
		t.add(c.Group)
	case PutBackups:
		t.add(c.Series.Of)
	case PutRefill:
		t.add(c.Refill.App)
	case SetRecovered:
		t.add(c.App)
	case PutRestore:
		t.add(c.Restore.App.ID)
	case PutImage:
		t.add(c.name().Owner())
	case RemoveImage:
		t.add(c.Name.Owner())
	case SetSecret, ReadSecret:
	default:
		t.several(c)
	}
}

// several is command for those with lists.
func (t *touched) several(c Command) {
	switch c := c.(type) {
	case StopTasks:
		for _, id := range c.Tasks {
			t.add(id.App())
		}
	case SetSizes:
		for _, item := range c.Items {
			t.add(item.App)
		}
	case StartGroupDeployment:
		for i := range c.Actions {
			if a := &c.Actions[i]; a.Verb != VerbAwait {
				t.target(a.Target, c.Force)
			}
		}
		for _, r := range c.Rivals {
			t.deployment(r.ID)
		}
	case RecordSource:
		for _, made := range c.Made {
			if made.Kind != KindSecret {
				t.add(made.ID)
			}
		}
		for _, m := range c.Renewed { // which may remove it
			t.add(m.Target.ID)
		}
	default:
		t.indirect(c)
	}
}

// indirect is command for those that name a run, a deployment or a volume.
func (t *touched) indirect(c Command) {
	switch c := c.(type) {
	case StartRun:
		if c.Work != nil {
			t.add(c.Work.Task.ID)
		} else {
			t.add(c.Job.Path())
		}
	case StopRun:
		t.run(c.ID)
	case SuspendRun:
		t.run(c.ID)
	case ResumeRun:
		t.run(c.ID)
	case RenewRun:
		t.run(c.ID)
	case CancelDeployment:
		if d, ok := t.view.Deployment(c.ID); t.found(ok, "deployment", c.ID) {
			t.target(Target{KindApp, d.App}, true)
		}
	case CancelGroupDeployment:
		t.deployment(c.ID)
	case DropVolume:
		if vol, ok := t.view.Volume(c.ID); t.found(ok, "volume", c.ID) {
			t.add(t.view.appAt(vol.Reservation))
		}
	case MoveVolumes:
		t.add(t.view.appAt(c.Home))
	case CancelVolumeMove:
		t.add(t.view.appAt(c.Home))
	default:
		t.add(RootGroup)
	}
}

func (t *touched) run(id dcos.RunID) {
	if r, ok := t.view.Run(id); t.found(ok, "run", id) {
		t.add(r.App)
	}
}

// target adds a thing. A forced change also ends the group deployment that holds it.
func (t *touched) target(what Target, force bool) {
	if t.add(what.ID); !force {
		return
	}
	if d, _, held := t.view.Whole().HeldBy(what); held {
		t.deployment(d.ID)
	}
}

// deployment adds what a group deployment changes, without naming what the user may not see.
func (t *touched) deployment(id dcos.DeploymentID) {
	if t.ended[id] {
		return
	}
	t.ended[id] = true
	if _, ok := t.view.GroupDeployment(id); !ok {
		t.err = fmt.Errorf("%w: deployment %.80s also changes other teams' work: wait for its end, or ask an administrator", dcos.ErrDenied, id)
		return
	}
	for a := range t.view.GroupActions(id, 0) {
		if a.Verb != VerbAwait {
			t.add(a.Target.ID)
		}
	}
}
