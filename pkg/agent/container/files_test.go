package container

import (
	"errors"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	secretText = "password=s3cret\n"
	filesRun   = `cat conf/db.conf; set -- $(ls -ln conf/db.conf); echo $1 $3; (echo x >conf/db.conf) 2>/dev/null || echo read-only; exec sleep 1000`
)

// secretFile is a file that only its owner may read.
func secretFile(path string) []dcos.LaunchFile {
	return []dcos.LaunchFile{{Path: path, Mode: 0o400, Text: []byte(secretText)}}
}

func TestPlainProcessesGetFilesByLinks(t *testing.T) {
	b := newBench(t)
	s := b.spec(dcos.KindProcess, "plain", "cat conf/db.conf")
	s.Files = secretFile("conf/db.conf")
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != secretText {
		t.Errorf("exit %+v, output %q", exit, out)
	}
	s = b.spec(dcos.KindProcess, "absolute", "true")
	s.Files = secretFile("/etc/db.conf")
	if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("a file at an absolute path: %v, want a refusal", err)
	}
}
