package installer

import (
	"cmp"
	"os"

	"github.com/dcos-go/dcos/pkg/machine/doctor"
)

// Program returns the path of the running binary or, if that is unknown, of the installed one.
func Program() string {
	path, _ := os.Executable()
	return cmp.Or(path, DefaultPaths().Binary)
}

func withSudo(command string) string { return doctor.WithSudo(Program(), command) }
