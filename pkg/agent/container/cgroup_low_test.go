package container

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// putFile writes a file and the directories above it.
func putFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o755)); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyTheMainSwitchTurnsTheGenerationalLRUOn(t *testing.T) {
	file := filepath.Join(t.TempDir(), "enabled")
	for text, want := range map[string]bool{"0x0007\n": true, "0x0006\n": false, "": false} {
		if putFile(t, file, text); generationalLRU(file) != want {
			t.Errorf("%q: want %t", text, want)
		}
	}
}
