package metronome

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// jobIn returns the job that a request's path names.
func jobIn(v state.View, r *http.Request) (*dcos.Job, error) {
	id, err := dcos.ParseJobID(r.PathValue("job"))
	if err != nil {
		return nil, badRequest(r, "%v", err)
	}
	j, ok := v.Job(id)
	if !ok {
		return nil, notFound(fault{ID: string(id), Message: "Job not found"})
	}
	return j, nil
}

// read returns the job of a request that changes nothing.
func (s *server) read(w http.ResponseWriter, r *http.Request) (state.View, *dcos.Job, error) {
	v, err := s.State.View(w, r)
	if err != nil {
		return v, nil, err
	}
	j, err := jobIn(v, r)
	return v, j, err
}

// toChange returns the job of a write.
func (s *server) toChange(r *http.Request) (v state.View, j *dcos.Job, err error) {
	v, err = s.State.Checked(r, func(v state.View) (err error) {
		j, err = jobIn(v, r)
		return err
	})
	return v, j, err
}

var embeddable = []string{"activeRuns", "schedules", "history", "historySummary"}

// embeds returns what a request wants added to jobs.
func embeds(r *http.Request) (map[string]bool, error) {
	out := map[string]bool{}
	for _, list := range r.URL.Query()["embed"] {
		for name := range strings.FieldsFuncSeq(list, func(c rune) bool { return c == ',' }) {
			if !slices.Contains(embeddable, name) {
				return nil, badRequest(r, "embed %.40q, expected %s", name, strings.Join(embeddable, " or "))
			}
			out[name] = true
		}
	}
	return out, nil
}

func (s *server) render(v state.View, j *dcos.Job, embed map[string]bool) client.Job {
	out := app.RenderJob(j)
	out.Schedules = s.schedules(j)
	if embed["activeRuns"] {
		runs := activeRuns(v, j.ID)
		out.ActiveRuns = &runs
	}
	if embed["historySummary"] {
		summary := summaryOf(v, j.ID)
		out.HistorySummary = &summary
	}
	if embed["history"] {
		out.History = historyOf(v, j.ID)
	}
	return out
}

func (s *server) listJobs(w http.ResponseWriter, r *http.Request) error {
	embed, err := embeds(r)
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	out := []client.Job{}
	for j := range v.Jobs() {
		row := s.render(v, j, embed)
		if row.ActiveRuns != nil && len(*row.ActiveRuns) == 0 {
			row.ActiveRuns = nil // the command line of DC/OS takes an empty list for a running job
		}
		out = append(out, row)
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (s *server) getJob(w http.ResponseWriter, r *http.Request) error {
	embed, err := embeds(r)
	if err != nil {
		return err
	}
	v, j, err := s.read(w, r)
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, s.render(v, j, embed))
	return nil
}

// parse calls read with a request's body, and passes its warnings on.
func (s *server) parse(w http.ResponseWriter, r *http.Request, read func(*app.Reading, []byte) error) error {
	strict, err := api.Strict(r)
	if err != nil {
		return err
	}
	doc, err := api.ReadBody(r)
	if err != nil {
		return err
	}
	how := api.Reading(s.State.Local(r), strict)
	how.Now = s.State.Time()
	if err := read(how, doc); err != nil {
		return err
	}
	api.Warn(w, how.Warnings...)
	return nil
}

func (s *server) createJob(w http.ResponseWriter, r *http.Request) error {
	return s.putJob(w, r, nil, state.PutJob{Mode: state.PutCreate})
}

// updateJob leaves the schedule as it is, replaceJob does not.
func (s *server) updateJob(w http.ResponseWriter, r *http.Request) error {
	return s.changeJob(w, r, state.PutJob{Mode: state.PutUpdate, KeepSchedules: true})
}

func (s *server) replaceJob(w http.ResponseWriter, r *http.Request) error {
	return s.changeJob(w, r, state.PutJob{Mode: state.PutUpdate})
}

func (s *server) changeJob(w http.ResponseWriter, r *http.Request, cmd state.PutJob) error {
	_, old, err := s.toChange(r)
	if err != nil {
		return err
	}
	return s.putJob(w, r, old, cmd)
}

// putJob completes a command with the job in a request's body. old is nil for a new job.
func (s *server) putJob(w http.ResponseWriter, r *http.Request, old *dcos.Job, cmd state.PutJob) error {
	id, status := dcos.JobID(""), http.StatusCreated
	if old != nil {
		id, status = old.ID, http.StatusOK
	}
	err := s.parse(w, r, func(how *app.Reading, doc []byte) (err error) {
		cmd.Job, err = how.ParseJob(id, doc)
		return err
	})
	if err != nil {
		return err
	}
	j := &cmd.Job
	if cmd.KeepSchedules {
		if len(j.Schedules) > 0 && !slices.Equal(j.Schedules, old.Schedules) {
			api.Warn(w, fmt.Sprintf("%s: /schedules has no effect: change them below /v1/jobs/%[1]s/schedules, or with the job at /v0/scheduled-jobs/%[1]s", id))
		}
		j.Schedules = old.Schedules
	}
	v := s.State.Local(r)
	api.WarnOfWork(w, r, v, &j.Work)
	changed, err := s.State.Change(w, r, cmd, s.wouldPut(old, j)...)
	if changed {
		api.WriteJSON(w, status, s.render(v, j, nil))
	}
	return err
}

func (s *server) wouldPut(old, j *dcos.Job) []string {
	switch {
	case old == nil:
		return append([]string{"create job " + string(j.ID)}, s.wouldRun(j)...)
	case state.SameJob(old, j):
		return []string{fmt.Sprintf("change nothing: job %s has this definition", j.ID)}
	}
	would := []string{fmt.Sprintf("change job %s; runs under way keep their definition", j.ID)}
	if len(old.Schedules) > len(j.Schedules) {
		would = append(would, "remove its schedule "+old.Schedules[0].ID)
	}
	return append(would, s.wouldRun(j)...)
}

func (s *server) deleteJob(w http.ResponseWriter, r *http.Request) error {
	stop, err := api.Flag(r.URL.Query(), "stopCurrentJobRuns", false)
	if err != nil {
		return badRequest(r, "%v", err)
	}
	v, j, err := s.toChange(r)
	if err != nil {
		return err
	}
	would := []string{fmt.Sprintf("remove job %s and its history (runs kept: %d)", j.ID, len(slices.Collect(v.EndedRunsOf(j.ID))))}
	if n := len(slices.Collect(v.ActiveRunsOf(j.ID))); n > 0 {
		would = append(would, fmt.Sprintf("stop its runs under way: %d", n))
	}
	changed, err := s.State.Change(w, r, state.DeleteJob{ID: j.ID, Stop: stop}, would...)
	if changed {
		api.WriteJSON(w, http.StatusOK, app.RenderJob(j))
	}
	return err
}
