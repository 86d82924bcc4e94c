package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// Main runs the command line of this process and returns its exit code.
func Main() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// A second signal ends the process immediately, unless it is the same one again: timeout
	// and sudo signal both a process and its group.
	const echo = 200 * time.Millisecond
	go func() { <-ctx.Done(); time.AfterFunc(echo, stop) }()
	return Run(ctx, cmdline.FromOS())
}

// Run runs one command line and returns its exit code.
func Run(ctx context.Context, e *cmdline.Env) int {
	e.Interrupted = ctx.Done()
	root, args := neededCommands(e)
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
		return cmdline.ExitOK
	}
	if quiet, ok := errors.AsType[cmdline.QuietExit](err); ok {
		return int(quiet)
	}
	if cmdline.WasInterrupted(ctx, err) {
		return cmdline.ExitInterrupted
	}
	var refusal *client.Error
	if errors.As(err, &refusal) && len(refusal.Deployments) > 0 && refusal.Hint == "" && cmd.Flag("force") != nil {
		refusal.Hint = "wait until it has finished (dcos marathon deployment list), or override it with --force"
	}
	cmdline.PrintError(e, cmdline.ExplainExclusive(err))
	return cmdline.ExitCode(err)
}

func newRoot(below []*cobra.Command) *cobra.Command {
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
		Args:              cmdline.KnownCommand,
		RunE:              func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		Version:           versionLine(),
	}
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().Bool("version", false, "print the version of this binary")
	root.SetFlagErrorFunc(cmdline.FlagError)
	root.SuggestionsMinimumDistance = 2
	root.AddCommand(below...)
	groupCommands(root)
	return root
}

// checkHelp makes requests for help reject unknown subcommands, for which cobra
// prints the help of the parent. It returns where --help stores the error.
func checkHelp(root *cobra.Command) *error {
	check := func(cmd *cobra.Command, args []string) error {
		if !cmd.HasSubCommands() {
			return nil
		}
		return cmdline.KnownCommand(cmd, args)
	}
	var unknown error
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if unknown = check(cmd, cmd.Flags().Args()); unknown == nil {
			cmdline.PlainSwitches(cmd.LocalFlags())
			cmdline.PlainSwitches(cmd.InheritedFlags())
			help(cmd, args)
		}
	})
	root.InitDefaultHelpCmd()
	if c, _, err := root.Find([]string{"help"}); err == nil {
		c.Args = func(_ *cobra.Command, args []string) error {
			cmd, rest, err := root.Find(args)
			if err != nil {
				return cmdline.UsageError{Err: err}
			}
			return check(cmd, rest)
		}
	}
	return &unknown
}
