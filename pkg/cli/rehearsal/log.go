package rehearsal

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// log records the ends of steps.
type log struct {
	out  *Scene
	from dcos.Time
	seen map[string]bool
}

func newLog(out *Scene, from dcos.Time) *log {
	return &log{out: out, from: from, seen: make(map[string]bool)}
}

// skip leaves out what has happened before.
func (l *log) skip(v state.View, id dcos.AppID) {
	l.look(v, id, l.from)
	l.out.Events = []Event{}
}

// look records the steps that have ended since the last call.
func (l *log) look(v state.View, id dcos.AppID, now dcos.Time) {
	s, ok := v.Service(id)
	if !ok {
		return
	}
	for i := range s.Plans {
		p := &s.Plans[i]
		for j := range p.Phases {
			for k := range p.Phases[j].Steps {
				st := &p.Phases[j].Steps[k]
				key := fmt.Sprint(p.Run, " ", j, " ", k, " ", st.State)
				if st.State != dcos.StepComplete && st.State != dcos.StepFailed || l.seen[key] {
					continue
				}
				l.seen[key] = true
				l.out.Events = append(l.out.Events, Event{
					Seconds: int64(now.Sub(l.from) / time.Second), Plan: p.Name, Phase: p.Phases[j].Name, Step: service.InstanceName(st.Pod, st.Index),
					State: stateName(st), What: what(v, id, st),
				})
			}
		}
	}
}

func stateName(st *dcos.Step) string {
	if st.State == dcos.StepFailed {
		return service.StateError
	}
	return service.StateComplete
}

// what describes what a step has done.
func what(v state.View, id dcos.AppID, st *dcos.Step) string {
	name := service.InstanceName(st.Pod, st.Index)
	if st.State == dcos.StepFailed {
		return name + ": " + st.Message
	}
	switch st.Kind {
	case dcos.StepCommand:
		return st.Command + " has run on " + name
	case dcos.StepRemove:
		return name + " is gone"
	case dcos.StepReplace:
		return name + " works" + hostOf(v, id, name) + ", with empty volumes"
	}
	return name + " works" + hostOf(v, id, name)
}

func hostOf(v state.View, id dcos.AppID, name string) string {
	for k := range v.TasksOf(id + "/" + dcos.AppID(name)) {
		if n, ok := v.Node(k.Node); ok && !k.Final {
			return " on " + n.Hostname
		}
	}
	return ""
}
