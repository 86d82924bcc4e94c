package metronome

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// stopPatience is how long the answer to a stop waits for the end of the run.
const stopPatience = 5 * time.Second

var runStatus = map[dcos.RunState]string{dcos.RunQueued: "STARTING", dcos.RunActive: "ACTIVE", dcos.RunSucceeded: "SUCCESS", dcos.RunFailed: "FAILED"}

var taskStatus = map[dcos.TaskState]string{
	dcos.TaskPlaced: "TASK_CREATED", dcos.TaskStaging: "TASK_STAGING", dcos.TaskStarting: "TASK_STARTING", dcos.TaskRunning: "TASK_RUNNING",
	dcos.TaskFinished: "TASK_FINISHED", dcos.TaskKilled: "TASK_KILLED",
}

// renderRun leaves out tasks without a node: in Metronome they do not exist yet.
func renderRun(v state.View, r *dcos.Run) client.JobRun {
	out := client.JobRun{
		ID: string(r.ID), JobID: string(r.Job), Status: runStatus[r.State()], CreatedAt: stamp(r.CreatedAt), CompletedAt: stampOrNull(r.EndedAt),
		Tasks: []client.JobRunTask{},
	}
	for k := range v.RunTasks(r) {
		if k.Node != "" {
			out.Tasks = append(out.Tasks, client.JobRunTask{
				ID: string(k.ID), StartedAt: stamp(cmp.Or(k.StartedAt, k.PlacedAt, k.CreatedAt)), CompletedAt: stampOrNull(k.EndedAt),
				Status: cmp.Or(taskStatus[k.State], "TASK_FAILED"),
			})
		}
	}
	return out
}

func activeRuns(v state.View, id dcos.JobID) []client.JobRun {
	out := []client.JobRun{}
	for r := range v.ActiveRunsOf(id) {
		out = append(out, renderRun(v, r))
	}
	return out
}

func summaryOf(v state.View, id dcos.JobID) client.JobSummary {
	s := v.JobStatus(id)
	return client.JobSummary{
		SuccessCount: int64(s.Successes), FailureCount: int64(s.Failures), LastSuccessAt: stampOrNull(s.LastSuccessAt), LastFailureAt: stampOrNull(s.LastFailureAt),
	}
}

func historyOf(v state.View, id dcos.JobID) *client.JobHistory {
	out := &client.JobHistory{JobSummary: summaryOf(v, id), Successful: []client.FinishedRun{}, Failed: []client.FinishedRun{}}
	for r := range v.EndedRunsOf(id) {
		row := client.FinishedRun{ID: string(r.ID), CreatedAt: stamp(r.CreatedAt), FinishedAt: stamp(r.EndedAt), Tasks: []string{}}
		for i := range r.Tasks {
			if k := &r.Tasks[i]; k.Node != "" {
				row.Tasks = append(row.Tasks, string(k.ID))
			}
		}
		if r.State() == dcos.RunSucceeded {
			out.Successful = append(out.Successful, row)
		} else {
			out.Failed = append(out.Failed, row)
		}
	}
	return out
}

// runIn returns the run that a request's path names. Ended ones appear only in the history.
func runIn(v state.View, r *http.Request) (*dcos.Run, error) {
	id, err := dcos.ParseJobID(r.PathValue("job"))
	if err != nil {
		return nil, badRequest(r, "%v", err)
	}
	run, ok := v.Run(dcos.RunID(r.PathValue("run")))
	if !ok || run.Job != id || run.Ended() {
		return nil, notFound(fault{JobSpec: string(id), ID: fmt.Sprintf("%.200s", r.PathValue("run")), Message: "Job Run not found"})
	}
	return run, nil
}

func (s *server) listRuns(w http.ResponseWriter, r *http.Request) error {
	v, j, err := s.read(w, r)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, activeRuns(v, j.ID))
	}
	return err
}

func (s *server) getRun(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	run, err := runIn(v, r)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, renderRun(v, run))
	}
	return err
}

func (s *server) startRun(w http.ResponseWriter, r *http.Request) error {
	v, j, err := s.toChange(r)
	if err != nil {
		return err
	}
	api.WarnOfWork(w, r, v, &j.Work)
	id := s.State.NewRunID()
	if changed, err := s.State.Change(w, r, state.StartRun{ID: id, Job: j.ID}, "start a run of job "+string(j.ID)); !changed {
		return err
	}
	created := s.State.Time()
	if run, ok := s.State.Feed.View().Run(id); ok {
		created = run.CreatedAt
	}
	api.WriteJSON(w, http.StatusCreated, client.JobRun{ID: string(id), JobID: string(j.ID), Status: "INITIAL", CreatedAt: stamp(created), Tasks: []client.JobRunTask{}})
	return nil
}

func (s *server) stopRun(w http.ResponseWriter, r *http.Request) error {
	var run *dcos.Run
	v, err := s.State.Checked(r, func(v state.View) (err error) {
		run, err = runIn(v, r)
		return err
	})
	if err != nil {
		return err
	}
	if changed, err := s.State.Change(w, r, state.StopRun{ID: run.ID}, fmt.Sprintf("stop run %s of job %s", run.ID, run.Job)); !changed {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), stopPatience)
	defer cancel()
	// The run stops whatever happens here, so the answer is the last that was seen of it.
	_ = s.State.FollowRun(ctx, run.ID, 0, func(later state.View, now *dcos.Run) bool {
		v, run = later, now
		return true
	})
	api.WriteJSON(w, http.StatusOK, renderRun(v, run))
	return nil
}

func (s *server) queue(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	out := []client.QueuedJob{}
	for run := range v.ActiveRuns() { // by job
		if run.Job == "" || run.State() != dcos.RunQueued {
			continue
		}
		if len(out) == 0 || out[len(out)-1].JobID != string(run.Job) {
			out = append(out, client.QueuedJob{JobID: string(run.Job)})
		}
		last := &out[len(out)-1]
		last.Runs = append(last.Runs, client.QueuedRun{RunID: string(run.ID)})
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}
