//go:build root && proof

package bench_test

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/bench"
)

func TestBenchmarksAtScaleMeasureAndLeaveNothing(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	// With the race detector, each child would wait a second before it exits.
	t.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	var out bytes.Buffer
	err := bench.MeasureTiny(t.Context(), bench.Options{JSON: true, Run: "^(read|write|list|fleet|framework|failover|million|steered)-"}, &out)
	rows := rowsOf(t, err, out.Bytes())
	for _, r := range rows {
		if strings.HasPrefix(r.Name, "steered-") && r.Value != nil { // differences, which may be negative at this size
			continue
		}
		// An idle master may use no CPU for a moment.
		if r.Value == nil || *r.Value <= 0 && r.Name != "fleet-cpu" {
			t.Errorf("row %s has the value %v: %s", r.Name, r.Value, r.Note)
		}
		if r.Name != "failover-killed-p99" && (r.Min == nil || r.Max == nil || r.Rounds == 0) {
			t.Errorf("row %s has no range", r.Name)
		}
	}
	if len(rows) != 24 {
		t.Errorf("%d rows, want 24", len(rows))
	}
	left, err := os.ReadDir(temp)
	if err != nil || len(left) > 0 {
		t.Errorf("remaining files: %v, %v", left, err)
	}
}
