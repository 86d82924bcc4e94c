package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const day0 = dcos.Time(1767225600000)

// fataler is testing.T or rapid.T.
type fataler interface {
	Fatal(...any)
	Fatalf(string, ...any)
	Helper()
}

// live is a state machine with its history.
type live struct {
	t     fataler
	mu    sync.Mutex
	store *state.Store // guarded by mu
	clock dcos.Time    // guarded by mu
	h     *History
	stop  func()
	late  func() // called after an entry is applied and before the history gets it
	marks []mark // the state after each entry
}

type mark struct {
	index dcos.Index
	at    dcos.Time
	hash  uint64
}

func (l *live) view() state.View { l.mu.Lock(); defer l.mu.Unlock(); return l.store.View() }
func (l *live) now() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.UnixMilli(int64(l.clock))
}

func config(dir string) Config {
	return Config{Dir: dir, Bytes: 1 << 30, Age: 1000 * time.Hour, chapterBytes: 2000}
}

func newLive(t fataler, cfg Config) *live {
	t.Helper()
	l := &live{t: t, store: state.New(), clock: day0}
	l.open(cfg)
	return l
}

// open starts the history, as a start of the process does.
func (l *live) open(cfg Config) {
	l.t.Helper()
	cfg.View, cfg.Now = l.view, l.now
	h, err := Open(cfg)
	if err != nil {
		l.t.Fatal(err)
	}
	l.h = h
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- h.Run(ctx) }()
	l.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			l.t.Fatal(err)
		}
	})
}

// apply applies one entry, some time after the one before.
func (l *live) apply(after time.Duration, cmds ...state.Command) {
	l.t.Helper()
	b, err := state.EncodeProposal(state.Proposal{Principal: "ann", Commands: cmds})
	if err != nil {
		l.t.Fatal(err)
	}
	l.mu.Lock()
	l.clock = l.clock.Add(after)
	index := l.store.View().Index() + 1
	data := state.EncodeEntry(l.clock, b)
	c, _, err := l.store.Apply(index, data)
	l.mu.Unlock()
	if err != nil {
		l.t.Fatal(err)
	}
	if l.late != nil {
		l.late()
	}
	l.h.Applied(index, c.Time, data)
	l.marks = append(l.marks, mark{index, c.Time, c.View.Hash()})
}

func (l *live) user(n int) state.Command {
	return state.PutUser{User: dcos.User{ID: fmt.Sprintf("u%d", n), PasswordHash: strings.Repeat("x", 40)}}
}

// check compares the state that the history returns for a time with the one of then.
func (l *live) check(at dcos.Time) {
	l.t.Helper()
	var want mark
	for _, m := range l.marks {
		if m.at <= at {
			want = m
		}
	}
	v, err := l.h.At(context.Background(), at)
	if err != nil {
		l.t.Fatalf("at %s (index %d): %v", at, want.index, err)
	}
	if v.Index() != want.index || v.Hash() != want.hash {
		l.t.Fatalf("at %s: index %d with hash %x, want %d with %x", at, v.Index(), v.Hash(), want.index, want.hash)
	}
}

func TestTheStateAtAnyTimeIsTheOneThatWasLive(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		dir, err := os.MkdirTemp("", "history") //nolint:usetesting // one for each draw, removed after it
		if err != nil {
			r.Fatal(err)
		}
		defer os.RemoveAll(dir)
		cfg := config(dir)
		cfg.chapterBytes = rapid.SampledFrom([]int64{1000, 4000, 1 << 20}).Draw(r, "chapter")
		l := newLive(r, cfg)
		defer func() { l.stop() }()
		l.apply(0, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
		l.wait()
		first := l.marks[0].at
		for i := range rapid.IntRange(1, 40).Draw(r, "entries") {
			switch rapid.IntRange(0, 9).Draw(r, "act") {
			case 0: // the process restarts
				l.stop()
				l.open(cfg)
			case 1: // raft's own entries are empty and change nothing
				l.mu.Lock()
				index := l.store.View().Index() + 1
				c, _, err := l.store.Apply(index, nil)
				l.mu.Unlock()
				if err != nil {
					r.Fatal(err)
				}
				l.h.Applied(index, c.Time, nil)
				l.marks = append(l.marks, mark{index, c.Time, c.View.Hash()})
			default:
				l.apply(time.Duration(rapid.IntRange(0, 3).Draw(r, "ms"))*time.Millisecond, l.user(i%7))
			}
		}
		for range 6 {
			span := l.marks[len(l.marks)-1].at - first
			l.check(first + dcos.Time(rapid.Int64Range(0, int64(span)).Draw(r, "at")))
		}
	})
}

