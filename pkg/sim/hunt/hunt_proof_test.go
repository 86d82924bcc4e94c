//go:build proof

package hunt

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/sim"
)

// A failure must be reproducible: the run, byte for byte, and the violation.
// The test plants a bug, finds it like `make sim` and replays it.
func TestASeedThatFailsIsReplayedIdenticallyTenTimes(t *testing.T) {
	root, err := sourceRoot("")
	if err != nil {
		t.Fatal(err)
	}
	planted, err := readMutants(root, "dispatch-ack-before-applied")
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(t.TempDir(), "sim")
	if err := planted[0].buildAlone(t.Context(), root, program); err != nil {
		t.Fatal(err)
	}
	o := Options{Self: []string{program}, From: 1, Length: usualLength, Jobs: 1}
	found, err := firstFailure(t.Context(), o)
	if err != nil || len(found.failed) == 0 {
		t.Fatalf("%d seeds find nothing: %v", found.runs, err)
	}
	failure := found.failed[0].Outcome
	var out bytes.Buffer
	o.Seed, o.Again = failure.Seed, 10
	if err := runAgain(t.Context(), o, o.Self, &out); !errors.Is(err, ErrFound) {
		t.Fatalf("the failure was not reproduced: %v\n%s", err, &out)
	}
	for _, want := range []string{verdict(o, failure) + "\n", fmt.Sprintf("seed %d run 10 times,", failure.Seed), " bytes of trace equal each time"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in %q", want, out.String())
		}
	}
}

// Otherwise one bug could be taken for another.
func TestDormantBugsChangeNoTrace(t *testing.T) {
	root, err := sourceRoot("")
	if err != nil {
		t.Fatal(err)
	}
	p := panel{root: root, dir: t.TempDir()}
	if err := p.buildShared(t.Context()); err != nil {
		t.Fatal(err)
	}
	o := Options{Length: sim.Least}
	got, err1 := child(t.Context(), o, []string{filepath.Join(p.dir, sharedProgram)}, 1, 4)
	want, err2 := child(t.Context(), o, self(t), 1, 4)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	for i := range want {
		if got, want := verdict(o, got[i]), verdict(o, want[i]); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
