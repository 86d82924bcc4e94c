package journal

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"path/filepath"
)

// Directory is an FS for a real directory. Every access goes through an
// os.Root, so that no name can refer to a file outside.
type Directory struct {
	root *os.Root
	path string
}

// Dir opens the directory at path. If it does not exist, Dir creates it durably
// with mode 0700. The caller must close it.
func Dir(path string) (*Directory, error) {
	if err := MakeDir(filepath.Clean(path), 0o700); err != nil {
		return nil, fmt.Errorf("journal: create directory %s: %w", path, err)
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, fmt.Errorf("journal: open directory: %w", err)
	}
	return &Directory{root: root, path: path}, nil
}

// Path returns the directory's path for messages.
func (d *Directory) Path() string { return d.path }

// Close closes the directory. Open files stay open.
func (d *Directory) Close() error { return d.root.Close() }

// Create implements FS.
func (d *Directory) Create(name string) (File, error) {
	return d.open(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
}

// Open implements FS.
func (d *Directory) Open(name string) (File, error) { return d.open(name, os.O_RDWR) }

func (d *Directory) open(name string, flag int) (File, error) {
	f, err := d.root.OpenFile(name, flag, 0o600)
	if err != nil {
		return nil, err
	}
	return &realFile{f}, nil
}

// Rename implements FS.
func (d *Directory) Rename(from, to string) error { return d.root.Rename(from, to) }

// Remove implements FS.
func (d *Directory) Remove(name string) error { return d.root.Remove(name) }

// SyncDir implements FS.
func (d *Directory) SyncDir() error {
	f, err := d.root.Open(".")
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// List implements FS. It returns regular files only.
func (d *Directory) List() ([]string, error) {
	f, err := d.root.Open(".")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	entries, err := f.ReadDir(-1)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// realFile adds Size and a cheaper Sync to an *os.File.
type realFile struct{ *os.File }

// Size implements File.
func (f *realFile) Size() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

// MakeDir is os.MkdirAll, but the directories that it creates are durable.
func MakeDir(path string, mode iofs.FileMode) error {
	above := filepath.Dir(path)
	if _, err := os.Stat(path); !errors.Is(err, iofs.ErrNotExist) || above == path {
		return os.MkdirAll(path, mode) // fails unless it is a directory
	}
	if err := MakeDir(above, mode); err != nil {
		return err
	}
	if err := os.MkdirAll(path, mode); err != nil {
		return err
	}
	return SyncDir(above)
}
