package mesos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/agentpb"
)

// Agents is a master's way to the agents. *gateway.Gateway implements it.
type Agents interface {
	// Pass forwards a client's request to the node that its path names.
	Pass(w http.ResponseWriter, r *http.Request) error
	// Ask sends a request of the master itself.
	Ask(node dcos.NodeID, r *http.Request) (*http.Response, error)
}

// nodeServer stands in for agents. It answers what needs frameworks' names for things,
// which only masters know, and forwards the rest.
type nodeServer struct {
	*server
	agents Agents
}

var (
	readFiles = auth.Permission{Path: "/files", Action: auth.ActionRead}
	execApps  = auth.Permission{Path: "/apps", Action: auth.ActionExec}
)

// NodeRoutes returns the API of Mesos' agents, as masters serve it below /agent/NODE and the
// older /slave/NODE.
func NodeRoutes(c Config, agents Agents) api.Dialect {
	s := &nodeServer{&server{Config: c}, agents}
	d := api.Dialect{Name: "mesos agents", WriteError: api.WriteProblem}
	add := func(r api.Route, h func(http.ResponseWriter, *visit) error, names ...string) {
		r.Handler = api.Handle(c.Log, writeNodeError, func(w http.ResponseWriter, r *http.Request) error {
			q, err := s.visit(r)
			if err != nil {
				return err
			}
			return h(w, q)
		})
		for _, name := range names {
			for _, base := range []string{"/agent/{node}/", "/slave/{node}/"} {
				r.Pattern = base + name
				d.Routes = append(d.Routes, r)
			}
		}
	}
	get := func(need auth.Permission) api.Route {
		return api.Route{Method: http.MethodGet, Access: api.Permitted, Need: need}
	}
	files := get(readFiles)
	files.Stream, files.Below = true, true
	add(api.Route{Method: http.MethodPost, Access: api.LoggedIn, Stream: true, Upload: api.Endless}, s.call, "api/v1", "slave(1)/api/v1")
	add(files, s.files, "files/{what}")
	add(get(readAll), serveNodeState, "state", "state.json", "slave(1)/state", "slave(1)/state.json")
	add(get(readApps), s.serveContainers, "containers", "monitor/statistics", "monitor/statistics.json")
	add(get(readNodes), func(w http.ResponseWriter, q *visit) error { return serveVersion(w, q.Request) }, "version")
	add(get(readNodes), func(w http.ResponseWriter, q *visit) error {
		api.WriteJSON(w, http.StatusOK, map[string]any{"flags": q.flags()})
		return nil
	}, "flags")
	add(get(readMetrics), func(w http.ResponseWriter, q *visit) error {
		api.WriteJSON(w, http.StatusOK, q.metrics())
		return nil
	}, "metrics/snapshot")
	return d
}

// writeNodeError writes a mistake in a call as an agent would. The master's own refusals are
// problem documents, whose codes and hints dcos' clients read.
func writeNodeError(w http.ResponseWriter, r *http.Request, err error) {
	for _, kind := range []error{errMedia, errAccept, dcos.ErrInvalid, api.ErrTooLarge} {
		if errors.Is(err, kind) {
			writeError(w, r, err)
			return
		}
	}
	api.WriteProblem(w, r, err)
}

// visit is a request for one node.
type visit struct {
	*http.Request
	*scene
	node *dcos.Node
	now  dcos.Time
}

// visit reads this master's own state, so that files and consoles work without a leader.
func (s *nodeServer) visit(r *http.Request) (*visit, error) {
	c := s.sceneOf(s.State.Feed.View())
	n, ok := c.Node(dcos.NodeID(r.PathValue("node")))
	if !ok {
		return nil, fmt.Errorf("node %.80q: %w; `dcos node list` shows the nodes", r.PathValue("node"), dcos.ErrNotFound)
	}
	return &visit{r, c, n, s.State.Time()}, nil
}

func (q *visit) allow(need auth.Permission) error {
	return auth.Allow(api.PrincipalOf(q.Context()), need)
}

// agentPath returns the path at which the node's agent has an endpoint.
func (q *visit) agentPath(name string) string { return "/agent/" + string(q.node.ID) + "/" + name }

// callWithin bounds how long a client may take to send a call that is not a stream.
const callWithin = time.Minute

// call answers a call that only reads, and forwards those of sessions.
func (s *nodeServer) call(w http.ResponseWriter, q *visit) error {
	in, stream, out, err := negotiate(q.Request)
	if err != nil {
		return err
	}
	if !stream {
		deadlines := http.NewResponseController(w)
		_ = deadlines.SetReadDeadline(time.Now().Add(callWithin)) // only tests have connections without deadlines
		c, err := readAgentCall(q.Request, in)
		if err != nil {
			return err
		}
		_ = deadlines.SetReadDeadline(time.Time{})
		if need, read := s.readerOf(c.GetType()); read != nil {
			return answerCall(w, q, c, out, need, read)
		}
		b := in.Marshal(c)
		q.Body, q.ContentLength, q.TransferEncoding = io.NopCloser(bytes.NewReader(b)), int64(len(b)), nil
	}
	if err := q.allow(execApps); err != nil {
		return err
	}
	q.URL = &url.URL{Path: q.agentPath("api/v1")}
	return s.agents.Pass(w, q.Request)
}

func answerCall(w http.ResponseWriter, q *visit, c *agentpb.Call, out mesos.Encoding, need auth.Permission, read nodeReader) error {
	if err := q.allow(need); err != nil {
		return err
	}
	answer := &agentpb.Response{Type: new(agentpb.Response_Type(agentpb.Response_Type_value[c.GetType().String()]))}
	if err := read(q, c, answer); err != nil {
		return err
	}
	b := out.Marshal(answer)
	w.Header().Set("Content-Type", out.MediaType())
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	_, _ = w.Write(b) // fails only if the client is gone
	return nil
}

// Bounds of what a master takes from an agent for one answer.
const (
	maxAgentAnswer = 16 << 20
	agentWithin    = 20 * time.Second
)

// ask returns the body of an agent's answer to a GET. An agent's refusal keeps its kind.
func (s *nodeServer) ask(q *visit, path string, query url.Values) ([]byte, error) {
	ctx, cancel := context.WithTimeout(q.Context(), agentWithin)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, (&url.URL{Path: path, RawQuery: query.Encode()}).String(), http.NoBody)
	if err != nil {
		return nil, err
	}
	res, err := s.agents.Ask(q.node.ID, r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, maxAgentAnswer))
	kind := dcos.ErrUnavailable
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: read the answer of node %s: %w", kind, q.node.ID, err)
	case res.StatusCode == http.StatusOK:
		return b, nil
	case res.StatusCode == http.StatusNotFound:
		kind = dcos.ErrNotFound
	case res.StatusCode == http.StatusBadRequest:
		kind = dcos.ErrInvalid
	}
	return nil, fmt.Errorf("%w: node %s says: %.300s", kind, q.node.ID, bytes.TrimSpace(b))
}

// garbled returns the error for an agent's answer that cannot be read.
func (q *visit) garbled() error {
	return fmt.Errorf("%w: the answer of node %s is too long or cannot be read; is its dcos older than the masters'?", dcos.ErrUnavailable, q.node.ID)
}
