package builds

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/build"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// building is a build that is under way.
type building struct {
	*server
	*record
	r       *http.Request
	order   build.Order
	builder dcos.AppID
	events  chan client.BuildEvent
	wanted  *io.PipeReader // the contents of files
	result  atomic.Pointer[build.Result]
	noBase  atomic.Pointer[string] // why a base image could not be fetched
	stop    context.CancelCauseFunc
	stopped <-chan struct{}
}

func (b *building) send(e client.BuildEvent) {
	select {
	case b.events <- e:
	case <-b.stopped:
	}
}

// Write adds to the build's output.
func (b *building) Write(p []byte) (int, error) {
	b.mu.Lock()
	b.output = append(b.output[max(len(b.output)-keptOutput, 0):], p...)
	b.mu.Unlock()
	b.send(client.BuildEvent{Output: string(p)})
	return len(p), nil
}

// run returns the name of the image.
func (b *building) run(ctx context.Context, installed bool) (string, error) {
	if installed {
		fmt.Fprintln(b, "Installing the builder", b.builder)
	}
	task, err := b.await(ctx)
	if err != nil {
		return "", err
	}
	code, err := b.session(ctx, task)
	switch result := b.result.Load(); {
	case result == nil && err != nil:
		return "", fmt.Errorf("the builder %s is out of reach: try again: %w", b.builder, err)
	case result == nil:
		return "", fmt.Errorf("%w: the build was killed (exit code %d): the builder %s was stopped, or needs a higher option mem or option disk: `dcos why %[3]s` tells which", dcos.ErrConflict, code, b.builder)
	case strings.HasSuffix(result.Error, "exit code: 137"), strings.HasSuffix(result.Error, "cannot allocate memory"): // cgroup versions 1 and 2
		return "", fmt.Errorf("%w: the build failed: %s; it probably ran out of memory: raise the option mem of %s", dcos.ErrConflict, result.Error, b.builder)
	case result.Error != "" && b.noBase.Load() != nil:
		return "", fmt.Errorf("%w: the build failed: %s", dcos.ErrConflict, *b.noBase.Load())
	case result.Error != "":
		return "", fmt.Errorf("%w: the build failed: %s", dcos.ErrConflict, result.Error)
	default:
		return b.tag(result.Digest)
	}
}

func (b *building) tag(digest string) (string, error) {
	name := dcos.ImageName{Repository: b.image.Repository, Digest: cmp.Or(digest, "none")}
	image, ok := b.State.Feed.View().Image(name)
	if !ok {
		return "", state.NoImage(name)
	}
	name.Tag = b.image.Tag
	_, err := b.State.Propose(b.r, state.PutImage{Image: *image, Tag: name.Tag})
	return name.String(), err
}

// session runs our program in the builder, and answers the requests that it writes to its output.
func (b *building) session(ctx context.Context, task *dcos.Task) (int, error) {
	agent, err := client.New(client.Config{URL: "http://localhost", HTTP: &http.Client{Transport: toAgent{b.Agents, task.Node}}})
	if err != nil {
		return 0, err
	}
	v := b.State.Feed.View()
	node, ok := v.Node(task.Node)
	if !ok {
		return 0, fmt.Errorf("%w: its node was removed", dcos.ErrUnavailable)
	}
	warnOfArch(b, node, v.Nodes())
	near, far := net.Pipe()
	defer far.Close()
	s := http.Server{
		Handler: b.routes(node), Protocols: build.Protocol(), BaseContext: func(net.Listener) context.Context { return ctx },
		ReadHeaderTimeout: time.Minute, ErrorLog: slog.NewLogLogger(b.Log.Handler(), slog.LevelDebug),
	}
	_ = s.Serve(&oneConn{Conn: near}) // it returns at once, and the connection is served until it closes
	start := client.ConsoleStart{Command: []string{dcos.BinaryPath, build.Command}, Input: true}
	return agent.Exec(ctx, string(task.Node), string(task.ID), client.Console{ConsoleStart: start, In: far, Out: far, Errors: b})
}

func (b *building) routes(node *dcos.Node) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /order", func(w http.ResponseWriter, _ *http.Request) { api.WriteJSON(w, http.StatusOK, b.order) })
	mux.HandleFunc("POST /files", b.passFiles)
	mux.HandleFunc("/v2/", func(w http.ResponseWriter, r *http.Request) { b.ServeBuilder(w, r, b.image) })
	mux.HandleFunc("GET /v2/"+build.Bases+"{registry}/{path...}", func(w http.ResponseWriter, r *http.Request) { b.serveBase(w, r, node) })
	mux.HandleFunc("POST /result", func(_ http.ResponseWriter, r *http.Request) {
		if result := new(build.Result); decode(r, result) == nil {
			b.result.Store(result)
		}
	})
	return mux
}

// decode ignores unknown fields, since a builder may have a newer program.
func decode(r *http.Request, into any) error {
	return json.NewDecoder(io.LimitReader(r.Body, 1<<20)).Decode(into)
}

func (b *building) passFiles(w http.ResponseWriter, r *http.Request) {
	var e client.BuildEvent
	err := decode(r, &e.Want)
	fmt.Fprintln(b, "Sending", english.Count(len(e.Want), "new file"))
	b.send(e)
	for err == nil {
		stalled := time.AfterFunc(time.Minute, func() {
			b.stop(fmt.Errorf("%w: the files of the context have stopped coming: try again", dcos.ErrConflict))
		})
		_, err = io.CopyN(w, b.wanted, 256<<10)
		stalled.Stop()
	}
}

type toAgent struct {
	endpoint.Agents
	node dcos.NodeID
}

// RoundTrip implements http.RoundTripper.
func (t toAgent) RoundTrip(r *http.Request) (*http.Response, error) { return t.Ask(t.node, r) }

// oneConn is a listener with a single connection.
type oneConn struct {
	net.Conn
	taken bool
}

// Accept implements net.Listener.
func (l *oneConn) Accept() (net.Conn, error) {
	if l.taken {
		return nil, net.ErrClosed
	}
	l.taken = true
	return l.Conn, nil
}

// Addr implements net.Listener.
func (l *oneConn) Addr() net.Addr { return l.LocalAddr() }

// Close implements net.Listener, and leaves the connection open.
func (*oneConn) Close() error { return nil }
