package mesos

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/console"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/agentpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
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
	// Usage returns what each running container uses.
	Usage func() []client.TaskUsage
	Log   *slog.Logger
}

type agentServer struct {
	AgentConfig
	sessions sessions
}

// AgentRoutes returns the calls of Mesos' agent API that give people access to
// running tasks. The id of a task's container is the task's id. Masters answer the calls
// that only read; see NodeRoutes.
func AgentRoutes(c AgentConfig) api.Dialect {
	a := &agentServer{AgentConfig: c, sessions: sessions{byName: map[string]*session{}}}
	d := api.Dialect{Name: "mesos agent", WriteError: writeError}
	for _, agent := range []string{"/agent", "/slave"} { // /slave is Mesos' older name
		d.Routes = append(d.Routes, api.Route{
			Method: http.MethodPost, Pattern: agent + "/{node}/api/v1", Access: api.Permitted, Need: auth.Permission{Path: "/apps", Action: auth.ActionExec},
			Stream: true, Upload: api.Endless, Handler: api.Handle(c.Log, writeError, a.call),
		})
	}
	d.Routes = append(d.Routes, api.Route{Method: http.MethodGet, Pattern: statisticsRoute, Access: api.LoggedIn, Handler: a.statistics})
	return d
}

// typeStream is the media type of a stream of records.
const typeStream = "application/recordio"

// negotiate returns the encoding of a call to an agent, whether it is a stream of records,
// and the encoding for the answer.
func negotiate(r *http.Request) (in mesos.Encoding, stream bool, out mesos.Encoding, err error) {
	kind, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	message := r.Header.Get("Message-Content-Type")
	in, known := mesos.EncodingOf(message)
	switch stream = kind == typeStream; {
	case stream && message == "":
		err = fmt.Errorf("%w: expected a Message-Content-Type with %s", dcos.ErrInvalid, typeStream)
	case stream && !known, !stream && message != "":
		err = fmt.Errorf("%w: Message-Content-Type %.80q: expected JSON or protobuf, and only with %s", errMedia, message, typeStream)
	case !stream:
		in, err = requestEncoding(r)
	}
	if err != nil {
		return in, stream, out, err
	}
	accept := r.Header.Values("Accept")
	if wanted := r.Header.Get("Message-Accept"); wanted != "" {
		if out, known = mesos.EncodingOf(wanted); !known || !mesos.Accepts(accept, typeStream) {
			err = fmt.Errorf("%w: Message-Accept %.80q: expected JSON or protobuf, and %s in Accept", errAccept, wanted, typeStream)
		}
		return in, stream, out, err
	}
	if mesos.Accepts(accept, in.MediaType()) {
		return in, stream, in, nil
	}
	out, err = answerEncoding(r)
	return in, stream, out, err
}

// maxAgentCall bounds a call, and a record in a stream of calls, in bytes.
const maxAgentCall = 1 << 20

