package masterdir

import (
	"bytes"
	"crypto/rand"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/state"
)

// stateOf returns the state of a newly created cluster.
func stateOf(t *testing.T, cluster string) *state.Store {
	t.Helper()
	store := state.New()
	first, err := state.EncodeProposal(state.Proposal{Commands: []state.Command{state.InitCluster{Info: dcos.ClusterInfo{ID: cluster, Level: state.Level}}}})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := store.Apply(1, state.EncodeEntry(1, first)); err != nil {
		t.Fatal(err)
	}
	return store
}

// A trace would be a lock file, directories or a master's id.
func TestRestoreWithTheWrongSecretsLeavesNoTrace(t *testing.T) {
	t.Parallel()
	store := stateOf(t, "this")
	other, err := auth.NewClusterKeys("other", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	ofOther, err := auth.EncodeClusterKeys(other)
	if err != nil {
		t.Fatal(err)
	}
	for name, secrets := range map[string][]byte{"no secrets": []byte("nonsense"), "of another cluster": ofOther, "cut off": bytes.TrimRight(ofOther[:len(ofOther)/2], "\n")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			top := t.TempDir()
			s, err := OpenStopped(config.Config{DataDir: filepath.Join(top, "var", "dcos"), Advertise: "127.0.0.1"}, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			_, err = s.Restore(t.Context(), &consensus.Backup{Index: 1, Term: 1, Store: store}, secrets)
			s.Close()
			if !errors.Is(err, dcos.ErrInvalid) && !errors.Is(err, dcos.ErrConflict) {
				t.Errorf("restore: %v, want it refused", err)
			}
			if left, err := os.ReadDir(top); err != nil || len(left) > 0 {
				t.Errorf("left behind: %v, %v", left, err)
			}
		})
	}
}

// Wipe is the repair for a damaged id, so it must not require an intact one.
func TestAMasterWhoseIDIsDamagedIsWiped(t *testing.T) {
	t.Parallel()
	quiet := slog.New(slog.DiscardHandler)
	for name, id := range map[string][]byte{"zeros": make([]byte, 17), "empty": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := config.Config{DataDir: t.TempDir(), Advertise: "127.0.0.1", Bootstrap: true}
			m, err := Open(t.Context(), c, false, c.Advertise, quiet)
			if err != nil {
				t.Fatal(err)
			}
			file := filepath.Join(m.Dir, "id")
			if err := os.WriteFile(file, id, 0o600); err != nil {
				t.Fatal(err)
			}
			_, err = Open(t.Context(), c, false, c.Advertise, quiet)
			if !errors.Is(err, journal.ErrDamaged) || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), dcos.RepairCommand) {
				t.Errorf("start: %v, want the file and the repair", err)
			}
			s, err := OpenStopped(c, quiet)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if err := s.Wipe(true); err != nil {
				t.Fatal(err)
			}
			if old, ok := m.replaced(); !ok || old != m.ID {
				t.Errorf("it will replace master %x, want %x", uint64(old), uint64(m.ID))
			}
		})
	}
}

// The addresses of removed masters stay in the masters file.
func TestTheOnlyMasterIsNotWipedForTheAddressesOfFormerOnes(t *testing.T) {
	t.Parallel()
	m := testMaster(t)
	if err := datadir.SaveMasters(m.c.DataDir, []string{"192.0.2.9:7444"}); err != nil {
		t.Fatal(err)
	}
	s, err := OpenStopped(m.c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Wipe(false); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("%v, want it refused", err)
	}
	if have, err := s.Examine(); err != nil || have.Identity != m.files.Identity() {
		t.Errorf("identity %v, %v, want %v", have.Identity, err, m.files.Identity())
	}
	if err := s.Wipe(true); err != nil {
		t.Errorf("alone: %v", err)
	}
}

func TestAWipeCanBeUndoneUntilTheMasterHasJoinedAgain(t *testing.T) {
	t.Parallel()
	quiet := slog.New(slog.DiscardHandler)
	c := config.Config{DataDir: t.TempDir(), Advertise: "127.0.0.1", Bootstrap: true}
	m, err := Open(t.Context(), c, false, c.Advertise, quiet)
	if err != nil {
		t.Fatal(err)
	}
	s, err := OpenStopped(c, quiet)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Wipe(true); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), c, false, c.Advertise, quiet); err == nil { // it makes a new id and log
		t.Fatal("it has joined though there is no other master")
	}
	if err := s.Unwipe(); err != nil {
		t.Fatal(err)
	}
	if have, err := s.Examine(); err != nil || have.Identity.ID != m.ID || len(have.Voters) != 1 {
		t.Errorf("%+v, %v; want the log of master %x", have, err, uint64(m.ID))
	}
	if _, err := Open(t.Context(), c, false, c.Advertise, quiet); err != nil {
		t.Errorf("start: %v", err)
	}
	if err := s.Unwipe(); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("a second time: %v", err)
	}
}

func TestNoMasterIsRecoveredBesideALiveMajority(t *testing.T) {
	t.Parallel()
	m := testMaster(t)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	serve := func(id dcos.MasterID) *dcos.Master {
		creds, err := m.files.Issue(id, "127.0.0.1")
		if err != nil {
			t.Fatal(err)
		}
		tcp, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		l := link.NewListener(tcp, link.Config{Credentials: func() *link.Credentials { return creds }})
		running.Go(func() { _ = l.Run(t.Context()) })
		return &dcos.Master{ID: id, Peer: tcp.Addr().String(), Voter: true}
	}
	s, err := OpenStopped(m.c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	masters := []*dcos.Master{{ID: m.files.ID, Voter: true}, serve(2), serve(3)}
	if alive, err := s.Survivors(t.Context(), masters); len(alive) != 2 || !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("beside a majority: %v, %v", alive, err)
	}
	masters[2].ID = 4 // another has its address now
	if alive, err := s.Survivors(t.Context(), masters); len(alive) != 1 || err != nil {
		t.Errorf("beside a minority: %v, %v", alive, err)
	}
}
