package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/backup/restic"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// scripted is a task that a test plays.
type scripted struct {
	calls          []string
	freeze, thaw   func()
	frozen         atomic.Bool
	misses         int // pauses that do not hold
	before, cannot error
	copied         int64 // bytes in the last scratch file
	scratch        *os.File
}

func (s *scripted) Before(context.Context) error {
	s.calls = append(s.calls, "before")
	return s.before
}
func (s *scripted) After(context.Context) error { s.calls = append(s.calls, "after"); return nil }

func (s *scripted) Freeze(limit time.Duration) error {
	if s.calls = append(s.calls, limit.String()); s.freeze != nil {
		s.freeze()
	}
	s.frozen.Store(s.cannot == nil)
	return s.cannot
}

func (s *scripted) Thaw() (bool, error) {
	var st unix.Stat_t
	err := unix.Fstat(int(s.scratch.Fd()), &st)
	if s.frozen.Store(false); s.thaw != nil {
		s.thaw()
	}
	s.misses, s.copied = s.misses-1, st.Blocks*512
	return s.misses < 0, err
}

func (s *scripted) Scratch(path string) (_ *os.File, err error) {
	s.scratch, err = os.OpenFile(path, os.O_RDWR|unix.O_TMPFILE, 0o600)
	return s.scratch, err
}

// saveVolumes makes a backup of the directories in dir, and restores it.
func saveVolumes(t *testing.T, s *Series, name, dir string, task Task) (_ *Manifest, restored string) {
	t.Helper()
	ctx, dirs, to := t.Context(), map[string]string{}, t.TempDir()
	for part := range strings.FieldsSeq(sh(t, dir, "ls")) {
		dirs[part] = dir + "/" + part
	}
	must(t, errors.Join(s.Begin(ctx, name), s.PutVolumes(ctx, name, dirs, task)))
	m, err := s.Seal(ctx, name, kindVolumes)
	must(t, err)
	for part := range dirs {
		must(t, (&Restore{Manifest: *m, Series: s}).Get(ctx, part, to+"/"+part))
	}
	return m, to
}

// busy fills the volumes a and b. With the series, a changes during the first pass, when that sends a pack of b.
func busy(t *testing.T, dir string, task *scripted) *Series {
	sh(t, dir, "mkdir a b; head -c 9M /dev/urandom >b/db")
	return watch(newMemory(), func(op, key string, do func() error) error {
		if task.frozen.Load() {
			t.Errorf("%s %s during the pause", op, key)
		}
		if op == "put" && strings.HasPrefix(key, "data/") {
			_ = os.WriteFile(dir+"/a/"+path.Base(key), nil, 0o600)
		}
		return do()
	})
}

// lastChanges changes volumes in all ways just before a pause, and again after it.
func lastChanges(t *testing.T, dir string, want dcos.Instant) {
	const look = `find a b -type d -printf '%p %M\n' -o -printf '%p %M %n %l\n' | sort; find . -type f | sort | xargs cksum`
	var then string
	task := &scripted{}
	s := busy(t, dir, task)
	sh(t, dir, `cd a; mkdir x y d; echo x >x/f; echo y >y/f; for f in grows shrinks goes turns empties; do seq 80000 >$f; done; ln -s 1 l`)
	task.freeze = func() {
		then = sh(t, dir, `echo new | dd of=b/db bs=1M seek=4 conv=notrunc status=none; cd a; mv x z; mv y x; echo more >>grows; truncate -s 200001 shrinks
			rm -r goes turns d; mkdir turns; echo d >d; ln d turns/hard; : >empties; ln -sf 2 l; chmod 700 z; cd ..; `+look)
	}
	task.thaw = func() { sh(t, dir, `for f in $(find . -type f); do echo late >$f; done; : >a/late`) }
	m, restored := saveVolumes(t, s, "1", dir, task)
	if got := sh(t, restored, look); got != then {
		t.Errorf("got\n%s\nwant\n%s", got, then)
	}
	if kind, paused := m.Instant(); kind != want || paused == 0 || m.Changed() || want == dcos.InstantPaused && task.copied > 1<<20 {
		t.Errorf("got %q after %v, with %d bytes put aside", kind, paused, task.copied)
	}
}

