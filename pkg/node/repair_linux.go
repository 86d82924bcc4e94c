package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/machine/facts"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/cluster/rekey"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// Stopped is the locked data directory of a stopped master, for commands that
// change its files. No master can start there until Close.
type Stopped struct {
	c       config.Config
	log     *slog.Logger
	release func()
	files   *masterFiles
}

// OpenStopped locks the data directory of a stopped master. It returns
// dcos.ErrConflict if a process uses it. The caller must call Close, which
// removes the directory again if nothing was written.
func OpenStopped(c config.Config, log *slog.Logger) (*Stopped, error) {
	release, err := lockTemporarily(c.DataDir)
	if errors.Is(err, dcos.ErrConflict) {
		err = fmt.Errorf("%w (systemctl stop dcos)", err)
	}
	if err != nil {
		return nil, err
	}
	return &Stopped{c: c, log: log, release: release, files: &masterFiles{dir: filepath.Join(c.DataDir, "master")}}, nil
}

// Close unlocks the directory.
func (s *Stopped) Close() { s.release() }

// load reads the master's id and opens its log and snapshots.
func (s *Stopped) load() error {
	m := s.files
	text, err := os.ReadFile(filepath.Join(m.dir, "id"))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: there is no master in %s", dcos.ErrNotFound, m.dir)
	}
	if err != nil {
		return fmt.Errorf("read the master's id: %w", err)
	}
	if m.id, err = masterID(m.dir, string(text)); err != nil {
		return err
	}
	return s.openFiles()
}

// masterID parses the content of a master's id file.
func masterID(dir, text string) (dcos.MasterID, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 16, 64)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%s does not contain a master's id: %w; %s", filepath.Join(dir, "id"), journal.ErrDamaged, consensus.Repair)
	}
	return dcos.MasterID(n), nil
}

func (s *Stopped) openFiles() error {
	raft, err := openDir(s.files.dir, "raft")
	if err != nil {
		return err
	}
	snaps, err := openDir(s.files.dir, "snapshots")
	if err != nil {
		return err
	}
	s.files.log, s.files.snaps = raft, snaps
	return nil
}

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
		err = s.openFiles()
	}
	if err != nil {
		return err
	}
	if !begun || old == m.id {
		creds, err := m.load()
		if err != nil {
			return fmt.Errorf("%w; without its secrets and certificate the master cannot ask the others: copy secrets.pem from another master; if there is no copy and a majority of the other masters is alive, move the directory elsewhere, join again with the command from `dcos token create master`, and remove the old member %s with `dcos master remove`", err, hex(m.id))
		}
		m.id, _ = creds.Self.Master()
		if !alone && m.isAlone() {
			return fmt.Errorf("%w: this master's log knows no other master, so this may be the only copy of the cluster: start it again; if there are live masters and this is an old copy, use --alone", dcos.ErrConflict)
		}
		if !alone && !s.knowsOthers() {
			return fmt.Errorf("%w: no other master is known, so this may be the only copy of the cluster: restore a snapshot instead (dcos master snapshot restore); if there are live masters, add the address of one to join: in the configuration and use --alone", dcos.ErrConflict)
		}
		if err := writeFile(filepath.Join(m.dir, replacedFile), []byte(hex(m.id)+"\n")); err != nil {
			return fmt.Errorf("save the old id: %w", err)
		}
		kept := filepath.Join(m.dir, wipedDir)
		err = moveLog(m.dir, kept)
		if errors.Is(err, unix.EXDEV) {
			s.log.Warn("the log is on a disk of its own, so this cannot be undone")
			err = os.RemoveAll(kept)
		}
		if err != nil {
			return err
		}
	}
	for _, fs := range []journal.FS{m.log, m.snaps} {
		if err := empty(fs); err != nil {
			return err
		}
	}
	return removeFile(filepath.Join(m.dir, "id"))
}

// isAlone reports whether the log is intact and knows no other master. The
// saved addresses cannot tell, since they may be those of removed masters.
func (m *masterFiles) isAlone() bool {
	have, err := consensus.Examine(m.log, m.snaps, m.raft())
	if err != nil || len(have.Voters) == 0 { // it has joined but received nothing yet
		return false
	}
	for row := range have.State.Masters() {
		if row.ID != m.id {
			return false
		}
	}
	return true
}

