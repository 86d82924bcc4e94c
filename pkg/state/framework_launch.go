package state

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// MaxUnreachable is how long the task of a partition-aware framework waits for its lost node.
// Those of other frameworks are lost with it.
const MaxUnreachable = 14 * 24 * time.Hour

// launching is a Launch on its way into the state.
type launching struct {
	*Launch
	accept    *Accept
	framework *dcos.Framework
	node      *dcos.Node
	// running is the container that has the executor's resources already, if any.
	running *dcos.Task
	// charged are the resources that the launch takes.
	charged []dcos.Portion
}

func (x *txn) launch(l *launching) error {
	if err := l.check(); err != nil {
		return err
	}
	if repeated, err := x.checkNewTasks(l); repeated || err != nil {
		return err
	}
	if err := x.findExecutor(l); err != nil {
		return err
	}
	if l.running == nil {
		l.charged = slices.Clip(l.App.Framework.Resources)
	}
	for i := range l.Tasks {
		l.charged = append(l.charged, l.Tasks[i].Resources...)
	}
	if err := l.checkRevocable(); err != nil {
		return err
	}
	if l.running != nil && l.App.Framework.Kind == dcos.ExecutorCustom {
		return x.joinExecutor(l)
	}
	return x.startContainer(l)
}

// check returns dcos.ErrInvalid if the launch is wrong, whatever the state.
func (l *launching) check() error {
	a, of := &l.App, l.App.Framework
	if of == nil || a.Member != nil || a.Run != nil || a.EveryNode || a.Fence != dcos.FenceNone {
		return fmt.Errorf("%w: a launch needs an app that only the framework owns", dcos.ErrInvalid)
	}
	var fits bool
	switch of.Kind {
	case dcos.ExecutorCommand:
		fits = a.Pod == nil && len(l.Tasks) == 1
	case dcos.ExecutorDefault:
		fits = a.Pod != nil && len(l.Tasks) == len(a.Pod.Containers)
	case dcos.ExecutorCustom:
		fits = a.Pod == nil && len(l.Tasks) > 0 && len(l.Tasks) <= dcos.MaxPortions
	}
	if !fits {
		return fmt.Errorf("%w: %d tasks do not suit the executor", dcos.ErrInvalid, len(l.Tasks))
	}
	for i := range l.Tasks {
		m := &l.Tasks[i]
		if err := m.Check(); err != nil {
			return err
		}
		if slices.ContainsFunc(l.Tasks[:i], func(o dcos.FrameworkTask) bool { return o.ID == m.ID }) {
			return fmt.Errorf("%w: the group has two tasks with the id %s", dcos.ErrInvalid, m.ID)
		}
	}
	if size := len(of.Info); size > dcos.MaxTaskInfo {
		return fmt.Errorf("%w: an ExecutorInfo of %d bytes, expected at most %d", dcos.ErrInvalid, size, dcos.MaxTaskInfo)
	}
	if of.Kind == dcos.ExecutorCommand {
		return dcos.CheckPortions(of.Resources)
	}
	return cmp.Or(dcos.CheckMesosID("executor", string(of.Executor)), dcos.CheckPortions(of.Resources))
}

// checkRevocable returns dcos.ErrInvalid if a container would be best-effort in part.
func (l *launching) checkRevocable() error {
	all := l.charged
	switch {
	case l.running == nil:
	case l.running.BestEffort():
		all = append(slices.Clip(all), dcos.Portion{Revocable: true})
	case dcos.Revocable(all):
		return fmt.Errorf("%w: executor %s runs without revocable resources, so its tasks can have none: take another id", dcos.ErrInvalid, l.App.Framework.Executor)
	}
	return dcos.CheckRevocable(all)
}

