package pauser

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/excerpt"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// owedFile exists among the run files of a backup while the second hook is due.
	owedFile = "owed"
	// settleTimeout bounds a second hook for which no backup waits.
	settleTimeout = 10 * time.Minute
)

func (x *session) owed() string { return x.Runtime.RunFile(x.launch.Task, owedFile) }

func (x *session) before(ctx context.Context) error {
	x.inHook.Lock()
	defer x.inHook.Unlock()
	in := x.holder().Process
	if in != "" && x.launch.Pause.After != "" {
		if err := os.WriteFile(x.owed(), nil, 0o600); err != nil {
			return fmt.Errorf("note that the command after the backup is due: %w", err)
		}
	}
	return x.run(ctx, in, "before", x.launch.Pause.Before)
}

func (x *session) after(ctx context.Context) error {
	x.inHook.Lock()
	defer x.inHook.Unlock()
	err := x.run(ctx, x.holder().Process, "after", x.launch.Pause.After)
	if err == nil || ctx.Err() == nil { // one that was cut short is still due
		_ = os.Remove(x.owed())
	}
	return err
}

// settle runs the second hook if it is still due.
func (x *session) settle(ctx context.Context) {
	if _, err := os.Lstat(x.owed()); err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	if err := x.after(ctx); err != nil {
		x.Log.Warn("a backup has ended early, and its app may still be prepared for it", "task", x.launch.Task, "why", err)
	}
}

func (x *session) run(ctx context.Context, in dcos.TaskID, when, command string) error {
	if in == "" || command == "" {
		return nil
	}
	var out tail
	code, err := x.Runtime.Exec(ctx, in, dcos.Program{Argv: []string{"/bin/sh", "-c", command}, Streams: dcos.Streams{Output: &out}})
	if err != nil {
		return fmt.Errorf("the command %s the backup: %w", when, err)
	}
	if code == 0 {
		return nil
	}
	said := ""
	if secrets, err := x.Runtime.Secrets(in); err == nil {
		if lines := strings.TrimSpace(excerpt.Of(out.end, !out.cut, secrets)); lines != "" {
			said = ": " + lines[strings.LastIndexByte(lines, '\n')+1:]
		}
	}
	return fmt.Errorf("the command %s the backup exited with %d%s", when, code, said)
}

// tail keeps the end of a program's output.
type tail struct {
	end []byte
	cut bool
}

// Write implements io.Writer.
func (t *tail) Write(p []byte) (int, error) {
	if t.end = append(t.end, p...); len(t.end) > excerpt.Read {
		t.end, t.cut = t.end[len(t.end)-excerpt.Read:], true
	}
	return len(p), nil
}
