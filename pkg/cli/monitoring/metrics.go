package monitoring

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

// MetricsCommand returns `dcos metrics`.
func MetricsCommand(e *cmdline.Env) *cobra.Command {
	prints := func(use, short, text string) *cobra.Command {
		return &cobra.Command{Use: use, Short: short, Args: cmdline.NoArgs, RunE: func(*cobra.Command, []string) error {
			if _, err := io.WriteString(e.Out, text); err != nil {
				return fmt.Errorf("write: %w", err)
			}
			return nil
		}}
	}
	return cmdline.CommandGroup("metrics", "Print alert rules and a dashboard for the cluster's metrics", "see",
		prints("rules", "Print a file of alert rules for Prometheus", packages.AlertRules),
		prints("dashboard", "Print a dashboard to import into Grafana", packages.Dashboard))
}
