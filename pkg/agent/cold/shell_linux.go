package cold

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/machine/swap"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Status is what a node's cold memory amounts to, in bytes.
type Status struct {
	Cold  int64 // at its original size
	Saved int64 // that, less what it takes now
	// Refusal is set while no more is compressed.
	Refusal swap.Refusal
}

// Reclaimer takes cold memory from the tasks of a node.
type Reclaimer struct {
	// Root is the machine's root directory.
	Root fs.FS
	// Tasks returns for each task the directory of its control group, and then those of its
	// containers if it is a pod.
	Tasks func() [][]string
	// Packs is told the ratio before each step.
	Packs func(swap.Ratio)
	Log   *slog.Logger

	paces map[string]*Pace // by directory

	mu     sync.Mutex
	status Status // guarded by mu
}

// Status returns the result of the last step.
func (r *Reclaimer) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

// Run steps until ctx is done. Cold pages stay where they are, and return when they are used.
func (r *Reclaimer) Run(ctx context.Context) error {
	for ok := true; ok; ok = sleep.For(ctx, Every) {
		r.Step(ctx, time.Now())
	}
	return nil
}

// Step holds every task to its limit, and takes a little from those that are calm.
func (r *Reclaimer) Step(ctx context.Context, now time.Time) {
	machine := swap.Examine(r.Root)
	status, paces := Status{Refusal: machine.Refusal()}, map[string]*Pace{}
	r.Packs(machine.Ratio())
	for _, groups := range r.Tasks() {
		for _, dir := range groups {
			r.report(dir, errors.Join(closeSwap(dir), r.enforce(dir))) // a killed agent may have left it open
		}
		task := groups[0]
		for _, dir := range groups[min(1, len(groups)-1):] {
			if paces[dir] = r.paces[dir]; paces[dir] == nil {
				paces[dir] = new(Pace)
			}
			if step := paces[dir].Step(now, Read(dir)); step > 0 && status.Refusal.Cause == "" && ctx.Err() == nil {
				r.report(dir, r.reclaim(slices.Compact([]string{task, dir}), step))
			}
		}
		status.Cold += number(task, "memory.swap.current")
	}
	status.Saved = status.Cold - swap.Examine(r.Root).Ratio().Of(status.Cold)
	r.mu.Lock()
	before := r.status.Refusal
	r.paces, r.status = paces, status
	r.mu.Unlock()
	switch {
	case status.Refusal == before:
	case status.Refusal.Cause != "":
		r.Log.Warn("cold memory is not compressed", "why", status.Refusal.Cause, "fix", status.Refusal.Fix)
	default:
		r.Log.Info("cold memory is compressed again")
	}
}

// report logs an error, unless the task has ended.
func (r *Reclaimer) report(dir string, err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENODEV) {
		r.Log.Warn("cannot compress the cold memory of a task", "group", dir, "why", err)
	}
}

// reclaim lets the groups swap one step more, reclaims that from the last, and forbids swap again.
func (r *Reclaimer) reclaim(groups []string, step int64) (err error) {
	machine := swap.Examine(r.Root) // again, because the steps of other tasks took time
	if machine.Refusal().Cause != "" || machine.Room() < step {
		return nil
	}
	defer func() {
		for _, dir := range groups {
			err = errors.Join(err, closeSwap(dir))
		}
	}()
	for _, dir := range groups {
		if text(dir, "memory.swap.max") == "max" { // it has no limit of memory either
			continue
		}
		if err := write(dir, "memory.swap.max", number(dir, "memory.swap.current")+step); err != nil {
			return err
		}
	}
	if err = write(groups[len(groups)-1], "memory.reclaim", step); errors.Is(err, syscall.EAGAIN) {
		return nil // the kernel has found less
	}
	return err
}

// closeSwap forbids a group with a limit to swap more. What it has swapped stays.
func closeSwap(dir string) error {
	if number(dir, "memory.swap.max") == 0 {
		return nil
	}
	return write(dir, "memory.swap.max", 0)
}

// enforce has the kernel end a task that is over its limit, as it ends any other: the write of
// a lower limit returns when the OOM killer has met it. If the agent is killed meanwhile, the
// lower limit stays with a task that has already broken its own.
func (r *Reclaimer) enforce(dir string) error {
	m := Read(dir)
	if !m.Over() {
		return nil
	}
	r.Log.Info("a task is over its limit together with its cold memory", "group", dir, "held", m.Held, "limit", m.Limit)
	lower := max(m.Limit-m.Cold, m.Limit/2) &^ int64(os.Getpagesize()-1)
	if err := write(dir, "memory.max", lower); err != nil || number(dir, "memory.max") != lower { // or it was resized
		return err
	}
	return write(dir, "memory.max", m.Limit)
}

// Read reads a control group of version 2. What cannot be read is 0.
func Read(dir string) Memory {
	m := Memory{Resident: number(dir, "memory.current"), Limit: number(dir, "memory.max")}
	// Swap is read last, so that pages that return from it meanwhile do not count twice.
	stat := "\n" + text(dir, "memory.stat")
	m.Cold = number(dir, "memory.swap.current")
	m.Held = after(stat, "\nanon ") + after(stat, "\nshmem ") + max(0, m.Cold-after(stat, "\nswapcached "))
	m.Stall = time.Duration(after(text(dir, "memory.pressure"), "total=")) * time.Microsecond // the line "some" is first
	return m
}

func text(dir, file string) string {
	b, _ := os.ReadFile(filepath.Join(dir, file)) // the task may have ended
	return strings.TrimSpace(string(b))
}

// number returns 0 for "max".
func number(dir, file string) int64 { return after(text(dir, file), "") }

// after returns the number between a prefix and the end of its line, or 0.
func after(text, prefix string) int64 {
	_, rest, _ := strings.Cut(text, prefix)
	value, _, _ := strings.Cut(rest, "\n")
	n, _ := strconv.ParseInt(value, 10, 64)
	return n
}

// write does not use package os, which would wait and try again after EAGAIN.
func write(dir, file string, n int64) error {
	path := filepath.Join(dir, file)
	fd, err := syscall.Open(path, syscall.O_WRONLY|syscall.O_TRUNC|syscall.O_CLOEXEC, 0)
	if err == nil {
		_, err = syscall.Write(fd, strconv.AppendInt(nil, n, 10))
		_ = syscall.Close(fd)
	}
	if err != nil {
		return &fs.PathError{Op: "write", Path: path, Err: err}
	}
	return nil
}
