package workloads

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/sleep"
)

const (
	// maxSessions is how many tasks of an array are read at a time. The others are read later.
	maxSessions = 64
	// quietStart is how long a run may take to start before the user hears why.
	quietStart = 500 * time.Millisecond
	// How a session that has broken is tried again, also for a while after the run has ended.
	sessionPause = 250 * time.Millisecond
	lastTries    = 20
	// longestLine is how much of an element's line is held back until its end.
	longestLine = 64 << 10
)

// runWatch follows a run until it has ended.
type runWatch struct {
	e          *cmdline.Env
	api        *client.Client
	output     bool // show what its tasks write
	only       *int // but only this element of an array
	input, tty bool
	// broken, if set, is called when input or output cannot go on.
	broken      func()
	files       runFiles // to download at the end
	unsent, mpi bool     // as in runFlags

	mu       sync.Mutex // guards the streams of e and what follows
	progress cmdline.Progress
	shown    map[string]bool           // the tasks whose output was or is being read
	last     map[string]client.RunTask // see noteLast; a large array forgets tasks that were seen here
	run      client.Run                // as it was last seen
	telling  bool                      // quietStart has passed
	ended    bool
	failed   error // the first reason for which output is missing
}

// follow returns the run as it was last seen, once all its output has been shown.
func (f *runWatch) follow(ctx context.Context, id string) (run client.Run, err error) {
	f.progress.E, f.shown, f.last = f.e, map[string]bool{}, map[string]client.RunTask{}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var sessions sync.WaitGroup
	slots := make(chan struct{}, maxSessions)
	leave := map[string]context.CancelFunc{} // by task
	defer time.AfterFunc(quietStart, func() { f.note(func() { f.telling = true }) }).Stop()
	for now, failure := range f.api.WatchRun(ctx, id) {
		if err = failure; err != nil {
			cancel()
			break
		}
		var unread []client.RunTask
		if run = now; len(f.files.patterns) > 0 {
			noteLast(f.last, now)
		}
		f.note(func() { f.run, unread = now, f.unread(now) })
		for _, k := range unread {
			own, end := context.WithCancel(ctx)
			leave[k.ID] = end
			sessions.Go(func() {
				defer end()
				slots <- struct{}{}
				f.show(own, k)
				<-slots
			})
		}
		f.leaveLost(now, leave)
	}
	f.note(func() { f.ended = true })
	sessions.Wait()
	return run, cmp.Or(err, ctx.Err())
}

// leaveLost gives up the output of tasks that were lost and are tried again. Their nodes may
// never answer, and the run can still succeed.
func (f *runWatch) leaveLost(run client.Run, leave map[string]context.CancelFunc) {
	newest := map[string]string{}
	for _, k := range run.Tasks {
		newest[numberCell(k.Index)] = k.ID
	}
	for _, k := range run.Tasks {
		if end := leave[k.ID]; end != nil && k.State == "lost" && newest[numberCell(k.Index)] != k.ID {
			end()
			delete(leave, k.ID)
			f.note(func() {
				cmdline.PrintWarning(f.e, cmdline.Printable("a task on "+cmp.Or(k.Hostname, k.Node)+" was lost and starts again; the end of its output may be missing"))
			})
		}
	}
}

// unread returns the tasks of a run that have output which nobody reads yet.
func (f *runWatch) unread(run client.Run) (tasks []client.RunTask) {
	for _, k := range run.Tasks {
		if f.output && k.Node != "" && cmp.Or(k.StartedAt, k.EndedAt) != "" && !f.shown[k.ID] && (f.only == nil || k.Index != nil && *k.Index == *f.only) {
			f.shown[k.ID], tasks = true, append(tasks, k)
		}
	}
	return tasks
}

// note makes a change, and then says what the run waits for, or how far it is. It leaves the
// screen to the run's output.
func (f *runWatch) note(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	run := &f.run
	switch a := run.Array; {
	case !f.telling || f.ended || run.Ended() || len(f.shown) > 0:
		f.progress.End()
	case run.State == "waiting":
		f.progress.Say("Waiting: %s", run.Why)
	case a != nil && f.e.TTY:
		f.progress.Say("%d of %d succeeded, %d failed, %d running", a.Succeeded, a.Total, a.Failed, a.Running)
	case a == nil && len(run.Tasks) == 1 && run.Tasks[0].StartedAt == "" && f.e.TTY:
		f.progress.Say("Starting on %s%s", run.Tasks[0].Hostname, cmdline.InParentheses(run.Tasks[0].Message))
	case f.e.TTY:
		f.progress.Say("Running%s", cmdline.InParentheses(run.Why))
	}
}

