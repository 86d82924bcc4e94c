package recovery

import (
	"crypto/rand"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/state"
)

// saveState saves a cluster that was founded at some hour, and returns the name of the copy.
func saveState(t *testing.T, target string, key crypt.RecoveryKey, founded, hour int) string {
	t.Helper()
	at := func(hour int) dcos.Time { return dcos.TimeOf(time.Date(2026, 1, 1, hour, 0, 0, 0, time.UTC)) }
	keys, err := auth.NewClusterKeys("c", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	add, _ := secret.AddRecoveryKey(keys, key.Text(), rand.Reader)
	add.Use = true
	v, _, _ := state.New().View().Try(at(founded), state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}}, add)
	saved, err := Save(t.Context(), v, &dcos.BackupPlan{Target: dcos.BackupPlace{URL: target}, Random: "r"}, at(hour),
		func() *auth.ClusterKeys { return keys }, func(w io.Writer) error { return consensus.WriteSnapshot(w, v, 1, nil) })
	if err != nil {
		t.Fatal(err)
	}
	return saved.Name
}

func TestAKeyFindsTheNewestSoundStateOfItsCluster(t *testing.T) {
	t.Parallel()
	target := t.TempDir()
	loads := func(key byte, name, want string) {
		t.Helper()
		c, err := Load(t.Context(), backup.Place{URL: target}, crypt.RecoveryKey{key}, name)
		if err != nil && (!strings.Contains(err.Error(), want) || strings.HasPrefix(want, "2026")) || err == nil && c.Name != want {
			t.Fatalf("key %d and name %q: got %+v, %v; want %s", key, name, c, err, want)
		}
	}
	loads(1, "", "no cluster was backed up there")
	if err := os.Mkdir(target+"/masters", 0o700); err != nil {
		t.Fatal(err)
	}
	first, second := saveState(t, target, crypt.RecoveryKey{1}, 0, 2), saveState(t, target, crypt.RecoveryKey{1}, 0, 1) // its clock has gone back
	loads(2, "", "another recovery key")
	loads(2, "", saveState(t, target, crypt.RecoveryKey{2}, 1, 5))
	loads(1, "", second)
	loads(1, first, first)
	loads(1, "yesterday", "only some from "+first)

	manifests, _ := filepath.Glob(target + "/masters/*/backups/" + second + "/manifest.json")
	if err := os.Truncate(manifests[0], 50); err != nil {
		t.Fatal(err)
	}
	loads(1, "", first)
	saveState(t, target, crypt.RecoveryKey{3}, 0, 6)
	loads(1, "", "this recovery key was replaced")
	loads(1, first, first)
}
