package workloads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
)

func taskExec(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "exec [-i] [-t] TASK COMMAND [ARG]...", Short: "Run a program in the environment of a running task", Args: cmdline.RangeArgs(2, -1),
		ValidArgsFunction: cmdline.Complete(e, cmdline.TaskNames),
		Long: "Run a program next to a task, with its files, user, environment, network and limits. This command returns the\n" +
			"program's exit code, 128 plus the signal's number if the program was killed, or 127 if it cannot be run.\n" +
			"The program is stopped when this command ends. With -t, type the keys of DCOS_TASK_ESCAPE_SEQUENCE (default\n" +
			"ctrl-p,ctrl-q) to end the session.",
		Example: "  dcos task exec web cat /etc/hosts\n  dcos task exec -it web sh\n  tar c conf | dcos task exec -i web tar x",
	}
	var x execFlags
	x.add(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		command, err := program(args[1:])
		if err != nil {
			return err
		}
		k, err := findLiveTask(ctx, api, args[0])
		if err != nil {
			return err
		}
		return x.run(ctx, e, api, k, command)
	})
	return c
}

// execFlags say how a program runs in a task.
type execFlags struct {
	interactive, tty bool
	user             string
}

func (x *execFlags) add(c *cobra.Command) {
	c.Flags().SetInterspersed(false) // flags after the task belong to the program
	c.Flags().BoolVarP(&x.interactive, "interactive", "i", false, "pass standard input to the program")
	c.Flags().BoolVarP(&x.tty, "tty", "t", false, "run the program in a terminal")
	c.Flags().StringVarP(&x.user, "user", "u", "", "run the program as this user instead of the task's")
}

func (x *execFlags) run(ctx context.Context, e *cmdline.Env, api *client.Client, k client.Task, command []string) error {
	s := client.Console{ConsoleStart: client.ConsoleStart{Command: command, User: x.user, Input: x.interactive}}
	if x.tty {
		s.Env = map[string]string{"TERM": cmp.Or(e.Get("TERM"), "xterm")}
	}
	err := runConsole(ctx, e, s, x.tty, func(ctx context.Context, s client.Console) (int, error) {
		return api.Exec(ctx, k.Node, k.ID, s)
	})
	if errors.Is(err, dcos.ErrInvalid) {
		cmdline.PrintError(e, err)
		return cmdline.QuietExit(cmdline.ExitNoProgram)
	}
	return err
}

// program returns the command line to run. A leading -- is dropped.
func program(args []string) ([]string, error) {
	if args[0] == "--" {
		args = args[1:]
	}
	if len(args) == 0 {
		return nil, cmdline.Usagef("give the program to run after --")
	}
	for _, arg := range args {
		if err := input.CheckArgument(arg); err != nil {
			return nil, cmdline.Usagef("%q: %w", arg, err)
		}
	}
	return args, nil
}

func taskAttach(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "attach TASK", Short: "Connect to the terminal of a running task", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.TaskNames),
		Long: "Connect to the terminal of a running task: show its output from now on and pass it what you type. The app must\n" +
			"have \"tty\": true; with --no-stdin you can watch any task. Type the keys of DCOS_TASK_ESCAPE_SEQUENCE (default\n" +
			"ctrl-p,ctrl-q) to disconnect and leave the task running. When the task ends, this command returns its exit code.",
		Example: "  dcos task attach console\n  dcos task attach --no-stdin web",
	}
	silent := c.Flags().Bool("no-stdin", false, "show output only")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		k, err := findLiveTask(ctx, api, args[0])
		if err != nil {
			return err
		}
		s := client.Console{ConsoleStart: client.ConsoleStart{Input: !*silent}}
		return runConsole(ctx, e, s, !*silent, func(ctx context.Context, s client.Console) (int, error) {
			return api.Attach(ctx, k.Node, k.ID, s)
		})
	})
	return c
}

// findLiveTask returns the one placed, live task that want selects.
func findLiveTask(ctx context.Context, api *client.Client, want string) (client.Task, error) {
	k, err := oneLiveTask(ctx, api, want)
	if err == nil && k.Node == "" {
		err = cmdline.NotFound(k.ID+" has not been placed on a node yet", "dcos why "+k.App)
	}
	return k, err
}

