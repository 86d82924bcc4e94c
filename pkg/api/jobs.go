package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/state"
)

// workOf returns the work that a command defines, or nil.
func workOf(c state.Command) *dcos.Work {
	switch c := c.(type) {
	case state.PutJob:
		return &c.Job.Work
	case state.StartRun:
		return c.Work
	}
	return nil
}

// keepsWork reports whether a command changes a job, but not what it runs.
func keepsWork(v state.View, c state.Command) bool {
	put, ok := c.(state.PutJob)
	old, exists := v.Job(put.Job.ID)
	return ok && exists && state.SameJob(&dcos.Job{Work: old.Work}, &dcos.Job{Work: put.Job.Work})
}

// Unnamed returns a request whose commands are proposed in nobody's name, and so stay out of
// the list of changes that users made.
func Unnamed(r *http.Request) *http.Request {
	who := PrincipalOf(r.Context())
	who.ID = ""
	return r.WithContext(context.WithValue(r.Context(), principalKey, who))
}

// Change proposes a command and reports true, or answers a dry run with would if the command
// would succeed.
func (s State) Change(w http.ResponseWriter, r *http.Request, cmd state.Command, would ...string) (changed bool, err error) {
	dry, err := DryRun(r)
	if err != nil {
		return false, err
	}
	if !dry {
		_, err := s.Propose(r, cmd)
		if shareOf(r.Context()) != nil && errors.Is(err, dcos.ErrConflict) {
			err = cmp.Or(s.Try(r, cmd), err) // the same refusal, without the names of other teams
		}
		return err == nil, err
	}
	if err := s.Try(r, cmd); err != nil {
		return false, err
	}
	WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: would})
	return false, nil
}

// WarnOfWork tells the client if runs would wait for a secret. The warning also goes out with a
// refusal, so there is none if the work names a secret of which the client may not know.
func WarnOfWork(w http.ResponseWriter, r *http.Request, v state.View, work *dcos.Work) {
	for _, id := range work.Task.UsedSecrets() {
		if MayKnowSecret(r, id) != nil {
			return
		}
	}
	if text := secret.Waiting(v, &work.Task); text != "" {
		Warn(w, "runs wait, because "+text)
	}
}

// ErrNoRun returns the error for a run that the state does not have.
func ErrNoRun(id dcos.RunID) error {
	return fmt.Errorf("run %.64q: %w; the history keeps only the newest runs", id, dcos.ErrNotFound)
}

// runLook is how often FollowRun reports a run that does not change. What it waits for may.
const runLook = time.Second

// FollowRun calls each with a run as it is, and again after its changes and
// those of its tasks. It returns when each returns false, the run has ended or ctx has.
// Changes within a pause after a call make one call.
func (s State) FollowRun(ctx context.Context, id dcos.RunID, pause time.Duration, each func(state.View, *dcos.Run) bool) error {
	for {
		v, watch, err := Follow(ctx, s.Feed, s.Feed.View)
		if err != nil {
			return err
		}
		err = followRun(ctx, v, watch, id, pause, each)
		watch.Stop()
		if !errors.Is(err, dcos.ErrReset) {
			return err
		}
	}
}

func followRun(ctx context.Context, v state.View, watch *Watch, id dcos.RunID, pause time.Duration, each func(state.View, *dcos.Run) bool) error {
	look, last := time.NewTimer(0), time.Now()
	defer look.Stop()
	for {
		select {
		case commit, ok := <-watch.C:
			if !ok {
				return cmp.Or(watch.Err(), ctx.Err())
			}
			if v = commit.View; touchesRun(commit.Changes, id) {
				look.Reset(pause - time.Since(last))
			}
		case <-look.C:
			run, ok := v.Run(id)
			if !ok {
				return ErrNoRun(id)
			}
			if !each(Cut(ctx, v), run) || run.Ended() {
				return nil
			}
			last = time.Now()
			look.Reset(runLook)
		}
	}
}

func touchesRun(changes []state.Change, id dcos.RunID) bool {
	for i := range changes {
		c := &changes[i]
		if c.Table == state.TableRuns && c.Key == string(id) || c.Table == state.TableTasks && dcos.TaskID(c.Key).Run() == id {
			return true
		}
	}
	return false
}
