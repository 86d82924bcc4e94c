package v1

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// takenBackFor is how long a return needs attention.
const takenBackFor = 24 * time.Hour

// promote ends the trial of a deployment.
func (s *server) promote(w http.ResponseWriter, r *http.Request) error {
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	cmd := state.PromoteDeployment{ID: dcos.DeploymentID(r.PathValue("id"))}
	v, err := s.State.Checked(r, func(v state.View) error {
		d, ok := v.Deployment(cmd.ID)
		if !ok {
			return fmt.Errorf("%w: deployment %.80q; `dcos marathon deployment list` shows those in progress", dcos.ErrNotFound, cmd.ID)
		}
		cmd.App = d.App
		return nil
	})
	if err != nil {
		return err
	}
	if dry {
		f, err := scheduler.Try(v, s.State.Time(), cmd)
		if err != nil {
			return err
		}
		out := client.DryRun{DryRun: true, Would: []string{fmt.Sprintf("promote the canaries of %s, and replace its old instances", cmd.App)}}
		api.AddOutcomes(&out, f.Apps)
		api.WriteJSON(w, http.StatusOK, out)
		return nil
	}
	if _, err := s.State.Propose(r, cmd); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// careOf returns how an app's deployment fares if it is a careful one, and its last return.
func careOf(v state.View, row *state.AppRow) (care *client.Care, back *client.Return) {
	if d, ok := v.DeploymentOf(row.App.ID); ok {
		care = app.RenderCare(v, d)
	}
	return care, app.RenderReturn(row)
}

// explainCare adds what careOf returns to an explanation.
func explainCare(v state.View, now dcos.Time, why *client.Why) {
	row, ok := v.App(dcos.AppID(why.App))
	if !ok {
		return
	}
	say := func(text string) {
		why.Summary += "; " + text
		why.Details = append(why.Details, text)
	}
	if why.Care, why.Return = careOf(v, row); why.Return != nil {
		say(why.Return.Text)
	}
	if ids := v.SuspectSecrets(row); len(ids) > 0 && (why.Return != nil || serviceRow(v, row, now).Status != statusRunning) {
		say(suspectWords(ids))
		why.Suggest = append(why.Suggest, "bring back the value before: dcos secret restore "+string(ids[0]))
	}
	_, deploying := v.DeploymentOf(row.App.ID)
	if words := secret.Waiting(v, row.App); words != "" && !strings.Contains(why.Summary, words) && deploying {
		say("the old instances stay, because " + words)
	}
	if why.Care == nil {
		return
	}
	if say(why.Care.Text); why.Care.Trial != nil && why.Care.Trial.State != client.TrialStarting {
		why.Suggest = append(why.Suggest,
			"go on with the new version: dcos marathon deployment promote "+why.App, "keep the old one: dcos marathon deployment rollback "+why.App)
	}
}

// suspectWords tells of what state.View.SuspectSecrets has returned.
func suspectWords(ids []dcos.SecretID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = string(id)
	}
	return "it has not come up with the new value of secret " + strings.Join(names, " and ") + ", which every new task gets, also after a rollback"
}

// failedVersions returns client.Service.FailedVersions.
func failedVersions(v state.View, row *state.AppRow, deploying bool) (out []string) {
	if len(row.Record.Failed) == 0 && !deploying || row.App.Managed() {
		return nil
	}
	config, failed := dcos.Version(0), false
	for a := range v.AppVersions(row.App.ID) {
		if a.Version == row.App.Version {
			continue
		}
		if a.LastConfigChange != config {
			config, failed = a.LastConfigChange, v.NeverCameUp(a)
		}
		if failed {
			out = append(out, a.Version.String())
		}
	}
	return out
}

// attendTo returns from when a trial needs a person, and until when a return does. Either is
// 0 if there is none.
func attendTo(v state.View, row *state.AppRow) (trialFrom, returnUntil dcos.Time) {
	if r := row.Return; r != nil && r.Cause != dcos.ReturnCancelled && !row.Deleting {
		returnUntil = r.At.Add(takenBackFor)
		if len(v.SuspectSecrets(row)) > 0 { // the cause is still there
			returnUntil = math.MaxInt64
		}
	}
	trialFrom, _ = waits.Canary(v, row.App, 0)
	return trialFrom, returnUntil
}

// addCare adds an app whose canaries wait, or whose deployment was taken back.
func (cs *causes) addCare(v state.View, t *trouble, now dcos.Time) {
	if t.trialFrom == 0 && t.returnUntil == 0 {
		return
	}
	id := string(t.row.App.ID)
	care, back := careOf(v, t.row)
	if _, waiting := waits.Canary(v, t.row.App, now); waiting && care != nil {
		c := cs.of(problem.CanaryWaits, "warn", id, id)
		c.Title, c.Cause, c.Since = "The canary of "+id+" waits", sentence(care.Text), t.trialFrom.String()
		c.Act, c.Command = "Promote the deployment, or roll it back.", "dcos why "+id
	}
	if back != nil && now < t.returnUntil {
		c := cs.of(problem.TakenBack, "warn", id, id)
		c.Title, c.Cause, c.Since, c.Task = "The new version of "+id+" was rolled back", sentence(lastLine(back.Why)), back.At, back.Task
		c.Act, c.Command = "Fix the new version and deploy it again.", "dcos why "+id
		if c.suspects = v.SuspectSecrets(t.row); len(c.suspects) > 0 {
			c.Title = "The restart of " + id + " for a secret was rolled back"
		}
	}
}

// otherImageVersion returns client.Service.OtherImageVersion.
func otherImageVersion(v state.View, row *state.AppRow) string {
	if len(row.Pins) == 0 || row.App.Managed() {
		return ""
	}
	for a := range v.AppVersions(row.App.ID) {
		if v.OtherImage(row, a) && !v.NeverCameUp(a) {
			return a.Version.String()
		}
	}
	return ""
}