// wait waits until the history has written the last applied entry.
func (l *live) wait() {
	l.t.Helper()
	if err := l.h.awaitWritten(context.Background(), l.view().Index()); err != nil {
		l.t.Fatal(err)
	}
}

func TestAReaderBeforeTheWriterHasBegunWaitsForItAlone(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l := newLive(t, config(dir))
		l.apply(0, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
		l.wait() // so that a chapter begins before the next entry
		l.apply(time.Second, l.user(1))
		l.wait()
		l.stop()
		cfg := config(dir)
		cfg.View, cfg.Now = l.view, l.now
		h, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		ctx, stop := context.WithCancel(t.Context())
		read := make(chan error, 1)
		go func() {
			_, err := h.At(ctx, l.marks[0].at)
			read <- err
		}()
		synctest.Wait()
		ran := make(chan error, 1)
		go func() { ran <- h.Run(ctx) }()
		if err := <-read; err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > 0 {
			t.Errorf("everything was in the files, but the reader waited for %v", took)
		}
		stop()
		if err := <-ran; err != nil {
			t.Error(err)
		}
	})
}

func TestTimesThatAreNotKeptAreRefusedWithWhatIs(t *testing.T) {
	t.Parallel()
	l := newLive(t, config(t.TempDir()))
	defer l.stop()
	l.apply(time.Hour, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	l.wait()
	l.apply(time.Hour, l.user(1))
	for name, tt := range map[string]struct {
		at   dcos.Time
		want error
	}{
		"before": {day0.Add(-time.Hour), dcos.ErrNotFound},
		"future": {day0.Add(1000 * time.Hour), dcos.ErrInvalid},
	} {
		_, err := l.h.At(t.Context(), tt.at)
		if !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
		if errors.Is(tt.want, dcos.ErrNotFound) && !strings.Contains(err.Error(), "its history goes from") {
			t.Errorf("%s: %v does not tell which times are kept", name, err)
		}
	}
	if err := errGap(day0, []Kept{{To: day0 + 1}}); !strings.Contains(err.Error(), "its history goes from the beginning to 2026-") {
		t.Errorf("%v, want the history to go back to the beginning", err)
	}
	if v, err := l.h.At(t.Context(), l.view().Time()); err != nil || v.Index() != l.view().Index() {
		t.Errorf("now: index %d, %v", v.Index(), err)
	}

	young := newLive(t, config(t.TempDir()))
	defer young.stop()
	young.mu.Lock()
	_, _, err := young.store.Apply(1, nil) // raft's own entry, without a time
	young.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	young.h.Applied(1, 0, nil)
	young.wait()
	young.apply(time.Hour, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	first := young.view().Time()
	if _, err := young.h.At(t.Context(), first-1); !errors.Is(err, dcos.ErrNotFound) || !strings.Contains(err.Error(), "its history begins at "+first.String()) {
		t.Errorf("before the cluster existed: %v, want the time of its first state, %s", err, first)
	}
}

func TestWhatDidNotFitIsAGapAndLaterTimesAreReadAgain(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir())
	cfg.queueBytes = 1000
	room := true
	cfg.Room = func(int64) bool { return room }
	l := newLive(t, cfg)
	defer func() { l.stop() }()
	l.apply(time.Hour, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	l.wait()
	l.stop() // without a writer, the queue overflows
	room = false
	for i := range 50 {
		l.apply(time.Minute, l.user(i))
	}
	inGap := l.marks[40].at
	room = true
	l.apply(time.Hour, l.user(1))
	l.open(cfg)
	l.apply(time.Hour, l.user(2))
	l.wait()
	after := l.marks[len(l.marks)-1].at
	l.apply(time.Hour, l.user(3))
	l.check(l.marks[0].at)
	l.check(after)
	if _, err := l.h.At(t.Context(), inGap); !errors.Is(err, dcos.ErrNotFound) || !strings.Contains(err.Error(), ", and from") {
		t.Errorf("in the gap: %v, want the two spans that are kept", err)
	}
}

// A master that joins or has lost its disk gets the state as a snapshot.
func TestASnapshotOfTheLeaderBeginsAChapterWithoutAWarning(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	cfg := config(t.TempDir())
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	l := newLive(t, cfg)
	l.apply(time.Hour, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	l.wait()
	h := l.h
	l.h = &History{cfg: cfg.withDefaults(), news: make(chan struct{}, 1)} // h does not get the entries of the snapshot
	for i := range 5 {
		l.apply(time.Minute, l.user(i))
	}
	l.h = h
	l.apply(time.Hour, l.user(6))
	l.wait()
	l.check(l.marks[0].at)
	l.check(l.marks[6].at)
	l.stop()
	if log.Len() > 0 {
		t.Errorf("nothing is wrong, but the log has: %s", &log)
	}
}

func TestADiskThatGetsFullWhileAChapterBeginsCostsAGap(t *testing.T) {
	cfg := config(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		asked, full, goOn := 0, false, make(chan struct{})
		cfg.Room = func(n int64) bool {
			if n < 1000 { // for an entry
				return !full
			}
			if asked++; asked == 2 { // for the snapshot of the second chapter
				<-goOn
			}
			return !full || asked == 2
		}
		l := newLive(t, cfg)
		defer func() { l.stop() }()
		l.apply(time.Hour, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
		for synctest.Wait(); asked < 2; synctest.Wait() {
			l.apply(time.Minute, l.user(len(l.marks)))
		}
		l.apply(time.Minute, l.user(1)) // not in the snapshot
		full = true
		close(goOn)
		synctest.Wait()
		full = false
		l.apply(time.Hour, l.user(2))
		l.wait()
		l.check(l.marks[0].at)
		l.check(l.marks[len(l.marks)-1].at)
	})
}

func TestAChapterThatBeginsWithAnEntryNotYetToldLeavesNoGap(t *testing.T) {
	cfg := config(t.TempDir())
	cfg.chapterAge = time.Minute
	synctest.Test(t, func(t *testing.T) {
		l := newLive(t, cfg)
		defer func() { l.stop() }()
		l.apply(time.Hour, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
		l.wait()
		l.apply(time.Second, l.user(1))
		l.wait()
		l.late = func() { <-time.After(2 * syncEvery) }
		l.apply(time.Hour, l.user(2))
		l.wait()
		l.check(l.marks[2].at.Add(-time.Minute))
	})
}

func TestFilesStayWithinTheirBounds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, filesStayWithinTheirBounds)
}

func filesStayWithinTheirBounds(t *testing.T) {
	dir := t.TempDir()
	cfg := config(dir)
	cfg.Bytes, cfg.chapterAge = 100_000, 30*time.Minute // room for several chapters, wherever the last one begins
	l := newLive(t, cfg)
	defer func() { l.stop() }()
	l.apply(time.Hour, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	for i := range 400 {
		l.apply(time.Minute, l.user(i%5))
		synctest.Wait() // a chapter grows while the snapshot for the next is being written
	}
	l.wait()
	synctest.Wait()
	if n := sizeOf(t, dir); n > cfg.Bytes+10_000 { // the present chapter may exceed the limit
		t.Errorf("%d bytes are kept, want at most %d", n, cfg.Bytes)
	}
	if k := l.h.Kept(); len(k) != 1 || k[0].From <= l.marks[0].at {
		t.Errorf("kept: %+v, want one span without the oldest entries", k)
	}
	l.check(l.marks[len(l.marks)-20].at)
	// The limit of age.
	l.stop()
	cfg.Bytes, cfg.Age = 1<<30, 30*time.Minute
	l.open(cfg)
	l.apply(10*time.Hour, l.user(1))
	l.wait()
	l.stop()
	l.h.trim()
	if k := l.h.Kept(); len(k) == 0 || k[0].From < l.marks[370].at {
		t.Errorf("kept after 10 hours with an age of 30 minutes: %+v", k)
	}
}

func sizeOf(t *testing.T, dir string) (n int64) {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if st, err := f.Info(); err == nil {
			n += st.Size()
		}
	}
	return n
}

func TestACrashAtAnyByteCostsTheLastEntriesOnly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg := config(dir)
	cfg.chapterBytes = 1 << 20
	l := newLive(t, cfg)
	l.apply(0, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	l.wait()
	for i := range 20 {
		l.apply(time.Second, l.user(i))
	}
	l.wait()
	l.stop()
	base := l.h.chapters[0].base
	whole, err := os.ReadFile(filepath.Join(dir, chapterName(base, logSuffix)))
	if err != nil {
		t.Fatal(err)
	}
	for seed := range seedtest.Seeds(t, 60) {
		rng := rand.New(rand.NewPCG(seed, 1))
		cut := headSize + rng.IntN(len(whole)-headSize)
		if err := os.WriteFile(filepath.Join(dir, chapterName(base, logSuffix)), whole[:cut], 0o600); err != nil {
			t.Fatal(err)
		}
		l.open(cfg)
		l.h.cfg.View = l.view
		// The raft log supplies the entries again.
		l.replayFrom(1)
		l.wait()
		for _, n := range []int{1, 5, 12, 19} {
			l.check(l.marks[n].at)
		}
		l.stop()
	}
}

// replayFrom passes the entries from an index on to the history again, as a restart
// does.
func (l *live) replayFrom(first dcos.Index) {
	s := state.New()
	for _, m := range l.marks {
		data := l.entries()[m.index]
		c, _, err := s.Apply(m.index, data)
		if err != nil {
			l.t.Fatal(err)
		}
		if m.index >= first {
			l.h.Applied(m.index, c.Time, data)
		}
	}
}

// entries returns all entries of a cluster with one user per entry.
func (l *live) entries() map[dcos.Index][]byte {
	out := map[dcos.Index][]byte{}
	for i, m := range l.marks {
		var cmd state.Command = state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}}
		if i > 0 {
			cmd = l.user(i - 1)
		}
		b, err := state.EncodeProposal(state.Proposal{Principal: "ann", Commands: []state.Command{cmd}})
		if err != nil {
			l.t.Fatal(err)
		}
		out[m.index] = state.EncodeEntry(m.at, b)
	}
	return out
}

