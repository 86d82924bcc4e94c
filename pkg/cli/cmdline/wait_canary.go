package cmdline

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// errUndecided ends a wait because canaries wait for a person.
var errUndecided = errors.New("the canaries await promotion")

// returns notices that the deployment for which a command waits is taken back.
type returns struct {
	deployment string // "" if it is not known
	seen       bool
	version    string         // of the app, when it was first seen with a deployment
	earlier    string         // the deployment that had been taken back before the wait
	back       *client.Return // what has happened, if anything
}

func (r *returns) see(s client.Service) {
	switch back := s.Return; {
	case back == nil:
	case back.Deployment == r.deployment, r.seen && back.Deployment != r.earlier: // a scaling may have taken its place
		r.back = back
	default:
		r.earlier = back.Deployment
	}
	if !r.seen && s.Deployment != "" {
		r.version = s.Version
	}
	r.seen = true
}

// cancelled returns an error if somebody has cancelled the deployment, given the app's last row.
// For an app without an automatic rollback, only the timeline tells that from a later change.
func (r *returns) cancelled(ctx context.Context, api *client.Client, last client.Service) error {
	if r.version == "" || r.version == last.Version {
		return nil
	}
	events, err := api.Events(ctx, client.Query{Object: last.ID, Show: client.ShowAll, Since: r.version, Filter: "kind=" + string(dcos.HappenedRollback)})
	if Transient(err) || err != nil && ctx.Err() != nil { // any other refusal is an older master's
		return err
	}
	for _, ev := range events.Items {
		if ev.Key == last.ID && ev.Time > r.version { // the awaited deployment may itself be a rollback
			return Explanation{What: "the change of " + last.ID + " was rolled back", Why: ev.Text, Next: "dcos why " + last.ID, Err: client.ErrTakenBack}
		}
	}
	return nil
}

func (r *returns) failure(app string) error {
	return Explanation{
		What: fmt.Sprintf("the new version of %s was rolled back to version %s", app, r.back.To), Why: r.back.Why, Next: "dcos why " + app, Err: client.ErrTakenBack,
	}
}

// waitsForPerson reports whether nothing more happens to an app until somebody decides.
func waitsForPerson(s client.Service) bool {
	return s.Care != nil && s.Care.Trial != nil && s.Care.Trial.State == client.TrialWaiting
}

// decidedLater reports whether an app's deployment has a deadline, or a time for its
// promotion, that is still to come.
func decidedLater(s client.Service, now time.Time) bool {
	if s.Care == nil {
		return false
	}
	when := s.Care.Deadline
	if s.Care.Trial != nil && s.Care.Trial.PromoteAt != "" {
		when = s.Care.Trial.PromoteAt
	}
	at, err := time.Parse(time.RFC3339, when)
	return err == nil && at.After(now)
}

// howToDecide tells a person how to end a trial.
func howToDecide(app string) string {
	return fmt.Sprintf("To promote:   dcos marathon deployment promote %s\nTo roll back: dcos marathon deployment rollback %s\n", app, app)
}
