// Package datadir has what masters and agents share in a data directory: its lock, and small files
// that are durable once they are written. It knows neither role's own files.
package datadir

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dcos-go/dcos/pkg/journal"
)

// OpenJournal opens a directory for a journal, and creates it if necessary.
func OpenJournal(parent, name string) (*journal.Directory, error) {
	dir := filepath.Join(parent, name)
	if err := journal.MakeDir(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create %s: %w", dir, err)
	}
	return journal.Dir(dir)
}

// ID returns the id in a file. If there is none, it writes a random
// one.
func ID(path, prefix string) (string, error) {
	b, err := os.ReadFile(path)
	if err == nil && len(bytes.TrimSpace(b)) > 0 {
		return string(bytes.TrimSpace(b)), nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read id: %w", err)
	}
	var random [8]byte
	rand.Read(random[:])
	id := fmt.Sprintf("%s%x", prefix, random)
	return id, Write(path, []byte(id+"\n"))
}

// Write replaces a small file durably. It creates the directory if
// necessary.
func Write(path string, content []byte) error {
	if err := journal.MakeDir(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	if err := journal.WriteFile(path, content); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// Remove removes a file durably. It is not an error if the file does not
// exist.
func Remove(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return journal.SyncDir(filepath.Dir(path))
}

// Words returns the words of a file, or nil if it cannot be read.
func Words(path string) []string {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	return strings.Fields(string(b))
}
