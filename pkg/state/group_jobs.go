package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// jobCommand is command for a job. The id of a run is chosen when it begins.
func (a *GroupAction) jobCommand() Command {
	switch {
	case a.Verb == VerbPut && a.Put.Job != nil:
		return PutJob{Job: *a.Put.Job}
	case a.Verb == VerbRemove:
		return DeleteJob{ID: a.Target.Job(), Stop: true}
	}
	return nil
}

func (x *txn) carryOutJob(a *GroupAction) error {
	switch c := a.jobCommand().(type) {
	case PutJob:
		return x.putJob(c).Err
	case DeleteJob:
		return x.deleteJob(c)
	}
	job := a.Target.Job()
	for r := range (View{x.t}).ActiveRunsOf(job) {
		if r.Cause == dcos.RunByDeployment { // two migrations must not run side by side
			return fmt.Errorf("%w: run %s of an earlier deployment has not ended yet", dcos.ErrUnavailable, r.ID)
		}
	}
	a.Run = dcos.NewRunID(x.t.time, actionKey(a.Of, a.N))
	return x.startRun(StartRun{ID: a.Run, Job: job, Deployment: a.Of})
}

// stopRunOf stops the run of an action, unless it has ended.
func (x *txn) stopRunOf(a *GroupAction) {
	_ = x.stopRunCommand(StopRun{ID: a.Run, Message: fmt.Sprintf("stopped: deployment %s was given up", a.Of)}) // fails only if it has ended
}
