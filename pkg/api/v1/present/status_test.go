package present

import (
	"os"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTheStatusOfAnAppNamesTheCauseOfItsState(t *testing.T) {
	t.Parallel()
	const now = dcos.Time(1_000_000)
	waiting := tally{Waiting: 1, Oldest: now.Add(-PlaceWithin)}
	with := func(t tally, change func(*tally)) tally { change(&t); return t }
	for _, tt := range []struct {
		name      string
		row       state.AppRow
		instances int
		is        tally
		deploying bool
		condition string
		ends      dcos.Time // keepsEnding
		want      string
	}{
		{name: "all run", instances: 2, is: tally{Running: 2}, want: "running"},
		{name: "all run during a deployment", instances: 2, is: tally{Running: 2}, deploying: true, want: "deploying"},
		{name: "one is starting again", instances: 2, is: tally{Running: 1, busy: 1}, want: "deploying"},
		{name: "just created", instances: 1, is: tally{Waiting: 1, Oldest: now}, deploying: true, want: "deploying"},
		{name: "waits for long", instances: 1, is: waiting, deploying: true, want: "no room"},
		{name: "waits while others start", instances: 2, is: with(waiting, func(t *tally) { t.busy = 1 }), want: "no room"},
		{name: "waits for its predecessor to stop", instances: 1, is: with(waiting, func(t *tally) { t.busy, t.stopping = 1, 1 }), deploying: true, want: "deploying"},
		{name: "held back after one failure", row: state.AppRow{Backoff: state.BackoffRow{Failures: 1, Until: now + 1}}, instances: 1, is: waiting, want: "deploying"},
		{name: "ends again and again", instances: 1, is: tally{Running: 1}, ends: now + 1, want: "crashing"},
		{name: "ended again and again until it ran", instances: 1, is: tally{Running: 1}, ends: now, want: "running"},
		{name: "all ended once", row: state.AppRow{Backoff: state.BackoffRow{Failures: 2, Until: now + 1}}, instances: 2, is: waiting, want: "deploying"},
		{name: "crash-looping", instances: 1, is: tally{Running: 1}, condition: CrashLooping, want: "crashing"},
		{name: "a failing check", instances: 1, is: tally{Running: 1, Unhealthy: 1}, condition: unhealthy, want: "unhealthy"},
		{name: "on a lost node", instances: 1, is: tally{Running: 1, Unreachable: 1}, want: "unhealthy"},
		{name: "ran once", row: state.AppRow{App: &dcos.App{Once: true}}, instances: 2, is: tally{Ended: 2}, want: "finished"},
		{name: "ran once and failed", row: state.AppRow{App: &dcos.App{Once: true}}, instances: 2, is: tally{Ended: 2, Failed: 1}, want: "failed"},
		{name: "half has run", row: state.AppRow{App: &dcos.App{Once: true}}, instances: 2, is: tally{Running: 1, Ended: 1}, want: "running"},
		{name: "scaled to nothing", want: "stopped"},
		{name: "being stopped", is: tally{busy: 1, stopping: 1}, deploying: true, want: "deploying"},
		{name: "deleted", row: state.AppRow{Deleting: true}, instances: 2, is: tally{Running: 2}, want: "removing"},
	} {
		if tt.row.App == nil {
			tt.row.App = &dcos.App{}
		}
		tt.row.App.Instances = uint32(tt.instances)
		s := client.Service{Instances: tt.instances, Running: tt.is.Running, Condition: tt.condition}
		if tt.deploying {
			s.Deployment = "d1"
		}
		if got := AppStatus(&Trouble{tally: tt.is, Row: &tt.row, keepsEnding: tt.ends}, &s, now); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

// userWords returns the words that users see, by what they are of.
func userWords() map[string]bool {
	known := map[string]bool{}
	for _, w := range words {
		if w.Status {
			known[w.Of+" "+w.Word] = true
		}
	}
	return known
}

func TestEveryStatusOfTasksAndNodesIsAWordForUsers(t *testing.T) {
	t.Parallel()
	known := userWords()
	for s := dcos.TaskWaiting; s <= dcos.TaskLost; s++ {
		for _, k := range []dcos.Task{
			{State: s, Goal: dcos.GoalRun},
			{State: s, Goal: dcos.GoalStop},
			{State: s, Goal: dcos.GoalRun, Unreachable: 1},
			{State: s, Goal: dcos.GoalRun, Health: dcos.NewHealth(dcos.HealthResults{Seen: 1, Failing: 1})},
		} {
			if got := TaskStatus(&k); !known["task "+got] {
				t.Errorf("task in state %v with goal %v: %q is no word for users", s, k.Goal, got)
			}
		}
	}
	for _, word := range []string{"active", "suspect", "lost", "draining", "drained"} {
		if got := NodeStatus(word); !known["node "+got] {
			t.Errorf("node that is %s: %q is no word for users", word, got)
		}
	}
	for word, got := range podsStatuses {
		if !known["service "+got] {
			t.Errorf("service that is %s: %q is no word for users", word, got)
		}
	}
}

func TestThePageOfStatesHasEveryWordForUsersAndEveryKindOfProblem(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../../docs/reference/states.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range problem.Kinds {
		if !strings.Contains(string(text), "| `"+kind+"` | ") {
			t.Errorf("docs/reference/states.md lacks the kind of problem %q", kind)
		}
	}
	for _, w := range words {
		row := "| " + w.Word + " | " + w.Meaning + " | " + w.Act + " |"
		if w.Status && !strings.Contains(string(text), strings.ReplaceAll(row, "|  |", "| |")) {
			t.Errorf("docs/reference/states.md lacks this row of the table for each %s:\n%s", w.Of, row)
		}
	}
}
