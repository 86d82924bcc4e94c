package mesos

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// The permissions of calls are those of dcos' own routes for the same things.
var (
	readAll     = auth.Permission{Path: "/", Action: auth.ActionRead}
	readApps    = auth.Permission{Path: "/apps", Action: auth.ActionRead}
	readNodes   = auth.Permission{Path: "/nodes", Action: auth.ActionRead}
	readMetrics = auth.Permission{Path: "/metrics", Action: auth.ActionRead}
	writeNodes  = auth.Permission{Path: "/nodes", Action: auth.ActionWrite}
	mayReserve  = auth.Permission{Path: "/roles", Action: auth.ActionWrite}
	mayKeepData = auth.Permission{Path: "/apps", Action: auth.ActionWrite}
)

// operatorCall is one type of call of the operator API. It has one of read, lists and decide,
// unless it is SUBSCRIBE.
type operatorCall struct {
	// need and also are required unless they are zero. A login always is.
	need, also auth.Permission
	// offers says that the answer shows offers, and local that it is about this master, which
	// gives it even if none leads.
	offers, local bool

	// read returns an answer without its type.
	read func(*server, *request) (*masterpb.Response, error)
	// lists returns the fields of an answer that may be long.
	lists func(*server, *scene) []*outline
	// decide returns the command of a write, or nil if there is nothing to do.
	decide func(*server, *request) (state.Command, error)
	// accepted says that Mesos answers the write with 202.
	accepted bool
	// await, if set, returns once the command has had its effect.
	await func(*server, *request) error
}

// request is a call with the state in which it is answered.
type request struct {
	*http.Request
	call  *masterpb.Call
	view  state.View
	scene *scene // of view
	// would says what a write does, for a dry run. decide may set it.
	would string
}

// operatorCallOf returns how to answer a type of call, or why dcos does not.
func operatorCallOf(t masterpb.Call_Type) (operatorCall, error) {
	switch t {
	case masterpb.Call_GET_HEALTH:
		return operatorCall{local: true, read: (*server).getHealth}, nil
	case masterpb.Call_GET_VERSION:
		return operatorCall{local: true, read: (*server).getVersion}, nil
	case masterpb.Call_GET_LOGGING_LEVEL:
		return operatorCall{local: true, read: (*server).getLoggingLevel}, nil
	case masterpb.Call_GET_FLAGS:
		return operatorCall{need: readAll, local: true, read: (*server).getFlags}, nil
	case masterpb.Call_GET_METRICS:
		return operatorCall{need: readMetrics, local: true, read: (*server).getMetrics}, nil
	case masterpb.Call_GET_MASTER:
		return operatorCall{read: (*server).getMaster}, nil
	case masterpb.Call_GET_STATE:
		return operatorCall{need: readApps, also: readNodes, offers: true, lists: (*server).getState}, nil
	case masterpb.Call_SUBSCRIBE:
		return operatorCall{need: readApps, also: readNodes}, nil
	case masterpb.Call_GET_AGENTS:
		return operatorCall{need: readNodes, offers: true, lists: (*server).getAgents}, nil
	case masterpb.Call_GET_FRAMEWORKS:
		return operatorCall{need: readApps, offers: true, lists: (*server).getFrameworks}, nil
	case masterpb.Call_GET_TASKS:
		return operatorCall{need: readApps, lists: (*server).getTasks}, nil
	case masterpb.Call_GET_EXECUTORS:
		return operatorCall{need: readApps, lists: (*server).getExecutors}, nil
	case masterpb.Call_GET_OPERATIONS:
		return operatorCall{need: readApps, lists: (*server).getOperations}, nil
	case masterpb.Call_TEARDOWN:
		return operatorCall{decide: (*server).teardown}, nil // its permission depends on the framework
	case masterpb.Call_RESERVE_RESOURCES, masterpb.Call_UNRESERVE_RESOURCES:
		return operatorCall{need: mayReserve, decide: (*server).changeResources, accepted: true}, nil
	case masterpb.Call_CREATE_VOLUMES, masterpb.Call_DESTROY_VOLUMES, masterpb.Call_GROW_VOLUME, masterpb.Call_SHRINK_VOLUME:
		return operatorCall{need: mayKeepData, decide: (*server).changeResources, accepted: true}, nil
	case masterpb.Call_SET_LOGGING_LEVEL:
		return operatorCall{}, fmt.Errorf("%w: %s: set log_level in the master's configuration, and restart it", errNoCall, t)
	case masterpb.Call_LIST_FILES, masterpb.Call_READ_FILE:
		return operatorCall{}, fmt.Errorf("%w: %s: a master shares no files; `dcos node log --leader` shows its log", errNoCall, t)
	}
	if c, ok := roleCall(t); ok {
		return c, nil
	}
	if c, ok := nodeCall(t); ok {
		return c, nil
	}
	return operatorCall{}, fmt.Errorf("%w: the call has no type, or one that Mesos %s does not have", errNoCall, Version)
}