// show copies the output of a task until it has ended.
func (f *runWatch) show(ctx context.Context, k client.RunTask) {
	out, errs := f.writers(k)
	s := client.Console{ConsoleStart: client.ConsoleStart{Input: f.input}}
	err := runConsole(ctx, f.e, s, f.tty, func(ctx context.Context, s client.Console) (int, error) {
		if f.tty && !f.e.TTY { // for a terminal, this is the end of input
			s.In = io.MultiReader(s.In, strings.NewReader("\x04"))
		}
		s.Out, s.Errors = out, errs
		err := f.session(ctx, k, s, out, errs)
		if errors.Is(context.Cause(ctx), errDetached) && f.broken != nil {
			f.broken()
		}
		return 0, err
	})
	err = cmp.Or(out.flush(), errs.flush(), err)
	if err == nil || ctx.Err() != nil || cmdline.IsNotFound(err) && k.StartedAt == "" { // it failed before it had a log
		return
	}
	f.mu.Lock()
	f.failed = cmp.Or(f.failed, fmt.Errorf("%s: %w", k.ID, err))
	f.mu.Unlock()
	if f.broken != nil && (f.input || out.err != nil || errs.err != nil) {
		f.broken()
	}
}

// session connects to a task, and again where it was if the connection breaks.
func (f *runWatch) session(ctx context.Context, k client.RunTask, s client.Console, out, errs *taskWriter) error {
	connect := f.api.Output
	if f.input || f.tty {
		connect = f.api.Attach
	}
	in := &watchedReader{in: s.In}
	s.In = in
	for tries := 0; ; {
		s.From = &client.ConsoleOffsets{Output: out.written, Errors: errs.written}
		_, err := connect(ctx, k.Node, k.ID, s)
		f.mu.Lock()
		if f.ended {
			tries++
		}
		f.mu.Unlock()
		// Nobody knows how much of the input has arrived. A person at a terminal sees it.
		if err == nil || !cmdline.Transient(err) || !f.tty && in.begun.Load() || tries == lastTries || ctx.Err() != nil {
			return err
		}
		sleep.For(ctx, sessionPause)
	}
}

// written shows what the tasks of a run have written so far, one after the other.
func (f *runWatch) written(ctx context.Context, run client.Run) error {
	f.shown = map[string]bool{}
	tasks := f.unread(run)
	if len(tasks) == 0 {
		return cmdline.NotFound("run "+run.ID+" has no such task that has started and is still known", "dcos job show runs --run-id "+run.ID)
	}
	for _, k := range tasks {
		out, errs := f.writers(k)
		for _, to := range []*taskWriter{out, errs} {
			for line, err := range f.api.Log(ctx, k.ID, client.Logs{Node: k.Node, Stderr: to == errs}) {
				if err == nil {
					_, err = io.WriteString(to, line.Written())
				}
				if err != nil {
					f.failed = cmp.Or(f.failed, fmt.Errorf("%s: %w", k.ID, err))
					break
				}
			}
			f.failed = cmp.Or(f.failed, to.flush())
		}
	}
	f.tellOfUnknown(run)
	return f.missing(run)
}

// tellOfUnknown says if a large array has had more tasks than it remembers.
func (f *runWatch) tellOfUnknown(run client.Run) {
	if a := run.Array; f.output && f.only == nil && a != nil && run.State == "succeeded" && len(f.shown) < a.Total {
		cmdline.PrintWarning(f.e, fmt.Sprintf("this is the output of %d of the %d elements: the run does not remember the tasks of the others", len(f.shown), a.Total))
	}
}

// lostOutput is in the message of a task whose node could not store all that it wrote. Offsets
// show no gap then, since they count only what was stored.
const lostOutput = "bytes of output were lost"

func (f *runWatch) missing(run client.Run) error {
	for _, k := range run.Tasks {
		if f.failed == nil && f.shown[k.ID] && strings.Contains(k.Message, lostOutput) {
			f.failed = fmt.Errorf("on %s: %s", k.Hostname, k.Message)
		}
	}
	if f.failed == nil {
		return nil
	}
	return cmdline.Explanation{What: "output of run " + run.ID + " is missing", Why: f.failed.Error(), Err: f.failed}
}

