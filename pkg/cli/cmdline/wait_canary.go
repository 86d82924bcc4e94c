package cmdline

import (
	"errors"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// errUndecided ends a wait because canaries wait for a person.
var errUndecided = errors.New("the canaries await promotion")

// returns notices that the deployment for which a command waits is taken back.
type returns struct {
	deployment string // "" if it is not known
	seen       bool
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
	r.seen = true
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
