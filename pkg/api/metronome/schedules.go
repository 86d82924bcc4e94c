package metronome

import (
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/state"
)

// schedules returns a job's schedule, if it has one, with its next time.
func (s *server) schedules(j *dcos.Job) []client.Schedule {
	out := []client.Schedule{}
	for _, plan := range j.Schedules {
		row := app.RenderSchedule(plan)
		for _, next := range job.NextTimes(j, s.State.Time(), 1) {
			row.NextRunAt = stamp(next)
		}
		out = append(out, row)
	}
	return out
}

// wouldRun tells a dry run the next times of a job's schedule.
func (s *server) wouldRun(j *dcos.Job) (would []string) {
	const shown = 3
	for _, next := range job.NextTimes(j, s.State.Time(), shown) {
		would = append(would, "run it at "+next.String())
	}
	return would
}

// hasSchedule returns an error unless a job has the schedule that a request's path names.
func hasSchedule(j *dcos.Job, r *http.Request) error {
	if id := r.PathValue("schedule"); len(j.Schedules) == 0 || j.Schedules[0].ID != id {
		return notFound(fault{ID: fmt.Sprintf("%.200s", id), Message: "Schedule not found"})
	}
	return nil
}

func (s *server) listSchedules(w http.ResponseWriter, r *http.Request) error {
	_, j, err := s.read(w, r)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, s.schedules(j))
	}
	return err
}

func (s *server) getSchedule(w http.ResponseWriter, r *http.Request) error {
	_, j, err := s.read(w, r)
	if err == nil {
		err = hasSchedule(j, r)
	}
	if err == nil {
		api.WriteJSON(w, http.StatusOK, s.schedules(j)[0])
	}
	return err
}

func (s *server) createSchedule(w http.ResponseWriter, r *http.Request) error {
	return s.putSchedule(w, r, http.StatusCreated, func(j *dcos.Job, _ *http.Request) error {
		if len(j.Schedules) > 0 {
			return fmt.Errorf("%w: job %s has the schedule %s already, and a job has at most one: change or remove that", dcos.ErrConflict, j.ID, j.Schedules[0].ID)
		}
		return nil
	})
}

func (s *server) updateSchedule(w http.ResponseWriter, r *http.Request) error {
	return s.putSchedule(w, r, http.StatusOK, hasSchedule)
}

func (s *server) putSchedule(w http.ResponseWriter, r *http.Request, status int, check func(*dcos.Job, *http.Request) error) error {
	var plan dcos.Schedule
	err := s.parse(w, r, func(how *app.Reading, doc []byte) (err error) {
		plan, err = how.ParseSchedule(r.PathValue("schedule"), doc)
		return err
	})
	if err != nil {
		return err
	}
	j, err := s.setSchedules(w, r, []dcos.Schedule{plan}, check)
	if j != nil {
		api.WriteJSON(w, status, s.schedules(j)[0])
	}
	return err
}

func (s *server) deleteSchedule(w http.ResponseWriter, r *http.Request) error {
	j, err := s.setSchedules(w, r, nil, hasSchedule)
	if j != nil {
		w.WriteHeader(http.StatusOK)
	}
	return err
}

// setSchedules gives a job that passes check other schedules, and returns it. It returns nil
// if it has answered a dry run.
func (s *server) setSchedules(w http.ResponseWriter, r *http.Request, plans []dcos.Schedule, check func(*dcos.Job, *http.Request) error) (*dcos.Job, error) {
	var old *dcos.Job
	_, err := s.State.Checked(r, func(v state.View) (err error) {
		if old, err = jobIn(v, r); err != nil {
			return err
		}
		return check(old, r)
	})
	if err != nil {
		return nil, err
	}
	cmd := state.PutJob{Job: *old, Mode: state.PutUpdate, IfVersion: old.Version}
	cmd.Job.Schedules = plans
	if changed, err := s.State.Change(w, r, cmd, s.wouldPut(old, &cmd.Job)...); !changed {
		return nil, err
	}
	return &cmd.Job, nil
}
