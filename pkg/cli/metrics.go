package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/packages"
)

func metricsCommand(e *Env) *cobra.Command {
	prints := func(use, short, text string) *cobra.Command {
		return &cobra.Command{Use: use, Short: short, Args: noArgs, RunE: func(*cobra.Command, []string) error {
			if _, err := io.WriteString(e.Out, text); err != nil {
				return fmt.Errorf("write: %w", err)
			}
			return nil
		}}
	}
	return commandGroup("metrics", "Print alert rules and a dashboard for the cluster's metrics", "see",
		prints("rules", "Print a file of alert rules for Prometheus", packages.AlertRules),
		prints("dashboard", "Print a dashboard to import into Grafana", packages.Dashboard))
}
