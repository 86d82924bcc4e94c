package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

// wipedDir keeps the log and snapshots of a wiped master until the others have admitted it
// again. Only that shows that they still have the cluster's state.
const wipedDir = "wiped"

// moveLog moves the files of the log and the snapshots from below one directory to below
// another. It can be repeated after a crash.
func moveLog(from, to string) error {
	for _, name := range []string{"raft", "snapshots"} {
		from, to := filepath.Join(from, name), filepath.Join(to, name)
		files, err := os.ReadDir(from)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err = errors.Join(err, journal.MakeDir(to, 0o700)); err != nil {
			return err
		}
		for _, f := range files {
			if err := os.Rename(filepath.Join(from, f.Name()), filepath.Join(to, f.Name())); err != nil {
				return fmt.Errorf("move the log: %w", err)
			}
		}
		for _, dir := range []string{to, filepath.Dir(to), from} {
			if err := journal.SyncDir(dir); err != nil {
				return err
			}
		}
	}
	return nil
}

// Unwipe gives a wiped master its log and number back. It returns dcos.ErrNotFound once the
// master has joined again.
func (s *Stopped) Unwipe() error {
	m := s.files
	kept := filepath.Join(m.dir, wipedDir)
	old, wiped := m.replaced()
	if _, err := os.Stat(kept); err != nil || !wiped {
		return fmt.Errorf("%w: %s has no wiped log: it is kept only until the master has joined the others again", dcos.ErrNotFound, m.dir)
	}
	if err := s.load(); err != nil || m.id != old { // otherwise the files there are the old ones
		if err := s.openFiles(); err != nil {
			return err
		}
		if err := errors.Join(empty(m.log), empty(m.snaps)); err != nil {
			return err
		}
		if err := writeFile(filepath.Join(m.dir, "id"), []byte(hex(old)+"\n")); err != nil {
			return err
		}
	}
	if err := moveLog(kept, m.dir); err != nil {
		return err
	}
	return m.forgetWipe()
}

// forgetWipe removes the former number and the log that belongs to it.
func (m *masterFiles) forgetWipe() error {
	if err := os.RemoveAll(filepath.Join(m.dir, wipedDir)); err != nil {
		return fmt.Errorf("remove the wiped log: %w", err)
	}
	return removeFile(filepath.Join(m.dir, replacedFile))
}
