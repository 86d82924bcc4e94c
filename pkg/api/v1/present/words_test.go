package present

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestADrainedNodeSaysHowItsDrainIsEnded(t *testing.T) {
	t.Parallel()
	n := apitest.Node("n1")
	n.Drain = &dcos.Drain{}
	if got := drainWords(&n, 0, false); !strings.Contains(got, "dcos node drain n1 --undo") {
		t.Errorf("got %q", got)
	}
}

func TestEveryStateHasAWordWithAGlyph(t *testing.T) {
	t.Parallel()
	known := map[string]bool{}
	for _, word := range words {
		known[word.Of+" "+word.Word] = true
		if glyphs[word.Severity] == "" || word.Meaning == "" {
			t.Errorf("%+v has no glyph or no meaning", word)
		}
	}
	for s := dcos.TaskWaiting; s <= dcos.TaskLost; s++ {
		if !known["task "+TaskWord(&dcos.Task{State: s, Goal: dcos.GoalRun})] {
			t.Errorf("task state %v has no word", s)
		}
	}
	for s := dcos.NodeActive; s <= dcos.NodeLost; s++ {
		if !known["node "+s.String()] {
			t.Errorf("node state %v has no word", s)
		}
	}
	for _, tt := range []struct {
		row       state.AppRow
		s         client.Service
		busy      int
		deploying bool
		want      string
	}{
		{s: client.Service{Instances: 2, Running: 2}, want: "running"},
		{s: client.Service{Instances: 2, Running: 1}, want: "degraded"},
		{s: client.Service{Instances: 2, Running: 1}, deploying: true, want: "deploying"},
		{s: client.Service{Instances: 2, Running: 1, Waiting: 1}, deploying: true, want: "waiting"},
		{s: client.Service{Instances: 3, Running: 1, Waiting: 1}, busy: 1, deploying: true, want: "deploying"},
		{row: state.AppRow{Backoff: state.BackoffRow{Failures: 2, Until: 1}}, s: client.Service{Instances: 3, Waiting: 1}, busy: 1, want: "waiting"},
		{row: state.AppRow{Deleting: true}, s: client.Service{Instances: 2, Running: 2}, want: "deleting"},
		{row: state.AppRow{App: &dcos.App{Once: true}}, s: client.Service{Instances: 1}, want: "suspended"},
		{row: state.AppRow{App: &dcos.App{Once: true}}, s: client.Service{Instances: 1}, busy: 1, want: "degraded"},
		{want: "suspended"},
	} {
		if tt.row.App == nil {
			tt.row.App = &dcos.App{}
		}
		got, _ := serviceState(&tt.row, tt.s, tt.busy, 0, tt.deploying, 0)
		if got != tt.want || !known["service "+got] {
			t.Errorf("%+v: %q, want %q", tt, got, tt.want)
		}
	}
}
