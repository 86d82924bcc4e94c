package workloads

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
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

// explainCare adds what CareOf returns to an explanation.
func explainCare(v state.View, now dcos.Time, why *client.Why) {
	row, ok := v.App(dcos.AppID(why.App))
	if !ok {
		return
	}
	say := func(text string) {
		why.Summary += "; " + text
		why.Details = append(why.Details, text)
	}
	if why.Care, why.Return = present.CareOf(v, row); why.Return != nil {
		say(why.Return.Text)
	}
	if ids := v.SuspectSecrets(row); len(ids) > 0 && (why.Return != nil || present.ServiceRow(v, row, now).Status != present.StatusRunning) {
		say(SuspectWords(ids))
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

// SuspectWords tells of what state.View.SuspectSecrets has returned.
func SuspectWords(ids []dcos.SecretID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = string(id)
	}
	return "it has not come up with the new value of secret " + strings.Join(names, " and ") + ", which every new task gets, also after a rollback"
}

// AttendTo returns from when a trial needs a person, and until when a return does. Either is
// 0 if there is none.
func AttendTo(v state.View, row *state.AppRow) (trialFrom, returnUntil dcos.Time) {
	if r := row.Return; r != nil && r.Cause != dcos.ReturnCancelled && !row.Deleting {
		returnUntil = r.At.Add(takenBackFor)
		if len(v.SuspectSecrets(row)) > 0 { // the cause is still there
			returnUntil = math.MaxInt64
		}
	}
	trialFrom, _ = waits.Canary(v, row.App, 0)
	return trialFrom, returnUntil
}

func (s *server) deployments(w http.ResponseWriter, r *http.Request) error {
	return endpoint.Page(s.Server, w, r, AllDeployments, func(d client.DeploymentInfo) string { return d.ID }, asItIs, map[string]api.Column[client.DeploymentInfo]{
		"app":     endpoint.Text(func(d client.DeploymentInfo) string { return strings.Join(d.AffectedApps, " ") }),
		"version": endpoint.Text(func(d client.DeploymentInfo) string { return d.Version }),
	})
}
