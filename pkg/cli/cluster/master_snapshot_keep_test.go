package cluster

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestASnapshotReplacesNoOtherFile(t *testing.T) {
	t.Parallel()
	e, dir := &cmdline.Env{Err: io.Discard}, t.TempDir()
	name := filepath.Join(dir, "cluster.yaml")
	if err := os.WriteFile(name, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := keepOther(e, name, name+".part"); err != nil {
		t.Fatal(err)
	}
	if kept, _ := filepath.Glob(name + ".kept-*"); len(kept) != 1 {
		t.Errorf("kept: %v", kept)
	}
	if err := keepOther(e, dir, dir+".part"); err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("a directory is accepted, or the error is another: %v", err)
	}
}
