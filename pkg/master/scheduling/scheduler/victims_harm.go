package scheduler

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

// harm is what the loss of tasks does to their app.
type harm int

const (
	harmNone   harm = iota // it keeps its healthy minimum
	harmUsual              // it does not, or has a single instance
	harmOutage             // the last of its instances goes, or a whole gang
)

// strength is how many ready instances an app has, and how many it should keep.
type strength struct{ ready, least int }

// strengthOf returns nil for what has no instances that stand in for each other.
func (s *siege) strengthOf(id dcos.AppID) *strength {
	out, known := s.strengths[id]
	if known {
		return out
	}
	if row, ok := s.view.App(id); ok && row.App.Instances > 1 && !row.App.Transient() {
		out = &strength{}
		out.least, _ = app.Minimum(row.App)
		for k := range s.view.TasksOf(id) {
			if s.work++; s.view.Ready(k.ID) {
				out.ready++
			}
		}
	}
	s.strengths[id] = out
	return out
}

// harm returns what it does to take a task besides those that were counted out.
func (k suspect) harm() harm {
	switch {
	case k.inGang:
		return harmOutage
	case k.of == nil || !k.ready:
		return harmUsual
	case k.of.ready <= 1:
		return harmOutage
	case k.of.ready <= k.of.least:
		return harmUsual
	}
	return harmNone
}

// count adds a task to the ready instances of its app, n times.
func (k suspect) count(n int) {
	if k.of != nil && k.ready {
		k.of.ready += n
	}
}

func (s *siege) suspectOf(k *dcos.Task) suspect {
	return suspect{Task: k, priority: s.view.PriorityOf(k), ready: s.view.Ready(k.ID), inGang: s.inGang(k), of: s.strengthOf(k.App)}
}

func (s *siege) inGang(k *dcos.Task) bool {
	row, ok := s.view.App(k.App)
	return ok && row.App.Gang() != nil && row.App.Instances > 1
}

// harmOf returns the worst that the loss of all victims does to an app.
func (s *siege) harmOf(victims []*dcos.Task) (worst harm) {
	for _, task := range victims {
		k := s.suspectOf(task)
		worst = max(worst, k.harm())
		k.count(-1)
	}
	s.count(victims, 1)
	return worst
}

func (s *siege) count(tasks []*dcos.Task, n int) {
	for _, k := range tasks {
		s.suspectOf(k).count(n)
	}
}
