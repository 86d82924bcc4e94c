package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/manifest/compose"
)

// composeFlags adds the flags that say how to read a compose file.
func composeFlags(c *cobra.Command, o *compose.Options) {
	c.Flags().StringSliceVar(&o.Profiles, "profile", nil, "also run the services of a compose file that have this `profile` (default: COMPOSE_PROFILES)")
	c.Flags().StringArrayVar(&o.EnvFiles, "env-file", nil, "read the variables of a compose file from this `file` (default: .env beside it)")
}

// readCompose reads the files of one compose project; later ones override earlier ones.
func readCompose(ctx context.Context, o compose.Options) bundle {
	p, err := compose.Load(ctx, o)
	problems, _ := errors.AsType[manifest.Problems](err) // it has no other errors
	return bundle{source: p.Name, documents: p.Documents, values: p.Values, off: p.Off, problems: problems, warnings: p.Warnings}
}

// pickCompose returns those among the compose files of a folder that make its project. Where none
// has the usual name, all do.
func pickCompose(files []string) []string {
	if picked := compose.Pick(files); picked != nil {
		return picked
	}
	return files
}
