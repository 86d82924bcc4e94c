package agentdir

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

func TestATokenOfAnotherClusterIsRefusedOnAMachineThatHasJoined(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	clusters := map[string]*auth.ClusterKeys{}
	tokens := map[string]string{}
	for _, name := range []string{"own", "foreign"} {
		s, err := auth.NewClusterKeys(name, time.Now(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		creds, err := s.CA.Issue(dcos.AgentIdentity(name, "n-1"), nil, time.Now(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		token, _, err := auth.NewToken(dcos.RoleAgent, link.CAHash(creds.CA), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		clusters[name], tokens[name] = s, token.Reveal()
	}
	if err := join.CheckToken(dir, tokens["foreign"]); err != nil {
		t.Errorf("on a fresh machine: %v", err)
	}
	f := &Files{Dir: filepath.Join(dir, "agent"), ID: "n-1"}
	if _, err := f.Issue(clusters["own"]); err != nil {
		t.Fatal(err)
	}
	if err := join.CheckToken(dir, tokens["own"]); err != nil {
		t.Errorf("the cluster's own token: %v", err)
	}
	err := join.CheckToken(dir, tokens["foreign"])
	if !errors.Is(err, dcos.ErrConflict) || !strings.Contains(err.Error(), "cluster own") || !strings.Contains(err.Error(), "dcos uninstall") {
		t.Errorf("a foreign token: %v", err)
	}
}

func TestADamagedCheckpointNamesItsDirectoryAndTheRepair(t *testing.T) {
	t.Parallel()
	f := &Files{Dir: filepath.Join(t.TempDir(), "agent")}
	c, err := f.OpenCheckpoint()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(c.Append([]byte("one"), []byte("two")), c.Sync(), c.Close()); err != nil {
		t.Fatal(err)
	}
	dir := f.CheckpointDir()
	files, err := filepath.Glob(filepath.Join(dir, "*.seg"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	if err := os.WriteFile(files[0], make([]byte, 100), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := f.OpenCheckpoint(); !errors.Is(err, journal.ErrDamaged) || !strings.Contains(err.Error(), "mv "+dir+" "+dir+".damaged") {
		t.Errorf("%v, want the directory and the repair", err)
	}
}
