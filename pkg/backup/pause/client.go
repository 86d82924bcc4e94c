package pause

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/sleep"
)

// patience is how long a client waits for an agent that restarts, and for answers that need no hook.
const patience = time.Minute

// Conn is the way to the agent. Only Scratch may be called concurrently.
type Conn struct {
	sandbox *os.File
	frozen  *net.UnixConn // between Freeze and Thaw
}

// Dial returns the way to the agent of this task, or nil if the task has no socket.
func Dial() (*Conn, error) {
	dir := os.Getenv("MESOS_SANDBOX")
	if _, err := os.Lstat(filepath.Join(dir, Socket)); dir == "" || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("find the agent's socket: %w", err)
	}
	return &Conn{sandbox: f}, nil
}

// Before runs the command before a backup in the task that holds the volumes, if there are both.
// Whatever the result, the agent runs the other command when this container ends without After.
func (c *Conn) Before(ctx context.Context) error { return c.hook(ctx, OpBefore) }

// After runs the command after a backup, likewise.
func (c *Conn) After(ctx context.Context) error { return c.hook(ctx, OpAfter) }

func (c *Conn) hook(ctx context.Context, op Op) error {
	to, _, err := c.ask(ctx, Request{Op: op})
	if err != nil {
		return err
	}
	return to.Close()
}

// Freeze stops the task that holds the volumes until Thaw, but no longer than limit and MaxLimit.
// The error is an errors.ErrUnsupported if the task has no control group.
func (c *Conn) Freeze(limit time.Duration) (err error) {
	if c.frozen != nil {
		return errors.New("the task is paused already")
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c.frozen, _, err = c.ask(ctx, Request{Op: OpFreeze, Limit: min(limit, MaxLimit)})
	return err
}

// Thaw lets the task go on. held means that no task has run on the volumes since Freeze returned.
func (c *Conn) Thaw() (held bool, err error) {
	to := c.frozen
	if to == nil {
		return false, errors.New("the task is not paused")
	}
	c.frozen = nil
	defer to.Close()
	_ = to.CloseWrite() // reading tells whether the agent is still there
	_ = to.SetDeadline(time.Now().Add(patience))
	var a Answer
	// The pause ends with the agent, so without an answer the caller may simply try again.
	return json.NewDecoder(io.LimitReader(to, maxMessage)).Decode(&a) == nil && a.Held, nil
}

// Scratch returns a new file without a name. It lies on the file system of the volume that holds
// path, and does not count for the volume's size.
func (c *Conn) Scratch(path string) (*os.File, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	to, f, err := c.ask(ctx, Request{Op: OpScratch, Path: strings.TrimPrefix(path, c.sandbox.Name()+"/")})
	if err != nil {
		return nil, err
	}
	to.Close()
	if f == nil {
		return nil, errors.New("the agent's scratch file did not arrive: too many files are open")
	}
	return f, nil
}

// Close ends a pause. c may be nil.
func (c *Conn) Close() error {
	if c == nil {
		return nil
	}
	if c.frozen != nil {
		_, _ = c.Thaw() // it fails only without a pause
	}
	return c.sandbox.Close()
}

// ask sends a request. After a good answer it returns the connection, and the file that came with it.
func (c *Conn) ask(ctx context.Context, r Request) (*net.UnixConn, *os.File, error) {
	to, err := c.connect(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("reach the agent: %w", err)
	}
	defer context.AfterFunc(ctx, func() { to.Close() })()
	a, f, err := exchange(to, r)
	if err == nil && a.Error == "" {
		return to, f, nil
	}
	to.Close()
	f.Close()
	if err == nil {
		return nil, nil, refusal{a}
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return nil, nil, fmt.Errorf("the agent did not finish the step %q: %w", r.Op, err)
}

func (c *Conn) connect(ctx context.Context) (*net.UnixConn, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	// The path of a sandbox is too long for the address of a socket.
	at := &net.UnixAddr{Net: "unix", Name: fmt.Sprintf("/proc/self/fd/%d/%s", c.sandbox.Fd(), Socket)}
	for {
		to, err := new(net.Dialer).DialUnix(ctx, "unix", nil, at)
		if err == nil || !sleep.For(ctx, 100*time.Millisecond) {
			return to, err
		}
	}
}

func exchange(to *net.UnixConn, r Request) (a Answer, f *os.File, err error) {
	if err := json.NewEncoder(to).Encode(r); err != nil {
		return a, nil, err
	}
	first, control := make([]byte, 1), make([]byte, 64)
	n, controls, _, _, err := to.ReadMsgUnix(first, control)
	if err != nil {
		return a, nil, err
	}
	err = json.NewDecoder(io.MultiReader(bytes.NewReader(first[:n]), io.LimitReader(to, maxMessage))).Decode(&a)
	return a, fileIn(control[:controls]), err
}

// refusal is an error of the agent.
type refusal struct{ answer Answer }

// Error implements error.
func (r refusal) Error() string { return r.answer.Error }

// Is serves errors.Is.
func (r refusal) Is(kind error) bool { return r.answer.Unsupported && kind == errors.ErrUnsupported }
