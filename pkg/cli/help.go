package cli

import (
	"slices"

	"github.com/spf13/cobra"
)

// groupCommands divides the root's help into sections. The daily commands come first,
// whichever section they name themselves.
func groupCommands(root *cobra.Command) {
	root.AddGroup(
		&cobra.Group{ID: "daily", Title: "Daily commands:"},
		&cobra.Group{ID: "use", Title: "Manage workloads:"},
		&cobra.Group{ID: "see", Title: "Inspect the cluster:"},
		&cobra.Group{ID: "run", Title: "Operate the cluster:"},
	)
	daily := []string{"app", "apply", "diff", "exec", "login", "logs", "rollback", "run", "scale", "status", "top", "why"}
	for _, c := range root.Commands() {
		if slices.Contains(daily, c.Name()) {
			c.GroupID = "daily"
		}
	}
}
