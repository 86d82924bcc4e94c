package invariants

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// uninstall is the plan that may stop everything at any time.
const uninstall = "uninstall"

// Stops returns an error if commands that a scheduler has decided on in a view end an
// instance of a service that works while another one of the service does not, or two
// of them together. A drain whose deadline has passed and an uninstallation may. The
// driver of a job that works is ended by nothing else, and when it has ended, its helpers
// may be deleted together. agrees reports whether its service lets an instance be stopped;
// one that is removed has left the service before.
func Stops(v state.View, now dcos.Time, cmds []state.Command, agrees func(*dcos.Member) bool) error {
	s := stops{v: v, now: now, agrees: agrees, ended: map[dcos.AppID]dcos.AppID{}}
	for _, c := range cmds {
		if err := s.command(c); err != nil {
			return err
		}
	}
	return nil
}

type stops struct {
	v      state.View
	now    dcos.Time
	agrees func(*dcos.Member) bool
	ended  map[dcos.AppID]dcos.AppID // the instance that these commands end, by service
}

func (s *stops) command(c state.Command) error {
	switch c := c.(type) {
	case state.All:
		for _, inner := range c.Commands {
			if err := s.command(inner); err != nil {
				return err
			}
		}
	case state.StopTasks:
		for _, id := range c.Tasks {
			k, ok := s.v.Task(id)
			if !ok || s.overdue(k) {
				continue
			}
			// The stop of an outdated task follows from a change that was judged before.
			if row, ok := s.v.App(k.App); ok && !row.Deleting && !s.v.Outdated(row, k) {
				if err := s.ends(c, row); err != nil {
					return err
				}
			}
		}
	case state.PutApp:
		if row, ok := s.v.App(c.App.ID); ok {
			if _, restarts := s.v.Differs(&c.App); restarts {
				return s.ends(c, row)
			}
		}
	case state.RestartApp:
		if row, ok := s.v.App(c.App); ok {
			return s.ends(c, row)
		}
	case state.DeleteApp:
		if row, ok := s.v.App(c.App); ok && !s.over(row.App.Member) {
			return s.ends(c, row)
		}
	}
	return nil
}

// overdue reports whether a task is on a machine that must be empty by now
// (docs/ops/lost-tasks.md#draining-and-removing-machines).
func (s *stops) overdue(k *dcos.Task) bool {
	n, ok := s.v.Node(k.Node)
	return ok && n.Drain != nil && n.Drain.Deadline != 0 && n.Drain.Deadline <= s.now
}

// ends judges the end of an instance.
func (s *stops) ends(c state.Command, row *state.AppRow) error {
	m := row.App.Member
	if m == nil || m.Run != 0 || NotWorking(s.v, row) != "" || s.uninstalled(m.Service) {
		return nil
	}
	if row.App.Once {
		return fmt.Errorf("%T ends %s, which does the work of a job", c, row.App.ID)
	}
	if _, removed := c.(state.DeleteApp); !removed && !s.agrees(m) {
		return fmt.Errorf("%T ends %s, but its service has not agreed", c, row.App.ID)
	}
	if other, ok := s.ended[m.Service]; ok && other != row.App.ID {
		return fmt.Errorf("%s and %s are stopped together", other, row.App.ID)
	}
	s.ended[m.Service] = row.App.ID
	for o := range s.v.Members(m.Service) {
		if o == row || o.App.Member.Run != 0 || o.Deleting {
			continue
		}
		if why := NotWorking(s.v, o); why != "" {
			return fmt.Errorf("%T ends %s, which works, but %s does not work: %s", c, row.App.ID, o.App.ID, why)
		}
	}
	return nil
}

// over reports whether an instance belongs to a job whose driver has ended or is lost.
func (s *stops) over(m *dcos.Member) bool {
	if m == nil {
		return false
	}
	for o := range s.v.Members(m.Service) {
		if !o.App.Once || o.App.Member.Run != 0 {
			continue
		}
		for k := range s.v.TasksOf(o.App.ID) {
			if o.App.Done(k) || k.Unreachable != 0 {
				return true
			}
		}
	}
	return false
}

func (s *stops) uninstalled(id dcos.AppID) bool {
	row, ok := s.v.Service(id)
	if !ok {
		return true
	}
	for i := range row.Plans {
		if row.Plans[i].Name == uninstall && !row.Plans[i].Stopped {
			return true
		}
	}
	return false
}

// NotWorking returns why a pod of a service has no instance that does its work in its
// present definition, "" if it has one.
func NotWorking(v state.View, row *state.AppRow) string {
	why := "it has no task"
	for k := range v.TasksOf(row.App.ID) {
		switch {
		case k.Final:
		case k.State != dcos.TaskRunning:
			why = fmt.Sprintf("task %s is %s", k.ID, k.State)
		case k.Goal != dcos.GoalRun:
			why = fmt.Sprintf("task %s is to stop", k.ID)
		case k.Unreachable != 0:
			why = fmt.Sprintf("task %s is on a lost machine", k.ID)
		case k.Health.Unhealthy() || k.Health.NotReady():
			why = fmt.Sprintf("task %s is %s", k.ID, k.Health)
		case v.Outdated(row, k):
			why = fmt.Sprintf("task %s is of version %s", k.ID, k.Version)
		default:
			return ""
		}
	}
	return why
}

// steps checks that the steps of a plan are possible, and that it has not ended without
// one of them.
func (c *checker) steps(service dcos.AppID, p *dcos.Plan) {
	for _, ph := range p.Phases {
		for _, st := range ph.Steps {
			switch {
			case st.Kind < dcos.StepRun || st.Kind > dcos.StepRemove || st.State > dcos.StepSkipped || st.Pod == "" || (st.Kind == dcos.StepCommand) != (st.Command != ""):
				c.fail("service %s: plan %s has a step that cannot be: %+v", service, p.Name, st)
			case p.EndedAt != 0 && !p.Stopped && !st.State.Over():
				c.fail("service %s: plan %s has ended without its step on %s-%d", service, p.Name, st.Pod, st.Index)
			}
		}
	}
}

// services checks that the pods of services belong to one, and that configurations are
// kept as long as they are needed.
func (c *checker) services() {
	for row := range c.v.Apps() {
		m := row.App.Member
		if m == nil || row.App.IsCommand() && m.Config == 0 && m.Pod == "volumes" { // the backup of an app has no service
			continue
		}
		if _, ok := c.v.Service(m.Service); !ok {
			c.fail("app %s: its service %s does not exist", row.App.ID, m.Service)
		}
		if _, ok := c.v.ServiceConfig(m.Service, m.Config); !ok {
			c.fail("app %s: configuration %d of %s is not kept", row.App.ID, m.Config, m.Service)
		}
	}
	for s := range c.v.Services() {
		if _, ok := c.v.ServiceConfig(s.ID, s.Target); !ok {
			c.fail("service %s: its configuration %d is not kept", s.ID, s.Target)
		}
		if s.Revision == 0 {
			c.fail("service %s: its row has no revision", s.ID)
		}
		running, runs := map[string]bool{}, map[uint64]bool{}
		for i := range s.Plans {
			p := &s.Plans[i]
			if p.EndedAt == 0 && running[p.Name] {
				c.fail("service %s: two plans %s are under way", s.ID, p.Name)
			}
			running[p.Name] = running[p.Name] || p.EndedAt == 0
			if p.Run == 0 || p.Run > s.Runs || runs[p.Run] {
				c.fail("service %s: plan %s is run %d of %d, or another one is", s.ID, p.Name, p.Run, s.Runs)
			}
			runs[p.Run] = true
			c.steps(s.ID, p)
		}
	}
}
