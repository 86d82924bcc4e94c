package invariants

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// jobs checks that dependencies exist, and that every element of a run is accounted for.
func (c *checker) jobs() {
	listed := len(slices.Collect(c.v.EndedRunsOf("")))
	for j := range c.v.Jobs() {
		for _, id := range j.Dependencies {
			if _, ok := c.v.Job(id); !ok || !slices.Contains(slices.Collect(c.v.Dependents(id)), j.ID) {
				c.fail("job %s: its dependency %s does not exist, or does not list it", j.ID, id)
			}
		}
		ended, s := slices.Collect(c.v.EndedRunsOf(j.ID)), c.v.JobStatus(j.ID)
		if listed += len(ended); uint64(len(ended)) > min(s.Successes+s.Failures, 2*state.MaxEndedRuns) {
			c.fail("job %s: %d runs in its history, with %d successes and %d failures", j.ID, len(ended), s.Successes, s.Failures)
		}
	}
	active, ended, tasks := 0, 0, 0
	for r := range c.v.Runs() {
		if c.run(r); r.Ended() {
			ended, tasks = ended+1, tasks+max(1, len(r.Tasks))
		} else {
			active++
		}
	}
	apps := 0
	for row := range c.v.AllApps() {
		if row.App.Run != nil {
			apps++
		}
	}
	if n := len(slices.Collect(c.v.ActiveRuns())); n != active || apps != active || listed != ended || tasks > state.MaxEndedRunTasks {
		c.fail("%d runs are under way with %d apps, and %d are listed; %d have ended with %d tasks, and %d are listed", active, apps, n, ended, tasks, listed)
	}
}

func (c *checker) run(r *dcos.Run) {
	if _, ok := c.v.Job(r.Job); r.Job != "" && !ok {
		c.fail("run %s: its job %s does not exist", r.ID, r.Job)
	}
	if row, ok := c.v.App(r.App); ok == r.Ended() || ok && (row.App.Run == nil || row.App.Run.Run != r.ID || row.Deleting) {
		c.fail("run %s is %s, and its app is %+v", r.ID, r.State(), row)
	}
	open, unbegun := uint32(len(slices.Collect(c.v.TasksOf(r.App)))), c.v.Unbegun(r)
	switch sum := r.Succeeded + r.Failed + open + unbegun; {
	case sum > r.Elements() || sum < r.Elements() && r.Stopped == "":
		c.fail("run %s has %d elements, but %d succeeded, %d failed, %d have a task and %d have not begun", r.ID, r.Elements(), r.Succeeded, r.Failed, open, unbegun)
	case open > r.Array.Window() || open < r.Array.Window() && unbegun > 0 || open == 0 && !r.Ended():
		c.fail("run %s has %d tasks, with a window of %d and %d elements to come", r.ID, open, r.Array.Window(), unbegun)
	case len(r.Tasks) > dcos.MaxRunTasks:
		c.fail("run %s remembers %d tasks", r.ID, len(r.Tasks))
	}
}
