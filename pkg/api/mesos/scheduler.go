package mesos

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	leader "github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// Schedulers is the leader's end of the scheduler API. *framework.Server implements it.
type Schedulers interface {
	Subscribe(ctx context.Context, who auth.Principal, call *schedulerpb.Call_Subscribe, relayed bool) (*leader.Stream, error)
	Call(ctx context.Context, who auth.Principal, stream leader.StreamID, call *schedulerpb.Call) error
}

// SchedulerConfig holds what the scheduler API needs.
type SchedulerConfig struct {
	Schedulers Schedulers
	Log        *slog.Logger
}

const (
	// maxSchedulerCall bounds the body of a call, and maxSubscribe that of a SUBSCRIBE or an
	// UPDATE_FRAMEWORK, which stay in memory for as long as their stream.
	maxSchedulerCall = 4 << 20
	maxSubscribe     = 128 << 10

	streamHeader = "Mesos-Stream-Id"
)

// schedulerAPI serves the scheduler API.
type schedulerAPI struct{ SchedulerConfig }

// SchedulerRoutes returns the routes of the scheduler API.
func SchedulerRoutes(c SchedulerConfig) api.Dialect {
	s := schedulerAPI{c}
	d := api.Dialect{Name: "mesos scheduler", WriteError: writeSchedulerError}
	// Many clients add their path to a URL that may have none.
	for _, base := range []string{"/mesos", "/mesos/master", ""} {
		d.Routes = append(d.Routes, api.Route{
			Method: http.MethodPost, Pattern: base + "/api/v1/scheduler", Upload: maxSchedulerCall, Calls: s.parse,
			Access: api.Permitted, Need: auth.Permission{Path: auth.FrameworksPath, Action: auth.ActionWrite}, Below: true,
		})
	}
	return d
}

// parse makes the checks that need no state, in Mesos' order.
func (s schedulerAPI) parse(r *http.Request, body []byte) (api.Call, error) {
	from, err := requestEncoding(r)
	if err != nil {
		return api.Call{}, err
	}
	call := &schedulerpb.Call{}
	if err := from.Unmarshal(body, call); err != nil {
		return api.Call{}, err
	}
	if err := leader.Validate(call); err != nil {
		return api.Call{}, err
	}
	if kind := call.GetType(); len(body) > maxSubscribe && (kind == schedulerpb.Call_SUBSCRIBE || kind == schedulerpb.Call_UPDATE_FRAMEWORK) {
		return api.Call{}, fmt.Errorf("%w: %s with %d bytes, expected at most %d", api.ErrTooLarge, kind, len(body), maxSubscribe)
	}
	out := api.Call{Writes: true, AnsweredBy: api.LeaderOnly}
	handler := func(w http.ResponseWriter, r *http.Request) error { return s.call(w, r, from, call) }
	if call.GetType() == schedulerpb.Call_SUBSCRIBE {
		to, err := answerEncoding(r)
		switch {
		case err != nil:
			return out, err
		case len(r.Header.Values(streamHeader)) > 0:
			return out, fmt.Errorf("%w: SUBSCRIBE must not have the header %s", dcos.ErrInvalid, streamHeader)
		}
		out.Stream, out.Subscription, out.Relay = true, true, newRecordRelay
		handler = func(w http.ResponseWriter, r *http.Request) error { return s.subscribe(w, r, to, call.Subscribe) }
	}
	out.Handler = api.Handle(s.Log, writeSchedulerError, func(w http.ResponseWriter, r *http.Request) error {
		err := handler(w, r)
		if errors.Is(err, leader.ErrUnsubscribed) || errors.Is(err, leader.ErrUnknownCall) {
			writeSchedulerError(w, r, err)
			return nil
		}
		return err
	})
	return out, nil
}

func (s schedulerAPI) call(w http.ResponseWriter, r *http.Request, e mesos.Encoding, call *schedulerpb.Call) error {
	if err := s.Schedulers.Call(r.Context(), api.PrincipalOf(r.Context()), leader.StreamID(r.Header.Get(streamHeader)), call); err != nil {
		return err
	}
	status := http.StatusAccepted
	if call.GetType() == schedulerpb.Call_UPDATE_FRAMEWORK {
		status = http.StatusOK
		w.Header().Set("Content-Type", e.MediaType()) // mesos-go refuses a 200 without it
	}
	w.Header().Set("Content-Length", "0")
	w.WriteHeader(status)
	return nil
}

func writeSchedulerError(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case errors.Is(err, leader.ErrUnsubscribed):
		http.Error(w, err.Error(), http.StatusForbidden)
	case errors.Is(err, leader.ErrUnknownCall):
		http.Error(w, err.Error(), http.StatusNotImplemented)
	default:
		writeError(w, r, err)
	}
}
