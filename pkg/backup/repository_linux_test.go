package backup

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
)

func TestOnlyTheRightKeyOpensAFolderAndOthersWriteNothing(t *testing.T) {
	ctx, encrypted, plain := t.Context(), newMemory(), newMemory()
	for _, s := range []*Series{seriesIn(encrypted, testKey), seriesIn(plain, nil)} {
		must(t, errors.Join(s.PutLog(ctx, "01", nil), save(ctx, s, "1", nil, ""), s.Begin(ctx, "2"), s.Put(ctx, "2", "p", strings.NewReader(""), "")))
	}
	for _, c := range []struct {
		in    objects
		key   *crypt.FolderKey
		kind  error
		words string
	}{
		{encrypted, nil, dcos.ErrDenied, "give the recovery key with the id " + testRecoveryKey.ID()},
		{encrypted, crypt.RecoveryKey{2}.ForFolder("db"), dcos.ErrDenied, "wrong recovery key"},
		{encrypted, testRecoveryKey.ForFolder("copy"), dcos.ErrDenied, `named "db"`},
		{plain, testKey, dcos.ErrConflict, "not encrypted"},
	} {
		s := seriesIn(readOnly(t, c.in), c.key)
		_, restore := s.Restore(ctx, "1")
		_, seal := s.Seal(ctx, "2", "db")
		_, log := s.GetLog(ctx, "01")
		for _, err := range []error{restore, seal, log, s.Begin(ctx, "3"), s.PutLog(ctx, "02", nil), s.Prune(ctx, "1"), s.Put(ctx, "2", "q", strings.NewReader(""), "")} {
			refused(t, err, c.kind, c.words)
		}
	}
	if f, err := seriesIn(encrypted, nil).KeyFile(ctx); err != nil || f.Folder != "db" || f.RecoveryKey != testRecoveryKey.ID() {
		t.Errorf("got %+v, %v", f, err)
	}
	_, err := seriesIn(plain, nil).KeyFile(ctx)
	refused(t, err, dcos.ErrNotFound, "not encrypted")
	delete(encrypted.files, keysFolder+"/"+checksum(testKey.File))
	_, err = seriesIn(encrypted, nil).KeyFile(ctx)
	refused(t, err, dcos.ErrInvalid, "key file is missing")
}

func TestATaskWritesNothingInTheClear(t *testing.T) {
	ctx, dir, from, marked := t.Context(), t.TempDir()+"/db", t.TempDir(), hex.EncodeToString(noise(8))
	t.Setenv("DCOS_BACKUP", dcos.EncryptedPrefix+dir)
	_, err := Saving()
	refused(t, err, dcos.ErrInvalid, "key of the backups")
	t.Setenv("DCOS_BACKUP_FOLDER_KEY_FILE", dir+".key")
	must(t, errors.Join(os.WriteFile(dir+".key", testKey.Bytes(), 0o600), os.WriteFile(from+"/"+marked, []byte(marked), 0o600)))
	s, err := Saving()
	must(t, err)
	must(t, errors.Join(s.PutLog(ctx, "01", []byte(marked)), s.Begin(ctx, "1"), s.PutPath(ctx, "1", "p", from, "01")))
	_, err = s.Seal(ctx, "1", marked)
	must(t, err)
	sh(t, dir, "! grep -r "+marked+" . && cp logs/01 logs/02")
	_, err = s.GetLog(ctx, "02")
	refused(t, err, dcos.ErrInvalid, "damaged")
	if found, err := Find(ctx, Place{URL: filepath.Dir(dir)}); err != nil || !slices.Equal(found, []Found{{dir, "1", true}}) {
		t.Errorf("got %v, %v", found, err)
	}
}

func TestAnInsertionIntoAStreamCostsLittle(t *testing.T) {
	ctx, target, data := t.Context(), newMemory(), seeded(1, 20<<20)
	s, more := seriesIn(target, testKey), slices.Insert(slices.Clone(data), 5000, 1, 2, 3)
	must(t, errors.Join(save(ctx, s, "1", data, ""), save(ctx, s, "2", more, "")))
	r, err := s.Restore(ctx, "2")
	if must(t, err); r.Added() == 0 || r.Added() > 400<<10 || r.Bytes() < 20<<20 {
		t.Errorf("%d of %d bytes were added", r.Added(), r.Bytes())
	}
	restores(t, target, "1", data)
	restores(t, target, "2", more)
}

