//go:build cgo

package cluster

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim/hunt"
)

// simCommand returns the command that passes its arguments to the simulator.
// The simulator starts this program again for every batch of seeds.
func simCommand(e *cmdline.Env) *cobra.Command {
	return &cobra.Command{
		Use: "sim", Short: "Run the deterministic simulator", GroupID: "run", Hidden: true, DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			self, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find this binary: %w", err)
			}
			err = hunt.Command(cmd.Context(), []string{self, "sim"}, args, e.Out)
			if errors.Is(err, hunt.ErrFound) {
				return cmdline.QuietExit(cmdline.ExitFailed) // the simulator has printed its findings
			}
			if errors.Is(err, dcos.ErrInvalid) {
				return cmdline.UsageError{Err: err}
			}
			return err
		},
	}
}