func TestVolumesAreSavedAsTheyWereInThePause(t *testing.T) {
	dir, err := os.MkdirTemp("/dev/shm", "") //nolint:usetesting // tmpfs has neither clones nor ctimes to rely on
	must(t, err)
	defer os.RemoveAll(dir)
	lastChanges(t, dir, dcos.InstantPaused)
}

func TestPausesGrowAndThenAreGivenUp(t *testing.T) {
	for want, task := range map[string]*scripted{
		"[before 2s 10s after] false":    {misses: 1},
		"[before 2s 10s 30s after] true": {misses: 9},
		"[before 2s after] true":         {cannot: errors.ErrUnsupported},
	} {
		dir := t.TempDir()
		task.freeze = func() { sh(t, dir, "seq 9 >>a/log; seq 9 >>a/once") }
		task.thaw = func() { sh(t, dir, "echo >>a/log") }
		m, restored := saveVolumes(t, busy(t, dir, task), "1", dir, task)
		if got := fmt.Sprint(task.calls, m.Changed()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		sh(t, dir, "cmp a/once "+restored+"/a/once")
	}
}

func TestAnIdleTaskIsNotPausedAndAfterFollowsBefore(t *testing.T) {
	bothFormats(t, func(t *testing.T, s *Series, _ string) {
		dir, task := t.TempDir(), &scripted{}
		sh(t, dir, "mkdir a b; echo >a/f; mkfifo b/pipe")
		m, _ := saveVolumes(t, s, "1", dir, task)
		must(t, s.Begin(t.Context(), "2"))
		refused(t, s.PutVolumes(t.Context(), "2", map[string]string{"a": dir + "/none"}, task), fs.ErrNotExist, "none")
		task.before = io.ErrClosedPipe
		refused(t, s.PutVolumes(t.Context(), "2", map[string]string{"a": dir}, task), task.before, "")
		if kind, _ := m.Instant(); kind != dcos.InstantIdle || strings.Join(task.calls, "") != strings.Repeat("beforeafter", 3) {
			t.Errorf("got %q after %v", kind, task.calls)
		}
	})
}

func TestScatteredChangesCostOnlyTheirPieces(t *testing.T) {
	s, dir := seriesIn(newMemory(), testKey), t.TempDir()
	sh(t, dir, "mkdir a")
	data := seeded(1, 12<<20)
	must(t, os.WriteFile(dir+"/a/db", data, 0o600))
	saveVolumes(t, s, "1", dir, nil)
	sh(t, dir, "for at in 0 4 9; do echo new | dd of=a/db bs=1M seek=$at conv=notrunc status=none; done")
	m, restored := saveVolumes(t, s, "2", dir, nil)
	if sh(t, dir, "cmp a/db "+restored+"/a/db"); m.Added() > 450<<10 {
		t.Errorf("%d bytes were added", m.Added())
	}
}

func TestGapsAndSavedPiecesCoverAFileOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := entry{stamp: stamp{size: rapid.Int64Range(0, 20).Draw(t, "size")}}
		for _, n := range rapid.SliceOfN(rapid.Uint32Range(2, 9), 0, 8).Draw(t, "pieces") {
			e.pieces = append(e.pieces, restic.Piece{Blob: restic.Ref(n % 2), Size: n / 2})
		}
		at, next := int64(0), 0
		for _, g := range append(e.gaps(), gap{from: len(e.pieces), offset: e.size}) {
			for _, p := range e.pieces[next:g.from] {
				at += int64(p.Size) * int64(p.Blob)
			}
			if g.offset != at || g.size < 0 {
				t.Fatalf("got %v", e.gaps())
			}
			at, next = at+g.size, g.to
		}
	})
}
