package agents

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/dcos-go/dcos/pkg/agent/console"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Console runs programs in tasks and attaches to them. Each call returns when its
// session has ended.
type Console interface {
	// CanExec returns nil if a task runs here.
	CanExec(task dcos.TaskID) error
	Exec(ctx context.Context, user string, task dcos.TaskID, p dcos.Program) (code int, err error)
	Attach(ctx context.Context, user string, task dcos.TaskID, s dcos.Streams) (code int, err error)
}

var _ Console = (*console.Sessions)(nil)

func (a *agentServer) consoleRoutes() []api.Route {
	return []api.Route{{
		Method: http.MethodGet, Pattern: "/system/v1/agent/{node}/exec/{task}", Access: api.Permitted, Need: endpoint.Need("/apps", auth.ActionExec), Stream: true,
		Handler: api.Handle(a.Log, api.WriteProblem, a.exec),
	}, {
		Method: http.MethodGet, Pattern: "/system/v1/agent/{node}/attach/{task}", Access: api.Permitted, Need: endpoint.Need("/apps", auth.ActionExec), Stream: true,
		Handler: api.Handle(a.Log, api.WriteProblem, a.attach),
	}, {
		Method: http.MethodGet, Pattern: "/system/v1/agent/{node}/output/{task}", Access: api.Permitted, Need: endpoint.Need("/logs", auth.ActionRead), Stream: true,
		Handler: api.Handle(a.Log, api.WriteProblem, a.output),
	}}
}

// attach sends what a task writes, and passes the client's input to its terminal.
func (a *agentServer) attach(w http.ResponseWriter, r *http.Request) error {
	task, ended := dcos.TaskID(r.PathValue("task")), r.URL.RawQuery == api.OnlyEnded
	if ended && a.Console.CanExec(task) == nil {
		return fmt.Errorf("attach to %s: %w: the master does not know this task; try again", task, dcos.ErrUnavailable)
	}
	return a.session(w, r, func(ctx context.Context, start client.ConsoleStart, streams dcos.Streams) (int, error) {
		if len(start.Command) > 0 || len(start.Env) > 0 || start.User != "" {
			return 0, fmt.Errorf("%w: command, env and user: attach uses those of the task; use exec to run another program", dcos.ErrInvalid)
		}
		if ended { // it may have started since the check
			streams.Input, streams.Controls = nil, nil
		}
		return a.Console.Attach(ctx, api.UserOf(r), task, streams)
	})
}

// output is attach for users who may only read logs: it passes nothing to the task.
func (a *agentServer) output(w http.ResponseWriter, r *http.Request) error {
	return a.session(w, r, func(ctx context.Context, start client.ConsoleStart, streams dcos.Streams) (int, error) {
		if len(start.Command) > 0 || len(start.Env) > 0 || start.User != "" || start.Input || start.Terminal != nil {
			return 0, fmt.Errorf("%w: output takes only from; use attach for input", dcos.ErrInvalid)
		}
		streams.Controls = nil
		return a.Console.Attach(ctx, api.UserOf(r), dcos.TaskID(r.PathValue("task")), streams)
	})
}

// exec runs a program beside a task until it ends or the client closes the socket.
// pkg/client defines the messages, from client.ConsoleStart on.
func (a *agentServer) exec(w http.ResponseWriter, r *http.Request) error {
	return a.session(w, r, func(ctx context.Context, start client.ConsoleStart, streams dcos.Streams) (int, error) {
		p := dcos.Program{Argv: start.Command, Env: start.Env, User: start.User, Streams: streams}
		if start.Terminal != nil {
			p.Terminal = (*dcos.TerminalSize)(start.Terminal)
		}
		return a.Console.Exec(ctx, api.UserOf(r), dcos.TaskID(r.PathValue("task")), p)
	})
}

const (
	startTimeout = 10 * time.Second // for the first message and for the last one
	aliveEvery   = 15 * time.Second
	// readTimeout is how long a client may leave output unread. Somebody may be
	// reading it in a pager, and nothing but the session's own program waits.
	readTimeout = time.Hour
)

type sessionFunc func(context.Context, client.ConsoleStart, dcos.Streams) (code int, err error)

// session opens the socket and runs a session on it. The last message holds the
// exit code or the error.
func (a *agentServer) session(w http.ResponseWriter, r *http.Request, run sessionFunc) error {
	if err := a.here(r); err != nil {
		return err
	}
	if r.Header.Get("Upgrade") == "" {
		return fmt.Errorf("%w: this route needs a WebSocket client, such as `dcos task exec`", dcos.ErrInvalid)
	}
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return nil // Accept has answered
	}
	defer conn.CloseNow() //nolint:errcheck // it may be closed already
	conn.SetReadLimit(client.MaxConsoleMessage)
	s := &socket{conn: conn, ended: make(chan struct{}), controls: make(chan dcos.Control, 1)}
	s.serve(r.Context(), run)
	return nil
}

