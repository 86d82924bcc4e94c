//go:build root

package bench_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/bench"
)

func TestBenchmarksOfTheBinaryMeasureAndLeaveNothing(t *testing.T) {
	before := agentGroups(t)
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	// With the race detector, each child would wait a second before it exits.
	t.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	var out bytes.Buffer
	err := bench.MeasureTiny(t.Context(), bench.Options{JSON: true, Run: "^(dev|submit|image|exec|run|job|task|agent|shim|log)-"}, &out)
	rows := rowsOf(t, err, out.Bytes())
	for _, r := range rows {
		// The memory of a few tasks may disappear in the noise, and an idle agent
		// may use no CPU at all for a moment.
		mayBeZero := strings.HasPrefix(r.Name, "task-memory") || strings.HasPrefix(r.Name, "agent-cpu") || r.Name == "run-history"
		if r.Value == nil || *r.Value <= 0 && !mayBeZero {
			t.Errorf("row %s has the value %v: %s", r.Name, r.Value, r.Note)
		}
	}
	if len(rows) != 17 {
		t.Errorf("%d rows, want 17", len(rows))
	}
	left, err := os.ReadDir(temp)
	if err != nil || len(left) > 0 {
		t.Errorf("remaining files: %v, %v", left, err)
	}
	for group := range agentGroups(t) {
		if procs, err := os.ReadFile(filepath.Join(group, ".shims", "cgroup.procs")); err == nil && !before[group] && startedHere(string(procs)) {
			t.Errorf("remaining control group %s with %s", group, procs)
		}
	}
}

// agentGroups returns the control groups of all agents on this machine, including
// those of other tests.
func agentGroups(t *testing.T) map[string]bool {
	t.Helper()
	out := map[string]bool{}
	for _, pattern := range []string{"/sys/fs/cgroup/dcos/*", "/sys/fs/cgroup/*/dcos/*"} {
		groups, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, g := range groups {
			out[g] = true
		}
	}
	return out
}

// startedHere reports whether one of the processes runs this test program.
func startedHere(pids string) bool {
	self, err := os.Stat("/proc/self/exe")
	if err != nil {
		return false
	}
	for pid := range strings.FieldsSeq(pids) {
		if exe, err := os.Stat(filepath.Join("/proc", pid, "exe")); err == nil && os.SameFile(self, exe) {
			return true
		}
	}
	return false
}

// rowsOf returns the rows of a run. If some could not be measured, it fails the
// test with one line for each cause.
func rowsOf(t *testing.T, err error, out []byte) (rows []bench.Row) {
	t.Helper()
	if jerr := json.Unmarshal(out, &rows); jerr != nil {
		t.Fatalf("%v: %v: %s", err, jerr, out)
	}
	var notes []string
	missing := map[string][]string{} // by note
	for _, r := range rows {
		if r.Value == nil {
			if missing[r.Note] == nil {
				notes = append(notes, r.Note)
			}
			missing[r.Note] = append(missing[r.Note], r.Name)
		}
	}
	for _, note := range notes {
		t.Errorf("%s: %s", strings.Join(missing[note], ", "), note)
	}
	if err != nil {
		t.Fatal(err)
	}
	return rows
}
