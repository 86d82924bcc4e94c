package service

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// instance is one pod of a service with its newest task.
type instance struct {
	pod   string
	index uint32
	row   *state.AppRow // nil if there is no such pod
	task  *dcos.Task    // the newest attempt; nil if there is none
	node  *dcos.Node    // of the task; nil if it has none
	// down is why the instance does not do its work, "" if it does.
	down string
	// doubtful is set if it may work all the same, and must not be stopped for being down.
	doubtful bool
	// ailing is set if it was ready and its live check fails.
	ailing bool
}

// name returns the name in the service, such as "node-1".
func (i *instance) name() string { return InstanceName(i.pod, i.index) }

// InstanceName returns the name of an instance in its service, such as "node-1".
func InstanceName(pod string, index uint32) string {
	return pod + "-" + strconv.FormatUint(uint64(index), 10)
}

// parseInstance splits the name of an instance.
func parseInstance(name string) (pod string, index uint32, ok bool) {
	at := strings.LastIndexByte(name, '-')
	if at <= 0 {
		return "", 0, false
	}
	n, err := strconv.ParseUint(name[at+1:], 10, 32)
	return name[:at], uint32(n), err == nil && InstanceName(name[:at], uint32(n)) == name
}

// podID returns the id of an instance's pod.
func podID(service dcos.AppID, pod string, index uint32) dcos.AppID {
	return service + "/" + dcos.AppID(InstanceName(pod, index))
}

// exists reports whether the instance has a pod that is not being removed.
func (i *instance) exists() bool { return i.row != nil && !i.row.Deleting }

// look returns the state of an instance. row is nil if it has no pod.
func look(v state.View, pod string, index uint32, row *state.AppRow) *instance {
	i := &instance{pod: pod, index: index, row: row}
	if row == nil {
		i.down = "it has not been started yet"
		return i
	}
	for t := range v.TasksOf(row.App.ID) {
		// The newest one that is wanted, or else the newest.
		if i.task == nil || cmp.Or(cmp.Compare(rank(t), rank(i.task)), cmp.Compare(t.Ordinal, i.task.Ordinal), cmp.Compare(t.Attempt, i.task.Attempt)) > 0 {
			i.task = t
		}
	}
	if i.task != nil {
		i.node, _ = v.Node(i.task.Node)
	}
	i.down = i.whyDown(v)
	return i
}

func rank(t *dcos.Task) int {
	if t.Final {
		return 0
	}
	return 1
}

func (i *instance) whyDown(v state.View) string {
	t := i.task
	switch {
	case i.row.Deleting:
		return "it is being removed"
	case t == nil:
		return "it is about to start"
	case t.State == dcos.TaskWaiting && i.row.Backoff.Until > v.Time() && i.row.LastFailure != nil:
		return "it failed and starts again soon: " + i.row.LastFailure.Message
	case t.State == dcos.TaskWaiting:
		return whyWaiting(v, i.row.App.ID)
	case t.State.Terminal():
		return "it ended: " + cmp.Or(t.Message, t.State.String())
	case t.Unreachable != 0:
		return "its machine " + i.host() + " is lost"
	case t.Goal == dcos.GoalStop:
		return "it is being stopped"
	case i.node != nil && i.node.State == dcos.NodeSuspect:
		i.doubtful = true
		return "its machine " + i.host() + " does not answer"
	case t.State != dcos.TaskRunning:
		return "it is starting on " + i.host()
	case t.Health.Unhealthy():
		i.ailing = t.Health.NotReady() && (i.row.App.Readiness == nil || t.Health.Results().Ready) // an image's own check gates nothing
		return "it runs on " + i.host() + ", but its live check fails" + checkWords(t)
	case t.Health.NotReady():
		return "it runs on " + i.host() + " and is not ready yet" + checkWords(t)
	case v.Outdated(i.row, t): // the scheduler is about to stop it
		i.doubtful = true
		return "it is about to start with its new configuration"
	}
	return ""
}

// checkWords returns what the agent says about the failing check of a task, such as that
// it takes too long.
func checkWords(t *dcos.Task) string {
	if rest, ok := strings.CutPrefix(t.Message, "not ready "); ok {
		return ": its ready check " + rest
	}
	if rest, ok := strings.CutPrefix(t.Message, "health check "); ok {
		return ": the check " + rest
	}
	return ""
}

// whyWaiting returns why an instance has no machine: the one with its volumes takes no
// tasks, or there is none yet.
func whyWaiting(v state.View, id dcos.AppID) string {
	home, ok := v.Home(id)
	if !ok {
		return "it waits for a machine"
	}
	n, ok := v.Node(home.Node)
	switch {
	case !ok:
		return "the machine with its volumes was removed"
	case n.Drain != nil && n.Drain.Why == state.DrainToReboot:
		return "its machine " + n.Hostname + " is being rebooted"
	case n.ShutsDown():
		return "its machine " + n.Hostname + " was shut down"
	case n.Drain != nil:
		return "its machine " + n.Hostname + " is being drained"
	case n.State != dcos.NodeActive:
		return "its machine " + n.Hostname + " is " + n.State.String()
	case n.Deactivated != 0:
		return "its machine " + n.Hostname + " is deactivated"
	}
	return "it waits for room on its machine " + n.Hostname
}

func (i *instance) host() string {
	if i.node == nil {
		return "that was removed"
	}
	return cmp.Or(i.node.Hostname, string(i.node.ID))
}

// instances returns all instances of a service that have a pod, in the order of pod
// types and then of numbers. commands are the pods that run commands.
func instances(v state.View, id dcos.AppID) (all []*instance, commands []*state.AppRow) {
	for row := range v.Members(id) {
		m := row.App.Member
		if m.Run != 0 {
			commands = append(commands, row)
			continue
		}
		all = append(all, look(v, m.Pod, m.Index, row))
	}
	slices.SortFunc(all, func(a, b *instance) int {
		return cmp.Or(strings.Compare(a.pod, b.pod), cmp.Compare(a.index, b.index))
	})
	return all, commands
}

// commandID returns the id of the pod that runs a command of a plan. A plan may run the
// same command beside an instance several times.
func commandID(service dcos.AppID, p *dcos.Plan, st *dcos.Step, attempt uint32) dcos.AppID {
	id := string(podID(service, st.Pod, st.Index)) + "." + st.Command
	if n := repeats(p, st); n > 0 {
		id += fmt.Sprintf(".%d", n+1)
	}
	id += fmt.Sprintf("-%d", p.Run)
	if attempt > 1 {
		id += fmt.Sprintf("-%d", attempt)
	}
	return dcos.AppID(id)
}

// repeats returns how many steps of a plan before a given one are the same.
func repeats(p *dcos.Plan, st *dcos.Step) int {
	n := 0
	for i := range p.Phases {
		for j := range p.Phases[i].Steps {
			o := &p.Phases[i].Steps[j]
			if o == st {
				return n
			}
			if o.Kind == st.Kind && o.Pod == st.Pod && o.Index == st.Index && o.Command == st.Command {
				n++
			}
		}
	}
	return n
}