func TestDamagedFilesAreNamedAndTheRestIsRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg := config(dir)
	cfg.chapterBytes = 1500
	l := newLive(t, cfg)
	l.apply(0, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	for i := range 100 {
		l.apply(time.Second, l.user(i%9))
		l.wait()
	}
	l.stop()
	book := l.h.chapters
	if len(book) < 4 {
		t.Fatalf("%d chapters, want some", len(book))
	}
	flip := func(name string, at int) {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		b[at] ^= 0x40
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	flip(chapterName(book[0].base, logSuffix), headSize+frameHead+3) // its first entry
	flip(chapterName(book[1].base, stateSuffix), 40)
	l.open(cfg)
	defer l.stop()
	l.apply(time.Second, l.user(1))
	for i, c := range book[:2] {
		_, err := l.h.At(t.Context(), c.lastTime-1)
		if !errors.Is(err, dcos.ErrNotFound) {
			t.Errorf("chapter %d is damaged, At returned %v", i, err)
		}
		if i == 1 && !strings.Contains(err.Error(), chapterName(c.base, stateSuffix)) {
			t.Errorf("the file is not named: %v", err)
		}
	}
	l.check(book[2].baseTime.Add(time.Millisecond))
	l.check(book[3].lastTime - 1)
}

// Otherwise, each crash at the wrong moment could leave a snapshot that no limit
// applies to, and so could a log with a damaged header.
func TestWhatACrashLeftOfAChapterIsRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg := config(dir)
	l := newLive(t, cfg)
	l.apply(0, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	l.wait()
	l.stop()
	old := time.Now().Add(-cfg.Age - time.Hour)
	for name, at := range map[string]time.Time{
		chapterName(77, stateSuffix): time.Now(),                           // killed before its log was written or after it was removed
		chapterName(78, stateSuffix): old, chapterName(78, logSuffix): old, // an old log without a header
		chapterName(79, stateSuffix): time.Now(), chapterName(79, logSuffix): time.Now(), // a new one
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	cfg.View = l.view
	if _, err := Open(cfg); err != nil {
		t.Fatal(err)
	}
	for base, want := range map[dcos.Index]bool{l.h.chapters[0].base: true, 77: false, 78: false, 79: true} {
		if _, err := os.Stat(filepath.Join(dir, chapterName(base, stateSuffix))); (err == nil) != want {
			t.Errorf("the snapshot of chapter %d exists: %v, want %v", base, err == nil, want)
		}
	}
}

func FuzzLog(f *testing.F) {
	good := head(3, 5)
	good = appendFrame(good, entry{4, 6, []byte("x")})
	f.Add(good)
	f.Add(good[:len(good)-1])
	f.Add([]byte(magic))
	f.Fuzz(func(t *testing.T, b []byte) {
		var last dcos.Index
		c, err := scanLog(strings.NewReader(string(b)), func(e entry) bool {
			if last != 0 && e.index != last+1 || len(e.data) > maxData {
				t.Fatalf("entry %d of %d bytes follows %d", e.index, len(e.data), last)
			}
			last = e.index
			return true
		})
		if err == nil && (c.log > int64(len(b)) || c.last < c.base) {
			t.Fatalf("%+v of %d bytes", c, len(b))
		}
	})
}
