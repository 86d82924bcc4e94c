package api

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestRunsOfOneSecondGetDifferentIDs(t *testing.T) {
	s, seen := State{Now: func() time.Time { return time.Unix(1_800_000_000, 0) }}, map[dcos.RunID]bool{}
	for range 50_000 { // chance alone would repeat about 20
		id := s.NewRunID()
		if seen[id] {
			t.Fatalf("%s is given twice", id)
		}
		seen[id] = true
	}
}
