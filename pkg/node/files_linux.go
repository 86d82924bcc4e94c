package node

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

func openDir(parent, name string) (*journal.Directory, error) {
	dir := filepath.Join(parent, name)
	if err := journal.MakeDir(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create %s: %w", dir, err)
	}
	return journal.Dir(dir)
}

// persistentID returns the id in a file. If there is none, it writes a random
// one.
func persistentID(path, prefix string) (string, error) {
	b, err := os.ReadFile(path)
	if err == nil && len(bytes.TrimSpace(b)) > 0 {
		return string(bytes.TrimSpace(b)), nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read id: %w", err)
	}
	var random [8]byte
	if _, err := rand.Read(random[:]); err != nil {
		return "", fmt.Errorf("generate id: %w", err)
	}
	id := fmt.Sprintf("%s%x", prefix, random)
	return id, writeFile(path, []byte(id+"\n"))
}

// writeFile replaces a small file durably. It creates the directory if
// necessary.
func writeFile(path string, content []byte) error {
	if err := journal.MakeDir(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	if err := journal.WriteFile(path, content); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// removeFile removes a file durably. It is not an error if the file does not
// exist.
func removeFile(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return journal.SyncDir(filepath.Dir(path))
}

// readLines returns the words of a file, or nil if it cannot be read.
func readLines(path string) []string {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	return strings.Fields(string(b))
}

func writeLines(path string, lines []string) error {
	return writeFile(path, []byte(strings.Join(lines, "\n")+"\n"))
}
