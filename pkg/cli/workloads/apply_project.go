package workloads

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/dcos-go/dcos/pkg/build"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/manifest/compose"
)

// isProject reports whether a folder plainly holds an application.
func isProject(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, projectFile))
	return err == nil || isCompose(dir)
}

// isCompose reports whether a path is that of a compose file, or of a folder with one.
func isCompose(name string) bool {
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
		text, _ := readAtMost(name, manifest.MaxFile+1) // its reader reports it
		return manifest.IsCompose(name, text)
	}
	names, _ := fs.Glob(os.DirFS(name), "*") // the pattern is well-formed
	return slices.ContainsFunc(names, manifest.HasComposeName)
}

// project reads a folder that the user has named. If its projectFile has a build, all else in it is source code.
func (r *fileReader) project(dir string) {
	own, builds := filepath.Join(dir, projectFile), false
	text, _ := readAtMost(own, manifest.MaxFile+1) // most folders have none
	_, broken := manifest.Reader{Builder: func(manifest.Build) (string, error) { builds = true; return "", nil }}.Read(own, text)
	documents, problems := len(r.documents), len(r.problems)
	switch r.home = dir; {
	case builds, len(broken) > 0 && build.UsualFile(dir) != "":
		r.file(own, true)
	case !r.composeProject(dir):
		if r.folder(dir, nil); len(r.documents) == documents && build.UsualFile(dir) != "" && len(text) == 0 {
			r.problems = r.problems[:min(len(r.problems), problems+1)]
			r.fail(dir, errors.New("it has a Dockerfile, and no definition: `dcos init` writes one"))
		}
	}
}

// reader returns the reader for a text. Variables are replaced only on request, since ${...} is common in commands.
func (r *fileReader) reader(text []byte) manifest.Reader {
	reader := manifest.Reader{Builder: r.options.Builder}
	if r.variables || bytes.Contains(text, []byte("${"+compose.VarSuffix)) || bytes.Contains(text, []byte("${"+compose.VarEnvironment)) {
		expand, err := compose.Expander(r.options, r.home)
		problems, _ := errors.AsType[manifest.Problems](err) // it has no other errors
		reader.Expand, r.problems = expand, append(r.problems, problems...)
	}
	return reader
}
