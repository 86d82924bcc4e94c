package agents

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/gateway"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// fakeConsole behaves as the first word of the command says.
type fakeConsole struct{ ended chan error }

func (f fakeConsole) Exec(ctx context.Context, user string, task dcos.TaskID, p dcos.Program) (int, error) {
	switch p.Argv[0] {
	case "who":
		fmt.Fprintf(p.Output, "%s %s %s %v", user, task, p.User, p.Env)
		fmt.Fprint(p.Errors, "errors")
		return 3, nil
	case "cat":
		_, err := io.Copy(p.Output, p.Input)
		return 0, err
	case "sizes":
		fmt.Fprint(p.Output, *p.Terminal, *(<-p.Controls).Size, *(<-p.Controls).Size)
		return 0, nil
	case "hang":
		fmt.Fprint(p.Output, "hangs")
		<-ctx.Done()
		f.ended <- context.Cause(ctx)
		return 0, ctx.Err()
	}
	return 0, fmt.Errorf("%w: command %s: check its name", dcos.ErrInvalid, p.Argv[0])
}

func (fakeConsole) CanExec(task dcos.TaskID) error {
	if strings.Contains(string(task), "ended") {
		return dcos.ErrNotFound
	}
	return nil
}

func (f fakeConsole) Attach(_ context.Context, user string, task dcos.TaskID, s dcos.Streams) (int, error) {
	if f.CanExec(task) != nil {
		_, err := fmt.Fprint(s.Output, "input: ", s.Input != nil || s.Controls != nil)
		return 0, err
	}
	fmt.Fprintf(s.Output, "%s at %s %v: ", user, task, *(<-s.Controls).Size)
	_, err := io.Copy(s.Output, s.Input)
	return 6, err
}

// consoleClient returns a client of a master that forwards to an agent with the given
// Console.
func consoleClient(t *testing.T, f Console) *client.Client {
	t.Helper()
	return consoleClientOf(t, apitest.Admin(), f)
}

func consoleClientOf(t *testing.T, who api.Authenticator, f Console) *client.Client {
	t.Helper()
	w := v1test.NewWorld(t)
	agent := httptest.NewServer(agentOnly(t, Config{Node: "n1", Console: f, Log: apitest.Quiet()}))
	t.Cleanup(agent.Close)
	g := gateway.New(gateway.Config{Feed: w.Cluster, Log: apitest.Quiet(), Dial: func(ctx context.Context, _ dcos.NodeID, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", agent.Listener.Addr().String())
	}})
	t.Cleanup(g.Close)
	front := httptest.NewServer(apitest.Handler(who, g.Routes()))
	t.Cleanup(front.Close)
	c, err := client.New(client.Config{URL: front.URL, Token: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func command(argv ...string) client.ConsoleStart { return client.ConsoleStart{Command: argv} }

func TestAProgramIsRunBesideATaskThroughTheMaster(t *testing.T) {
	t.Parallel()
	c := consoleClient(t, fakeConsole{})
	var out, errs bytes.Buffer
	s := client.Console{ConsoleStart: command("who"), Out: &out, Errors: &errs}
	s.User, s.Env = "web", map[string]string{"A": "b"}
	code, err := c.Exec(t.Context(), "n1", "t.1", s)
	if code != 3 || err != nil || out.String() != "admin t.1 web map[A:b]" || errs.String() != "errors" {
		t.Errorf("%d, %v, output %q, errors %q", code, err, out.String(), errs.String())
	}

	data := bytes.Repeat([]byte("all\x00\xff\r\nbytes"), 100_000)
	out.Reset()
	s = client.Console{ConsoleStart: command("cat"), In: bytes.NewReader(data), Out: &out}
	s.Input = true
	if code, err = c.Exec(t.Context(), "n1", "t.1", s); code != 0 || err != nil || sha256.Sum256(out.Bytes()) != sha256.Sum256(data) {
		t.Errorf("%d, %v, %d of %d bytes came back, or they differ", code, err, out.Len(), len(data))
	}

	out.Reset()
	sizes := make(chan client.ConsoleSize, 1)
	sizes <- client.ConsoleSize{Rows: 3, Cols: 4}
	s = client.Console{ConsoleStart: command("sizes"), Out: &out, Sizes: sizes}
	s.Terminal = &client.ConsoleSize{Rows: 1, Cols: 2}
	if _, err = c.Exec(t.Context(), "n1", "t.1", s); err != nil || out.String() != "{1 2} {1 2} {3 4}" {
		t.Errorf("sizes: %q, %v", out.String(), err)
	}

	_, err = c.Exec(t.Context(), "n1", "t.1", client.Console{ConsoleStart: command("nope"), Out: &out})
	if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "command nope") {
		t.Errorf("with an unknown command: %v", err)
	}
	if _, err = c.Exec(t.Context(), "n2", "t.1", s); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("on an unknown node: %v", err)
	}
}

func TestATaskIsAttachedToThroughTheMaster(t *testing.T) {
	t.Parallel()
	c := consoleClient(t, fakeConsole{})
	var out bytes.Buffer
	s := client.Console{In: strings.NewReader("keys"), Out: &out}
	s.Input, s.Terminal = true, &client.ConsoleSize{Rows: 1, Cols: 2}
	if code, err := c.Attach(t.Context(), "n1", "t.1", s); code != 6 || err != nil || out.String() != "admin at t.1 {1 2}: keys" {
		t.Errorf("%d, %v, output %q", code, err, out.String())
	}
	s.Command = []string{"sh"}
	if _, err := c.Attach(t.Context(), "n1", "t.1", s); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("with a command: %v", err)
	}
}

