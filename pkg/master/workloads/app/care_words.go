package app

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// RenderCare tells how a deployment fares, or returns nil unless it watches a new version.
func RenderCare(v state.View, d *dcos.Deployment) *client.Care {
	if d.Care == nil {
		return nil
	}
	row, ok := v.App(d.App)
	if !ok || row.App.Rollback == nil {
		return nil
	}
	a, out := row.App, &client.Care{Failures: int(d.Care.Failures)}
	if !d.Care.Returns {
		out.Text = "the deployment cannot be rolled back automatically: " + noReturn(d)
		return out
	}
	out.ReturnsTo = d.Good.String()
	if d.Trial == nil || d.Trial.Since == 0 {
		out.Deadline = (d.Care.Since + dcos.Time(a.Rollback.DeadlineMillis)).String()
	}
	limits := fmt.Sprintf("%s returns to version %s if they do not all run by %s, or after %s", a.ID, out.ReturnsTo, out.Deadline, english.Count(int(a.Rollback.Failures), "failure"))
	if out.Failures > 0 {
		limits += fmt.Sprintf(" (%d so far)", out.Failures)
	}
	if d.Trial == nil {
		out.Text = "new instances are replacing the old ones; " + limits
		return out
	}
	out.Trial = renderTrial(a, d.Trial)
	if out.Text = "canaries are starting beside the old instances; " + limits; d.Trial.Since != 0 {
		out.Text = trialWords(a, d.Trial, out.Trial)
	}
	return out
}

func noReturn(d *dcos.Deployment) string {
	switch {
	case d.Good == 0:
		return "no earlier version has run completely"
	case d.Steps[0] != dcos.ActionRestart:
		return "it only scales the app"
	}
	return "the last good version has another role or other persistent volumes"
}

func renderTrial(a *dcos.App, t *dcos.Trial) *client.Trial {
	out := &client.Trial{
		State: client.TrialWaiting, Instances: Canaries(a), Percent: int(t.Share), Since: t.Since.String(),
		Canary: client.Answers(t.Canary), Old: client.Answers(t.Old),
	}
	switch {
	case t.Since == 0:
		out.State = client.TrialStarting
	case a.Canary.PromoteMillis > 0:
		out.State, out.PromoteAt = client.TrialWatching, (t.Since + dcos.Time(a.Canary.PromoteMillis)).String()
	}
	return out
}

// trialWords describes a trial whose canaries run.
func trialWords(a *dcos.App, t *dcos.Trial, shown *client.Trial) string {
	text, routed := "1 canary runs", len(traffic.Routes(a)) > 0
	if shown.Instances != 1 {
		text = itoa(shown.Instances) + " canaries run"
	}
	text += " beside the old instances"
	switch {
	case !routed:
	case t.Canary.Requests+t.Old.Requests == 0:
		text += fmt.Sprintf(" for %d%% of the requests, but no edge has reported any yet", t.Share)
	default:
		text += fmt.Sprintf(" for %d%% of the requests (errors: %d of %d, old version %d of %d)", t.Share, t.Canary.Errors, t.Canary.Requests, t.Old.Errors, t.Old.Requests)
	}
	switch least := a.Canary.MinRequests; {
	case shown.PromoteAt == "":
		return text + "; the deployment waits for you to promote it or roll it back"
	case measure{canary: t.Canary, old: t.Old, margin: toleratedRate}.suspect():
		return text + "; the promotion waits until it is clear that the new version has no more errors"
	case routed && t.Canary.Requests < uint64(least):
		return fmt.Sprintf("%s; the promotion waits for %s and for %s to the new version", text, shown.PromoteAt, english.Count(int(least), "request"))
	case routed && least > 0:
		return text + "; the promotion follows the first request to the new version after " + shown.PromoteAt + ", unless it refuses more requests than the old one"
	}
	return text + "; the promotion follows at " + shown.PromoteAt
}

// RenderReturn tells why an app's last new version was taken back, or returns nil if it
// was not.
func RenderReturn(row *state.AppRow) *client.Return {
	r := row.Return
	if r == nil || row.Deleting {
		return nil
	}
	return &client.Return{
		Text:       fmt.Sprintf("version %s was rolled back at %s, to version %s, because %s", r.From, r.At, r.To, r.Why),
		Deployment: string(r.Deployment), From: r.From.String(), To: r.To.String(), At: r.At.String(), Cause: string(r.Cause), Why: r.Why, Task: string(r.Task),
	}
}

// PlanOfCare says what a deployment that has just begun will do carefully, for dry runs. It
// returns nothing for an app without a watched deployment.
func PlanOfCare(v state.View, id dcos.AppID) []string {
	row, ok := v.App(id)
	if !ok {
		return nil
	}
	d, a := careful(v, row), row.App
	switch {
	case d == nil:
		return nil
	case !d.Care.Returns:
		return []string{fmt.Sprintf("not take %s back if it fails: %s", id, noReturn(d))}
	}
	back := fmt.Sprintf("return %s to version %s after %s, or if its new instances do not run within %s",
		id, d.Good, english.Count(int(a.Rollback.Failures), "failure"), span(a.Rollback.DeadlineMillis))
	if d.Trial == nil {
		return []string{back}
	}
	first, until := fmt.Sprintf("first run %s of %s beside %d old", english.Count(Canaries(a), "new instance"), id, d.Care.Instances), "until you promote the deployment"
	if len(traffic.Routes(a)) > 0 {
		first += fmt.Sprintf(", with %d%% of the requests", d.Trial.Share)
		back += ", or answer with more errors than the old ones"
	}
	if a.Canary.PromoteMillis > 0 {
		until = "for at least " + span(a.Canary.PromoteMillis)
	}
	return []string{first + ", " + until, back}
}
