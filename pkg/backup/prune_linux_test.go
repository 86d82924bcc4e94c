package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// versions are the contents of backups. The second needs half of the first one's pack, and the third all of it again.
var versions = map[string][]byte{"1": seeded(1, 300_000), "2": append(seeded(1, 190_000), 2), "3": seeded(1, 300_000), "4": append(seeded(1, 190_000), 4)}

func withVersions(t *testing.T, names ...string) *memory {
	m := newMemory()
	for _, name := range names {
		must(t, save(t.Context(), seriesIn(m, testKey), name, versions[name], ""))
	}
	return m
}

func turn(ctx context.Context, s *Series, name string) error {
	if err := save(ctx, s, name, versions[name], ""); err != nil {
		return err
	}
	return s.Prune(ctx, name)
}

// recovers checks that all complete backups restore, and that the next one leaves no litter.
func recovers(t *testing.T, m *memory, atLeast int) {
	t.Helper()
	s := seriesIn(m, testKey)
	names, err := s.Complete(t.Context())
	if must(t, err); len(names) < atLeast {
		t.Fatal("no backup is left")
	}
	for _, name := range names {
		restores(t, m, name, versions[name])
	}
	must(t, turn(t.Context(), s, "4"))
	restores(t, m, "4", versions["4"])
	tidy(t, m, 1, len(versions["4"]))
}

func TestAKillAfterAnyWriteLeavesGoodBackupsAndNoLitter(t *testing.T) {
	target := newMemory()
	for i, name := range []string{"1", "2", "3"} {
		var mu sync.Mutex
		var states []*memory
		must(t, turn(t.Context(), watch(target, func(op, _ string, do func() error) error {
			mu.Lock()
			defer mu.Unlock()
			if writes(op) {
				states = append(states, target.clone())
			}
			return do()
		}), name))
		for _, state := range states {
			recovers(t, state, min(i, 1))
		}
	}
}

func TestOneFailedRequestAnywhereHarmsNoBackup(t *testing.T) {
	start := withVersions(t, "1")
	for n, failed := int64(1), true; failed; n++ {
		var count atomic.Int64
		target := start.clone()
		err := turn(t.Context(), watch(target, func(op, _ string, do func() error) error {
			if count.Add(1) != n {
				return do()
			}
			if writes(op) { // only the answer is lost
				_ = do()
			}
			return explain(syscall.EIO)
		}), "2")
		if failed = count.Load() >= n; err != nil && !errors.Is(err, dcos.ErrUnavailable) {
			t.Errorf("request %d: %v", n, err)
		}
		recovers(t, target, 1)
	}
}

// zombie is a task that stands still between requests for as long as a test likes.
type zombie struct {
	may        chan bool
	has, ended chan struct{}
	err        error
}

func startZombie(in objects, stops func(op, key string) bool, work func(*Series) error) *zombie {
	z := &zombie{may: make(chan bool), has: make(chan struct{}), ended: make(chan struct{})}
	go func() {
		defer close(z.ended)
		z.err = work(watch(in, func(op, key string, do func() error) error {
			if stops(op, key) {
				for may := false; !may; {
					may = <-z.may
				}
				defer func() { z.has <- struct{}{} }()
			}
			return do()
		}))
	}()
	return z
}

// step lets it make so many requests, and reports whether it then waits at another.
func (z *zombie) step(n int) bool {
	for ; n >= 0; n-- {
		select {
		case z.may <- n > 0:
			if n > 0 {
				<-z.has
			}
		case <-z.ended:
			return false
		}
	}
	return true
}

func (z *zombie) finish() error {
	z.step(math.MaxInt)
	return z.err
}

func TestAStalledTaskHarmsNoLaterBackup(t *testing.T) {
	ctx, start := t.Context(), withVersions(t, "1")
	for _, prunes := range []string{"1", "3"} {
		for n, more := 0, true; more; n++ {
			target := start.clone()
			z := startZombie(target, func(op, _ string) bool { return op != "get" }, func(s *Series) error { return turn(ctx, s, "2") })
			more = z.step(n)
			s := seriesIn(target, testKey)
			if must(t, save(ctx, s, "3", versions["3"], "")); prunes == "3" {
				must(t, s.Prune(ctx, "3"))
			}
			_ = z.finish()
			restores(t, target, "3", versions["3"])
			recovers(t, target, 1)
		}
	}
}

