package app

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// regular counts the regular instances of a version: those that run or are on
// their way to it, and need not move.
type regular struct {
	version dcos.Version
	waiting int
	coming  int
	running int
	suspect int // running instances that are on suspect nodes
}

// countedCensus returns a census that examines only irregular instances. It returns
// nil if that is not enough.
func countedCensus(v state.View, row *state.AppRow, now dcos.Time) *census {
	if careful(v, row) != nil { // it matters since when each instance runs
		return nil
	}
	standing := v.Progress(row.App.ID)
	c := newCensus(v, row, now)
	if c.move != nil {
		return nil
	}
	total := 0
	for _, s := range standing.Versions {
		c.regular = append(c.regular, regular{version: s.Version, waiting: s.Waiting, coming: s.Starting, running: s.Running})
		c.waiting += s.Waiting
		c.live += s.Starting + s.Running
		total += s.Waiting + s.Starting + s.Running
	}
	c.leaving = standing.Stopping
	c.live += standing.Stopping
	if !c.countSuspect(total) {
		return nil
	}
	for t := range v.Irregular(row.App.ID) {
		c.see(t)
	}
	return c
}

// countSuspect counts the running instances on suspect nodes. It returns false if
// an instance has to move off a draining node, or if it would be faster to examine
// all instances, whose number is total.
func (c *census) countSuspect(total int) bool {
	budget := total
	for n := range c.view.DrainingOrSuspect() {
		if budget--; budget < 0 {
			return false
		}
		for t := range c.view.TasksOn(n.ID) {
			if budget--; budget < 0 {
				return false
			}
			if t.App != c.row.App.ID || t.Final {
				continue
			}
			if c.drained(t) {
				return false
			}
			if t.State == dcos.TaskRunning && !t.Health.NotReady() && t.Goal == dcos.GoalRun && t.Unreachable == 0 && !c.reachable(t) {
				for i := range c.regular {
					if c.regular[i].version == t.Version {
						c.regular[i].suspect++
					}
				}
			}
		}
	}
	return true
}

// size returns the number of members, examined or only counted.
func (c *census) size() int {
	n := len(c.members)
	for _, r := range c.regular {
		n += r.waiting + r.coming + r.running
	}
	return n
}

// regulars counts the regular instances for a rolling upgrade.
type regulars struct {
	fresh   int // stay
	running int // stay, and run on a node that is not suspect
	old     int // do not stay, and have a process
	idle    int // do not stay, and have none
}

func (s *regulars) add(r regular, stays bool) {
	if stays {
		s.fresh += r.waiting + r.coming + r.running
		s.running += r.running - r.suspect
		return
	}
	s.old += r.coming + r.running
	s.idle += r.waiting
}

func everyVersion(dcos.Version) bool { return true }
