package ssh

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Conn is a connection to a machine. Where ssh can share one, a process holds it until Close
// is called or this program ends. Elsewhere each command logs in.
type Conn struct {
	*route
	shared []string           // the options with which a command uses the connection
	held   context.Context    // ends with the connection
	end    context.CancelFunc // ends held
	holder sync.WaitGroup
}

// maxSocket is how long the path of a shared connection may be: macOS allows 103 bytes, and
// ssh appends 17 at first.
const maxSocket = 86

// Dial connects to a machine, and checks that the user can become root there.
func (d *Dialer) Dial(ctx context.Context, s Login) (*Conn, error) {
	r, err := d.route(ctx, s)
	if err != nil {
		return nil, err
	}
	c := &Conn{route: r}
	c.held, c.end = context.WithCancel(context.WithoutCancel(ctx))
	if err := c.login(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Conn) login(ctx context.Context) error {
	once := func() error { return c.Run(ctx, nil, nil, nil, "true") }
	if c.get("controlpath") != "" {
		if _, _, err := c.try(ctx, []string{"-O", "check"}); err == nil { // the user has logged in already
			c.shared = []string{"-o", "ControlMaster=no"}
			return once()
		}
	}
	socket := filepath.Join(c.dir, rand.Text()[:10])
	shares := canShare && len(socket) <= maxSocket && !strings.Contains(socket, "%")
	if shares {
		once = func() error { return c.share(ctx, socket, false) }
	}
	err := c.gate(ctx)
	if err != nil && !refused(err) {
		return err
	}
	if err == nil {
		err = once()
	}
	if refused(err) && c.to.Key != "" && strings.Contains(err.Error(), "Too many") { // ssh has tried the agent's keys first
		c.options = append(c.options, "-o", "IdentitiesOnly=yes")
		err = once()
	}
	if refused(err) && shares && c.d.Terminal != nil {
		c.d.Terminal(func() { err = c.share(ctx, socket, true) })
	}
	var failed *loginError
	if errors.As(err, &failed) && failed.unknown {
		return c.meet(ctx, failed)
	}
	return err
}

func refused(err error) bool {
	var failed *loginError
	return errors.As(err, &failed) && failed.refused
}

// share starts the process that holds the connection. It runs a command that waits for
// the end of its input, so it ends even if this program is killed.
func (c *Conn) share(ctx context.Context, socket string, asks bool) error {
	began, ended := make(chan struct{}), make(chan error, 1)
	s := &session{
		options: []string{"-M", "-S", socket, "-o", "ControlPersist=no"}, asks: asks, logsIn: true,
		words: []string{"cat"}, endless: true, began: func(int) { close(began) },
	}
	c.holder.Go(func() { // ends with held
		err := c.run(c.held, s)
		select {
		case <-began:
			c.end()
		default:
			ended <- cmp.Or(err, errEnded)
		}
	})
	select {
	case <-began:
		c.shared = []string{"-S", socket, "-o", "ControlMaster=no"}
		return nil
	case err := <-ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

var errEnded = fmt.Errorf("%w: the connection has ended", dcos.ErrUnavailable)

// Close ends the connection. It may be called several times.
func (c *Conn) Close() {
	c.end()
	c.holder.Wait()
	c.release()
}

// ExitError is a command that has ended with another code than 0.
type ExitError struct {
	Code   int
	Stderr string // its end
}

// Error returns what the command said.
func (e *ExitError) Error() string {
	if text := strings.TrimSpace(e.Stderr); text != "" {
		return text
	}
	return "exit code " + strconv.Itoa(e.Code)
}

// stopLimit is how long an interruption waits for the machine.
const stopLimit = 2 * time.Second

// Run runs a command as root. Its words reach the program as they are. stdin, stdout and
// stderr may be nil; what the login itself prints reaches neither. When ctx ends, the command
// gets SIGTERM, and Run does not wait for it.
func (c *Conn) Run(ctx context.Context, stdin io.Reader, stdout, stderr io.Writer, words ...string) error {
	if c.held.Err() != nil {
		return cmp.Or(ctx.Err(), errEnded)
	}
	options := c.shared
	if options == nil {
		options = []string{"-o", "ControlPath=none"}
	}
	group := 0
	err := c.run(ctx, &session{
		options: options, logsIn: c.shared == nil, words: words,
		stdin: stdin, stdout: stdout, stderr: stderr, began: func(g int) { group = g },
	})
	if err != nil && ctx.Err() != nil && group > 1 && c.held.Err() == nil { // sshd lets the command run on
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopLimit)
		defer cancel()
		_ = c.run(ctx, &session{options: options, logsIn: c.shared == nil, words: []string{"sh", "-c", "kill -TERM -" + strconv.Itoa(group)}})
	}
	return err
}

// session is one command on a machine.
type session struct {
	options        []string
	asks           bool // ssh may use the terminal
	logsIn         bool // it does not use a connection that exists
	words          []string
	stdin          io.Reader
	endless        bool // its input stays open
	stdout, stderr io.Writer
	began          func(group int) // is told the process group on the machine; may be nil
}

// tries is how often a machine may hang up before a login.
const tries = 4

// run runs a session. It logs in again if a machine was too busy for that.
func (r *route) run(ctx context.Context, s *session) error {
	for n := 1; ; n++ {
		err := r.attempt(ctx, s)
		var failed *loginError
		if n == tries || !errors.As(err, &failed) || !failed.crowded {
			return err
		}
		if !sleep.For(ctx, time.Duration(n)*500*time.Millisecond) {
			return ctx.Err()
		}
	}
}

func (r *route) attempt(parent context.Context, s *session) error {
	loggedIn := func() {}
	if s.logsIn {
		var err error
		if loggedIn, err = r.queue(parent); err != nil {
			return err
		}
		defer loggedIn()
	}
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	slow := time.AfterFunc(loginLimit, func() {
		cancel(fmt.Errorf("%w: log in to %s: no command has started within %s", dcos.ErrUnavailable, r.get("hostname"), loginLimit))
	})
	defer slow.Stop()
	if s.asks { // the user may take any time
		slow.Stop()
	}
	cmd := r.command(ctx, s.asks, s.options, bootstrap)
	end := &tail{to: s.stderr}
	out, said := &curtain{to: cmp.Or(s.stdout, io.Discard)}, &curtain{to: end}
	cmd.Stderr = said
	in, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("run ssh: %w", err)
	}
	from, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return cmp.Or(parent.Err(), fmt.Errorf("run ssh: %w", err))
	}
	began := make(chan struct{})
	out.raised = func() {
		slow.Stop()
		loggedIn()
		if close(began); s.began != nil {
			s.began(out.group)
		}
	}
	go s.feed(ctx, in, began) // ends with ctx, unless stdin blocks
	defer context.AfterFunc(ctx, func() { _ = from.Close() })()
	if _, err := io.Copy(out, from); err != nil {
		cancel(err)
	}
	if err = cmd.Wait(); errors.Is(err, exec.ErrWaitDelay) { // a helper of the user's lives on
		err = nil
	}
	if ctx.Err() != nil {
		return cmp.Or(parent.Err(), context.Cause(ctx))
	}
	return r.outcome(cmd.ProcessState.ExitCode(), err, out, said, end)
}

