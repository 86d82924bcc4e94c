package node

import (
	"bytes"
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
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

func TestAMasterThatWasMadeKeepsItsDirectory(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "dcos")
	release, err := lockTemporarily(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(dir, "master"), 0o700); err != nil {
		t.Fatal(err)
	}
	release()
	for _, name := range []string{"master", lockName} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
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
			m, err := openMaster(t.Context(), c, false, c.Advertise, quiet)
			if err != nil {
				t.Fatal(err)
			}
			file := filepath.Join(m.dir, "id")
			if err := os.WriteFile(file, id, 0o600); err != nil {
				t.Fatal(err)
			}
			_, err = openMaster(t.Context(), c, false, c.Advertise, quiet)
			if err == nil || !NeedsOperator(err) || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), dcos.RepairCommand) {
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
			if old, ok := m.replaced(); !ok || old != m.id {
				t.Errorf("it will replace master %x, want %x", uint64(old), uint64(m.id))
			}
		})
	}
}

// The addresses of removed masters stay in the masters file.
func TestTheOnlyMasterIsNotWipedForTheAddressesOfFormerOnes(t *testing.T) {
	t.Parallel()
	m := testMaster(t)
	if err := writeLines(filepath.Join(m.c.DataDir, mastersName), []string{"192.0.2.9:7444"}); err != nil {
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
	if have, err := s.Examine(); err != nil || have.Identity != m.files.raft() {
		t.Errorf("identity %v, %v, want %v", have.Identity, err, m.files.raft())
	}
	if err := s.Wipe(true); err != nil {
		t.Errorf("alone: %v", err)
	}
}

// A damaged log does not tell whether there are other masters, but the masters
// file does.
func TestADamagedOnlyMasterIsNotWipedForAddressesOfItsInstallation(t *testing.T) {
	t.Parallel()
	m := testMaster(t)
	m.c.Join = []string{"192.0.2.9"}
	if err := writeLines(filepath.Join(m.c.DataDir, mastersName), []string{"192.0.2.9:7444"}); err != nil {
		t.Fatal(err)
	}
	m.saveMasters(nil, m.otherPeers())
	files, err := filepath.Glob(filepath.Join(m.files.dir, "raft", "*"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, name := range files {
		if err := os.WriteFile(name, []byte(strings.Repeat("damage", 100)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, err := OpenStopped(m.c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Wipe(false); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("%v, want it refused", err)
	}
}

func TestADamagedCheckpointNamesItsDirectoryAndTheRepair(t *testing.T) {
	t.Parallel()
	a := &localAgent{files: &agentFiles{dir: filepath.Join(t.TempDir(), "agent")}}
	if err := a.openCheckpoint(); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(a.checkpoint.Append([]byte("one"), []byte("two")), a.checkpoint.Sync(), a.checkpoint.Close()); err != nil {
		t.Fatal(err)
	}
	dir := a.files.checkpoint()
	files, err := filepath.Glob(filepath.Join(dir, "*.seg"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	if err := os.WriteFile(files[0], make([]byte, 100), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := a.openCheckpoint(); !NeedsOperator(err) || !strings.Contains(err.Error(), "mv "+dir+" "+dir+".damaged") {
		t.Errorf("%v, want the directory and the repair", err)
	}
}
