package cli

import (
	"context"

	"github.com/dcos-go/dcos/pkg/manifest"
)

// readCompose reads the files of one compose project; later ones override earlier ones.
// The file "-" is standard input, which has been read into stdin. name is the project's,
// or "" if the files are to tell it.
func readCompose(_ context.Context, _ *Env, files []string, _ []byte, _ string) bundle {
	return bundle{problems: manifest.Problems{{File: files[0], Text: "compose files are not supported"}}}
}