// feed sends the command, and its input once it runs: a login that fails consumes nothing.
func (s *session) feed(ctx context.Context, in io.WriteCloser, began <-chan struct{}) {
	_, _ = io.WriteString(in, script(s.words)) // if ssh has ended, its exit code says why
	select {
	case <-began:
	case <-ctx.Done():
		return
	}
	if s.stdin != nil {
		_, _ = io.Copy(in, s.stdin) // the command need not read all of it
	}
	if !s.endless {
		_ = in.Close()
	}
}

// sshFailed is the exit code of ssh for its own errors.
const sshFailed = 255

// outcome tells from how far a session has come who has failed: ssh, the user's shell, sudo
// or the command.
func (r *route) outcome(code int, err error, out, said *curtain, end *tail) error {
	lost := code == sshFailed || code < 0
	switch {
	case out.open && err == nil:
		return nil
	case out.open && !lost:
		return &ExitError{Code: code, Stderr: end.String()}
	case lost && out.entered:
		return fmt.Errorf("%w: the connection was lost: %s", dcos.ErrUnavailable, sentence(end.String(), err))
	case lost:
		return r.failure(said.before.String(), err)
	case out.entered:
		return fmt.Errorf("%w: the user may not become root without a password: %s; allow it in /etc/sudoers, or log in as root", dcos.ErrDenied, sentence(said.before.String(), err))
	}
	return fmt.Errorf("%w: %s runs no commands for the user %s (%s): name a user with a shell in the file under ssh", dcos.ErrDenied,
		r.get("hostname"), r.get("user"), sentence(out.before.String()+"\n"+said.before.String(), cmp.Or(err, errors.New("exit status 0"))))
}

// Line returns the one line that a script prints.
func (c *Conn) Line(ctx context.Context, script string, args ...string) (string, error) {
	out := bounded{limit: maxTail}
	err := c.Run(ctx, nil, &out, nil, append([]string{"sh", "-c", script, "sh"}, args...)...)
	return strings.TrimSpace(string(out.text)), err
}
