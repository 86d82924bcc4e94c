package sim

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestApplicationThousandDueRunsStartExactlyOnceUnderChangingLeaders(t *testing.T) {
	out := Seeded(Run{Seed: 1, Length: 5 * time.Minute, Burst: 1000})
	if out.Violation != "" {
		t.Fatalf("at %s: %s\n%s", out.At, out.Violation, strings.Join(out.Last, "\n"))
	}
	for name, want := range map[string]int{"event run started by schedule": 1000, "event run succeeded": 1000} {
		if got := out.Counts[name]; got != want {
			t.Errorf("%s: %d, want %d", name, got, want)
		}
	}
	if n := out.Counts["event leader elected during runs"]; n < 3 {
		t.Errorf("%d leaders were elected while runs were under way, want at least 3", n)
	}
}

// yearStart is where testdata/year.txt begins.
var yearStart = time.Date(2028, 1, 1, 0, 0, 0, 0, time.UTC)

// readYear returns a job for each line of the table, and its times.
func readYear(t *testing.T) (jobs []dcos.Job, times map[dcos.JobID][]dcos.Time) {
	t.Helper()
	text, err := os.ReadFile("testdata/year.txt")
	if err != nil {
		t.Fatal(err)
	}
	times = map[dcos.JobID][]dcos.Time{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		f, at := strings.Split(line, " | "), yearStart
		j := scheduled(dcos.JobID(fmt.Sprint("j", len(jobs))), f[1], 900)
		j.Schedules[0].Zone = f[0]
		jobs = append(jobs, j)
		for step := range strings.FieldsSeq(f[2]) {
			minutes, count, _ := strings.Cut(step, "x")
			m, err1 := strconv.Atoi(minutes)
			n, err2 := strconv.Atoi(cmp.Or(count, "1"))
			if err := cmp.Or(err1, err2); err != nil {
				t.Fatal(err)
			}
			for range n {
				at = at.Add(time.Duration(m) * time.Minute)
				times[j.ID] = append(times[j.ID], dcos.TimeOf(at))
			}
		}
	}
	return jobs, times
}

// calendar is a state and a scheduler without raft, whose ticks would make a year too long.
// Its clock jumps to whenever the scheduler wants to wake up.
type calendar struct {
	t       *testing.T
	store   *state.Store
	core    *scheduler.Core
	rng     chance
	now     dcos.Time
	changes []state.Change
	started map[dcos.JobID][]dcos.Time
}

func (c *calendar) apply(cmds ...state.Command) state.Result {
	data, err := state.EncodeProposal(state.Proposal{Commands: cmds})
	if err != nil {
		c.t.Fatal(err)
	}
	commit, results, err := c.store.Apply(c.store.View().Index()+1, state.EncodeEntry(c.now, data))
	if err != nil {
		c.t.Fatal(err)
	}
	c.changes = append(c.changes, commit.Changes...)
	for _, ch := range commit.Changes {
		if r, ok := ch.New.(*dcos.Run); ok && ch.Old == nil {
			c.started[r.Job] = append(c.started[r.Job], r.DueAt)
			if late := r.CreatedAt.Sub(r.DueAt); late < 0 || late > 5*time.Minute {
				c.t.Fatalf("job %s starts at %s for the time %s", r.Job, r.CreatedAt, r.DueAt)
			}
		}
	}
	return results[0]
}

// turn lets the scheduler and the agent take a step. One batch in 50 costs the leader its
// place, and is applied never, once or twice.
func (c *calendar) turn() {
	cmds, wake := c.core.Turn(c.now, c.store.View(), c.changes)
	c.changes = nil
	switch {
	case len(cmds) == 0 && wake == 0:
		c.t.Fatalf("at %s the scheduler sleeps for ever", c.now)
	case len(cmds) == 0:
		c.now = max(c.now, wake)
	case c.rng.one(50):
		for range c.rng.below(3) {
			c.apply(cmds...)
		}
		c.core, c.now = scheduler.New(), c.now.Add(c.rng.between(0, time.Minute))
	default:
		c.core.Done(c.now, c.apply(cmds...), nil)
	}
	var ends []dcos.Status
	for k := range c.store.View().TasksOn("node") {
		ends = append(ends, dcos.Status{Task: k.ID, Epoch: k.Epoch, Seq: 1, State: dcos.TaskFinished, Exit: &dcos.Exit{}})
	}
	if len(ends) > 0 {
		c.apply(state.TaskStatuses{Node: "node", Statuses: ends})
	}
}

func TestApplicationYearOfSchedulesInFourZonesFiresAsTheTableSays(t *testing.T) {
	jobs, want := readYear(t)
	c := &calendar{t: t, store: state.New(), core: scheduler.New(), now: dcos.TimeOf(yearStart), started: map[dcos.JobID][]dcos.Time{}}
	first := []state.Command{
		state.InitCluster{Info: dcos.ClusterInfo{ID: cluster, Level: state.Level}},
		state.PutNode{Node: dcos.Node{ID: "node", Boot: "boot", Total: resource.Set{CPUs: resource.Whole(4), Mem: resource.Whole(4096)}}},
	}
	for _, j := range jobs {
		first = append(first, state.PutJob{Job: j})
	}
	if err := c.apply(first...).Err(); err != nil || len(jobs) != 36 {
		t.Fatalf("%d jobs: %v", len(jobs), err)
	}
	for turns, end := 0, dcos.TimeOf(yearStart.AddDate(1, 0, 0)); c.now < end; turns++ {
		if c.turn(); turns > 200_000 {
			t.Fatalf("the year does not get past %s", c.now)
		}
	}
	for _, j := range jobs {
		got, want, s := append(c.started[j.ID], 0), append(want[j.ID], 0), j.Schedules[0]
		if !slices.Equal(got, want) {
			for got[0] == want[0] {
				got, want = got[1:], want[1:]
			}
			t.Errorf("%q in %s starts a run for %q, but the table has %q", s.Cron, s.Zone, got[0], want[0])
		}
	}
	if err := invariants.Check(c.store.View()); err != nil {
		t.Error(err)
	}
}
