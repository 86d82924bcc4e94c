package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// metronomePath is where clients of DC/OS expect Metronome's API.
const metronomePath = "/service/metronome"

// jobSegment returns a job's id as a part of a URL. The id may be given as a path, like
// /shop/nightly.
func jobSegment(id string) string {
	return url.PathEscape(strings.ReplaceAll(strings.Trim(id, "/"), "/", "."))
}

func jobPath(id string) string { return metronomePath + "/v1/jobs/" + jobSegment(id) }

func runPath(id string) string { return "/dcos/v1/runs/" + url.PathEscape(id) }

// Jobs lists the definitions of all jobs. embed names what to add to each: activeRuns,
// historySummary or history.
func (c *Client) Jobs(ctx context.Context, embed ...string) ([]Job, error) {
	var out []Job
	return out, c.do(ctx, call{method: http.MethodGet, path: metronomePath + "/v1/jobs", query: url.Values{"embed": embed}}, &out)
}

// Job returns a job's definition; see Jobs for embed. Here and in all other methods, a job
// is named as shop.nightly or as /shop/nightly.
func (c *Client) Job(ctx context.Context, id string, embed ...string) (Job, error) {
	var out Job
	return out, c.do(ctx, call{method: http.MethodGet, path: jobPath(id), query: url.Values{"embed": embed}}, &out)
}

// CreateJob creates a job, with its schedule, from a definition in Metronome's JSON.
func (c *Client) CreateJob(ctx context.Context, doc []byte) (Job, error) {
	var out Job
	return out, c.do(ctx, call{method: http.MethodPost, path: metronomePath + "/v1/jobs", body: doc}, &out)
}

// UpdateJob replaces a job's definition, except its schedule. Runs under way keep theirs.
func (c *Client) UpdateJob(ctx context.Context, id string, doc []byte) (Job, error) {
	var out Job
	return out, c.do(ctx, call{method: http.MethodPut, path: jobPath(id), body: doc}, &out)
}

// ReplaceJob is UpdateJob that replaces the schedule too.
func (c *Client) ReplaceJob(ctx context.Context, id string, doc []byte) (Job, error) {
	var out Job
	return out, c.do(ctx, call{method: http.MethodPut, path: metronomePath + "/v0/scheduled-jobs/" + jobSegment(id), body: doc}, &out)
}

// RemoveJob deletes a job and its history. If runs are under way it returns
// dcos.ErrConflict, unless stopRuns is set.
func (c *Client) RemoveJob(ctx context.Context, id string, stopRuns bool) error {
	k := call{method: http.MethodDelete, path: jobPath(id)}
	if stopRuns {
		k.query = url.Values{"stopCurrentJobRuns": {"true"}}
	}
	return c.do(ctx, k, nil)
}

// Schedules lists the schedules of a job.
func (c *Client) Schedules(ctx context.Context, job string) ([]Schedule, error) {
	var out []Schedule
	return out, c.do(ctx, call{method: http.MethodGet, path: jobPath(job) + "/schedules"}, &out)
}

// AddSchedule gives a job a schedule, from its JSON.
func (c *Client) AddSchedule(ctx context.Context, job string, doc []byte) (Schedule, error) {
	var out Schedule
	return out, c.do(ctx, call{method: http.MethodPost, path: jobPath(job) + "/schedules", body: doc}, &out)
}

// UpdateSchedule replaces a schedule of a job.
func (c *Client) UpdateSchedule(ctx context.Context, job, id string, doc []byte) (Schedule, error) {
	var out Schedule
	return out, c.do(ctx, call{method: http.MethodPut, path: jobPath(job) + "/schedules/" + url.PathEscape(id), body: doc}, &out)
}

// RemoveSchedule deletes a schedule of a job.
func (c *Client) RemoveSchedule(ctx context.Context, job, id string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: jobPath(job) + "/schedules/" + url.PathEscape(id)}, nil)
}

// JobRuns lists the runs of a job that are under way, in Metronome's form.
func (c *Client) JobRuns(ctx context.Context, job string) ([]JobRun, error) {
	var out []JobRun
	return out, c.do(ctx, call{method: http.MethodGet, path: jobPath(job) + "/runs"}, &out)
}

// JobQueue lists the runs of jobs that wait for a node.
func (c *Client) JobQueue(ctx context.Context) ([]QueuedJob, error) {
	var out []QueuedJob
	return out, c.do(ctx, call{method: http.MethodGet, path: metronomePath + "/v1/queue"}, &out)
}

// JobStatuses lists how the jobs fare.
func (c *Client) JobStatuses(ctx context.Context, q Query) (List[JobStatus], error) {
	return list[JobStatus](ctx, c, "jobs", q)
}

// JobStatus tells how a job fares.
func (c *Client) JobStatus(ctx context.Context, id string) (JobStatus, error) {
	var out JobStatus
	return out, c.get(ctx, "jobs/"+jobSegment(id), nil, &out)
}

// Runs lists the runs under way and the ended ones that are still kept, newest first.
// q.Object, if set, names the job whose runs are wanted.
func (c *Client) Runs(ctx context.Context, q Query) (List[Run], error) {
	return list[Run](ctx, c, "runs", q)
}

// Run returns a run.
func (c *Client) Run(ctx context.Context, id string) (Run, error) {
	var out Run
	return out, c.do(ctx, call{method: http.MethodGet, path: runPath(id)}, &out)
}

// StartRun starts a run. It waits in the queue until a node has room for it.
func (c *Client) StartRun(ctx context.Context, in RunRequest) (Run, error) {
	var out Run
	return out, c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/runs", body: in}, &out)
}

// StopRun stops the tasks of a run, which then fails. It does not wait for them.
func (c *Client) StopRun(ctx context.Context, id string) (Run, error) {
	var out Run
	return out, c.do(ctx, call{method: http.MethodPost, path: runPath(id) + "/stop"}, &out)
}

// SuspendRun takes a run out of the queue and stops its tasks, which start again after ResumeRun.
// Unless restart is set, that is refused if tasks run that were promised to start at most once.
func (c *Client) SuspendRun(ctx context.Context, id string, restart bool) (Run, error) {
	var out Run
	return out, c.do(ctx, call{method: http.MethodPost, path: runPath(id) + "/suspend", query: url.Values{"restart": {strconv.FormatBool(restart)}}}, &out)
}

// ResumeRun puts a suspended run back at its place in the queue.
func (c *Client) ResumeRun(ctx context.Context, id string) (Run, error) {
	var out Run
	return out, c.do(ctx, call{method: http.MethodPost, path: runPath(id) + "/resume"}, &out)
}

// RunQueue lists the runs with tasks that wait for a node, and suspended ones, oldest first. q.Object, if set, names a job.
func (c *Client) RunQueue(ctx context.Context, q Query) (List[WaitingRun], error) {
	return list[WaitingRun](ctx, c, "queue", q)
}

// RenewRun starts the lease of a run anew; see RunRequest.
func (c *Client) RenewRun(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodPost, path: runPath(id) + "/renew"}, nil)
}

// WatchRun returns a run as it is, and again after changes, until it has ended. It
// reconnects like Stream.
func (c *Client) WatchRun(ctx context.Context, id string) iter.Seq2[Run, error] {
	return func(yield func(Run, error) bool) {
		for run, err := range decoded[Run](c.follow(ctx, call{method: http.MethodGet, path: runPath(id) + "/watch"}, "")) {
			if !yield(run, err) || run.Ended() {
				return
			}
		}
	}
}
