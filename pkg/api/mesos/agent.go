package mesos

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/agent/console"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
)

// Console runs programs in the containers of tasks and attaches to their
// terminals.
type Console interface {
	Exec(ctx context.Context, user string, task dcos.TaskID, p dcos.Program) (code int, err error)
	Attach(ctx context.Context, user string, task dcos.TaskID, s dcos.Streams) (code int, err error)
	CanExec(task dcos.TaskID) error
}

var _ Console = (*console.Sessions)(nil)

// AgentConfig holds what an agent's part of the API needs.
type AgentConfig struct {
	Node    dcos.NodeID
	Console Console
	Log     *slog.Logger
}

type agentServer struct {
	AgentConfig
	sessions sessions
}

// AgentRoutes returns the calls of Mesos' agent API that give people access to
// running tasks. The id of a task's container is the task's id.
func AgentRoutes(c AgentConfig) api.Dialect {
	a := &agentServer{AgentConfig: c, sessions: sessions{byName: map[string]*session{}}}
	d := api.Dialect{Name: "mesos agent", WriteError: writeError}
	for _, agent := range []string{"/agent", "/slave"} { // /slave is Mesos' older name
		d.Routes = append(d.Routes, api.Route{
			Method: http.MethodPost, Pattern: agent + "/{node}/api/v1", Access: api.Permitted, Need: auth.Permission{Path: "/apps", Action: auth.ActionExec},
			Stream: true, Upload: api.Endless, Handler: api.Handle(c.Log, writeError, a.call),
		})
	}
	return d
}

// The media types of messages and of streams of messages.
const (
	typeJSON   = "application/json"
	typePB     = "application/x-protobuf"
	typeStream = "application/recordio"
)

// codec is the media type of a message: typeJSON or typePB.
type codec string

func parseCodec(name string) (codec, bool) {
	name, _, _ = strings.Cut(name, ";")
	return codec(name), name == typeJSON || name == typePB
}

func (c codec) decode(b []byte, into any) error {
	if c == typePB {
		return mesos.Unmarshal(b, into)
	}
	return api.DecodeJSON(b, into)
}

func (c codec) encode(message any) ([]byte, error) {
	if c == typePB {
		return mesos.Marshal(message), nil
	}
	return json.Marshal(message)
}

// negotiate returns the codec of a request, whether the request is a stream of
// records, and the codec for the response.
func negotiate(h http.Header) (in codec, stream bool, out codec, err error) {
	kind, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	message := h.Get("Message-Content-Type")
	var known bool
	switch stream = kind == typeStream; {
	case kind == "" || stream && message == "":
		return "", false, "", fmt.Errorf("%w: expected a Content-Type and, for %s, a Message-Content-Type", dcos.ErrInvalid, typeStream)
	case stream:
		in, known = parseCodec(message)
	default:
		in, known = parseCodec(kind)
		known = known && message == ""
	}
	if !known {
		return "", false, "", fmt.Errorf("%w: %.80q: expected %s or %s", errMedia, kind+" "+message, typeJSON, typePB)
	}
	accept := strings.Split(strings.ReplaceAll(strings.Join(h.Values("Accept"), ","), " ", ""), ",")
	accepts := func(name string) bool {
		return accept[0] == "" || slices.ContainsFunc(accept, func(a string) bool { a, _, _ = strings.Cut(a, ";"); return a == name || a == "*/*" })
	}
	if wanted := h.Get("Message-Accept"); wanted != "" {
		if out, known = parseCodec(wanted); !known || !accepts(typeStream) {
			return "", false, "", fmt.Errorf("%w: Message-Accept %.80q", errAccept, wanted)
		}
		return in, stream, out, nil
	}
	for _, name := range []string{string(in), typeJSON, typePB} {
		if accepts(name) {
			return in, stream, codec(name), nil
		}
	}
	return "", false, "", fmt.Errorf("%w: Accept %.80q: expected %s or %s, or %s with Message-Accept", errAccept, h.Get("Accept"), typeJSON, typePB, typeStream)
}

// maxCall bounds a call, and a record in a stream of calls, in bytes.
const maxCall = 1 << 20

func (a *agentServer) call(w http.ResponseWriter, r *http.Request) error {
	if node := r.PathValue("node"); node != string(a.Node) {
		return fmt.Errorf("this is node %s, not %.80q: %w", a.Node, node, dcos.ErrNotFound)
	}
	in, stream, out, err := negotiate(r.Header)
	if err != nil {
		return err
	}
	if stream {
		return a.attachInput(w, r, in)
	}
	var c mesos.Call
	b, err := readAtMost(r.Body, maxCall)
	if err == nil {
		err = in.decode(b, &c)
	}
	if err != nil {
		return err
	}
	switch {
	case c.Type == "LAUNCH_NESTED_CONTAINER_SESSION" && c.LaunchSession != nil:
		return a.launch(w, r, c.LaunchSession, out)
	case c.Type == "ATTACH_CONTAINER_OUTPUT" && c.AttachOutput != nil:
		return a.attachOutput(w, r, c.AttachOutput.ContainerID, out)
	case c.Type == "WAIT_NESTED_CONTAINER" && c.WaitNested != nil:
		return a.wait(w, r, c.WaitNested.ContainerID, out, func(s *mesos.WaitResult) *mesos.Response { return &mesos.Response{Type: c.Type, WaitNested: s} })
	case c.Type == "WAIT_CONTAINER" && c.Wait != nil:
		return a.wait(w, r, c.Wait.ContainerID, out, func(s *mesos.WaitResult) *mesos.Response { return &mesos.Response{Type: c.Type, Wait: s} })
	case c.Type == "KILL_NESTED_CONTAINER" && c.KillNested != nil:
		return a.sessions.kill(c.KillNested)
	case c.Type == "KILL_CONTAINER" && c.Kill != nil:
		return a.sessions.kill(c.Kill)
	case c.Type == "REMOVE_NESTED_CONTAINER" && c.RemoveNested != nil:
		return a.sessions.remove(c.RemoveNested.ContainerID)
	case c.Type == "REMOVE_CONTAINER" && c.Remove != nil:
		return a.sessions.remove(c.Remove.ContainerID)
	}
	return fmt.Errorf("%w: call of type %.80q: the type is not supported, or its field is missing", dcos.ErrInvalid, c.Type)
}
