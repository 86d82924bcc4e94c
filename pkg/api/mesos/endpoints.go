package mesos

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// endpoint is one of the routes that are older than the operator API. It is served below
// /mesos and below /mesos/master. One that writes must do so through server.change.
type endpoint struct {
	method, name string
	need         auth.Permission // zero if a login is enough
	handler      api.Handler
	public       bool
	offers       bool // its answer shows offers
	posted       bool // it only reads, and answers POST too, as Mesos does
}

func (s *server) endpoints() []endpoint {
	const get, post = http.MethodGet, http.MethodPost
	return []endpoint{
		{method: get, name: "state", need: readAll, offers: true, posted: true, handler: s.state},
		{method: get, name: "state.json", need: readAll, offers: true, posted: true, handler: s.state}, // used by mesos-dns and scripts
		{method: get, name: "state-summary", need: readNodes, offers: true, posted: true, handler: s.summary},
		{method: get, name: "slaves", need: readNodes, offers: true, posted: true, handler: s.slaves},
		{method: get, name: "slaves/{id}", need: readNodes, offers: true, posted: true, handler: s.slaves}, // used by mesos-compose
		{method: get, name: "frameworks", need: readApps, offers: true, posted: true, handler: s.frameworks},
		{method: get, name: "tasks", need: readApps, posted: true, handler: s.tasks},
		{method: get, name: "flags", need: readAll, handler: s.serveFlags},
		{method: get, name: "metrics/snapshot", need: readMetrics, handler: s.serveMetrics},
		// Clients ask for these before they send a login.
		{method: get, name: "version", public: true, handler: serveVersion},
		{method: get, name: "health", public: true, handler: serveHealth},
		{method: get, name: "redirect", public: true, handler: s.redirect},

		{method: get, name: "maintenance/schedule", need: readNodes, handler: s.show(masterpb.Call_GET_MAINTENANCE_SCHEDULE,
			func(r *masterpb.Response) proto.Message { return r.GetMaintenanceSchedule.Schedule })},
		{method: get, name: "maintenance/status", need: readNodes, offers: true, handler: s.show(masterpb.Call_GET_MAINTENANCE_STATUS,
			func(r *masterpb.Response) proto.Message { return r.GetMaintenanceStatus.Status })},
		{method: post, name: "maintenance/schedule", need: writeNodes, handler: s.fromJSON(masterpb.Call_UPDATE_MAINTENANCE_SCHEDULE, "schedule")},
		{method: post, name: "machine/down", need: writeNodes, handler: s.fromJSON(masterpb.Call_START_MAINTENANCE, "machines")},
		{method: post, name: "machine/up", need: writeNodes, handler: s.fromJSON(masterpb.Call_STOP_MAINTENANCE, "machines")},

		{method: post, name: "teardown", handler: s.teardownForm},
		{method: post, name: "reserve", need: mayReserve, handler: s.fromForm(masterpb.Call_RESERVE_RESOURCES, "resources")},
		{method: post, name: "unreserve", need: mayReserve, handler: s.fromForm(masterpb.Call_UNRESERVE_RESOURCES, "resources")},
		{method: post, name: "create-volumes", need: mayKeepData, handler: s.fromForm(masterpb.Call_CREATE_VOLUMES, "volumes")},
		{method: post, name: "destroy-volumes", need: mayKeepData, handler: s.fromForm(masterpb.Call_DESTROY_VOLUMES, "volumes")},
	}
}

func (s *server) routes() (out []api.Route) {
	for _, base := range []string{"/mesos/", "/mesos/master/"} {
		out = append(out, api.Route{Method: http.MethodPost, Pattern: base + "api/v1", Access: api.LoggedIn, DryRun: true, Calls: s.parseCall})
		for _, e := range append(s.endpoints(), s.roleEndpoints()...) {
			out = append(out, s.route(base, e))
			if e.posted {
				e.method = http.MethodPost
				out = append(out, s.route(base, e))
			}
		}
	}
	return out
}