// readAgentCall reads a call that is not a stream.
func readAgentCall(r *http.Request, in mesos.Encoding) (*agentpb.Call, error) {
	b, err := io.ReadAll(io.LimitReader(r.Body, maxAgentCall+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: read the call: %w", dcos.ErrInvalid, err)
	case len(b) > maxAgentCall:
		return nil, fmt.Errorf("%w: expected at most %d bytes", api.ErrTooLarge, maxAgentCall)
	}
	c := &agentpb.Call{}
	return c, in.Unmarshal(b, c)
}

func (a *agentServer) call(w http.ResponseWriter, r *http.Request) error {
	if node := r.PathValue("node"); node != string(a.Node) {
		return fmt.Errorf("this is node %s, not %.80q: %w", a.Node, node, dcos.ErrNotFound)
	}
	in, stream, out, err := negotiate(r)
	if err != nil {
		return err
	}
	if stream {
		return a.attachInput(w, r, in)
	}
	c, err := readAgentCall(r, in)
	if err != nil {
		return err
	}
	switch c.GetType() { // a missing field is refused as a missing container_id
	case agentpb.Call_LAUNCH_NESTED_CONTAINER_SESSION:
		return a.launch(w, r, c.GetLaunchNestedContainerSession(), out)
	case agentpb.Call_ATTACH_CONTAINER_OUTPUT:
		return a.attachOutput(w, r, c.GetAttachContainerOutput().GetContainerId(), out)
	case agentpb.Call_WAIT_NESTED_CONTAINER:
		return a.wait(w, r, c.GetWaitNestedContainer().GetContainerId(), out, func(status *int32) *agentpb.Response {
			return &agentpb.Response{Type: new(agentpb.Response_WAIT_NESTED_CONTAINER), WaitNestedContainer: &agentpb.Response_WaitNestedContainer{ExitStatus: status}}
		})
	case agentpb.Call_WAIT_CONTAINER:
		return a.wait(w, r, c.GetWaitContainer().GetContainerId(), out, func(status *int32) *agentpb.Response {
			return &agentpb.Response{Type: new(agentpb.Response_WAIT_CONTAINER), WaitContainer: &agentpb.Response_WaitContainer{ExitStatus: status}}
		})
	case agentpb.Call_KILL_NESTED_CONTAINER:
		return a.sessions.kill(c.GetKillNestedContainer().GetContainerId(), c.GetKillNestedContainer().GetSignal())
	case agentpb.Call_KILL_CONTAINER:
		return a.sessions.kill(c.GetKillContainer().GetContainerId(), c.GetKillContainer().GetSignal())
	case agentpb.Call_REMOVE_NESTED_CONTAINER:
		return a.sessions.remove(c.GetRemoveNestedContainer().GetContainerId())
	case agentpb.Call_REMOVE_CONTAINER:
		return a.sessions.remove(c.GetRemoveContainer().GetContainerId())
	}
	return noAgentCall(c)
}

// noAgentCall returns the refusal of a call that agents do not have.
func noAgentCall(c *agentpb.Call) error {
	switch {
	case c.Type == nil:
		return fmt.Errorf("%w: expected the field type, with the name of a call", dcos.ErrInvalid)
	case c.GetType() == agentpb.Call_LAUNCH_CONTAINER || c.GetType() == agentpb.Call_LAUNCH_NESTED_CONTAINER:
		return fmt.Errorf("%w: %s: a container that outlives its caller must be a task; use LAUNCH_NESTED_CONTAINER_SESSION, or launch a task group", errNoCall, c.GetType())
	}
	return fmt.Errorf("%w: dcos' agents do not have the call %s", errNoCall, c.GetType())
}

// statisticsRoute is where masters ask an agent what its containers use.
const statisticsRoute = "/system/v1/statistics"

// statistics answers with the containers that run, in protobuf. The master adds whose they are.
func (a *agentServer) statistics(w http.ResponseWriter, _ *http.Request) {
	var out agentpb.Response_GetContainers
	now := seconds(dcos.TimeOf(time.Now()))
	for _, u := range a.Usage() {
		s := &mesospb.ResourceStatistics{
			Timestamp: &now, CpusUserTimeSecs: &u.CPUSeconds, CpusSystemTimeSecs: new(0.0), CpusThrottledTimeSecs: &u.ThrottledSeconds,
			CpusLimit: new(cmp.Or(u.CPULimit, u.CPUs)), CpusSoftLimit: &u.CPUs,
			MemLimitBytes: new(uint64(u.MemLimit)), MemSoftLimitBytes: new(uint64(u.MemReserved)), MemCacheBytes: new(uint64(u.MemCache)),
		}
		if len(u.Window) > 0 {
			last := u.Window[len(u.Window)-1]
			s.MemRssBytes, s.MemTotalBytes, s.Threads = new(uint64(last.MemBytes)), new(uint64(last.MemBytes+u.MemCache)), new(uint32(last.Pids))
		}
		out.Containers = append(out.Containers, &agentpb.Response_GetContainers_Container{ContainerId: &mesospb.ContainerID{Value: &u.Task}, ResourceStatistics: s})
	}
	w.Header().Set("Content-Type", mesos.Protobuf.MediaType())
	_, _ = w.Write(mesos.Protobuf.Marshal(&out)) // fails only if the master is gone
}
