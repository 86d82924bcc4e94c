package workloads

import (
	"cmp"
	"fmt"
	"net/http"
	"path"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) startRun(w http.ResponseWriter, r *http.Request) error {
	var in client.RunRequest
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	strict, err := api.Strict(r)
	if err != nil {
		return err
	}
	if own := auth.ScopeOf(api.PrincipalOf(r.Context()), endpoint.Need(auth.AppsPath, auth.ActionWrite)); in.Job+in.Like+in.Group == "" && len(own) > 0 {
		if len(own) > 1 {
			return fmt.Errorf("%w: you may run commands in several groups: choose one, as with --group %s", dcos.ErrInvalid, own[0])
		}
		in.Group = string(own[0])
	}
	cmd := state.StartRun{ID: s.State.NewRunID(), LeaseSeconds: in.LeaseSeconds}
	if in.Array != "" {
		if cmd.Array, err = dcos.ParseArray(in.Array); err != nil {
			return err
		}
	}
	var work dcos.Work
	var warnings []string
	v, err := s.State.Checked(r, func(v state.View) (err error) {
		if in.Job == "" {
			work, warnings, err = commandWork(v, &in, strict)
			cmd.Work = &work
			return err
		}
		j, err := jobOf(v, &in)
		if err == nil {
			cmd.Job, work = j.ID, j.Work
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := mayAttach(r, &work); err != nil {
		return err
	}
	api.Warn(w, warnings...)
	api.WarnOfWork(w, r, v, &work)
	if dry, _ := api.DryRun(r); dry { // the server has checked it
		return s.tryRun(w, r, v, cmd, &work)
	}
	if _, err := s.State.Propose(r, cmd); err != nil {
		return err
	}
	return s.writeRun(w, http.StatusCreated, s.State.Local(r), cmd.ID)
}

// mayAttach refuses a run whose client could not attach to it, before it has done anything.
func mayAttach(r *http.Request, work *dcos.Work) error {
	wanted := endpoint.Need("/logs", auth.ActionRead)
	switch {
	case work.Session == 0:
		return nil
	case work.Session == dcos.SessionInput || work.Task.TTY:
		wanted = endpoint.Need("/apps", auth.ActionExec)
	}
	if err := auth.Allow(api.PrincipalOf(r.Context()), wanted.On(work.Task.ID)); err != nil {
		return fmt.Errorf("attach to the run: %w", err)
	}
	return nil
}

func jobOf(v state.View, in *client.RunRequest) (*dcos.Job, error) {
	if in.Like != "" || in.Group != "" || in.Run != nil || in.Attached || in.Input {
		return nil, fmt.Errorf("%w: a run of a job takes only array and leaseSeconds: for another command, name the job in like", dcos.ErrInvalid)
	}
	return findJob(v, in.Job)
}

// commandWork returns the work of a run without a job.
func commandWork(v state.View, in *client.RunRequest, strict bool) (work dcos.Work, warnings []string, err error) {
	var like *dcos.App
	var id dcos.AppID
	switch {
	case in.Like != "" && in.Group != "":
		err = fmt.Errorf("%w: give like or group, not both: a run is in the group of the app that it is like", dcos.ErrInvalid)
	case in.Like != "":
		if like, err = likeness(v, in.Like); err == nil {
			id = like.ID
		}
	default:
		id, err = dcos.ParseAppID(path.Join("/", in.Group, "run"))
	}
	if err != nil {
		return work, nil, err
	}
	how := api.Reading(v, strict)
	if work, err = how.ParseWork(id, like, []byte(cmp.Or(string(in.Run), "{}"))); err != nil {
		return work, nil, err
	}
	switch {
	case in.Input && work.Task.Priority < dcos.PriorityNormal:
		return work, nil, fmt.Errorf("%w: input goes to one task, and one of priority %s may have to start again: leave the priority out", dcos.ErrInvalid, work.Task.Priority)
	case in.Input && work.Task.Spot:
		return work, nil, fmt.Errorf("%w: input goes to one task, and one on a spot machine may have to start again: leave spot out", dcos.ErrInvalid)
	case in.Input && (in.Array != "" || work.Array != nil || work.Retry):
		return work, nil, fmt.Errorf("%w: input goes to one task, so it cannot be used with an array or with retries", dcos.ErrInvalid)
	case in.Input:
		work.Session = dcos.SessionInput
	case in.Attached:
		work.Session = dcos.SessionOutput
	}
	return work, how.Warnings, nil
}

// likeness returns the task of the app or job of a name. An app's image is the very one that
// its tasks run, even if its tag has moved.
func likeness(v state.View, name string) (*dcos.App, error) {
	id := dcos.AppID("/" + strings.Trim(name, "/"))
	row, isApp := v.App(id)
	_, isService := v.Service(id)
	switch {
	case isService || isApp && (row.App.Pod != nil || row.App.Managed()):
		return nil, fmt.Errorf("%w: a run cannot be like %s, which is a pod, a service or a part of one: name an image, or use `dcos task exec`", dcos.ErrInvalid, id)
	case isApp:
		like := *row.App
		if digest := dcos.PinnedDigest(row.Pins, row.App, 0); digest != "" && !strings.Contains(like.Container.Image, "@") {
			c := *like.Container
			c.Image, c.ForcePull, like.Container = c.Image+"@"+digest, false, &c
		}
		return &like, nil
	}
	if j, err := findJob(v, name); err == nil {
		return &j.Work.Task, nil
	}
	return nil, fmt.Errorf("app or job %.200q: %w", id, dcos.ErrNotFound)
}

// tryRun answers a dry run with what would start, and whether it has room.
func (s *server) tryRun(w http.ResponseWriter, r *http.Request, v state.View, cmd state.StartRun, work *dcos.Work) error {
	if err := s.State.Admit(r, v, cmd); err != nil {
		return err
	}
	after, res, _ := v.Try(max(s.State.Time(), v.Time()), cmd)
	if err := res.Err(); err != nil {
		return err
	}
	run, err := findRun(after, cmd.ID)
	if err != nil {
		return err
	}
	what, need := "a run", work.Task.Need
	if cmd.Job != "" {
		what += " of job " + string(cmd.Job)
	}
	would := []string{fmt.Sprintf("start %s with %s of %s CPUs and %s MiB: %s", what, english.Count(int(run.Elements()), "task"), need.CPUs, need.Mem, run.Command)}
	if run.Gang != nil {
		would = append(would, "start them together, or none")
	}
	if c := work.Task.Container; c != nil && c.Image != "" {
		would = append(would, "use the image "+c.Image)
	}
	for _, id := range work.Task.UsedSecrets() {
		would = append(would, "give it the secret "+string(id))
	}
	if why, err := scheduler.Explain(after, run.App, s.State.Time()); err == nil {
		for _, h := range why.Holds {
			if h.Cause != scheduler.CauseSoon && (h.Placement != nil || h.Cause == scheduler.CauseNoNodes || run.Gang != nil || h.Cause == scheduler.CauseQueue) {
				would = append(would, "keep it in the queue: "+h.Words)
			}
		}
	}
	return endpoint.DryRun(w, would...)
}