// finish downloads the files of a run that has ended, whether or not it has succeeded, and returns its outcome.
func (f *runWatch) finish(ctx context.Context, run client.Run) (err error) {
	if len(f.files.patterns) > 0 {
		aside := *f.e
		aside.Out = f.e.Err // standard output is the run's
		err = f.files.fetch(ctx, &aside, f.api, run, f.last)
	}
	outcome := f.outcome(run)
	if outcome != nil && err != nil {
		cmdline.PrintError(f.e, err)
	}
	return cmp.Or(outcome, err)
}

// outcome returns what the command ends with after a run has ended: its exit code, and words
// unless the program has chosen the code itself.
func (f *runWatch) outcome(run client.Run) error {
	if errors.Is(f.failed, errReaderGone) {
		return cmdline.QuietExit(exitBrokenPipe)
	}
	f.tellOfUnknown(run)
	missing := f.missing(run)
	if run.State == "succeeded" {
		return missing
	}
	if missing != nil {
		cmdline.PrintError(f.e, missing)
	}
	var last client.RunTask
	if len(run.Tasks) > 0 {
		last = run.Tasks[len(run.Tasks)-1]
	}
	code := cmdline.ExitFailed
	if run.ExitCode != nil {
		code = *run.ExitCode
	} else if last.State == "error" {
		code = cmdline.ExitNoProgram
	}
	if own := len(run.Tasks) == 1 && last.State == "failed" && last.StartedAt != "" && last.Exit != nil && *last.Exit == (client.Exit{Code: code}); !own || !f.output {
		fmt.Fprintf(f.e.Err, "Error: run %s failed: %s\n", run.ID, cmdline.Printable(run.Why))
	}
	if f.unsent && code == cmdline.ExitNoProgram {
		cmdline.PrintWarning(f.e, "the program was looked for on the node: to send the script on this computer along, add --script")
	}
	return cmdline.QuietExit(code)
}

func (f *runWatch) writers(k client.RunTask) (out, errs *taskWriter) {
	prefix := ""
	if k.Index != nil && f.only == nil && (!f.mpi || *k.Index > 0) { // with mpi, the first has all output
		prefix = fmt.Sprintf("[%d] ", *k.Index)
	}
	return &taskWriter{mu: &f.mu, to: f.e.Out, prefix: prefix}, &taskWriter{mu: &f.mu, to: f.e.Err, prefix: prefix}
}

// taskWriter passes one stream of a task on: as it is, or in whole lines with a prefix.
type taskWriter struct {
	mu      *sync.Mutex
	to      io.Writer
	prefix  string
	line    []byte
	written int64
	err     error
}

// Write implements io.Writer.
func (w *taskWriter) Write(p []byte) (int, error) {
	w.written += int64(len(p))
	if w.prefix == "" {
		return len(p), w.pass(p)
	}
	var lines []byte
	for part := range bytes.Lines(p) {
		if w.line = append(w.line, part...); part[len(part)-1] == '\n' || len(w.line) >= longestLine {
			lines = w.takeLine(lines)
		}
	}
	return len(p), w.pass(lines)
}

func (w *taskWriter) takeLine(lines []byte) []byte {
	lines = fmt.Appendf(lines, "%s%s\n", w.prefix, bytes.TrimSuffix(w.line, []byte("\n")))
	w.line = w.line[:0]
	return lines
}

// flush writes a last line that has no end.
func (w *taskWriter) flush() error {
	if len(w.line) == 0 {
		return w.err
	}
	return w.pass(w.takeLine(nil))
}

func (w *taskWriter) pass(p []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, err := w.to.Write(p); errors.Is(err, syscall.EPIPE) {
		w.err = errReaderGone
	} else if err != nil {
		w.err = err
	}
	return w.err
}

var errReaderGone = errors.New("nobody reads the output")

// exitBrokenPipe is the exit code that shells report for a program whose reader has left.
const exitBrokenPipe = 141

// watchedReader records whether it has been read from.
type watchedReader struct {
	in    io.Reader
	begun atomic.Bool
}

// Read implements io.Reader.
func (r *watchedReader) Read(p []byte) (int, error) {
	r.begun.Store(true)
	return r.in.Read(p)
}