func TestPruningIsSafeAtAnyPointOfAnotherTask(t *testing.T) {
	ctx, start := t.Context(), withVersions(t, "1", "2")
	prune := func(s *Series) error { return s.Prune(ctx, "2") }
	inRepository := func(op, key string) bool {
		return writes(op) && !strings.HasPrefix(key, "backups/1") && path.Base(key) != "probe"
	}
	for name, other := range map[string]func(*Series) error{"2": prune, "3": func(s *Series) error { return save(ctx, s, "3", versions["3"], "") }} {
		for i, first := 0, true; first; i++ {
			for j, second := 1, true; second; j++ {
				target := start.clone()
				a := startZombie(target, inRepository, prune)
				first = a.step(i)
				b := startZombie(target, inRepository, other)
				second = b.step(j)
				_, _ = a.finish(), b.finish()
				restores(t, target, name, versions[name])
			}
		}
	}
}

func TestTwoPruningsThatPreferDifferentCopiesLeaveOne(t *testing.T) {
	ctx, start, data := t.Context(), newMemory(), seeded(1, 900)
	s := seriesIn(start, testKey)
	must(t, s.Begin(ctx, "1"))
	must(t, s.PutFrom(ctx, "1", "q", "", func(w io.Writer) error {
		_, err := w.Write(data)
		return errors.Join(err, s.Put(ctx, "1", "p", bytes.NewReader(data), ""))
	}))
	_, err := s.Seal(ctx, "1", "db")
	must(t, err)
	prune := func(s *Series) error { return s.Prune(ctx, "1") }
	stops := func(op, key string) bool { return writes(op) && path.Base(key) != "probe" }
	for i := range 200 { // each prefers the copy whose index it happens to read first
		target := start.clone()
		a := startZombie(target, stops, prune)
		a.step(0)
		b := startZombie(target, stops, prune)
		b.step([]int{1, math.MaxInt}[i%2])
		_, _ = a.finish(), b.finish()
		restores(t, target, "1", data)
	}
}

func TestARestoreOutlivesARepack(t *testing.T) {
	ctx, start := t.Context(), withVersions(t, "1", "2")
	for n, more := 0, true; more; n++ {
		var got []byte
		target := start.clone()
		z := startZombie(target, func(string, string) bool { return true }, func(s *Series) (err error) { got, err = load(ctx, s, "2"); return err })
		more = z.step(n)
		must(t, seriesIn(target, testKey).Prune(ctx, "2"))
		if must(t, z.finish()); !bytes.Equal(got, versions["2"]) || target.files[start.largest()] != nil {
			t.Fatalf("after %d requests it differs, or nothing was repacked", n)
		}
	}
}

func TestTwoMachinesMayCreateAFolderAtOnce(t *testing.T) {
	for n, more := 0, true; more; n++ {
		target := newMemory()
		z := startZombie(target, func(string, string) bool { return true }, func(s *Series) error { return s.PutLog(t.Context(), "01", nil) })
		more = z.step(n)
		must(t, errors.Join(turn(t.Context(), seriesIn(target, testKey), "1"), z.finish()))
		if keys, _ := target.usage(keysFolder); keys != 1 {
			t.Errorf("got %d keys", keys)
		}
	}
}

func TestManySmallBackupsMakeFewFiles(t *testing.T) {
	target := newMemory()
	s := seriesIn(target, testKey)
	for i := range byte(40) {
		must(t, save(t.Context(), s, fmt.Sprint(100+i), []byte{i}, ""))
	}
	must(t, s.Prune(t.Context(), "100"))
	packs, _ := target.usage("data")
	if indexes, _ := target.usage("index"); packs != 2 || indexes != 1 {
		t.Errorf("got %d packs and %d index files", packs, indexes)
	}
	restores(t, target, "107", []byte{7})
}

func TestASnapshotComesBackOnlyWithItsData(t *testing.T) {
	ctx, target := t.Context(), withVersions(t, "1")
	s := seriesIn(target, testKey)
	maps.DeleteFunc(target.files, func(key string, _ []byte) bool { return !strings.HasPrefix(key, backupsFolder) }) // as by restic forget --prune
	must(t, save(ctx, s, "2", versions["2"], ""))
	refused(t, s.Prune(ctx, "1"), dcos.ErrInvalid, "delete backups/1 ")
	if n, _ := target.usage("snapshots"); n != 1 {
		t.Errorf("got %d snapshots, and restic neither checks nor prunes with a broken one", n)
	}
	maps.DeleteFunc(target.files, func(key string, _ []byte) bool {
		return strings.HasPrefix(key, "backups/1/") || strings.HasPrefix(key, "snapshots")
	})
	must(t, s.Prune(ctx, "1"))
	tidy(t, target, 1, len(versions["2"]))
}
