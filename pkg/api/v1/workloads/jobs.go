package workloads

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/state"
)

// nextTimes is how many times of its schedule a job's row has.
const nextTimes = 3

func (s *server) addJobs(rt *endpoint.Router) {
	rt.Get("jobs", "/apps", s.jobs, endpoint.Lists[client.JobStatus]("List the jobs with their next runs and last results"))
	rt.Get("jobs/{job...}", "/apps", s.job, endpoint.Views[client.JobStatus]("Show the state of a job"))
	rt.Get("runs", "/apps", s.runs, endpoint.Lists[client.Run]("List the runs, newest first", endpoint.TextParam("object", "Only the runs of this job.")))
	rt.Get("queue", "/apps", s.queue, endpoint.Lists[client.WaitingRun]("List the runs with tasks that wait for a node, oldest first, with their expected starts",
		endpoint.TextParam("object", "Only the runs of this job.")))
	rt.Post("runs", "/apps", s.startRun, endpoint.Creates[client.RunRequest, client.Run]("Start a run of a job, or of a command"))
	rt.Get("runs/{id}", "/apps", s.run, endpoint.Views[client.Run]("Show a run"))
	rt.Get("runs/{id}/watch", "/apps", s.watchRun, api.Doc{
		Summary: "Follow a run until it has ended", Details: "Each event holds the whole run.",
		Answers: []api.Answer{{Status: http.StatusOK, Media: "text/event-stream", Body: (*client.Run)(nil), Many: true}},
	}).Waits()
	rt.Post("runs/{id}/stop", "/apps", s.stopRun, endpoint.Shows[client.Run]("Stop the tasks of a run, which then fails"))
	rt.Post("runs/{id}/suspend", "/apps", s.suspendRun, endpoint.Shows[client.Run]("Take a run out of the queue, and stop its tasks until it is resumed",
		endpoint.FlagParam("restart", "Also stop tasks that were promised to start at most once.")))
	rt.Post("runs/{id}/resume", "/apps", s.resumeRun, endpoint.Shows[client.Run]("Put a suspended run back into the queue"))
	rt.Post("runs/{id}/renew", "/apps", s.renewRun, endpoint.Does("Renew the lease of a run", nil))
}

// JobRow shows the state of a job.
func JobRow(v state.View, j *dcos.Job, now dcos.Time) client.JobStatus {
	status := v.JobStatus(j.ID)
	out := client.JobStatus{
		ID: string(j.ID), Path: string(j.ID.Path()), Description: j.Description, State: "unscheduled", Version: j.Version.String(),
		Need: present.Resources(j.Work.Task.Need), Schedules: []client.Schedule{}, Next: []string{},
		Successes: int64(status.Successes), Failures: int64(status.Failures),
	}
	if s := v.JobSize(j); s.Mode != dcos.RightsizeOff && s.Allocated != s.Asked {
		out.Reserved = &client.Size{CPUs: s.Allocated.CPUs.Float(), Mem: s.Allocated.Mem.Float()}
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
		if out.Active++; !r.Queued() {
			out.State, out.Why = present.StatusRunning, ""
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
		func(j *dcos.Job) client.JobStatus { return JobRow(v, j, now) }, jobColumns)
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
		api.WriteJSON(w, http.StatusOK, JobRow(v, j, s.State.Time()))
	}
	return err
}

// WhyJobOrRun explains the job or run of a name that no app or service has. It also returns
// the task whose log may tell more.
func WhyJobOrRun(v state.View, name string, now dcos.Time) (why client.Why, failed *dcos.Task, ok bool) {
	name = strings.Trim(name, "/")
	if r, ok := v.Run(dcos.RunID(name[strings.LastIndex(name, "/")+1:])); ok {
		why, failed = whyRun(v, r, now)
		why.Size = size.WhyRun(v, r)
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
		if r = active; r.Queued() {
			break
		}
	}
	if r != nil {
		why, failed = whyRun(v, r, now)
		why.Summary = fmt.Sprintf("run %s: %s", r.ID, why.Summary)
	}
	why.App, why.Kind, why.Details = string(j.ID), "job", append(why.Details, job.Why(v, j, now)...)
	why.Size = size.WhyJob(v, j)
	return why, failed, true
}

// JobMetrics adds the metrics of jobs and runs.
func JobMetrics(x *endpoint.Exposition, v state.View) {
	for j := range v.Jobs() {
		s, who := v.JobStatus(j.ID), endpoint.Labels("job_id", string(j.ID)) // Prometheus sets the label job itself
		const runs, help = "dcos_job_runs_total", "Runs of the job that have ended, by result."
		x.Count(runs, help, float64(s.Successes), endpoint.Labels("job_id", string(j.ID), "result", "succeeded"))
		x.Count(runs, help, float64(s.Failures), endpoint.Labels("job_id", string(j.ID), "result", "failed"))
		x.Count("dcos_job_skipped_total", "Times of the job's schedule that started no run.", float64(s.Skipped+s.Missed), who)
		x.Flag("dcos_job_failing", "Whether the job's last run has failed.", s.LastRun != "" && s.Success == 0, who)
		x.Add("dcos_job_last_success_timestamp_seconds", "When a run of the job last succeeded; 0 if none has.", float64(s.LastSuccessAt)/1000, who)
		if advice := v.JobSize(j); advice.Runs > 0 {
			x.Add("dcos_job_advised_cpus", "CPU cores that one task of the job should reserve.", advice.Guess.CPUs.Float(), who)
			x.Add("dcos_job_advised_memory_bytes", "Memory that one task of the job should reserve.", present.UseTotal(advice.Guess.Set()).Mem, who)
		}
	}
	var waiting, running, suspended, longest float64
	for r := range v.ActiveRuns() {
		switch {
		case r.Suspended:
			suspended++
		case r.Queued():
			waiting, longest = waiting+1, max(longest, v.Time().Sub(cmp.Or(r.PausedAt, r.CreatedAt)).Seconds())
		default:
			running++
		}
	}
	const help = "Runs under way, by state."
	x.Add("dcos_runs", help, waiting, endpoint.Labels("state", "waiting"))
	x.Add("dcos_runs", help, running, endpoint.Labels("state", present.StatusRunning))
	x.Add("dcos_runs", help, suspended, endpoint.Labels("state", "suspended"))
	x.Add("dcos_runs_longest_wait_seconds", "For how long the oldest run that waits has had no node.", longest, "")
}
