//go:build cgo

package cluster

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestDevKeepsADataDirectoryThatIsOnlyNamedLikeATemporaryOne(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	id := filepath.Join(os.TempDir(), devPrefix+"mine", "agent", "id")
	if err := errors.Join(os.MkdirAll(filepath.Dir(id), 0o700), os.WriteFile(id, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	e := &cmdline.Env{Out: io.Discard, Err: io.Discard}
	cleanUpAbandoned(t.Context(), e)
	if _, err := os.Stat(id); err != nil {
		t.Fatalf("the user's directory: %v", err)
	}
	if err := os.WriteFile(filepath.Join(os.TempDir(), devPrefix+"mine", temporaryName), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(os.TempDir(), devPrefix+"mine", "rented-machines"), []byte("vm-4711"), 0o600); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	e.Err = &said
	cleanUpAbandoned(t.Context(), e)
	if _, err := os.Stat(id); err == nil {
		t.Error("an abandoned one stays")
	}
	if !strings.Contains(said.String(), "vm-4711") {
		t.Errorf("its rented machine is forgotten: %s", &said)
	}
}
