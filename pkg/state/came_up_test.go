package state

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// release deploys a revision of /a without care. Each of its tasks but the last fails after its time.
func (c *cluster) release(revision int, lives ...time.Duration) *dcos.App {
	c.t.Helper()
	for _, k := range c.tasks("/a") {
		c.must(StopTasks{Tasks: []dcos.TaskID{k.ID}, Final: true})
		c.report(k.ID, dcos.TaskKilled)
	}
	a := carefulApp(revision, 1)
	a.Canary, a.Rollback = nil, nil
	version := c.must(PutApp{App: a, Force: true}).Version
	c.must(AddTasks{App: "/a", Version: version, Count: 1, First: c.appRow().NextOrdinal})
	for i, life := range lives {
		c.must(ResetBackoff{App: "/a"})
		k := c.report(c.place(c.tasks("/a")[0].ID, "n1").ID, dcos.TaskRunning)
		if i == 0 {
			c.complete()
		}
		if c.now = c.now.Add(life); i < len(lives)-1 {
			c.report(k.ID, dcos.TaskFailed)
			c.must(RetryTasks{Tasks: []dcos.TaskID{k.ID}, Version: version})
		}
	}
	return c.appRow().App
}

func TestAVersionThatNeverCameUpIsRememberedAndNotReturnedTo(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		level  uint64
		lives  []time.Duration
		failed bool
	}{
		"it runs":                  {Level, []time.Duration{0}, false},
		"it gets no node":          {Level, nil, true},
		"it crashes":               {Level, []time.Duration{0, 0, 0}, true},
		"it crashes after a while": {Level, []time.Duration{20 * time.Second, 15 * time.Second}, true},
		"it recovers":              {Level, []time.Duration{0, 0, 20 * time.Second}, false},
		"it crashes after an hour": {Level, append([]time.Duration{time.Hour}, make([]time.Duration, 2*maxEnded)...), false},
		"before the upgrade":       {recordLevel - 1, []time.Duration{0, 0, 0}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _ := pinCluster(t, tt.level)
			want, second := c.release(1, time.Hour), c.release(2, tt.lives...)
			c.must(PutApp{App: carefulApp(3, 1), Force: true})
			if v := reread(t, c.s.View()).View(); v.NeverCameUp(second) != tt.failed || v.NeverCameUp(want) {
				t.Errorf("recorded %+v", c.appRow().Record)
			}
			if !tt.failed {
				want = second
			}
			if c.fail(); c.appRow().App.Cmd != want.Cmd {
				t.Errorf("returned to %q, want %q", c.appRow().App.Cmd, want.Cmd)
			}
		})
	}
}

func TestStoppingAVersionThatNeverRanDoesNotProveIt(t *testing.T) {
	t.Parallel()
	c, _ := pinCluster(t, Level)
	c.release(1, time.Hour)
	stopped := *c.release(2)
	stopped.Instances = 0
	c.must(PutApp{App: stopped, Force: true})
	c.must(StopTasks{Tasks: []dcos.TaskID{c.tasks("/a")[0].ID}, Final: true})
	if c.complete(); !c.s.View().NeverCameUp(c.appRow().App) {
		t.Error("it counts as having come up")
	}
}

func TestStoppedTasksPushOutNoFailures(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]int{recordLevel - 1: 1, Level: KeptFailures} {
		c, _ := pinCluster(t, level)
		a := c.release(1, make([]time.Duration, 2*KeptFailures)...)
		c.now = c.now.Add(time.Minute)
		c.must(AddTasks{App: "/a", Version: a.Version, Count: 2 * maxEnded, First: c.appRow().NextOrdinal})
		for _, k := range c.tasks("/a") {
			c.must(StopTasks{Tasks: []dcos.TaskID{k.ID}, Final: true})
		}
		failures := 0
		for k := range c.s.View().EndedTasksOf("/a") {
			failures += oneIf(Failed(k))
		}
		if failures != want {
			t.Errorf("level %d keeps %d failures, want %d", level, failures, want)
		}
	}
}
