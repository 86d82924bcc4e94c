package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"

	"github.com/coder/websocket"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// ConsoleStart is the first message of a session with a task.
type ConsoleStart struct {
	Command []string          `json:"command,omitempty"` // for exec only
	Env     map[string]string `json:"env,omitempty"`     // added to the task's own
	User    string            `json:"user,omitempty"`    // "" means the task's
	Input   bool              `json:"input,omitempty"`   // the client will send input
	// Terminal, if set, runs the program in a terminal of this size.
	Terminal *ConsoleSize `json:"terminal,omitempty"`
	// From, for attach and output only, begins at these offsets instead of at the end of what
	// the task has written. The session then leaves nothing out, and also reads a task that has
	// ended, for which it returns the code 0.
	From *ConsoleOffsets `json:"from,omitempty"`
}

// ConsoleOffsets count the bytes of a task's stdout and stderr from their beginnings.
type ConsoleOffsets struct {
	Output int64 `json:"output"`
	Errors int64 `json:"errors"`
}

// ConsoleSize is the size of a terminal in characters.
type ConsoleSize struct {
	Rows uint16 `json:"rows"`
	Cols uint16 `json:"cols"`
}

// ConsoleControl is a message from the client that is not input.
type ConsoleControl struct {
	Size   *ConsoleSize `json:"size,omitempty"`
	Signal int          `json:"signal,omitempty"`
}

// ConsoleEnd is the last message from the server. A message with neither field
// only keeps the session alive.
type ConsoleEnd struct {
	Exit    *int     `json:"exit,omitempty"` // the exit code
	Problem *Problem `json:"problem,omitempty"`
}

// The first byte of each binary message from the server: the stream that the rest
// belongs to. Binary messages from the client are input; an empty one ends it.
const (
	ConsoleOutput byte = 1
	ConsoleErrors byte = 2
)

// MaxConsoleMessage is the maximum size of a message in either direction.
const MaxConsoleMessage = 256 << 10

// Console is a session with a task: its start and its streams.
type Console struct {
	ConsoleStart
	In          io.Reader // used if Input is set
	Out, Errors io.Writer
	Sizes       <-chan ConsoleSize // later sizes of the terminal; may be nil
}

// Exec runs a program next to a task and returns its exit code. The program is
// stopped when ctx ends.
func (c *Client) Exec(ctx context.Context, node, task string, s Console) (int, error) {
	return c.console(ctx, "exec", node, task, s)
}

// Attach shows the output of a task from now on, passes input to its terminal,
// and returns its exit code when it ends. If ctx ends first, the task keeps
// running.
func (c *Client) Attach(ctx context.Context, node, task string, s Console) (int, error) {
	return c.console(ctx, "attach", node, task, s)
}

// Output is Attach without input, for which the permission to read logs is enough.
func (c *Client) Output(ctx context.Context, node, task string, s Console) (int, error) {
	return c.console(ctx, "output", node, task, s)
}

func (c *Client) console(ctx context.Context, what, node, task string, s Console) (code int, err error) {
	k := call{method: http.MethodGet, path: "/system/v1/agent/" + url.PathEscape(node) + "/" + what + "/" + url.PathEscape(task)}
	r, err := c.request(ctx, k)
	if err != nil {
		return 0, err
	}
	conn, res, err := websocket.Dial(ctx, r.URL.String(), &websocket.DialOptions{HTTPClient: c.http, HTTPHeader: r.Header}) //nolint:bodyclose // the library has read it
	if err != nil {
		if res == nil || res.StatusCode < 300 {
			return 0, k.lost(ctx, err)
		}
		body, _ := io.ReadAll(io.LimitReader(res.Body, maxFault)) // the library has already read it
		return 0, newError(k, res, body)
	}
	defer conn.CloseNow() //nolint:errcheck // nothing follows
	conn.SetReadLimit(MaxConsoleMessage)
	start, err := json.Marshal(s.ConsoleStart)
	if err != nil {
		return 0, fmt.Errorf("%w: encode request: %w", dcos.ErrInvalid, err)
	}
	if err := conn.Write(ctx, websocket.MessageText, start); err != nil {
		return 0, k.lost(ctx, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var sizes sync.WaitGroup
	defer func() { cancel(); sizes.Wait() }()
	if s.Input {
		// Not waited for: it may block until the user presses a key. What it reads after the end is dropped.
		go sendInput(ctx, conn, s.In)
	}
	sizes.Go(func() { sendSizes(ctx, conn, s.Sizes) })
	return k.receive(ctx, conn, s)
}

// receive passes on the program's output until the session ends.
func (k call) receive(ctx context.Context, conn *websocket.Conn, s Console) (int, error) {
	for {
		// The server sends something at least every 15 s.
		one, cancel := context.WithTimeout(ctx, silence)
		kind, data, err := conn.Read(one)
		cancel()
		if err != nil {
			return 0, k.lost(ctx, err)
		}
		if kind == websocket.MessageBinary {
			to := s.Out
			if len(data) > 0 && data[0] == ConsoleErrors && s.Errors != nil {
				to = s.Errors
			}
			if _, err := to.Write(data[min(1, len(data)):]); err != nil {
				return 0, fmt.Errorf("write: %w", err)
			}
			continue
		}
		var end ConsoleEnd
		if err := json.Unmarshal(data, &end); err != nil {
			return 0, fmt.Errorf("decode the end of the session: %w: %w", dcos.ErrUnavailable, err)
		}
		switch {
		case end.Problem != nil:
			return 0, end.Problem.refusal(k)
		case end.Exit != nil:
			return *end.Exit, nil
		}
	}
}

// refusal returns the Error for a problem that did not arrive as an HTTP
// answer.
func (p *Problem) refusal(k call) error {
	e := &Error{Status: p.Status, Code: p.Code, Message: p.Detail, Hint: p.Hint, Fields: p.Fields}
	e.kind = e.kindOf(k)
	return e
}

func sendInput(ctx context.Context, conn *websocket.Conn, in io.Reader) {
	buf := make([]byte, 32<<10)
	for {
		n, err := in.Read(buf)
		if n > 0 && conn.Write(ctx, websocket.MessageBinary, buf[:n]) != nil {
			return // the session is over; receive returns the error
		}
		if err != nil {
			_ = conn.Write(ctx, websocket.MessageBinary, nil)
			return
		}
	}
}

func sendSizes(ctx context.Context, conn *websocket.Conn, sizes <-chan ConsoleSize) {
	for {
		select {
		case <-ctx.Done():
			return
		case size, ok := <-sizes:
			if !ok {
				return
			}
			text, err := json.Marshal(ConsoleControl{Size: &size})
			if err != nil || conn.Write(ctx, websocket.MessageText, text) != nil {
				return
			}
		}
	}
}