// socket is the connection of a session. If the context of a read or write ends, the
// connection is closed.
type socket struct {
	conn     *websocket.Conn
	in       *io.PipeWriter // nil if the session takes no input
	controls chan dcos.Control
	ended    chan struct{} // closed when the session has ended
}

func (s *socket) serve(ctx context.Context, run sessionFunc) {
	var helpers sync.WaitGroup
	code, err := s.run(ctx, run, &helpers)
	close(s.ended)
	end := client.ConsoleEnd{Exit: &code}
	if err != nil {
		p := api.ProblemOf(err)
		end = client.ConsoleEnd{Problem: &p}
	}
	if s.send(ctx, end, startTimeout) == nil {
		_ = s.conn.Close(websocket.StatusNormalClosure, "") // fails only if the client is gone
	} else {
		_ = s.conn.CloseNow()
	}
	helpers.Wait()
}

func (s *socket) run(ctx context.Context, run sessionFunc, helpers *sync.WaitGroup) (int, error) {
	start, err := s.start(ctx)
	if err != nil {
		return 0, err
	}
	streams := dcos.Streams{Output: output{ctx, s, client.ConsoleOutput}, Errors: output{ctx, s, client.ConsoleErrors}, Controls: s.controls}
	streams.From = (*dcos.Offsets)(start.From)
	if start.Terminal != nil { // attach resizes the task's terminal
		s.controls <- dcos.Control{Size: (*dcos.TerminalSize)(start.Terminal)}
	}
	if start.Input {
		in, to := io.Pipe()
		defer in.Close() // unblocks read if the session ends without reading its input
		streams.Input, s.in = in, to
	}
	session, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	helpers.Go(func() { cancel(s.read(ctx)) }) // until the connection is closed
	helpers.Go(func() { s.ping(ctx) })
	return run(session, start, streams)
}

// start reads the first message.
func (s *socket) start(ctx context.Context) (client.ConsoleStart, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	var start client.ConsoleStart
	kind, data, err := s.conn.Read(ctx)
	switch {
	case err != nil:
		return start, clientGone(err)
	case kind != websocket.MessageText:
		return start, fmt.Errorf("%w: the first message must be a text message with the JSON that starts the session", dcos.ErrInvalid)
	}
	return start, api.DecodeJSON(data, &start)
}

func clientGone(err error) error {
	return fmt.Errorf("%w: the client is gone: %w", dcos.ErrUnavailable, err)
}

// read handles the client's messages until the connection is closed. If the program
// does not read its input, read waits, and so does the client.
func (s *socket) read(ctx context.Context) error {
	for {
		kind, data, err := s.conn.Read(ctx)
		switch {
		case err != nil:
			return clientGone(err)
		case kind == websocket.MessageText:
			control, err := decodeControl(data)
			if err != nil {
				return err
			}
			select {
			case s.controls <- control:
			case <-s.ended:
			}
		case s.in == nil:
		case len(data) == 0:
			s.in.Close()
		default:
			_, _ = s.in.Write(data) // fails only if the program has ended
		}
	}
}

// decodeControl decodes a text message after the first one.
func decodeControl(data []byte) (dcos.Control, error) {
	var c client.ConsoleControl
	if err := api.DecodeJSON(data, &c); err != nil {
		return dcos.Control{}, err
	}
	if c.Signal < 0 || c.Signal > 64 {
		return dcos.Control{}, fmt.Errorf("%w: signal %d, expected 1 to 64", dcos.ErrInvalid, c.Signal)
	}
	return dcos.Control{Size: (*dcos.TerminalSize)(c.Size), Signal: c.Signal}, nil
}

// ping sends an empty message regularly, so that both ends notice a broken
// connection.
func (s *socket) ping(ctx context.Context) {
	tick := time.NewTicker(aliveEvery)
	defer tick.Stop()
	for {
		select {
		case <-s.ended:
			return
		case <-tick.C:
			if s.send(ctx, client.ConsoleEnd{}, readTimeout) != nil {
				return // read fails too, and ends the session
			}
		}
	}
}

func (s *socket) send(ctx context.Context, m client.ConsoleEnd, timeout time.Duration) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return s.conn.Write(ctx, websocket.MessageText, text)
}

// output sends one stream of the program to the client.
type output struct {
	ctx    context.Context //nolint:containedctx // io.Writer has no argument for it
	to     *socket
	stream byte
}

// Write sends p as one message.
func (o output) Write(p []byte) (int, error) {
	ctx, cancel := context.WithTimeout(o.ctx, readTimeout)
	defer cancel()
	message := make([]byte, 0, len(p)+1)
	if err := o.to.conn.Write(ctx, websocket.MessageBinary, append(append(message, o.stream), p...)); err != nil {
		return 0, clientGone(err)
	}
	return len(p), nil
}
