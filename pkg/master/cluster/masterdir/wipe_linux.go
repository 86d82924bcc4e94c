package masterdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
)

// Wipe takes away the replicated log and state of a master, so that its next start
// joins the others again, with a new number that replaces the old one. It
// refuses if no other master is known, unless alone is set. Unwipe undoes it.
func (s *Stopped) Wipe(alone bool) error {
	m := s.files
	old, begun := m.replaced()
	err := s.load()
	if errors.Is(err, dcos.ErrNotFound) && begun {
		return nil // already wiped, and not started since
	}
	if errors.Is(err, journal.ErrDamaged) { // the certificate also contains the id
		err = m.openLog()
	}
	if err != nil {
		return err
	}
	if !begun || old == m.ID {
		creds, err := m.load()
		if err != nil {
			return fmt.Errorf("%w; without its secrets and certificate the master cannot ask the others: copy secrets.pem from another master; if there is no copy and a majority of the other masters is alive, move the directory elsewhere, join again with the command from `dcos token create master`, and remove the old member %s with `dcos master remove`", err, Hex(m.ID))
		}
		m.ID, _ = creds.Self.Master()
		if !alone && m.isAlone() {
			return fmt.Errorf("%w: this master's log knows no other master, so this may be the only copy of the cluster: start it again; if there are live masters and this is an old copy, use --alone", dcos.ErrConflict)
		}
		if !alone && !s.knowsOthers() {
			return fmt.Errorf("%w: no other master is known, so this may be the only copy of the cluster: restore a snapshot instead (dcos master snapshot restore); if there are live masters, add the address of one to join: in the configuration and use --alone", dcos.ErrConflict)
		}
		if err := datadir.Write(filepath.Join(m.Dir, replacedFile), []byte(Hex(m.ID)+"\n")); err != nil {
			return fmt.Errorf("save the old id: %w", err)
		}
		kept := filepath.Join(m.Dir, wipedDir)
		err = moveLog(m.Dir, kept)
		if errors.Is(err, unix.EXDEV) {
			s.log.Warn("the log is on a disk of its own, so this cannot be undone")
			err = os.RemoveAll(kept)
		}
		if err != nil {
			return err
		}
	}
	if err := m.emptyLog(); err != nil {
		return err
	}
	return datadir.Remove(filepath.Join(m.Dir, "id"))
}

// isAlone reports whether the log is intact and knows no other master. The
// saved addresses cannot tell, since they may be those of removed masters.
func (m *Files) isAlone() bool {
	have, err := consensus.Examine(m.Log, m.Snapshots, m.Identity())
	if err != nil || len(have.Voters) == 0 { // it has joined but received nothing yet
		return false
	}
	for row := range have.State.Masters() {
		if row.ID != m.ID {
			return false
		}
	}
	return true
}

// knowsOthers reports whether there were other masters when this one last ran.
// The configuration only says whether there were any at the installation.
func (s *Stopped) knowsOthers() bool {
	file := datadir.MastersFile(s.c.DataDir)
	if _, err := os.Stat(file); err != nil {
		return len(s.c.Join) > 0
	}
	return len(datadir.Words(file)) > 0
}

func (m *Files) emptyLog() error {
	if err := empty(m.Log); err != nil {
		return err
	}
	return empty(m.Snapshots)
}

func empty(fs journal.FS) error {
	names, err := fs.List()
	if err != nil {
		return fmt.Errorf("list the log: %w", err)
	}
	for _, n := range names {
		if err := fs.Remove(n); err != nil {
			return fmt.Errorf("remove %s: %w", n, err)
		}
	}
	return fs.SyncDir()
}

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
	kept := filepath.Join(m.Dir, wipedDir)
	old, wiped := m.replaced()
	if _, err := os.Stat(kept); err != nil || !wiped {
		return fmt.Errorf("%w: %s has no wiped log: it is kept only until the master has joined the others again", dcos.ErrNotFound, m.Dir)
	}
	if err := s.load(); err != nil || m.ID != old { // otherwise the files there are the old ones
		if err := m.openLog(); err != nil {
			return err
		}
		if err := m.emptyLog(); err != nil {
			return err
		}
		if err := datadir.Write(filepath.Join(m.Dir, "id"), []byte(Hex(old)+"\n")); err != nil {
			return err
		}
	}
	if err := moveLog(kept, m.Dir); err != nil {
		return err
	}
	return m.forgetWipe()
}

// forgetWipe removes the former number and the log that belongs to it.
func (m *Files) forgetWipe() error {
	if err := os.RemoveAll(filepath.Join(m.Dir, wipedDir)); err != nil {
		return fmt.Errorf("remove the wiped log: %w", err)
	}
	return datadir.Remove(filepath.Join(m.Dir, replacedFile))
}
