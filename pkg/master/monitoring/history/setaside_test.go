package history

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// twenty returns a cluster with twenty users, created one per second, whose history has
// stopped.
func twenty(t *testing.T, cfg Config) *live {
	t.Helper()
	l := newLive(t, cfg)
	l.apply(0, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	l.wait()
	for i := range 20 {
		l.apply(time.Second, l.user(i))
	}
	l.wait()
	l.stop()
	return l
}

// backTo resets the state machine to an index, as after a start.
func (l *live) backTo(index dcos.Index) {
	l.t.Helper()
	s := state.New()
	entries := l.entries()
	for i := dcos.Index(1); i <= index; i++ {
		if _, _, err := s.Apply(i, entries[i]); err != nil {
			l.t.Fatal(err)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.store = s
}

// The chapter's log cannot be continued, and the chapter begins with the state that the
// process finds at its start. It must not be taken for empty.
func TestNothingIsForgottenWhileTheStateIsBehindTheFiles(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir())
	cfg.chapterBytes = 1 << 20
	l := twenty(t, cfg)
	base := l.h.chapters[0].base
	log, err := os.OpenFile(filepath.Join(cfg.Dir, chapterName(base, logSuffix)), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := log.Write(make([]byte, maxData+2*frameHead)); err != nil {
		t.Fatal(err)
	}
	log.Close()
	l.backTo(base)
	cfg.View, cfg.Now = l.view, l.now
	if l.h, err = Open(cfg); err != nil {
		t.Fatal(err)
	}
	want := l.h.Kept()
	if len(want) != 1 || want[0].LastIndex != 21 {
		t.Fatalf("kept is %+v, want one span to index 21", want)
	}
	l.h.resume()
	if err := l.h.beginChapter(); !errors.Is(err, errBehind) {
		t.Errorf("a chapter begins with a state older than the files: %v", err)
	}
	l.h.dropQueue()
	if diff := cmp.Diff(want, l.h.Kept()); diff != "" {
		t.Errorf("the kept spans have changed: %s", diff)
	}
	for _, n := range []int{5, 12, 20} {
		l.check(l.marks[n].at)
	}
}

// The directory's name contains a bracket, because it must not be taken for a pattern.
func TestWhatLiesBeyondALogIsSetAsideAndTheRestGoesOn(t *testing.T) {
	t.Parallel()
	for name, bytes := range map[string]int64{"one chapter": 1 << 20, "many chapters": 400} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := config(filepath.Join(t.TempDir(), "master[1]"))
			cfg.chapterBytes = bytes
			l := twenty(t, cfg)
			before := l.marks
			// The raft log has lost everything after index 12.
			l.backTo(12)
			cfg.View, cfg.Now = l.view, l.now
			h, err := Open(cfg)
			if err != nil {
				t.Fatal(err)
			}
			if index, at := h.Newest(); index != 21 || at != before[20].at {
				t.Errorf("the newest entry is %d at %s, want 21 at %s", index, at, before[20].at)
			}
			dir, err := h.SetAside(12, "lost\n")
			if err != nil {
				t.Fatal(err)
			}
			if index, _ := h.Newest(); index != 12 {
				t.Errorf("the newest entry is %d after the cut at 12", index)
			}
			// New entries reuse the indexes.
			l.marks = before[:12:12]
			l.open(cfg)
			for i := range 20 {
				l.apply(time.Second, state.PutUser{User: dcos.User{ID: "other", PasswordHash: strings.Repeat("y", i+1)}})
			}
			l.wait()
			for _, m := range l.marks[10:] {
				l.check(m.at)
			}
			l.stop()
			if diff := cmp.Diff([]string{"lost"}, l.h.Notes()); diff != "" {
				t.Errorf("notes: %s", diff)
			}
			// The files that were set aside can be read as a history of their own.
			cfg.Dir = dir
			old, err := Open(cfg)
			if err != nil {
				t.Fatal(err)
			}
			old.written = 1 << 20
			v, err := old.At(context.Background(), before[19].at)
			if err != nil || v.Hash() != before[19].hash {
				t.Errorf("what was set aside is not readable: %v", err)
			}
		})
	}
}
