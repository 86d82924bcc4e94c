package member

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testMaster returns a master that does not run, and whose state is still empty.
func testMaster(t *testing.T) *Member {
	t.Helper()
	c, log := config.Config{DataDir: t.TempDir(), Advertise: "127.0.0.1"}, slog.New(slog.DiscardHandler)
	files, err := masterdir.Open(t.Context(), c, true, c.Advertise, log)
	if err != nil {
		t.Fatal(err)
	}
	raft, err := consensus.New(consensus.Options{Identity: files.Identity(), Log: files.Log, Snapshots: files.Snapshots, Transport: &consensus.Links{Log: log}, Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	return &Member{Config: c, Files: files, Raft: raft, Log: log}
}

// A wiped master hears the leader before its snapshot arrives, and may be stopped in between.
func TestAFollowerWithoutStateKeepsTheAddressesOfTheOthers(t *testing.T) {
	t.Parallel()
	m, others := testMaster(t), []string{"a:7444", "b:7444"}
	save := datadir.MastersSaver(m.Config.DataDir, m.Log)
	save(others)
	m.saveOthers(m.Files.ID+1, save)
	if got := datadir.Masters(m.Config.DataDir); !slices.Equal(got, others) {
		t.Errorf("a follower has saved %q, want %q", got, others)
	}
	m.saveOthers(m.Files.ID, save)
	if got := datadir.Masters(m.Config.DataDir); len(got) > 0 {
		t.Errorf("a leader that is alone has saved %q", got)
	}
}

// A damaged log does not tell whether there are other masters, but the masters
// file does.
func TestADamagedOnlyMasterIsNotWipedForAddressesOfItsInstallation(t *testing.T) {
	t.Parallel()
	m := testMaster(t)
	m.Config.Join = []string{"192.0.2.9"}
	if err := datadir.SaveMasters(m.Config.DataDir, []string{"192.0.2.9:7444"}); err != nil {
		t.Fatal(err)
	}
	m.saveOthers(m.Files.ID, datadir.MastersSaver(m.Config.DataDir, m.Log))
	files, err := filepath.Glob(filepath.Join(m.Files.Dir, "raft", "*"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, name := range files {
		if err := os.WriteFile(name, []byte(strings.Repeat("damage", 100)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, err := masterdir.OpenStopped(m.Config, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Wipe(false); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("%v, want it refused", err)
	}
}
