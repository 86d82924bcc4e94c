package recovery

import (
	"crypto/rand"
	"errors"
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
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/state"
)

func at(hour int) dcos.Time { return dcos.TimeOf(time.Date(2026, 1, 1, hour, 0, 0, 0, time.UTC)) }

// masters are those of a cluster that is backed up to a directory.
type masters struct {
	v    state.View
	keys *auth.ClusterKeys
	plan *dcos.BackupPlan
}

func newMasters(t *testing.T, target string, hour int) masters {
	t.Helper()
	keys, err := auth.NewClusterKeys("c", time.Now(), rand.Reader)
	if err := errors.Join(err, os.MkdirAll(target+"/masters", 0o700)); err != nil {
		t.Fatal(err)
	}
	v, _, _ := state.New().View().Try(at(hour), state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	return masters{v, keys, &dcos.BackupPlan{Target: dcos.BackupPlace{URL: target}, Random: "r"}}
}

func (m masters) with(key crypt.RecoveryKey, hour int) masters {
	add, _ := secret.AddRecoveryKey(m.keys, key.Text(), rand.Reader)
	add.Use = true
	m.v, _, _ = m.v.Try(at(hour), add)
	return m
}

func (m masters) save(t *testing.T, hour int) (*dcos.SavedState, error) {
	t.Helper()
	return Save(t.Context(), m.v, m.plan, at(hour), "", func() *auth.ClusterKeys { return m.keys }, func(w io.Writer) error { return consensus.WriteSnapshot(w, m.v, 1, nil) })
}

// saveState saves a cluster that was founded at some hour, and returns the name of the copy.
func saveState(t *testing.T, target string, key crypt.RecoveryKey, founded, hour int) string {
	t.Helper()
	saved, err := newMasters(t, target, founded).with(key, founded).save(t, hour)
	if err != nil {
		t.Fatal(err)
	}
	return saved.Name
}

func TestRestoredMastersDoNotGoBackToAReplacedKey(t *testing.T) {
	t.Parallel()
	target := t.TempDir()
	m := newMasters(t, target, 0).with(crypt.RecoveryKey{1}, 0)
	saveState(t, target, crypt.RecoveryKey{2}, 0, 1)
	m.v, _, _ = m.v.Try(at(2), m.v.AfterRestore()...)
	if _, err := m.save(t, 2); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("with the replaced key: %v", err)
	}
	if _, err := m.with(crypt.RecoveryKey{3}, 3).save(t, 3); err != nil {
		t.Errorf("with a new key: %v", err)
	}
}

func TestShipADamagedLayerCostsARestoreNoOther(t *testing.T) {
	t.Parallel()
	target, blobs, restored, key := t.TempDir(), t.TempDir(), t.TempDir(), crypt.RecoveryKey{1}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	m := newMasters(t, target, 0).with(key, 0)
	m.v, _, _ = m.v.Try(at(0), state.PutImage{Image: dcos.StoredImage{Repository: "web", Digest: "sha256:" + strings.Repeat("0", 64), Bytes: 1}})
	layer := make([]byte, 200<<10)
	for _, name := range []string{"a", "b", "c"} {
		rand.Read(layer)
		must(os.WriteFile(filepath.Join(blobs, name), layer, 0o600))
	}
	_, err := Save(t.Context(), m.v, m.plan, at(1), blobs, func() *auth.ClusterKeys { return m.keys }, func(w io.Writer) error { return consensus.WriteSnapshot(w, m.v, 1, nil) })
	must(err)
	must(filepath.WalkDir(target, func(name string, _ os.DirEntry, err error) error {
		if pack, _ := os.ReadFile(name); len(pack) > len(layer) {
			pack[len(pack)/2] ^= 1
			return errors.Join(os.Remove(name), os.WriteFile(name, pack, 0o600))
		}
		return err
	}))
	c, err := Load(t.Context(), backup.Place{URL: target}, key, "")
	must(err)
	must(c.Images(t.Context(), restored))
	if got, err := os.ReadDir(restored); len(got) != 2 {
		t.Errorf("got %v, %v; want two of three layers", got, err)
	}
}

func TestShipTheStateIsSavedWhileItsImagesCannotBe(t *testing.T) {
	t.Parallel()
	target, blobs, restored, key := t.TempDir(), t.TempDir(), t.TempDir(), crypt.RecoveryKey{1}
	m := newMasters(t, target, 0).with(key, 0)
	m.v, _, _ = m.v.Try(at(0), state.PutImage{Image: dcos.StoredImage{Repository: "web", Digest: "sha256:" + strings.Repeat("0", 64), Bytes: 1}})
	layer := filepath.Join(blobs, "layer")
	err := os.WriteFile(layer, []byte("one"), 0o600)
	var saved *dcos.SavedState
	for day := 0; day < 50 && err == nil; day++ { // more than are kept
		var failed error
		saved, failed = Save(t.Context(), m.v, m.plan, at(1+24*day), blobs, func() *auth.ClusterKeys { return m.keys }, func(w io.Writer) error { return consensus.WriteSnapshot(w, m.v, 1, nil) })
		if blobs = filepath.Join(layer, "no directory"); saved == nil || (failed == nil) != (day == 0) {
			t.Fatalf("day %d: got %v, %v", day, saved, failed)
		}
	}
	c, err := Load(t.Context(), backup.Place{URL: target}, key, "")
	if err != nil {
		t.Fatal(err)
	}
	err = c.Images(t.Context(), restored)
	if got, _ := os.ReadFile(filepath.Join(restored, "layer")); string(got) != "one" || c.Name != saved.Name {
		t.Errorf("state %s comes with the layer %q: %v", c.Name, got, err)
	}
}

func TestGoingBackBeforeAllBackupsFindsTheOldest(t *testing.T) {
	t.Parallel()
	target, key := t.TempDir(), crypt.RecoveryKey{1}
	m := newMasters(t, target, 0).with(key, 0)
	first, second := saveState(t, target, key, 0, 1), saveState(t, target, key, 0, 2)
	for upTo, want := range map[string]string{"": second, second: second, first: first, "20250101T000000Z": first} {
		if got, err := Finder(t.Context(), m.keys)(m.v, coverage.StatePlace(m.v, m.plan), upTo); got.Name != want {
			t.Errorf("up to %q: got %q, %v", upTo, got.Name, err)
		}
	}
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
