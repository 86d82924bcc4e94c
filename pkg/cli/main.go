package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Exit codes, one per kind of error.
const (
	exitOK          = 0
	exitFailed      = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitDenied      = 4
	exitConflict    = 5
	exitTimeout     = 6 // the cluster keeps working on it
	exitUnreachable = 7
	// 8 is installer.NeedsOperator.
	exitNoProgram = 127 // as in shells
)

// Main runs the command line of this process and returns its exit code.
func Main() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// A second signal ends the process immediately, unless it is the same one again: timeout
	// and sudo signal both a process and its group.
	const echo = 200 * time.Millisecond
	go func() { <-ctx.Done(); time.AfterFunc(echo, stop) }()
	return Run(ctx, FromOS())
}

// Run runs one command line and returns its exit code.
func Run(ctx context.Context, e *Env) int {
	e.interrupted = ctx.Done()
	root, args := Commands(e)
	root.SetArgs(args)
	root.SetIn(e.In)
	root.SetOut(e.Out)
	root.SetErr(e.Err)
	unknown := checkHelp(root)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		err = *unknown
	}
	if err == nil {
		return exitOK
	}
	var quiet quietExit
	if errors.As(err, &quiet) {
		return int(quiet)
	}
	if wasInterrupted(ctx, err) {
		return exitInterrupted
	}
	var refusal *client.Error
	if errors.As(err, &refusal) && len(refusal.Deployments) > 0 && refusal.Hint == "" && cmd.Flag("force") != nil {
		refusal.Hint = "wait until it has finished (dcos marathon deployment list), or override it with --force"
	}
	printError(e, explainExclusive(err))
	return exitCode(err)
}

// Commands returns the tree of all commands, and the arguments of e in the order in
// which the tree expects them. It runs nothing.
func Commands(e *Env) (root *cobra.Command, args []string) {
	root = newRoot(e)
	return root, serviceFirst(root, e.Args)
}

// quietExit ends a command with an exit code and prints nothing: the command
// has already reported the outcome.
type quietExit int

// Error implements error. Its text is never printed.
func (q quietExit) Error() string { return fmt.Sprintf("exit code %d", int(q)) }

// needsOperator marks an error that a restart cannot fix. Its exit code tells
// the service manager not to restart the process.
type needsOperator struct{ err error }

// Error returns the message of the wrapped error.
func (s needsOperator) Error() string { return s.err.Error() }

// Unwrap returns the wrapped error.
func (s needsOperator) Unwrap() error { return s.err }

// usageError is a mistake in the command line itself.
type usageError struct{ err error }

// Error returns the message of the wrapped error.
func (u usageError) Error() string { return u.err.Error() }

// Unwrap returns the wrapped error.
func (u usageError) Unwrap() error { return u.err }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

func exitCode(err error) int {
	var usage usageError
	var stays needsOperator
	switch {
	case errors.As(err, &stays):
		return installer.NeedsOperator
	case errors.As(err, &usage), errors.Is(err, config.ErrInvalid):
		return exitUsage
	case errors.Is(err, dcos.ErrNotFound):
		return exitNotFound
	case errors.Is(err, dcos.ErrDenied), errors.Is(err, dcos.ErrUnauthenticated):
		return exitDenied
	case errors.Is(err, dcos.ErrConflict):
		return exitConflict
	case errors.Is(err, context.DeadlineExceeded):
		return exitTimeout
	case errors.Is(err, dcos.ErrUnavailable):
		return exitUnreachable
	}
	return exitFailed
}