func (s *server) route(base string, e endpoint) api.Route {
	out := api.Route{Method: e.method, Pattern: base + e.name, Access: api.Permitted, Need: e.need}
	switch {
	case e.public:
		out.Access = api.Public
	case e.need == auth.Permission{}:
		out.Access = api.LoggedIn
	}
	if e.method != http.MethodGet && !e.posted {
		out.AnsweredBy, out.DryRun = api.LeaderOnly, true
	}
	handler := api.Handle(s.Log, writeMasterError, e.handler)
	if !e.offers {
		out.Handler = handler
		return out
	}
	out.Calls = func(*http.Request, []byte) (api.Call, error) {
		return api.Call{AnsweredBy: s.withOffers(), Handler: handler}, nil
	}
	return out
}

// show returns a handler that answers with a part of the answer to a call.
func (s *server) show(t masterpb.Call_Type, part func(*masterpb.Response) proto.Message) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		kind, err := operatorCallOf(t)
		if err != nil {
			return err
		}
		q, err := s.request(w, r, kind, &masterpb.Call{Type: &t})
		if err != nil {
			return err
		}
		answer, err := kind.read(s, q)
		if err != nil {
			return err
		}
		api.WriteJSON(w, http.StatusOK, rawJSON(part(answer)))
		return nil
	}
}

// changeWith carries out a call whose arguments are given as JSON, by their names.
func (s *server) changeWith(w http.ResponseWriter, r *http.Request, t masterpb.Call_Type, arguments map[string]json.RawMessage) error {
	for name, value := range arguments {
		if !json.Valid(value) {
			return fmt.Errorf("%w: expected the %s as JSON", dcos.ErrInvalid, name)
		}
	}
	call := &masterpb.Call{Type: &t}
	doc, err := json.Marshal(map[string]any{"type": t.String(), string(fieldName(call)): arguments})
	if err != nil {
		return fmt.Errorf("encode call: %w", err)
	}
	if err := mesos.JSON.Unmarshal(doc, call); err != nil {
		return err
	}
	return s.change(w, r, call)
}

// fromJSON returns a handler whose body is the one argument of a call.
func (s *server) fromJSON(t masterpb.Call_Type, name string) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		body, err := api.ReadBody(r)
		if err != nil {
			return err
		}
		return s.changeWith(w, r, t, map[string]json.RawMessage{name: body})
	}
}

// fromForm returns a handler for a form with an agent and a list of resources.
func (s *server) fromForm(t masterpb.Call_Type, name string) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		form, err := readForm(r, "slaveId", name)
		if err != nil {
			return err
		}
		arguments := map[string]json.RawMessage{"agent_id": rawJSON(&mesospb.AgentID{Value: new(form.Get("slaveId"))}), name: []byte(form.Get(name))}
		if form.Has("source") {
			arguments["source"] = []byte(form.Get("source"))
		}
		return s.changeWith(w, r, t, arguments)
	}
}

func (s *server) teardownForm(w http.ResponseWriter, r *http.Request) error {
	form, err := readForm(r, "frameworkId")
	if err != nil {
		return err
	}
	return s.change(w, r, &masterpb.Call{
		Type: new(masterpb.Call_TEARDOWN), Teardown: &masterpb.Call_Teardown{FrameworkId: &mesospb.FrameworkID{Value: new(form.Get("frameworkId"))}},
	})
}

// readForm reads a body as a form, whatever its Content-Type, and requires one value for each name.
func readForm(r *http.Request, names ...string) (url.Values, error) {
	body, err := api.ReadBody(r)
	if err != nil {
		return nil, err
	}
	form, err := url.ParseQuery(strings.TrimSpace(string(body)))
	if err != nil {
		return nil, fmt.Errorf("%w: the body is no form: %w", dcos.ErrInvalid, err)
	}
	for _, name := range names {
		if len(form[name]) != 1 {
			return nil, fmt.Errorf("%w: expected %s=... once in the body", dcos.ErrInvalid, name)
		}
	}
	return form, nil
}