func TestDamageToAnyFileIsNamedOrHarmlessAndTheNextBackupIsGood(t *testing.T) {
	ctx, good, data := t.Context(), newMemory(), seeded(1, 200_000)
	must(t, save(ctx, seriesIn(good, testKey), "1", data, ""))
	for key, content := range good.files {
		for how, damage := range map[string]func(*memory){
			"flipped":    func(m *memory) { m.flip(key, 20) },
			"in the end": func(m *memory) { m.flip(key, len(content)-9) },
			"cut":        func(m *memory) { m.files[key] = content[:len(content)/2] },
			"gone":       func(m *memory) { delete(m.files, key) },
		} {
			target := good.clone()
			damage(target)
			got, err := load(ctx, seriesIn(readOnly(t, target), testKey), "1")
			vital := strings.HasPrefix(key, "data/") || path.Base(key) == manifestFile
			named := err != nil && (strings.Contains(err.Error(), key) || errors.Is(err, dcos.ErrNotFound) && path.Base(key) == manifestFile)
			if !bytes.HasPrefix(data, got) || !(vital && named || err == nil && len(got) == len(data)) {
				t.Errorf("%s %s: %d bytes, %v", key, how, len(got), err)
			}
			s := seriesIn(target, testKey)
			if r, _ := s.Restore(ctx, "1"); r != nil && (r.Verify(ctx) == nil) != (err == nil) {
				t.Errorf("%s %s: Verify does not agree with %v", key, how, err)
			}
			if must(t, save(ctx, s, "2", data, "")); len(content) > len(data) {
				restores(t, target, "1", data) // mended
			}
			if _, size := target.usage(""); !vital && size > len(data)*3/2 {
				t.Errorf("%s %s: all was sent again", key, how)
			}
			must(t, s.Prune(ctx, "2"))
			restores(t, target, "2", data)
			tidy(t, target, 1, len(data))
		}
	}
}

// tidy checks that a target has nothing but some backups with so many different bytes.
func tidy(t *testing.T, m *memory, backups, size int) {
	t.Helper()
	_, used := m.usage("")
	verdicts, _ := m.usage("condemned")
	snapshots, _ := m.usage("snapshots")
	repo, err := seriesIn(m, testKey).repo(t.Context())
	if must(t, err); used > size*11/10+90_000 || verdicts > 0 || snapshots != backups || repo.Unindexed() {
		t.Fatalf("%d bytes are left for %d: %v", used, size, slices.Sorted(maps.Keys(m.files)))
	}
}

func (m *memory) largest() string {
	return slices.MaxFunc(slices.Collect(maps.Keys(m.files)), func(a, b string) int { return len(m.files[a]) - len(m.files[b]) })
}

func TestDamageThatNoBackupMendsIsReportedUntilItsBackupGoes(t *testing.T) {
	ctx, target := t.Context(), newMemory()
	s := seriesIn(target, testKey)
	must(t, save(ctx, s, "1", seeded(1, 300_000), ""))
	pack, warning := target.largest(), error(nil)
	s.Warn = func(err error) { warning = err }
	target.flip(pack, 20)
	must(t, save(ctx, s, "2", seeded(2, 300_000), ""))
	refused(t, warning, dcos.ErrInvalid, pack)
	for range 2 {
		refused(t, s.Prune(ctx, "1"), dcos.ErrInvalid, "backup 1: ")
	}
	must(t, s.Prune(ctx, "2"))
	tidy(t, target, 1, 300_000)
}

func TestSealFindsWhatTheTargetHasGarbled(t *testing.T) {
	ctx, target, data := t.Context(), newMemory(), seeded(1, 9000)
	s := seriesIn(target, testKey)
	must(t, errors.Join(s.Begin(ctx, "1"), s.Put(ctx, "1", "p", bytes.NewReader(data), "")))
	target.flip(target.largest(), 20)
	_, err := s.Seal(ctx, "1", "db")
	refused(t, err, dcos.ErrInvalid, target.largest())
	must(t, s.Put(ctx, "1", "p", bytes.NewReader(data), ""))
	_, err = s.Seal(ctx, "1", "db")
	must(t, err)
	restores(t, target, "1", data)
}