func newRoot(e *Env) *cobra.Command {
	root := &cobra.Command{
		Use:   "dcos",
		Short: "The datacenter operating system in one binary",
		Long: "dcos turns a set of machines into one computer.\n\n" +
			"Try it on this machine:      dcos dev\n" +
			"Install it on a server:      dcos install --role both\n" +
			"Deploy your apps:            dcos apply shop/\n" +
			"Install a package:           dcos package install redis\n" +
			"Find out why it won't run:   dcos why /redis\n\n" +
			"The manual starts at docs/README.md in the source, the release archive or /usr/share/doc/dcos.",
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
		Args:              knownCommand,
		RunE:              func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		Version:           versionLine(),
	}
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().Bool("version", false, "print the version of this binary")
	root.SetFlagErrorFunc(flagError)
	root.SuggestionsMinimumDistance = 2
	root.AddCommand(versionCommand(e), configCommand(e), helloCommand(e), jmxCommand(e))
	root.AddCommand(dailyCommands(e)...)
	root.AddCommand(apiCommands(e)...)
	root.AddCommand(serveCommands(e)...)
	groupCommands(root)
	return root
}

// knownCommand rejects an unknown subcommand and suggests similar ones.
func knownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	err := fmt.Errorf("unknown command %q for %q", args[0], cmd.CommandPath())
	if like := meantCommands(cmd, args[0]); len(like) > 0 {
		return usageError{explanation{what: err.Error(), next: strings.Join(like, "   or   "), err: err}}
	}
	return usageError{err}
}

// checkHelp makes requests for help reject unknown subcommands, for which cobra
// prints the help of the parent. It returns where --help stores the error.
func checkHelp(root *cobra.Command) *error {
	check := func(cmd *cobra.Command, args []string) error {
		if !cmd.HasSubCommands() {
			return nil
		}
		return knownCommand(cmd, args)
	}
	var unknown error
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if unknown = check(cmd, cmd.Flags().Args()); unknown == nil {
			help(cmd, args)
		}
	})
	root.InitDefaultHelpCmd()
	if c, _, err := root.Find([]string{"help"}); err == nil {
		c.Args = func(_ *cobra.Command, args []string) error {
			cmd, rest, err := root.Find(args)
			if err != nil {
				return usageError{err}
			}
			return check(cmd, rest)
		}
	}
	return &unknown
}

// commandGroup returns a command that only holds subcommands.
func commandGroup(use, short, id string, below ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short, GroupID: id, Args: knownCommand, SuggestionsMinimumDistance: 2,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(below...)
	return c
}

// exactArgs accepts exactly n arguments.
func exactArgs(n int) cobra.PositionalArgs { return rangeArgs(n, n) }

// rangeArgs accepts least to most arguments. If most is -1 there is no upper
// limit.
func rangeArgs(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < least || most >= 0 && len(args) > most {
			return usagef("wrong number of arguments; expected: %s", cmd.UseLine())
		}
		if slices.Contains(args, "") {
			return usagef("an argument is empty; expected: %s", cmd.UseLine())
		}
		return nil
	}
}

// noArgs accepts no arguments.
func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usagef("%s takes no arguments, got %q", cmd.CommandPath(), args)
	}
	return nil
}

// apiCommands returns the commands that only call a cluster's API. They work on
// every operating system.
func apiCommands(e *Env) []*cobra.Command {
	return []*cobra.Command{
		applyCommand(e), diffCommand(e), exportCommand(e), importCommand(e), schemaCommand(e),
		marathonCommand(e), packageCommand(e), taskCommand(e), serviceCommand(e), jobCommand(e), runCommand(e), frameworkCommand(e), sparkCommand(e), vipCommand(e), certificateCommand(e), secretCommand(e),
		autoscaleCommand(e), reportCommand(e), priceCommand(e), poolCommand(e), rebalanceCommand(e), whatIfCommand(e),
		statusCommand(e), withAtFlag(whyCommand(e)), nodeCommand(e), volumeCommand(e), backupCommand(e), storeCommand(e), networkCommand(e), routeCommand(e), edgeGroupCommand(e), eventsCommand(e), topCommand(e),
		rightsizeCommand(e), alertCommand(e),
		clusterCommand(e), authCommand(e), tokenCommand(e), userCommand(e), teamCommand(e), roleCommand(e), quotaCommand(e), upgradeCommand(e), doctorCommand(e), gossipCommand(e), keyCommand(e),
		replayCommand(e), timelineCommand(e), metricsCommand(e),
	}
}
