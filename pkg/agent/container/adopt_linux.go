package container

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// pids holds the process ids that the shim writes before the task's program runs.
type pids struct{ shim, init, task int }

// readPids returns fs.ErrNotExist until the shim has written the file.
func readPids(dir string) (pids, error) {
	var p pids
	text, err := os.ReadFile(filepath.Join(dir, pidsFile))
	if err != nil {
		return p, err
	}
	if n, err := fmt.Sscan(string(text), &p.shim, &p.init, &p.task); n != 3 {
		return p, fmt.Errorf("%s: %w", pidsFile, err)
	}
	return p, nil
}

// maxExitFile limits how much of an exit file is read.
const maxExitFile = 16 << 10

// readExit returns fs.ErrNotExist if no exit is recorded.
func readExit(dir string) (dcos.Exit, error) {
	text, err := exitText(dir)
	if err != nil {
		return dcos.Exit{}, err
	}
	return decodeExit(text)
}

func exitText(dir string) ([]byte, error) {
	f, err := os.Open(filepath.Join(dir, exitFile))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxExitFile))
}

// LostOutput returns how many bytes of an ended task's output could not be written to its log.
func (r *Runtime) LostOutput(id dcos.TaskID) uint64 {
	var e struct{ Dropped [2]uint64 }
	if text, err := exitText(r.taskDir(id)); err != nil || json.Unmarshal(text, &e) != nil {
		return 0 // then its exit is unknown too
	}
	return e.Dropped[0] + e.Dropped[1]
}

func decodeExit(text []byte) (dcos.Exit, error) {
	var e struct {
		Code, Signal int
		OOMKills     int64 `json:"oom_kills"`
		OOMAgoMillis int64 `json:"oom_ago_ms"` // unthrottled time since the last OOM kill; 0 from older shims, -1 if there was none
		AtMillis     int64 `json:"at_ms"`
	}
	if err := json.Unmarshal(text, &e); err != nil {
		return dcos.Exit{}, fmt.Errorf("%s: %w", exitFile, err)
	}
	return dcos.Exit{
		Code: e.Code, Signal: e.Signal, At: dcos.Time(e.AtMillis),
		// If the task survived the kill and exited with 0, it did not fail.
		OOM: e.OOMKills > 0 && e.Code != 0 && e.OOMAgoMillis <= killWindow(e.Code, e.Signal).Milliseconds(),
	}, nil
}

// killWindow returns how long after an OOM kill the end of a task still counts as
// its result. A task that ends by SIGKILL, or with the exit code for it, rarely
// has another reason, so it gets longer.
func killWindow(code, signal int) time.Duration {
	if signal == int(unix.SIGKILL) || code == 128+int(unix.SIGKILL) {
		return 10 * time.Second
	}
	return time.Second
}

var unknownExit = dcos.Exit{Code: -1, Unknown: true}

// Adopt returns the state of a task that this agent or an earlier one started.
// Gone and Ended tasks keep their run directory until Remove. A task without a
// run directory is Gone.
func (r *Runtime) Adopt(ctx context.Context, id dcos.TaskID) (Status, error) {
	r.thaw(id) // the helper of a pause may have been killed with the agent
	dir := r.taskDir(id)
	for delays := backoff.New(time.Millisecond, 50*time.Millisecond); ; {
		st, settled, err := r.readStatus(ctx, dir)
		if err != nil {
			return Status{}, fmt.Errorf("adopt %s: %w", id, err)
		}
		if settled {
			return st, nil
		}
		// A shim is starting the task, which takes milliseconds.
		if !sleep.For(ctx, delays.Next()) {
			return Status{}, fmt.Errorf("adopt %s: it is still starting: %w", id, ctx.Err())
		}
	}
}

// readStatus reads the state once; settled is false while a shim is starting the
// task.
func (r *Runtime) readStatus(ctx context.Context, dir string) (st Status, settled bool, err error) {
	if exit, err := readExit(dir); err == nil {
		return Status{State: Ended, Exit: exit}, true, nil
	}
	rec, err := r.record(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && rec.Boot != r.boot { // a power loss may have damaged the exit
		return Status{State: Gone, Exit: unknownExit}, true, nil
	}
	if err != nil {
		return Status{}, false, err
	}
	lock, busy, err := tryLock(dir)
	if err != nil {
		return Status{}, false, err
	}
	if busy {
		p, err := readPids(dir)
		if errors.Is(err, fs.ErrNotExist) {
			return Status{}, false, nil
		}
		return Status{State: Alive, Pid: p.task}, true, err
	}
	if lock != nil {
		defer lock.Close()
	}
	// The shim has exited, perhaps after the first look for an exit file.
	if exit, err := readExit(dir); !errors.Is(err, fs.ErrNotExist) {
		return Status{State: Ended, Exit: exit}, true, err
	}
	return Status{State: Gone, Exit: unknownExit}, true, r.killRemaining(ctx, dir, rec)
}
