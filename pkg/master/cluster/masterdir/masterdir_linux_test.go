package masterdir

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/systemd"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
)

// master has founded a cluster, and has opened its log once.
type master struct {
	c     config.Config
	files *Files
}

func testMaster(t *testing.T) master {
	t.Helper()
	c, log := config.Config{DataDir: t.TempDir(), Advertise: "127.0.0.1"}, slog.New(slog.DiscardHandler)
	files, err := Open(t.Context(), c, true, c.Advertise, log)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := consensus.New(consensus.Options{Identity: files.Identity(), Log: files.Log, Snapshots: files.Snapshots, Transport: &consensus.Links{Log: log}, Logger: log}); err != nil {
		t.Fatal(err)
	}
	return master{c, files}
}

// bootstrap stays in the configuration, and must not create a new cluster over the old one.
func TestAMasterThatHasLostItsSecretsKeepsItsLog(t *testing.T) {
	t.Parallel()
	quiet := slog.New(slog.DiscardHandler)
	m := testMaster(t)
	c, dir := m.c, m.files.Dir
	secrets, err := os.ReadFile(filepath.Join(dir, "secrets.pem"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "secrets.pem")); err != nil {
		t.Fatal(err)
	}
	c.Bootstrap = true
	if _, err := Open(t.Context(), c, false, c.Advertise, quiet); !errors.Is(err, dcos.ErrConflict) || !systemd.IsPermanent(err) {
		t.Errorf("start with bootstrap: %v, want it refused", err)
	}
	c.Join, c.Token = []string{"127.0.0.1:1"}, "none"
	if _, err := Open(t.Context(), c, false, c.Advertise, quiet); !errors.Is(err, dcos.ErrConflict) || !systemd.IsPermanent(err) {
		t.Errorf("start with join: %v, want it refused", err)
	}
	s, err := OpenStopped(c, quiet)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if _, err := s.Restore(t.Context(), &consensus.Backup{Index: 1, Term: 1, Store: stateOf(t, m.files.Cluster())}, secrets); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("restore: %v, want it refused", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "secrets.pem"), secrets, 0o600); err != nil {
		t.Fatal(err)
	}
	if have, err := s.Examine(); err != nil || have.Identity != m.files.Identity() {
		t.Errorf("with its secrets restored it is %v, %v, want %v", have.Identity, err, m.files.Identity())
	}
}

func TestAMasterThatHasLostItsCertificateMakesAnother(t *testing.T) {
	t.Parallel()
	m := testMaster(t)
	if err := os.Remove(filepath.Join(m.files.Dir, "master.pem")); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		now, err := Open(t.Context(), m.c, true, m.c.Advertise, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		if of, _ := now.Renewer.Credentials().Self.Master(); now.Identity() != m.files.Identity() || of != m.files.ID {
			t.Errorf("identity %v with a certificate of %x, want %v", now.Identity(), uint64(of), m.files.Identity())
		}
	}
}
