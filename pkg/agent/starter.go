package agent

import (
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/batch"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// withStarter returns the command line of a spec, behind batch.Starter if the task has that file.
func withStarter(s *dcos.Spec) []string {
	if !slices.ContainsFunc(s.Files, func(f dcos.LaunchFile) bool { return f.Binary && f.Path == batch.Starter }) {
		return s.Argv
	}
	sandbox, shm := s.Sandbox, ""
	switch s.Kind {
	case dcos.KindImage:
		sandbox = imageSandbox
	case dcos.KindCommand:
		shm = batch.OwnShm
	default:
	}
	return append([]string{path.Join(sandbox, batch.Starter), shm}, s.Argv...)
}
