//go:build !linux || !cgo

package cluster

import (
	"errors"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

// ServeCommands returns the subcommands of `dcos master` that call the API, and
// installCommand. The commands that run dcos on this machine only say why they cannot.
func ServeCommands(e *cmdline.Env) []*cobra.Command {
	refuse := func(*cobra.Command, []string) error { return onlyClient() }
	master := cmdline.CommandGroup("master", "Manage masters", "run", masterCommands(e)...)
	master.RunE, master.FParseErrWhitelist.UnknownFlags = refuse, true
	all := []*cobra.Command{master, installCommand(e)}
	for _, name := range []string{"agent", "dev", "uninstall"} {
		all = append(all, &cobra.Command{Use: name, Hidden: true, DisableFlagParsing: true, RunE: refuse})
	}
	return all
}

// onlyClient returns the error of commands that need masters and agents in this program.
func onlyClient() error {
	if runtime.GOOS != "linux" {
		return errors.New("dcos runs on Linux; here it is only the command line")
	}
	return errors.New("this dcos was built without cgo, so it is only a command line: use a release, or install gcc, pkg-config and libseccomp-dev and run CGO_ENABLED=1 " + fullBuild)
}
