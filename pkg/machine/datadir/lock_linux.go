package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

const lockName = "lock"

// Lock locks a data directory for this process. If it is in use, the error
// names the process that uses it. The kernel releases the lock when the process
// ends.
func Lock(dir string) (release func(), err error) {
	if dir == "" {
		return nil, fmt.Errorf("%w: no data directory is set: use --data-dir DIR", dcos.ErrInvalid)
	}
	if err := journal.MakeDir(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w: use another --data-dir, or make it writable for this user", err)
	}
	path := filepath.Join(dir, lockName)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open lock of data directory: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		defer f.Close()
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("lock %s: %w", path, err)
		}
		pid, _ := os.ReadFile(path) // the message also works without it
		return nil, fmt.Errorf("%w: data directory %s is in use by process %s: stop that process, or use another --data-dir", dcos.ErrConflict, dir, strings.TrimSpace(string(pid)))
	}
	if !isAt(f, path) { // removed by LockTemporarily since it was opened
		f.Close()
		return Lock(dir)
	}
	n, err := f.WriteAt(fmt.Appendf(nil, "%d\n", os.Getpid()), 0) // in place, since the disk may be full
	if err == nil {
		err = f.Truncate(int64(n))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("write %s: %w", path, err), f.Close())
	}
	return func() {
		// A child that is just being started may still have the file open, and would
		// keep the lock if the file were only closed.
		_ = unix.Flock(int(f.Fd()), unix.LOCK_UN)
		_ = f.Close()
	}, nil
}

// isAt reports whether path still names the open file f.
func isAt(f *os.File, path string) bool {
	have, err := f.Stat()
	if err != nil {
		return false
	}
	there, err := os.Stat(path)
	return err == nil && os.SameFile(have, there)
}

// LockTemporarily is Lock for a command that may end up writing nothing. If
// the directory then has no other files, release removes the lock file and the
// directories that were created.
func LockTemporarily(dir string) (release func(), err error) {
	var made []string // innermost first
	for path := filepath.Join(dir, lockName); path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
			break
		}
		made = append(made, path)
	}
	unlock, err := Lock(dir)
	if err != nil {
		return nil, err
	}
	return func() {
		defer unlock()
		if there, err := os.ReadDir(dir); err != nil || len(there) > 1 {
			return
		}
		for _, path := range made {
			_ = os.Remove(path) // leftovers are harmless
		}
	}, nil
}

// Running reports whether a process uses a data directory. Only root can tell.
func Running(dir string) bool {
	if _, err := os.Stat(filepath.Join(dir, lockName)); err != nil || os.Geteuid() != 0 {
		return false
	}
	release, err := Lock(dir)
	if err == nil {
		release()
	}
	return err != nil
}
