//go:build cgo

package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/node"
)

// ServeCommands returns the commands that need Linux.
func ServeCommands(e *cmdline.Env) []*cobra.Command {
	return []*cobra.Command{
		masterCommand(e), agentCommand(e), devCommand(e), installCommand(e), uninstallCommand(e),
		simCommand(e), benchCommand(e),
	}
}

func masterCommand(e *cmdline.Env) *cobra.Command {
	c := processCommand(e, "master", "Run a master, or manage the masters of a cluster",
		"Without a subcommand, this runs a master in the foreground. Start the first master of a cluster with --bootstrap,\nand others with --join ADDRESS and a join token (--token-file or DCOS_TOKEN). Later starts need neither.",
		node.Master)
	c.Args, c.SuggestionsMinimumDistance = cmdline.KnownCommand, 2
	c.AddCommand(masterCommands(e)...)
	c.AddCommand(masterJoin(e), masterWipe(e), masterRecover(e))
	for _, below := range c.Commands() {
		if below.Name() == "snapshot" {
			below.AddCommand(snapshotRestore(e))
		}
	}
	return c
}

func agentCommand(e *cmdline.Env) *cobra.Command {
	return processCommand(e, "agent", "Run an agent in the foreground",
		"The first start needs --join ADDRESS and a join token (--token-file or DCOS_TOKEN). Later starts need neither.",
		node.Agent)
}

func processCommand(e *cmdline.Env, role, short, long string, run func(context.Context, config.Config, *slog.Logger) error) *cobra.Command {
	c := &cobra.Command{Use: role, Short: short, Long: short + ".\n\n" + long, GroupID: "run", Args: cmdline.NoArgs}
	file := configFlag(c)
	config.BindFlags(c.Flags(), role)
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		conf, err := loadConfig(e, cmd, role, *file)
		if err != nil {
			return err
		}
		log, err := logger(e, conf)
		if err != nil {
			return err
		}
		warnBuild(e)
		err = run(cmd.Context(), conf, log)
		if node.NeedsOperator(err) {
			return cmdline.NeedsOperator{Err: err}
		}
		return err
	}
	return c
}

// warnBuild says what this program lacks compared with a release.
func warnBuild(e *cmdline.Env) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return
	}
	for _, s := range info.Settings {
		if s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), "seccomp") {
			return
		}
	}
	fmt.Fprintf(e.Err, "warning: this dcos was built without seccomp, so agents do not filter the system calls of tasks; use a release, or install libseccomp-dev and run %s\n", fullBuild)
}

func logger(e *cmdline.Env, c config.Config) (*slog.Logger, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(c.LogLevel)); err != nil {
		return nil, fmt.Errorf("%w: log_level: %w", config.ErrInvalid, err)
	}
	o := &slog.HandlerOptions{Level: level}
	if c.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(e.Err, o)), nil
	}
	return slog.New(slog.NewTextHandler(e.Err, o)), nil
}
