package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

// frameworkBook is the checker's own record of what schedulers have launched, heard and
// acknowledged.
type frameworkBook struct {
	launched     map[string]*launched // by the id of the task, which no scheduler uses twice
	acknowledged map[dcos.UpdateID]bool
	containers   map[dcos.TaskID]bool
}

// launched is a task that a scheduler has put into an ACCEPT.
type launched struct {
	era    int             // a restore may undo what the others say (docs/ops/restore.md#what-comes-back)
	stored bool            // the state has had it
	end    dcos.UpdateID   // of its terminal update
	heard  []dcos.UpdateID // in the order in which the scheduler first got them
	queued []dcos.UpdateID // in the order in which the state first had them
	denied bool            // the scheduler was told that it does not exist
}

func newFrameworkBook() frameworkBook {
	return frameworkBook{launched: map[string]*launched{}, acknowledged: map[dcos.UpdateID]bool{}, containers: map[dcos.TaskID]bool{}}
}

// frameworkTask checks that a task is launched once, ends as its process did, and keeps its end
// until the scheduler has acknowledged it.
func (c *checker) frameworkTask(v state.View, ch *state.Change) {
	before, _ := ch.Old.(*dcos.FrameworkTask)
	k, _ := ch.New.(*dcos.FrameworkTask)
	if k == nil {
		if !v.FrameworkRemoved(before.Framework) && (!before.Ended() || !c.frameworks.acknowledged[before.Latest.ID]) {
			c.w.fail("task %s of a framework is forgotten as %s, but its scheduler has acknowledged no end", before.ID, before.State())
		}
		return
	}
	l := c.frameworks.launched[k.ID]
	switch {
	case l == nil:
		c.w.fail("no scheduler has launched task %s", k.ID)
	case l.era != c.era:
		return
	case before == nil && (l.stored || l.denied):
		c.w.fail("task %s is launched a second time, or after its scheduler was told that it does not exist", k.ID)
	case before != nil && before.Ended() && k.Latest.ID != before.Latest.ID:
		c.w.fail("task %s of a framework goes from %s to %s", k.ID, before.State(), k.State())
	}
	l.stored = true
	for _, u := range k.Updates {
		if !slices.Contains(l.queued, u.ID) {
			l.queued = append(l.queued, u.ID)
		}
	}
	if k.Ended() && l.end != k.Latest.ID {
		l.end = k.Latest.ID
		c.frameworkTaskEnds(k)
	}
}

func (c *checker) frameworkTaskEnds(k *dcos.FrameworkTask) {
	p := c.procs[seat{k.Node, k.Container}]
	switch s := k.State(); {
	case s == dcos.MesosFinished && (p == nil || p.exit == nil || p.exit.Code != 0):
		c.w.fail("task %s of a framework has finished, but its process is %+v", k.ID, p)
	case (s == dcos.MesosFailed || s == dcos.MesosKilled) && k.Exit != nil && p != nil && p.alive && !c.copied[k.Node]:
		c.w.fail("task %s of a framework is %s, but its process runs", k.ID, s)
	}
}

// told checks an update that reaches a scheduler: those with a uuid were committed and come in
// order, and the others never deny a task that may run.
func (c *checker) told(o *outsider, s *mesospb.TaskStatus) {
	id := s.TaskId.GetValue()
	l := c.frameworks.launched[id]
	switch {
	case l == nil || !strings.HasPrefix(id, o.name+"-"):
		c.w.fail("framework %s hears of task %s, which it has not launched", o.name, id)
	case s.GetState() == mesospb.TaskState_TASK_ERROR && s.Uuid == nil:
		c.w.fail("the valid task %s is refused: %s", id, s.GetMessage())
	case l.era != c.era:
	case s.Uuid != nil:
		c.toldInOrder(id, l, dcos.UpdateID(s.Uuid))
	case s.GetReason() == mesospb.TaskStatus_REASON_INVALID_OFFERS && l.stored:
		c.w.fail("task %s is launched, but its scheduler is told %s: %s", id, s.GetState(), s.GetMessage())
	case !l.stored && endsTask(s.GetState()):
		l.denied = true
		if s.GetReason() == mesospb.TaskStatus_REASON_INVALID_OFFERS {
			c.w.count("framework loses a race")
		}
	}
}

func (c *checker) toldInOrder(task string, l *launched, u dcos.UpdateID) {
	at := slices.Index(l.queued, u)
	switch n := len(l.heard); {
	case at < 0:
		c.w.fail("task %s has an update %x that was never committed", task, u)
	case slices.Contains(l.heard, u):
		c.w.count("framework hears an update again")
	case n > 0 && (at < slices.Index(l.queued, l.heard[n-1]) || !c.frameworks.acknowledged[l.heard[n-1]]):
		c.w.fail("task %s: update %x comes after %x, which is newer or not acknowledged", task, u, l.heard[n-1])
	default:
		l.heard = append(l.heard, u)
	}
}

// frameworksUnrest returns what frameworks have still to do or to hear.
func (c *checker) frameworksUnrest(v state.View) string {
	for _, o := range c.w.outsiders {
		switch {
		case o.subscribing():
			return fmt.Sprintf("framework %s is not subscribed", o.name)
		case len(o.live) > 0:
			return fmt.Sprintf("framework %s has not heard the end of %v", o.name, o.tasks())
		case o.leaves && !o.reserves && !o.left:
			return fmt.Sprintf("framework %s is not torn down", o.name)
		}
	}
	for _, id := range c.w.orphans(v) {
		return fmt.Sprintf("no scheduler knows framework %s", id)
	}
	for f := range v.Frameworks() {
		for k := range v.FrameworkTasks(f.ID) {
			return fmt.Sprintf("task %s of framework %s is %s, with %d updates that are not acknowledged", k.ID, f.Name, k.State(), len(k.Updates))
		}
		for op := range v.Operations(f.ID) {
			return fmt.Sprintf("operation %s of framework %s is not acknowledged", op.ID, f.Name)
		}
	}
	for n := range v.Nodes() {
		for r := range v.ReservationsOn(n.ID) {
			if r.App == "" {
				return fmt.Sprintf("%s are reserved for role %q on %s", r.Resources, r.Role, n.Hostname)
			}
		}
		for k := range v.TasksOn(n.ID) {
			if c.frameworks.containers[k.ID] {
				return fmt.Sprintf("container %s of a framework is %s", k.ID, k.State)
			}
		}
	}
	return ""
}
