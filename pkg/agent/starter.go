package agent

import (
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/batch"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func hasStarter(s *dcos.Spec) bool {
	return slices.ContainsFunc(s.Files, func(f dcos.LaunchFile) bool { return f.Binary && f.Path == batch.Starter })
}

// widenShm lets gangs, batch scripts and tasks with GPUs have all their memory in /dev/shm, unless
// they give it a size. NCCL, MPI and PyTorch's loaders pass their data there.
func widenShm(s *dcos.Spec, l *dcos.Launch) {
	const usual = 64 << 20
	if mem := mebibytes(l.Need.Mem); s.Kind != dcos.KindProcess && s.Process.ShmBytes == 0 && mem > usual && (hasStarter(s) || l.Need.AllGPUs() > 0) {
		s.Process.ShmBytes = mem
	}
}

// withStarter returns the command line of a spec, behind batch.Starter if the task has that file.
func withStarter(s *dcos.Spec) []string {
	if !hasStarter(s) {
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
