package v1

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/state"
)

// nextTimes is how many times of its schedule a job's row has.
const nextTimes = 3

func (s *server) addJobs(rt *Router) {
	rt.Get("jobs", "/apps", s.jobs, lists[client.JobStatus]("List the jobs with their next runs and last results"))
	rt.Get("jobs/{job...}", "/apps", s.job, views[client.JobStatus]("Show the state of a job"))
	rt.Get("runs", "/apps", s.runs, lists[client.Run]("List the runs, newest first", textParam("object", "Only the runs of this job.")))
	rt.Post("runs", "/apps", s.startRun, creates[client.RunRequest, client.Run]("Start a run of a job, or of a command"))
	rt.Get("runs/{id}", "/apps", s.run, views[client.Run]("Show a run"))
	rt.Get("runs/{id}/watch", "/apps", s.watchRun, api.Doc{
		Summary: "Follow a run until it has ended", Details: "Each event holds the whole run.",
		Answers: []api.Answer{{Status: http.StatusOK, Media: "text/event-stream", Body: (*client.Run)(nil), Many: true}},
	}).Stream()
	rt.Post("runs/{id}/stop", "/apps", s.stopRun, shows[client.Run]("Stop the tasks of a run, which then fails"))
	rt.Post("runs/{id}/renew", "/apps", s.renewRun, does("Renew the lease of a run", nil))
}

func jobRow(v state.View, j *dcos.Job, now dcos.Time) client.JobStatus {
	status := v.JobStatus(j.ID)
	out := client.JobStatus{
		ID: string(j.ID), Path: string(j.ID.Path()), Description: j.Description, State: "unscheduled", Version: j.Version.String(),
		Need: resources(j.Work.Task.Need), Schedules: []client.Schedule{}, Next: []string{},
		Successes: int64(status.Successes), Failures: int64(status.Failures),
	}
	for _, plan := range j.Schedules {
		out.Schedules = append(out.Schedules, app.RenderSchedule(plan))
	}
	for _, at := range job.NextTimes(j, now, nextTimes) {
		out.State, out.Next = "scheduled", append(out.Next, at.String())
		out.Schedules[0].NextRunAt = out.Next[0]
	}
	for _, id := range j.Dependencies {
		out.Dependencies = append(out.Dependencies, string(id))
	}
	if r, ok := v.Run(status.LastRun); ok {
		last := runSummary(v, r)
		out.Last, out.Why = &last, last.Why
	}
	for r := range v.ActiveRunsOf(j.ID) {
		if out.Active++; r.State() == dcos.RunActive {
			out.State, out.Why = statusRunning, ""
		} else if out.Active == 1 {
			out.State, out.Why = "waiting", runSummary(v, r).Why
		}
	}
	return out
}

var jobColumns = map[string]api.Column[client.JobStatus]{
	"id":       {Text: func(j client.JobStatus) string { return j.ID }},
	"path":     {Text: func(j client.JobStatus) string { return j.Path }},
	"state":    {Text: func(j client.JobStatus) string { return j.State }},
	"active":   {Number: func(j client.JobStatus) float64 { return float64(j.Active) }},
	"failures": {Number: func(j client.JobStatus) float64 { return float64(j.Failures) }},
}

func (s *server) jobs(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	now := s.State.Time()
	page, err := api.Page(r.URL.Query(), v.Index(), slices.Collect(v.Jobs()), func(j *dcos.Job) string { return string(j.ID) },
		func(j *dcos.Job) client.JobStatus { return jobRow(v, j, now) }, jobColumns)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, page)
	}
	return err
}

func findJob(v state.View, name string) (*dcos.Job, error) {
	id, err := dcos.ParseJobID(name)
	if err != nil {
		return nil, err
	}
	j, ok := v.Job(id)
	if !ok {
		return nil, fmt.Errorf("job %s: %w", id, dcos.ErrNotFound)
	}
	return j, nil
}

func (s *server) job(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	j, err := findJob(v, r.PathValue("job"))
	if err == nil {
		api.WriteJSON(w, http.StatusOK, jobRow(v, j, s.State.Time()))
	}
	return err
}

// streamedJob returns a job's row for a stream.
func (st *stream) streamedJob(v state.View, j *dcos.Job) client.JobStatus {
	// The state records each time of a schedule, but the clock of this master may be behind.
	return jobRow(v, j, max(st.s.State.Time(), v.JobStatus(j.ID).Since))
}

// noteJob marks the row of the job that a change concerns.
func (st *stream) noteJob(ch state.Change) {
	if ch.Table != state.TableRuns {
		st.touch("jobs", ch.Key)
	} else if r, ok := ch.New.(*dcos.Run); ok && r != nil && r.Job != "" {
		st.touch("jobs", string(r.Job))
	}
}

// whyJobOrRun explains the job or run of a name that no app or service has. It also returns
// the task whose log may tell more.
func whyJobOrRun(v state.View, name string, now dcos.Time) (why client.Why, failed *dcos.Task, ok bool) {
	name = strings.Trim(name, "/")
	if r, ok := v.Run(dcos.RunID(name[strings.LastIndex(name, "/")+1:])); ok {
		why, failed = whyRun(v, r, now)
		return why, failed, true
	}
	_, isApp := v.App(dcos.AppID("/" + name))
	_, isService := v.Service(dcos.AppID("/" + name))
	j, err := findJob(v, name)
	if err != nil || isApp || isService {
		return why, nil, false
	}
	why = client.Why{Summary: "it has not run yet", Details: []string{}, Funnel: []client.WhyFilter{}, Suggest: []string{}}
	r, _ := v.Run(v.JobStatus(j.ID).LastRun)
	for active := range v.ActiveRunsOf(j.ID) {
		if r = active; r.State() == dcos.RunQueued {
			break
		}
	}
	if r != nil {
		why, failed = whyRun(v, r, now)
		why.Summary = fmt.Sprintf("run %s: %s", r.ID, why.Summary)
	}
	why.App, why.Kind, why.Details = string(j.ID), "job", append(why.Details, job.Why(v, j, now)...)
	return why, failed, true
}

func jobMetrics(x *exposition, v state.View) {
	for j := range v.Jobs() {
		s, who := v.JobStatus(j.ID), labels("job_id", string(j.ID)) // Prometheus sets the label job itself
		const runs, help = "dcos_job_runs_total", "Runs of the job that have ended, by result."
		x.count(runs, help, float64(s.Successes), labels("job_id", string(j.ID), "result", "succeeded"))
		x.count(runs, help, float64(s.Failures), labels("job_id", string(j.ID), "result", "failed"))
		x.count("dcos_job_skipped_total", "Times of the job's schedule that started no run.", float64(s.Skipped+s.Missed), who)
		x.flag("dcos_job_failing", "Whether the job's last run has failed.", s.LastRun != "" && s.Success == 0, who)
		x.add("dcos_job_last_success_timestamp_seconds", "When a run of the job last succeeded; 0 if none has.", float64(s.LastSuccessAt)/1000, who)
	}
	runs := map[dcos.RunState]float64{}
	for r := range v.ActiveRuns() {
		runs[r.State()]++
	}
	x.add("dcos_runs", "Runs under way, by state.", runs[dcos.RunQueued], labels("state", "waiting"))
	x.add("dcos_runs", "Runs under way, by state.", runs[dcos.RunActive], labels("state", statusRunning))
}