// knowsOthers reports whether there were other masters when this one last ran.
// The configuration only says whether there were any at the installation.
func (s *Stopped) knowsOthers() bool {
	file := filepath.Join(s.c.DataDir, mastersName)
	if _, err := os.Stat(file); err != nil {
		return len(s.c.Join) > 0
	}
	return len(readLines(file)) > 0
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

// Examine returns what the stopped master's log and snapshots contain.
func (s *Stopped) Examine() (consensus.Content, error) {
	if err := s.load(); err != nil {
		return consensus.Content{}, err
	}
	if _, err := s.files.load(); err != nil {
		return consensus.Content{}, err
	}
	c, err := consensus.Examine(s.files.log, s.files.snaps, s.files.raft())
	if err != nil {
		return c, fmt.Errorf("%s: %w", s.files.dir, err)
	}
	return c, nil
}

// Recover makes the stopped master the only member of its cluster; see
// consensus.Recover.
func (s *Stopped) Recover() (dcos.Index, error) {
	if _, err := s.Examine(); err != nil {
		return 0, err
	}
	index, err := consensus.Recover(s.files.log, s.files.snaps, s.files.raft(), time.Now())
	if err != nil {
		return 0, err
	}
	// Do not keep trying the addresses of lost masters.
	return index, removeFile(filepath.Join(s.c.DataDir, mastersName))
}

// checkVacant returns dcos.ErrConflict if the directory already contains a
// master.
func (s *Stopped) checkVacant() error {
	err := s.load()
	if err == nil {
		if _, err = s.files.load(); s.files.secrets() != nil {
			return fmt.Errorf("%w: %s already holds master %s: use an empty data directory", dcos.ErrConflict, s.files.dir, hex(s.files.id))
		}
	}
	if errors.Is(err, dcos.ErrNotFound) {
		return nil
	}
	return err
}

// Restore creates the first master of a cluster that continues from a snapshot.
// To its agents and users it stays the same cluster. The secrets are the
// content of secrets.pem from one of its masters.
func (s *Stopped) Restore(ctx context.Context, b *consensus.Backup, secrets []byte) (dcos.Index, error) {
	m := s.files
	if err := s.checkVacant(); err != nil {
		return 0, err
	}
	held, err := auth.DecodeClusterKeys(secrets)
	if err != nil {
		return 0, err
	}
	if err := b.CheckCluster(held.CA.Cluster()); err != nil {
		return 0, fmt.Errorf("%w: use the secrets.pem of a master of the snapshot's cluster", err)
	}
	if held, err = rekey.ForRestore(b.Store.View(), held); err != nil {
		return 0, err
	}
	m.held.Store(held)
	host, err := facts.Advertised(ctx, s.c.Advertise)
	if err != nil {
		return 0, err
	}
	if err := s.openFiles(); err != nil {
		return 0, err
	}
	if err := m.clearUnusedLog(); err != nil { // from an interrupted restore
		return 0, err
	}
	id, err := persistentID(filepath.Join(m.dir, "id"), "")
	if err != nil {
		return 0, err
	}
	if m.id, err = masterID(m.dir, id); err != nil {
		return 0, err
	}
	index, err := consensus.RestoreSnapshot(m.log, m.snaps, m.raft(), b, time.Now())
	if err != nil {
		return 0, err
	}
	creds, err := m.issue(m.id, host)
	if err != nil {
		return 0, err
	}
	if err := auth.SaveCredentials(m.dir, creds); err != nil {
		return 0, err
	}
	return index, auth.SaveClusterKeys(m.dir, m.secrets())
}

// Join makes the directory that of a new master of an existing cluster. The
// master is a learner until it has been started and has caught up.
func (s *Stopped) Join(ctx context.Context) (dcos.MasterID, error) {
	host, err := facts.Advertised(ctx, s.c.Advertise)
	if err != nil {
		return 0, err
	}
	if err := s.checkVacant(); err != nil {
		return 0, err
	}
	s.c.Bootstrap = false
	m, err := openMaster(ctx, s.c, false, host, s.log)
	if err != nil {
		return 0, err
	}
	return m.id, nil
}

// finishRejoin saves the new certificate and forgets the old number.
func (m *masterFiles) finishRejoin(c *link.Credentials) error {
	if err := auth.SaveCredentials(m.dir, c); err != nil {
		return err
	}
	return m.forgetWipe()
}
