package cluster

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

// fullBuild builds a dcos that lacks nothing.
const fullBuild = "go install -tags seccomp,netgo,osusergo,runc_nocriu github.com/dcos-go/dcos/cmd/dcos@latest"

// installFiles writes what a distribution's package contains besides the binary.
func installFiles() *cobra.Command {
	return &cobra.Command{
		Use: "files DIR", Short: "Write the units, completions and man pages of a package", Hidden: true, Args: cmdline.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			files, err := distributed(cmd.Root())
			if err != nil {
				return err
			}
			for name, text := range files {
				path := filepath.Join(args[0], filepath.FromSlash(name))
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					return cmdline.FileError(err)
				}
				if err := os.WriteFile(path, text, 0o644); err != nil {
					return cmdline.FileError(err)
				}
			}
			return nil
		},
	}
}

// distributed returns these files by name. The same program always returns the same bytes.
func distributed(root *cobra.Command) (map[string][]byte, error) {
	files := map[string][]byte{}
	for name, text := range installer.PackageUnits() {
		files["units/"+name] = []byte(text)
	}
	var bash, zsh, fish bytes.Buffer
	if err := root.GenBashCompletionV2(&bash, true); err != nil {
		return nil, fmt.Errorf("completion for bash: %w", err)
	}
	if err := root.GenZshCompletion(&zsh); err != nil {
		return nil, fmt.Errorf("completion for zsh: %w", err)
	}
	if err := root.GenFishCompletion(&fish, true); err != nil {
		return nil, fmt.Errorf("completion for fish: %w", err)
	}
	files["completions/dcos"], files["completions/_dcos"], files["completions/dcos.fish"] = bash.Bytes(), zsh.Bytes(), fish.Bytes()
	for name, text := range manPages(root) {
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		if _, err := z.Write([]byte(text)); err != nil {
			return nil, err
		}
		if err := z.Close(); err != nil {
			return nil, err
		}
		files["man/"+name+".gz"] = packed.Bytes()
	}
	return files, nil
}