func TestAProgramEndsWhenItsClientIsGone(t *testing.T) {
	t.Parallel()
	f := fakeConsole{ended: make(chan error, 1)}
	c := consoleClient(t, f)
	ctx, cancel := context.WithCancel(t.Context())
	s := client.Console{ConsoleStart: command("hang"), Out: writerFunc(func(p []byte) (int, error) { cancel(); return len(p), nil })}
	if _, err := c.Exec(ctx, "n1", "t.1", s); !errors.Is(err, context.Canceled) {
		t.Errorf("the client: %v", err)
	}
	select {
	case err := <-f.ended:
		if !errors.Is(err, dcos.ErrUnavailable) {
			t.Errorf("the program was ended with the cause %v", err)
		}
	case <-time.After(time.Minute):
		t.Error("the program is still running")
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// full refuses every session, and passes the unread input to the test.
type full struct {
	Console
	input chan io.Reader
}

func (f full) Exec(_ context.Context, _ string, _ dcos.TaskID, p dcos.Program) (int, error) {
	f.input <- p.Input
	return 0, fmt.Errorf("%w: no more sessions", dcos.ErrExhausted)
}

func TestTheInputOfARefusedSessionWaitsForNobody(t *testing.T) {
	t.Parallel()
	f := full{input: make(chan io.Reader, 1)}
	start := client.Console{ConsoleStart: command("cat"), In: strings.NewReader("typed"), Out: io.Discard}
	start.Input = true
	if _, err := consoleClient(t, f).Exec(t.Context(), "n1", "t.1", start); !errors.Is(err, dcos.ErrExhausted) {
		t.Errorf("got %v, want ErrExhausted", err)
	}
	if _, err := (<-f.input).Read(make([]byte, 1)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("reading the input of the refused session: %v, want a closed pipe", err)
	}
}

func TestSessionsAreForSocketsOnly(t *testing.T) {
	t.Parallel()
	h := apitest.Handler(apitest.Admin(), Dialect(Config{Node: "n1", Console: fakeConsole{}, Log: apitest.Quiet()}))
	if w := apitest.Do(h, "GET", "/system/v1/agent/n1/exec/t", ""); w.Code != 422 || !strings.Contains(w.Body.String(), "WebSocket") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func FuzzConsoleControl(f *testing.F) {
	f.Add([]byte(`{"size":{"rows":24,"cols":80},"signal":15}`))
	f.Add([]byte(`{"signal":-1}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if c, err := decodeControl(data); err == nil && (c.Signal < 0 || c.Signal > 64) {
			t.Errorf("%q was decoded as signal %d", data, c.Signal)
		}
	})
}

func TestTeamMemberAttachesToAnUnknownTaskOnlyIfItHasEnded(t *testing.T) {
	t.Parallel()
	member := auth.Principal{ID: "ann", Kind: auth.KindUser}
	member.Grants = []dcos.Grant{{Path: "/apps/shop", Actions: []string{"exec"}}}
	c := consoleClientOf(t, api.Trusted(member), fakeConsole{})
	var out bytes.Buffer
	s := client.Console{In: strings.NewReader("id"), Out: &out}
	s.Input, s.Terminal = true, &client.ConsoleSize{Rows: 1, Cols: 2}
	if _, err := c.Attach(t.Context(), "n1", string(dcos.NewTaskID("/shop/web", 1, 0, 1)), s); !errors.Is(err, dcos.ErrUnavailable) {
		t.Errorf("a running task: %q, %v", out.String(), err)
	}
	if _, err := c.Attach(t.Context(), "n1", string(dcos.NewTaskID("/shop/ended", 1, 0, 1)), s); err != nil || out.String() != "input: false" {
		t.Errorf("an ended task: %q, %v", out.String(), err)
	}
}