// checkNewTasks returns an error if the framework cannot have the tasks, and reports whether
// the same Accept has launched them before.
func (x *txn) checkNewTasks(l *launching) (repeated bool, err error) {
	v, f := View{x.t}, l.framework.ID
	for i := range l.Tasks {
		switch old, ok := v.FrameworkTask(f, l.Tasks[i].ID); {
		case ok && old.Accept != "" && old.Accept == l.accept.ID && old.Serial < x.acceptedAt:
			return true, nil
		case ok:
			return false, fmt.Errorf("%w: the framework has a task with the id %s already", dcos.ErrInvalid, old.ID)
		}
	}
	if u := v.FrameworkUse(f); u.Tasks+len(l.Tasks) > MaxFrameworkTasks || u.Bytes >= MaxFrameworkBytes {
		return false, fmt.Errorf("%w: framework %s has %d tasks with %d MiB, and the most are %d and %d MiB: wait for some to end",
			dcos.ErrExhausted, f, u.Tasks, u.Bytes>>20, MaxFrameworkTasks, MaxFrameworkBytes>>20)
	}
	return false, nil
}

// findExecutor sets l.running if the executor is on the node already.
func (x *txn) findExecutor(l *launching) error {
	of := l.App.Framework
	if of.Kind == dcos.ExecutorCommand {
		return nil
	}
	k, ok := View{x.t}.Executor(l.framework.ID, l.node.ID, of.Executor)
	if !ok {
		return nil
	}
	switch a := x.t.frameworkApp(k); {
	case a.Framework.Kind != of.Kind || !bytes.Equal(a.Framework.Info, of.Info):
		return fmt.Errorf("%w: executor %s runs on the node with another ExecutorInfo: give the same, or take another id", dcos.ErrInvalid, of.Executor)
	case a.EffectiveRole() != l.accept.Role:
		return fmt.Errorf("%w: executor %s runs on the node in role %s, not %s: take another id", dcos.ErrInvalid, of.Executor, a.EffectiveRole(), l.accept.Role)
	case of.Kind == dcos.ExecutorCustom && k.Goal == dcos.GoalStop:
		return fmt.Errorf("%w: executor %s is being shut down", dcos.ErrConflict, of.Executor)
	}
	l.running = k
	return nil
}

// joinExecutor gives tasks to a custom executor that runs.
func (x *txn) joinExecutor(l *launching) error {
	if err := x.t.checkPortions(l.node, l.accept.Role, l.charged); err != nil {
		return err
	}
	for i := range l.charged {
		if p := &l.charged[i]; p.Volume != nil {
			if v, err := x.t.volumeOf(l.node.ID, p); err != nil || !slices.Contains(holdOf(l.running).Volumes, v.ID) {
				return fmt.Errorf("%w: volume %s cannot be added to executor %s while it runs: launch the task with an executor of its own",
					dcos.ErrInvalid, p.Volume.Name, l.App.Framework.Executor)
			}
		}
	}
	k := *l.running
	x.t.draw(&k, l.charged, 1)
	x.putTask(l.running, &k)
	x.addFrameworkTasks(l, x.t.frameworkApp(&k), &k)
	return nil
}

// startContainer writes an app, its placed task, and the framework's tasks in it.
func (x *txn) startContainer(l *launching) error {
	a := x.containerApp(l)
	if err := a.Check(); err != nil {
		return err
	}
	if err := x.t.checkPortions(l.node, l.accept.Role, l.charged); err != nil {
		return err
	}
	row := &AppRow{App: a, Incarnation: x.t.index, NextOrdinal: 1}
	k := x.newTask(row, a, dcos.NewTaskID(a.ID, row.Incarnation, 0, 1), 0, 1)
	k.State, k.Node, k.Epoch, k.PlacedAt, k.Need = dcos.TaskPlaced, l.node.ID, dcos.Epoch(x.t.index), x.t.time, resource.Set{}
	k.Allocate(dcos.Allocation{BestEffort: a.BestEffort()})
	x.t.draw(k, l.charged, 1)
	if l.running != nil {
		k.Hold = holdOf(k)
		k.Hold.Guest = true
	}
	if err := cmp.Or(setContainerPorts(l, a, k), x.chooseVolumes(l, a, k)); err != nil {
		return err
	}
	if a.Overlay != "" {
		var err error
		if k.Hold, err = x.takeAddress(k.Node, a.Overlay, k.Hold); err != nil {
			return err
		}
	}
	x.putVersion(a)
	x.setAppRow(nil, row)
	x.putTask(nil, k)
	x.useVolumes(a, k)
	x.addFrameworkTasks(l, a, k)
	return nil
}

