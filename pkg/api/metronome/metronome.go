// Package metronome serves Metronome's HTTP API, versions 0 and 1: jobs, their schedules,
// their runs and the queue.
//
// It keeps the documents, statuses and errors on which clients of Metronome depend. It
// makes no decisions: package app parses definitions, the state checks changes, and the
// scheduler starts the runs. Runs without a job do not appear here.
package metronome

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config holds what the API needs.
type Config struct {
	State api.State
	// Leader returns the leading master, 0 if there is none.
	Leader func() dcos.MasterID
	Log    *slog.Logger
}

const (
	prefix = "/service/metronome"
	// The versions of Metronome whose API this is, and of the Marathon within it.
	version, libVersion = "0.6.68", "1.11.24"
)

type server struct{ Config }

// Routes returns the API below /service/metronome. A job runs what an app could, so the
// permissions are those of apps.
func Routes(c Config) api.Dialect {
	s := &server{c}
	d := api.Dialect{Name: "metronome", WriteError: writeError}
	add := func(method, pattern string, h api.Handler) {
		r := api.Route{
			Method: method, Pattern: prefix + pattern, Access: api.Permitted, Need: auth.Permission{Path: "/apps", Action: auth.ActionRead}, Below: true,
			Handler: api.Handle(s.Log, writeError, h),
		}
		if method != http.MethodGet {
			r.Need.Action, r.AnsweredBy, r.DryRun = auth.ActionWrite, api.LeaderOnly, true
		}
		d.Routes = append(d.Routes, r)
	}
	add(http.MethodGet, "/ping", ping)
	add(http.MethodGet, "/info", info)
	add(http.MethodGet, "/leader", s.leader)
	add(http.MethodGet, "/v1/metrics", s.metrics)
	add(http.MethodGet, "/v1/queue", s.queue)
	add(http.MethodGet, "/v1/jobs", s.listJobs)
	add(http.MethodPost, "/v1/jobs", s.createJob)
	add(http.MethodGet, "/v1/jobs/{job}", s.getJob)
	add(http.MethodPut, "/v1/jobs/{job}", s.updateJob)
	add(http.MethodDelete, "/v1/jobs/{job}", s.deleteJob)
	add(http.MethodGet, "/v1/jobs/{job}/schedules", s.listSchedules)
	add(http.MethodPost, "/v1/jobs/{job}/schedules", s.createSchedule)
	add(http.MethodGet, "/v1/jobs/{job}/schedules/{schedule}", s.getSchedule)
	add(http.MethodPut, "/v1/jobs/{job}/schedules/{schedule}", s.updateSchedule)
	add(http.MethodDelete, "/v1/jobs/{job}/schedules/{schedule}", s.deleteSchedule)
	add(http.MethodGet, "/v1/jobs/{job}/runs", s.listRuns)
	add(http.MethodPost, "/v1/jobs/{job}/runs", s.startRun)
	add(http.MethodGet, "/v1/jobs/{job}/runs/{run}", s.getRun)
	add(http.MethodPost, "/v1/jobs/{job}/runs/{run}/actions/stop", s.stopRun)
	add(http.MethodPost, "/v0/scheduled-jobs", s.createJob)
	add(http.MethodPut, "/v0/scheduled-jobs/{job}", s.replaceJob)
	add(http.MethodGet, "/{unknown...}", func(_ http.ResponseWriter, r *http.Request) error {
		return fmt.Errorf("%w: %.200s", api.ErrNoRoute, r.URL.Path)
	})
	return d
}

func ping(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write([]byte("pong")) // the client may be gone
	return nil
}

func info(w http.ResponseWriter, _ *http.Request) error {
	api.WriteJSON(w, http.StatusOK, map[string]any{
		"version": version, "libVersion": libVersion, "config": map[string]any{"maxHistoryCount": state.MaxEndedRuns},
	})
	return nil
}

func (s *server) leader(w http.ResponseWriter, _ *http.Request) error {
	m, ok := s.State.Feed.View().Master(s.Leader())
	if !ok {
		return &refusal{status: http.StatusNotFound, kind: dcos.ErrNotFound, body: fault{Message: "There is no leader"}}
	}
	api.WriteJSON(w, http.StatusOK, map[string]string{"leader": m.API})
	return nil
}

// metrics answers in the format of Dropwizard, as Metronome did.
func (s *server) metrics(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	var jobs, succeeded, failed uint64
	runs := map[dcos.RunState]uint64{}
	for j := range v.Jobs() {
		status := v.JobStatus(j.ID)
		jobs, succeeded, failed = jobs+1, succeeded+status.Successes, failed+status.Failures
		for run := range v.ActiveRunsOf(j.ID) {
			runs[run.State()]++
		}
	}
	type values = map[string]map[string]uint64
	api.WriteJSON(w, http.StatusOK, map[string]any{
		"version": "4.0.0",
		"gauges": values{
			"metronome.jobs.gauge":        {"value": jobs},
			"metronome.runs.queued.gauge": {"value": runs[dcos.RunQueued]},
			"metronome.runs.active.gauge": {"value": runs[dcos.RunActive]},
		},
		"counters":   values{"metronome.runs.succeeded.counter": {"count": succeeded}, "metronome.runs.failed.counter": {"count": failed}},
		"histograms": values{}, "meters": values{}, "timers": values{},
	})
	return nil
}

// fault is the body of an error.
type fault struct {
	JobSpec     string               `json:"jobSpec,omitempty"`
	ID          string               `json:"id,omitempty"`
	Message     string               `json:"message"`
	Details     []client.FieldErrors `json:"details,omitempty"`
	RequestPath string               `json:"requestPath,omitempty"`
}

// refusal is an error with Metronome's status and body. It wraps the kind of error that the
// rest of dcos uses.
type refusal struct {
	status int
	kind   error
	body   fault
}

func (e *refusal) Error() string { return e.body.Message }
func (e *refusal) Unwrap() error { return e.kind }

func notFound(body fault) error { return &refusal{http.StatusNotFound, dcos.ErrNotFound, body} }

func badRequest(r *http.Request, format string, args ...any) error {
	return &refusal{http.StatusBadRequest, dcos.ErrInvalid, fault{Message: fmt.Sprintf(format, args...), RequestPath: r.URL.Path}}
}

func writeError(w http.ResponseWriter, r *http.Request, err error) {
	status, code, hint := api.StatusOf(err)
	body := fault{Message: err.Error()}
	var (
		own    *refusal
		fields *dcos.InvalidFields
		syntax *app.SyntaxError
	)
	switch {
	case errors.As(err, &own):
		status, body = own.status, own.body
	case errors.As(err, &fields):
		body = fault{Message: "Object is not valid", Details: api.Fields(fields)}
	case errors.As(err, &syntax):
		status, body.RequestPath = http.StatusBadRequest, r.URL.Path
	case errors.Is(err, api.ErrNoRoute):
		body.RequestPath = r.URL.Path
	case status == http.StatusInternalServerError:
		body.Message = "internal error: " + hint
	}
	api.Headers(w, status)
	w.Header().Set("X-Dcos-Error", code) // the body has no field for it
	api.WriteJSON(w, status, body)
}

// stamp returns a time as Metronome writes it.
func stamp(t dcos.Time) string { return strings.TrimSuffix(t.String(), "Z") + "+0000" }

// stampOrNull returns nil for a time that is not set.
func stampOrNull(t dcos.Time) *string {
	if t == 0 {
		return nil
	}
	s := stamp(t)
	return &s
}
