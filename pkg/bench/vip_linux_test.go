//go:build root

package bench_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/dcos-go/dcos/pkg/bench"
)

func TestBenchmarksOfVirtualIPsMeasureAndLeaveNothing(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	// With the race detector, each child would wait a second before it exits.
	t.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	var out bytes.Buffer
	err := bench.MeasureTiny(t.Context(), bench.Options{JSON: true, Run: "^vip-"}, &out)
	rows := rowsOf(t, err, out.Bytes())
	for _, r := range rows {
		if r.Value == nil || *r.Value < 0 {
			t.Errorf("row %s has the value %v: %s", r.Name, r.Value, r.Note)
		}
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 || len(rows) != 3 {
		t.Errorf("%d rows, want 3; remaining files: %v, %v", len(rows), left, err)
	}
}
