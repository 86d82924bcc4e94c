//go:build !linux || !cgo

package cluster

import (
	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

// nodeDoctor returns no command: tasks only run on Linux.
func nodeDoctor(*cmdline.Env) []*cobra.Command { return nil }