func TestAFullTargetGetsItsRoomBack(t *testing.T) {
	ctx, target := t.Context(), newMemory()
	s := seriesIn(target, testKey)
	target.room = 10 << 20
	must(t, save(ctx, s, "1", versions["1"], ""))
	refused(t, save(ctx, s, "2", seeded(9, 12<<20), ""), dcos.ErrExhausted, "full")
	tidy(t, target, 1, len(versions["1"]))
	must(t, errors.Join(save(ctx, s, "3", seeded(8, 350_000), ""), save(ctx, s, "4", versions["2"], "")))
	_, target.room = target.usage("")
	must(t, errors.Join(s.Prune(ctx, "4"), s.Prune(ctx, "4"))) // the first makes the room to repack
	tidy(t, target, 1, len(versions["2"]))
	restores(t, target, "4", versions["2"])
}

// lockedBucket serves a target that neither deletes nor overwrites.
func lockedBucket(t *testing.T, m *memory, ranges bool) Place {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := strings.TrimPrefix(r.URL.Path, "/b/")
		switch data, err := m.get(r.Context(), key); {
		case r.URL.Query().Has("prefix"):
			fmt.Fprint(w, "<ListBucketResult>")
			for key, data := range m.clone().files {
				fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", key, len(data))
			}
			fmt.Fprint(w, "</ListBucketResult>")
		case r.Method == http.MethodPut && err != nil:
			data, _ = io.ReadAll(r.Body)
			_ = m.put(r.Context(), key, data)
		case err != nil:
			http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		case r.Method != http.MethodGet:
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		case ranges:
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
		default:
			_, _ = w.Write(data)
		}
	}))
	t.Cleanup(server.Close)
	return Place{URL: "s3://b", Endpoint: server.URL, Key: []byte("AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=hunter2"), FolderKey: testKey}
}

func TestBackupsGoOnInABucketThatForbidsDeleting(t *testing.T) {
	for _, ranges := range []bool{true, false} {
		ctx, target := t.Context(), newMemory()
		s, err := Open(lockedBucket(t, target, ranges))
		must(t, err)
		must(t, errors.Join(s.Begin(ctx, "0"), s.Begin(ctx, "0"), s.Put(ctx, "0", "p", bytes.NewReader(versions["1"]), "")))
		for _, name := range []string{"2", "3"} {
			must(t, save(ctx, s, name, versions[name], ""))
			_, before := target.usage("")
			refused(t, s.Prune(ctx, name), ErrUndeletable, "forbids deleting")
			refused(t, s.collect(ctx), ErrUndeletable, "forbids deleting")
			if _, after := target.usage(""); after != before {
				t.Errorf("pruning has added %d bytes", after-before)
			}
		}
		maps.DeleteFunc(target.files, func(key string, _ []byte) bool { return strings.HasPrefix(key, "index/") })
		restores(t, s.sealed.objects, "2", versions["2"])
	}
}

func TestNamedOlderBackupsStayWithOnlyTheirOwnLogs(t *testing.T) {
	bothFormats(t, func(t *testing.T, s *Series, dir string) {
		ctx := t.Context()
		segment := func(n int) string { return wal.SegmentName(1, wal.LSN(n)*wal.SegmentSize) }
		for i := range 3 {
			must(t, errors.Join(s.PutLog(ctx, segment(3*i), nil), s.PutLog(ctx, segment(3*i+1), nil), save(ctx, s, fmt.Sprint(i), nil, segment(3*i)), s.PutLog(ctx, segment(3*i+2), nil)))
		}
		must(t, s.Prune(ctx, "2", "0"))
		logs, _ := s.Logs(ctx)
		if left, _ := s.Complete(ctx); fmt.Sprint(left) != "[0 2]" || !slices.Equal(logs, []string{segment(0), segment(1), segment(6), segment(7), segment(8)}) {
			t.Fatalf("got %v with %v", left, logs)
		}
		for name, own := range map[string]string{"0": segment(1), "2": segment(7)} {
			r, err := s.Restore(ctx, name)
			must(t, err)
			alone, err := r.Alone(ctx)
			if must(t, errors.Join(err, r.Verify(ctx), r.CheckGaps(ctx), os.Remove(dir+"/logs/"+own))); alone != (name == "0") {
				t.Errorf("backup %s is alone: %t", name, alone)
			}
			refused(t, r.CheckGaps(ctx), dcos.ErrInvalid, own)
		}
	})
}