// runConsole runs a session with this process's streams and, if tty is set, its
// terminal. It ends with the session's exit code.
func runConsole(ctx context.Context, e *cmdline.Env, s client.Console, tty bool, run func(context.Context, client.Console) (int, error)) error {
	s.In, s.Out, s.Errors = e.In, e.Out, e.Err
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if tty {
		keys, err := escapeKeys(cmp.Or(e.Get("DCOS_TASK_ESCAPE_SEQUENCE"), "ctrl-p,ctrl-q"))
		if err != nil {
			return err
		}
		s.In = &escapeReader{in: e.In, keys: keys, detach: func() { cancel(errDetached) }}
		restore, err := useTerminal(ctx, e, &s)
		if err != nil {
			return err
		}
		defer restore()
	}
	code, err := run(ctx, s)
	switch {
	case errors.Is(context.Cause(ctx), errDetached):
		return nil
	case err != nil:
		return err
	case code != 0:
		return cmdline.QuietExit(code)
	}
	return nil
}

// sizeInterval is how often the terminal's size is checked: not every system
// has a signal for its change.
const sizeInterval = 250 * time.Millisecond

// useTerminal gives a session the size of this process's terminal and, if the
// session reads input, puts the terminal into raw mode until restore is called.
// Without a terminal the session gets the usual size.
func useTerminal(ctx context.Context, e *cmdline.Env, s *client.Console) (restore func(), err error) {
	s.Terminal = &client.ConsoleSize{Rows: 24, Cols: 80}
	in, ok := e.In.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return func() {}, nil
	}
	size := func() client.ConsoleSize {
		cols, rows, err := term.GetSize(int(in.Fd()))
		if err != nil || cols <= 0 || rows <= 0 || cols >= 1<<16 || rows >= 1<<16 {
			return *s.Terminal
		}
		return client.ConsoleSize{Rows: uint16(rows), Cols: uint16(cols)}
	}
	*s.Terminal = size()
	sizes := make(chan client.ConsoleSize)
	s.Sizes = sizes
	before := func() {}
	if s.Input {
		state, err := term.MakeRaw(int(in.Fd()))
		if err != nil {
			return nil, fmt.Errorf("put the terminal into raw mode: %w", err)
		}
		before = func() { _ = term.Restore(int(in.Fd()), state) }
	}
	ctx, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() { // until restore is called
		defer close(done)
		watchSize(ctx, size, *s.Terminal, sizes)
	}()
	return func() { stop(); <-done; before() }, nil
}

func watchSize(ctx context.Context, size func() client.ConsoleSize, last client.ConsoleSize, to chan<- client.ConsoleSize) {
	look := time.NewTicker(sizeInterval)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
		now := size()
		if now == last {
			continue
		}
		select {
		case to <- now:
			last = now
		case <-ctx.Done():
			return
		}
	}
}

// errDetached is the cancellation cause when the user typed the escape
// sequence.
var errDetached = errors.New("detached from the session")

// escapeKeys parses a list such as ctrl-p,ctrl-q.
func escapeKeys(text string) ([]byte, error) {
	var keys []byte
	for name := range strings.SplitSeq(text, ",") {
		letter, ctrl := strings.CutPrefix(strings.ToLower(name), "ctrl-")
		switch {
		case ctrl && len(letter) == 1 && letter[0] >= '@' && letter[0] < 0x7f:
			keys = append(keys, letter[0]&0x1f)
		case !ctrl && len(name) == 1:
			keys = append(keys, name[0])
		default:
			return nil, cmdline.Usagef("DCOS_TASK_ESCAPE_SEQUENCE: %q is not a key; expected a list such as ctrl-p,ctrl-q", name)
		}
	}
	return keys, nil
}

// escapeReader passes input on until the keys of the escape sequence are typed
// in a row.
type escapeReader struct {
	in     io.Reader
	keys   []byte
	seen   int // how many keys of the sequence have been typed and are held back
	detach func()
}

// Read returns io.EOF when the escape sequence has been typed.
func (s *escapeReader) Read(p []byte) (int, error) {
	if len(p) <= len(s.keys) {
		return 0, io.ErrShortBuffer
	}
	n, err := s.in.Read(p[:len(p)-len(s.keys)]) // room for the keys held back
	out := make([]byte, 0, n+len(s.keys))
	for _, b := range p[:n] {
		if b != s.keys[s.seen] {
			out = append(out, s.keys[:s.seen]...)
			s.seen = 0
		}
		if b != s.keys[s.seen] {
			out = append(out, b)
			continue
		}
		if s.seen++; s.seen == len(s.keys) {
			s.seen = 0
			s.detach()
			return copy(p, out), io.EOF
		}
	}
	if err != nil {
		out = append(out, s.keys[:s.seen]...)
		s.seen = 0
	}
	return copy(p, out), err
}
