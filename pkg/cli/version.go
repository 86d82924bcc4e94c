package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
)

func versionCommand(e *cmdline.Env) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use: "version", Short: "Print the version of this binary", Args: cmdline.NoArgs, GroupID: "see",
		RunE: func(*cobra.Command, []string) error {
			if asJSON {
				return cmdline.PrintJSON(e, client.Version{Version: config.Version, Commit: config.Commit, Date: config.Date, Level: config.FeatureLevel})
			}
			_, err := fmt.Fprintln(e.Out, versionLine())
			return err
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

// versionLine describes this binary in one line.
func versionLine() string {
	return fmt.Sprintf("dcos %s (commit %s, %s, feature level %d)", config.Version, config.Commit, config.Date, config.FeatureLevel)
}
