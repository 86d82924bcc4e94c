package journal

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// WriteFile replaces the file at path, with mode 0600. When it returns nil the
// new content is durable; after a crash the file holds either all of the old
// content or all of the new. One goroutine at a time may write a path.
// Writing what an earlier call has written also works on a full disk.
func WriteFile(path string, content []byte) error {
	err := Replace(path, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, content) {
			return SyncDir(filepath.Dir(path))
		}
	}
	return err
}

// Replace is WriteFile for content that write produces. If write fails, the file stays as
// it is.
func Replace(path string, write func(io.Writer) error) error {
	// The name is fixed, so that crashes leave one stray file at most. Remove and
	// O_EXCL make sure that its mode and owner are ours.
	tmp := path + ".new"
	if err := os.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err == nil {
		err = os.Rename(tmp, path)
	}
	if err != nil {
		_ = os.Remove(tmp) // the first error counts
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes every earlier creation, rename and removal in the directory at
// path durable. It does nothing on Windows, which cannot sync directories.
func SyncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}