// containerApp returns the app of a new container.
func (x *txn) containerApp(l *launching) *dcos.App {
	a, of, f := l.App, *l.App.Framework, l.framework
	for taken := true; taken; _, taken = x.t.apps.Get(string(a.ID)) {
		a.ID = f.Path + "/" + dcos.AppID(serialText(x.nextSerial(), dcos.ContainerDigits))
	}
	a.Version, a.LastScaling, a.LastConfigChange = x.t.time, x.t.time, x.t.time
	a.Framework, a.Instances, a.Once, a.Role, a.Unreachable, a.Routes = &of, 1, true, "", dcos.Unreachable{}, nil
	if a.Priority = dcos.PriorityNormal; dcos.Revocable(l.charged) || l.running != nil && l.running.BestEffort() {
		a.Priority = dcos.PriorityBestEffort
	}
	if l.accept.Role != dcos.DefaultRole {
		a.Role = l.accept.Role
	}
	if f.Capabilities.Has(dcos.CapPartitionAware) {
		seconds := int64(MaxUnreachable / time.Second)
		a.Unreachable = dcos.Unreachable{InactiveSeconds: seconds, ExpungeSeconds: seconds}
	}
	of.ID, of.Tasks = f.ID, nil
	if l.running != nil {
		of.Resources = x.t.frameworkOf(l.running).Resources
	}
	switch of.Kind {
	case dcos.ExecutorCustom:
		a.Need = dcos.SumPortions(of.Resources).Amounts()
		return &a
	case dcos.ExecutorCommand:
		a.Need, of.Executor = dcos.SumPortions(l.charged).Amounts(), dcos.ExecutorID(l.Tasks[0].ID)
	}
	for i := range l.Tasks {
		of.Tasks = append(of.Tasks, l.Tasks[i].ID)
	}
	return &a
}

// setContainerPorts gives a new container the host ports that its app names.
func setContainerPorts(l *launching, a *dcos.App, k *dcos.Task) error {
	for i := range a.Ports {
		port := a.HostPort(i)
		if one := resource.PortSet(port); !a.Ports[i].Private && (port == 0 || !k.Need.Ports.Contains(one)) {
			return fmt.Errorf("%w: host port %d is not among the resources of task %s", dcos.ErrInvalid, port, l.Tasks[0].ID)
		}
		k.Ports = append(k.Ports, port)
	}
	return nil
}

func (x *txn) addFrameworkTasks(l *launching, a *dcos.App, k *dcos.Task) {
	of := a.Framework
	var group uint64
	for i := range l.Tasks {
		given := &l.Tasks[i]
		m := &dcos.FrameworkTask{
			ID: given.ID, Name: given.Name, Resources: given.Resources, Info: given.Info, Sealed: given.Sealed, Data: given.Data, Discovery: given.Discovery,
			Framework: of.ID, Role: l.accept.Role, Node: k.Node, Kind: of.Kind, Executor: of.Executor, App: a.ID, Container: k.ID,
			Epoch: dcos.Epoch(x.t.index), Serial: x.nextSerial(), Accept: l.accept.ID, Latest: dcos.TaskUpdate{State: dcos.MesosStaging, At: x.t.time}, CreatedAt: x.t.time,
		}
		if k.Hold != nil {
			m.IP = k.Hold.IP
		}
		if a.Pod != nil {
			m.Container = dcos.ContainerTaskID(k.ID, a.Pod.Containers[i].Name)
		}
		if l.Group || given.Group != 0 || a.Pod != nil {
			group = cmp.Or(group, m.Serial)
			m.Group = group
		}
		x.setFrameworkTask(nil, m)
	}
}