// parseCall makes the checks that need no state, in Mesos' order.
func (s *server) parseCall(r *http.Request, body []byte) (api.Call, error) {
	from, err := requestEncoding(r)
	if err != nil {
		return api.Call{}, err
	}
	call := &masterpb.Call{}
	if err := from.Unmarshal(body, call); err != nil {
		return api.Call{}, err
	}
	if f := call.ProtoReflect().Descriptor().Fields().ByName(fieldName(call)); f != nil && !call.ProtoReflect().Has(f) && call.GetType() != masterpb.Call_GET_METRICS {
		return api.Call{}, fmt.Errorf("%w: a call of type %s needs the field %s", dcos.ErrInvalid, call.GetType(), f.Name())
	}
	to, err := answerEncoding(r)
	if err != nil {
		return api.Call{}, err
	}
	kind, err := operatorCallOf(call.GetType())
	if err == nil && kind.also != (auth.Permission{}) {
		err = auth.Allow(api.PrincipalOf(r.Context()), kind.also)
	}
	out, handler := api.Call{Need: kind.need}, func(w http.ResponseWriter, r *http.Request) error { return s.read(w, r, to, kind, call) }
	switch {
	case kind.decide != nil:
		out.Writes, out.DryRun, out.AnsweredBy = true, true, api.LeaderOnly
		handler = func(w http.ResponseWriter, r *http.Request) error { return s.change(w, r, call) }
	case call.GetType() == masterpb.Call_SUBSCRIBE:
		out.Stream = true
		handler = func(w http.ResponseWriter, r *http.Request) error { return s.subscribe(w, r, to) }
	case kind.offers:
		out.AnsweredBy = s.withOffers()
	}
	out.Handler = api.Handle(s.Log, writeError, handler)
	return out, err
}

// fieldName returns the name of the field that has a call's arguments, and of the one that has
// its answer.
func fieldName(call *masterpb.Call) protoreflect.Name {
	return protoreflect.Name(strings.ToLower(call.GetType().String()))
}

// request returns a call with the state that its kind needs.
func (s *server) request(w http.ResponseWriter, r *http.Request, kind operatorCall, call *masterpb.Call) (*request, error) {
	var c *scene
	var err error
	switch {
	case kind.local:
		c = s.sceneOf(s.State.Feed.View())
	case kind.offers:
		c, err = s.scene(w, r)
	default:
		var v state.View
		if v, err = s.State.View(w, r); err == nil {
			c = s.sceneOf(v)
		}
	}
	if err != nil {
		return nil, err
	}
	return &request{Request: r, call: call, view: c.View, scene: c}, nil
}

func (s *server) read(w http.ResponseWriter, r *http.Request, e mesos.Encoding, kind operatorCall, call *masterpb.Call) error {
	q, err := s.request(w, r, kind, call)
	if err != nil {
		return err
	}
	head, out := &masterpb.Response{}, &outline{}
	if kind.lists != nil {
		f := head.ProtoReflect().Descriptor().Fields().ByName(fieldName(call))
		out.inner = []*outline{{name: string(f.Name()), number: f.Number(), inner: kind.lists(s, q.scene)}}
	} else if head, err = kind.read(s, q); err != nil {
		return err
	}
	head.Type, out.head = new(masterpb.Response_Type(masterpb.Response_Type_value[call.GetType().String()])), head
	w.Header().Set("Content-Type", e.MediaType())
	w.Header().Set("Content-Length", strconv.Itoa(out.measure(e))) // without it mesos-go expects a stream
	_ = out.write(w, e)                                            // fails only if the client is gone
	return nil
}

// change carries out a write, or answers what it would do. The caller has checked the permission.
func (s *server) change(w http.ResponseWriter, r *http.Request, call *masterpb.Call) error {
	kind, err := operatorCallOf(call.GetType())
	if err != nil {
		return err
	}
	if api.AsksForPast(r) {
		return fmt.Errorf("%w: t: a write cannot change the past", dcos.ErrInvalid)
	}
	q, err := s.request(w, r, kind, call)
	if err != nil {
		return err
	}
	cmd, err := kind.decide(s, q)
	if err != nil {
		return err
	}
	if dry, _ := api.DryRun(r); dry { // the server has refused a malformed one
		return refusal(s.tell(w, q, cmd))
	}
	if cmd != nil {
		if _, err := s.State.Propose(r, cmd); err != nil {
			return refusal(err)
		}
	}
	if kind.await != nil {
		if err := kind.await(s, q); err != nil {
			return err
		}
	}
	w.Header().Set("Content-Length", "0")
	if kind.accepted {
		w.WriteHeader(http.StatusAccepted)
	}
	return nil
}

// tell answers a dry run, as dcos' own API does.
func (s *server) tell(w http.ResponseWriter, q *request, cmd state.Command) error {
	out := client.DryRun{DryRun: true, Would: []string{}}
	if cmd != nil {
		forecast, err := scheduler.Try(q.view, s.State.Time(), cmd)
		if err != nil {
			return err
		}
		out.Would = append(out.Would, cmp.Or(q.would, "carry out "+q.call.GetType().String()))
		api.AddOutcomes(&out, forecast.Apps)
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// conflict is an error that Mesos answers with 409, whatever its kind.
type conflict struct{ error }

// Unwrap hides the error's own kind.
func (conflict) Unwrap() error { return dcos.ErrConflict }

// refusal returns the error of a command as Mesos has it: what is missing, or has too little
// room, is a conflict.
func refusal(err error) error {
	if errors.Is(err, dcos.ErrExhausted) || errors.Is(err, dcos.ErrNotFound) {
		return conflict{err}
	}
	return err
}

// writeMasterError writes the errors of the JSON endpoints that only read as problem
// documents, and all others as Mesos does.
func writeMasterError(w http.ResponseWriter, r *http.Request, err error) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		api.WriteProblem(w, r, err)
		return
	}
	writeError(w, r, err)
}
