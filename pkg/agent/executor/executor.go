// Package executor serves Mesos' executor API to one custom executor, in JSON and protobuf.
//
// It turns calls into those of the agent and the agent's events into messages, and bounds
// what one executor can make the agent hold. It decides nothing about tasks, and
// authenticates nobody: its listener accepts only the executor's own connections.
package executor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/executorpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// Limits of one endpoint.
const (
	maxCall        = 16 << 20 // a SUBSCRIBE repeats whole tasks
	maxConnections = 256
	maxCalls       = 16 // that are decoded or wait for the disk, besides one large call
	largeCall      = 512 << 10
	ioTimeout      = 30 * time.Second
	closeTimeout   = 2 * time.Second
)

// Agent takes the calls of one executor. *agent.Executor is one.
type Agent interface {
	Call(agent.ExecutorCall) error
	Subscribe(ctx context.Context, call agent.ExecutorCall, send func([]agent.ExecutorEvent) error) error
}

// Config describes an executor and its node.
type Config struct {
	Task   dcos.TaskID // its container
	Launch *dcos.ExecutorLaunch
	Node   *mesospb.AgentInfo
	Agent  Agent
	Log    *slog.Logger
}

type endpoint struct {
	Config
	calls, large chan struct{} // hold one element for each such call
	connections  atomic.Int32
	old          sync.Once
}

// Serve serves an executor until ctx ends, and closes the listener. The agent has got the
// calls that were under way when it returns.
func Serve(ctx context.Context, l net.Listener, c Config) {
	e := &endpoint{Config: c, calls: make(chan struct{}, maxCalls), large: make(chan struct{}, 1)}
	// Connections are never closed for being idle: libraries do not repeat the call that
	// finds that out.
	srv := &http.Server{
		Handler: e, ReadHeaderTimeout: ioTimeout, MaxHeaderBytes: 16 << 10, ConnState: e.count,
		BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog:    slog.NewLogLogger(c.Log.Handler(), slog.LevelDebug),
	}
	var serving sync.WaitGroup
	defer serving.Wait()
	serving.Go(func() { // until Shutdown
		if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			c.Log.Warn("an executor's endpoint has failed", "task", c.Task, "why", err)
		}
	})
	<-ctx.Done()
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	if srv.Shutdown(grace) != nil {
		_ = srv.Close() // the remaining calls have had their time
	}
}

func (e *endpoint) count(c net.Conn, s http.ConnState) {
	if s == http.StateClosed {
		e.connections.Add(-1)
	} else if s == http.StateNew && e.connections.Add(1) > maxConnections {
		c.Close()
	}
}

// ServeHTTP implements http.Handler.
func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch path := strings.TrimPrefix(r.URL.Path, "/slave(1)"); {
	case path == "/api/v1/executor":
		if allows(w, r, http.MethodPost) {
			e.call(w, r)
		}
	case path == "/state" || path == "/state.json":
		if allows(w, r, http.MethodGet) {
			e.state(w)
		}
	case path == "/health":
	case strings.HasPrefix(path, "/mesos.internal."):
		const text = "the executor uses libmesos (the v0 API), which dcos does not speak: build it on a library for the v1 HTTP API"
		e.old.Do(func() { e.Log.Warn(text, "task", e.Task) })
		http.Error(w, text, http.StatusNotFound)
	default:
		http.Error(w, "An executor's endpoint serves only POST /api/v1/executor, GET /state and GET /health.", http.StatusNotFound)
	}
}

func allows(w http.ResponseWriter, r *http.Request, method string) bool {
	if r.Method != method {
		w.Header().Set("Allow", method)
		http.Error(w, "Expected "+method+".", http.StatusMethodNotAllowed)
	}
	return r.Method == method
}

// call answers a call, with Mesos' checks in Mesos' order.
func (e *endpoint) call(w http.ResponseWriter, r *http.Request) {
	in, ok := mesos.EncodingOf(r.Header.Get("Content-Type"))
	if !ok {
		status := http.StatusUnsupportedMediaType
		if r.Header.Get("Content-Type") == "" {
			status = http.StatusBadRequest
		}
		http.Error(w, "Expected a Content-Type of application/json or application/x-protobuf.", status)
		return
	}
	leave := e.enter(r)
	defer leave()
	kind, call, err := e.read(w, r, in)
	switch {
	case err != nil:
	case kind == executorpb.Call_SUBSCRIBE:
		e.subscribe(w, r, call, leave)
		return
	case kind == executorpb.Call_UPDATE || kind == executorpb.Call_MESSAGE:
		err = e.Agent.Call(call)
	case kind != executorpb.Call_HEARTBEAT:
		http.Error(w, "Expected a call of type SUBSCRIBE, UPDATE, MESSAGE or HEARTBEAT.", http.StatusNotImplemented)
		return
	}
	if err != nil {
		refuse(w, err)
		return
	}
	w.WriteHeader(http.StatusAccepted)
}

// enter waits until a call may take memory. leave may be called repeatedly.
func (e *endpoint) enter(r *http.Request) (leave func()) {
	slots := e.calls
	if r.ContentLength < 0 || r.ContentLength > largeCall {
		slots = e.large
	}
	slots <- struct{}{}
	return sync.OnceFunc(func() { <-slots })
}

func (e *endpoint) read(w http.ResponseWriter, r *http.Request, in mesos.Encoding) (executorpb.Call_Type, agent.ExecutorCall, error) {
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Now().Add(ioTimeout)) // a broken connection fails the read
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxCall))
	if err != nil {
		return 0, agent.ExecutorCall{}, fmt.Errorf("%w: read the call, of at most %d MiB: %w", dcos.ErrInvalid, maxCall>>20, err)
	}
	_ = control.SetReadDeadline(time.Time{}) // as above
	return decode(e.Launch, in, body)
}

func refuse(w http.ResponseWriter, err error) {
	status := http.StatusBadRequest
	switch {
	case errors.Is(err, dcos.ErrDenied):
		status = http.StatusForbidden
	case errors.Is(err, dcos.ErrUnavailable):
		status = http.StatusServiceUnavailable
	}
	http.Error(w, err.Error(), status)
}

// subscribe streams the executor's events. It calls accepted once the stream begins. There are
// no heartbeats: nothing lies between both ends, and some executors exit on them.
func (e *endpoint) subscribe(w http.ResponseWriter, r *http.Request, call agent.ExecutorCall, accepted func()) {
	out, ok := mesos.Accepted(r.Header.Values("Accept"))
	if !ok {
		http.Error(w, "Expected an Accept that allows application/json or application/x-protobuf.", http.StatusNotAcceptable)
		return
	}
	first, err := e.subscribed()
	if err != nil {
		refuse(w, err)
		return
	}
	control := http.NewResponseController(w)
	write := func(ev *executorpb.Event) error {
		err := control.SetWriteDeadline(time.Now().Add(ioTimeout))
		_, written := w.Write(mesos.AppendRecord(nil, out.Marshal(ev)))
		return errors.Join(err, written, control.Flush())
	}
	err = e.Agent.Subscribe(r.Context(), call, func(events []agent.ExecutorEvent) error {
		if events == nil {
			accepted()
			w.Header().Set("Content-Type", out.MediaType())
			w.Header().Set("Connection", "close")
			return write(first)
		}
		for _, ev := range events {
			if err := write(encode(ev)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		refuse(w, err)
		return
	}
	_ = control.SetWriteDeadline(time.Now().Add(closeTimeout)) // for the end of the stream
}
