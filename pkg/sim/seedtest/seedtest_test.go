package seedtest

import (
	"runtime"
	"slices"
	"sync"
	"testing"
)

// property is a test that can fail without failing the real one.
type property struct {
	testing.TB
	failed bool
}

func (p *property) Failed() bool { return p.failed }

func TestSeedsAreNewUnlessTheyAreFixed(t *testing.T) {
	t.Setenv("RAPID_SEED", "1")
	if got := slices.Collect(Seeds(t, 3)); !slices.Equal(got, []uint64{0, 1, 2}) {
		t.Errorf("the fixed seeds are %v", got)
	}
	t.Setenv("RAPID_SEED", "")
	if a, b := slices.Collect(Seeds(t, 3)), slices.Collect(Seeds(t, 3)); len(a) != 3 || slices.Equal(a, b) {
		t.Errorf("the new seeds are %v, then %v", a, b)
	}
}

func TestASeedThatHasFailedIsKeptOnceAndRunsFirst(t *testing.T) {
	for name, fail := range map[string]func(*property){
		"error": func(p *property) { p.failed = true },
		"fatal": func(p *property) { p.failed = true; runtime.Goexit() },
		"panic": func(*property) { panic("broken") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			t.Setenv("RAPID_SEED", "2")
			for _, bad := range []uint64{17, 12, 17} {
				var run sync.WaitGroup
				run.Go(func() {
					defer func() { _ = recover() }()
					p := &property{TB: t}
					for seed := range Seeds(p, 10) {
						if seed == bad {
							fail(p)
						}
					}
				})
				run.Wait()
			}
			t.Setenv("RAPID_SEED", "1")
			if got := slices.Collect(Seeds(t, 2)); !slices.Equal(got, []uint64{17, 12, 0, 1}) {
				t.Errorf("got the seeds %v", got)
			}
		})
	}
}
