package group

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// runOutcome is outcome for a run.
func runOutcome(v state.View, a *state.GroupAction) (done bool, failure string) {
	switch r, ok := v.Run(a.Run); {
	case !ok:
		return false, fmt.Sprintf("run %s of %s was removed before its outcome was seen", a.Run, a.Target)
	case r.State() == dcos.RunFailed:
		return false, fmt.Sprintf("run %s of %s has failed: %s", a.Run, a.Target, r.Failure())
	default:
		return r.Ended(), ""
	}
}

// runProgress is progress for a run.
func runProgress(v state.View, a *state.GroupAction) string {
	switch r, ok := v.Run(a.Run); {
	case !ok:
		return "the run of an earlier deployment is ending"
	case r.Ended():
		return fmt.Sprintf("run %s has %s", r.ID, r.State())
	default:
		return fmt.Sprintf("run %s is %s", r.ID, r.State())
	}
}
