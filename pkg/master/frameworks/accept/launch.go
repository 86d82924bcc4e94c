package accept

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

// defaultShutdownMillis is Mesos' default for the time that an executor has to end.
const defaultShutdownMillis = 5000

// launching is one task, or one group, on its way into the command.
type launching struct {
	*planner
	state.Launch
	infos    []*mesospb.TaskInfo
	executor *mesospb.ExecutorInfo // nil for a command
	of       dcos.FrameworkOf
	// runs means that the executor is on the node already, and has its resources.
	runs bool
	// charged is what the launch takes of the offer.
	charged []dcos.Portion
	inlined int // the number of secrets that came with its tasks
}

// launch adds a task or a group to the command, or refuses all of its tasks.
func (p *planner) launch(op *mesospb.Offer_Operation, executor *mesospb.ExecutorInfo, tasks []*mesospb.TaskInfo) {
	if len(tasks) == 0 {
		return
	}
	l := launching{planner: p, infos: tasks, executor: executor}
	l.Group = op.GetType() == mesospb.Offer_Operation_LAUNCH_GROUP
	left, err := l.check(op)
	if err != nil {
		for _, t := range tasks {
			p.refuser().task(t.GetTaskId().GetValue(), l.Group, err)
		}
		return
	}
	for i := range l.Tasks {
		p.tasks[l.Tasks[i].ID] = true
	}
	if executor != nil {
		p.executors[l.of.Executor] = l.of.Info
	}
	p.free, p.plan.Tasks = left, p.plan.Tasks+len(tasks)
	p.plan.Command.Operations = append(p.plan.Command.Operations, state.Operation{Launch: &l.Launch})
}

// check completes the launch, and returns what it leaves of the offer.
func (l *launching) check(op *mesospb.Offer_Operation) (pool, error) {
	switch {
	case op.Id != nil:
		return nil, invalid("%s must not have an id: the updates of its tasks are its feedback", op.GetType())
	case len(l.infos) > dcos.MaxContainers:
		return nil, invalid("a group of %d tasks, expected at most %d", len(l.infos), dcos.MaxContainers)
	}
	if err := l.readExecutor(); err != nil {
		return nil, err
	}
	for _, t := range l.infos {
		if err := l.readTask(t); err != nil {
			return nil, l.about(t, err)
		}
	}
	if err := dcos.CheckRevocable(slices.Concat(l.of.Resources, l.charged)); err != nil {
		return nil, err
	}
	left, err := l.free.take(l.charged, true)
	if err != nil {
		return nil, err
	}
	switch l.of.Kind {
	case dcos.ExecutorCommand:
		err = l.defineCommand()
	case dcos.ExecutorDefault:
		err = l.defineGroup()
	case dcos.ExecutorCustom:
		err = l.defineExecutor()
	}
	if err != nil {
		return nil, err
	}
	return left, l.permit()
}

// about names the task that an error is about, unless it is the only one.
func (l *launching) about(t *mesospb.TaskInfo, err error) error {
	if !l.Group {
		return err
	}
	return fmt.Errorf("task %.255s: %w", t.GetTaskId().GetValue(), err)
}

func (l *launching) readExecutor() (err error) {
	e := l.executor
	if e == nil && !l.Group {
		l.of.Kind = dcos.ExecutorCommand
		return nil
	}
	l.of = dcos.FrameworkOf{Kind: dcos.ExecutorCustom, Executor: dcos.ExecutorID(e.GetExecutorId().GetValue())}
	if e.GetType() == mesospb.ExecutorInfo_DEFAULT {
		l.of.Kind = dcos.ExecutorDefault
	}
	switch custom, id := l.of.Kind == dcos.ExecutorCustom, e.GetFrameworkId().GetValue(); {
	case l.Group && e.GetType() == mesospb.ExecutorInfo_UNKNOWN:
		return invalid("executor.type must be DEFAULT or CUSTOM for LAUNCH_GROUP")
	case !l.Group && !custom:
		return invalid("executor.type DEFAULT needs LAUNCH_GROUP")
	case custom != (e.Command != nil):
		return invalid("executor.command must be given for a CUSTOM executor, and for no other")
	case id != "" && id != string(l.Framework.ID):
		return invalid("executor.framework_id is %.255q, but the framework's id is %q", id, l.Framework.ID)
	case e.GetShutdownGracePeriod().GetNanoseconds() < 0:
		return invalid("executor.shutdown_grace_period must not be negative")
	case l.Group && e.Container != nil && e.Container.GetType() == mesospb.ContainerInfo_DOCKER:
		return invalid("executor.container.type must be MESOS for LAUNCH_GROUP")
	}
	if l.of.Resources, err = convert.Portions(e.Resources, l.Role); err != nil {
		return fmt.Errorf("executor: %w", err)
	}
	l.of.Info = convert.StoredExecutor(l.Framework.ID, e)
	return cmp.Or(checkText(e), dcos.CheckMesosID("executor", string(l.of.Executor)), l.findExecutor())
}

// findExecutor charges the executor's resources, unless it runs already. Then the launch takes
// over its description, which the state compares byte by byte and whose order is that of its volumes.
func (l *launching) findExecutor() (err error) {
	info, runs := l.executors[l.of.Executor]
	if k, ok := l.View.Executor(l.Framework.ID, l.Node.ID, l.of.Executor); ok && !runs {
		info, runs = l.View.FrameworkOf(k).Info, true
	}
	if !runs && l.Starting != nil {
		info, runs = l.Starting(l.of.Executor)
	}
	switch l.runs = runs; {
	case !runs:
		l.charged = slices.Clone(l.of.Resources)
	case !sameExecutor(info, l.of.Info):
		err = invalid("executor %s runs on the node with another ExecutorInfo: give the same, or take another id", l.of.Executor)
	case !slices.Equal(info, l.of.Info):
		l.of.Info = info
		l.of.Resources, err = convert.Portions(executorOf(info).Resources, "")
	}
	return err
}

// readTask checks what Mesos asks of every task, and adds its row.
func (l *launching) readTask(t *mesospb.TaskInfo) (err error) {
	row := dcos.FrameworkTask{ID: t.GetTaskId().GetValue(), Name: t.GetName(), Discovery: t.Discovery.GetName()}
	if err := cmp.Or(checkText(t), l.checkIDs(t), l.checkRunner(t)); err != nil {
		return err
	}
	if row.Resources, err = convert.Portions(t.Resources, l.Role); err != nil {
		return err
	}
	switch {
	case len(row.Resources) == 0:
		return invalid("the task uses no resources")
	case t.KillPolicy.GetGracePeriod().GetNanoseconds() < 0:
		return invalid("kill_policy.grace_period must not be negative")
	case t.MaxCompletionTime.GetNanoseconds() < 0:
		return invalid("max_completion_time must not be negative")
	}
	var secrets bool
	if row.Info, secrets = convert.StoredTask(t); l.of.Kind == dcos.ExecutorCustom { // only those read the data
		if row.Data = t.Data; secrets {
			row.Data = nil
			row.Sealed, err = l.seal(convert.Encode(t))
		}
	}
	l.Tasks, l.charged = append(l.Tasks, row), append(l.charged, row.Resources...)
	return cmp.Or(err, row.Check())
}

func (l *launching) checkIDs(t *mesospb.TaskInfo) error {
	id, node := t.GetTaskId().GetValue(), t.GetAgentId().GetValue()
	// The acknowledgement of an end may be on its way to the state, which then decides.
	old, known := l.View.FrameworkTask(l.Framework.ID, id)
	if known && !old.Ended() || l.tasks[id] || slices.ContainsFunc(l.Tasks, func(o dcos.FrameworkTask) bool { return o.ID == id }) {
		return invalid("the framework has a task with the id %s already", id)
	}
	if node != string(l.Node.ID) {
		return invalid("agent_id is %.255q, but the offer is of agent %s", node, l.Node.ID)
	}
	return dcos.CheckMesosID("task", id)
}

// checkRunner checks that exactly one thing runs a task.
func (l *launching) checkRunner(t *mesospb.TaskInfo) error {
	switch {
	case !l.Group && (t.Command != nil) == (t.Executor != nil):
		return invalid("a task needs either command or executor, and not both")
	case !l.Group:
	case t.Executor != nil && (t.Executor.GetExecutorId().GetValue() != string(l.of.Executor) ||
		!sameExecutor(l.of.Info, convert.StoredExecutor(l.Framework.ID, t.Executor))):
		return invalid("executor differs from that of the group: leave it out")
	case t.Command == nil && l.of.Kind == dcos.ExecutorDefault:
		return invalid("a task of the DEFAULT executor needs a command")
	case t.Container != nil && t.Container.GetType() == mesospb.ContainerInfo_DOCKER:
		return invalid("container.type must be MESOS in a group: name an image in container.mesos")
	}
	return nil
}

// defineCommand makes the app of a task without an executor.
func (l *launching) defineCommand() error {
	t := l.infos[0]
	d := l.newDefinition("", l.charged)
	d.task(t, l.Tasks[0].Resources)
	d.network(t.Container)
	d.discover(t.Discovery, 0)
	return l.complete(d)
}

// defineExecutor makes the app of a custom executor. What its tasks say about commands,
// containers and checks is the executor's business.
func (l *launching) defineExecutor() error {
	all, e := slices.Clone(l.of.Resources), l.executor
	for i := range l.Tasks {
		if l.runs && dcos.SumPortions(l.Tasks[i].Resources).GPUs > 0 {
			return invalid("gpus cannot be added to executor %s while it runs: launch the task with an executor of its own", l.of.Executor)
		}
		if len(l.infos[i].Limits) > 0 {
			l.warn("limits has no effect for the tasks of a custom executor, which may use what they and it have asked for")
		}
		all = append(all, l.Tasks[i].Resources...)
	}
	d := l.newDefinition("executor.", all)
	if l.runs { // its mapped ports may belong to earlier tasks
		d.ports = anyPort()
	}
	d.process(e.Command, e.Container, all)
	d.network(e.Container)
	d.discover(e.Discovery, 0)
	if d.app.KillGraceMillis = millisOf(e.ShutdownGracePeriod); d.app.KillGraceMillis == nil {
		d.app.KillGraceMillis = new(int64(defaultShutdownMillis))
	}
	if slices.ContainsFunc(l.infos, func(t *mesospb.TaskInfo) bool { return hasVIP(t.Discovery) }) {
		l.warn("VIP labels have no effect in the discovery of a custom executor's task: put them into the executor's")
	}
	return l.complete(d)
}

// complete makes a definition that of the launch.
func (l *launching) complete(d *definition) error {
	err := d.check()
	l.App = d.app
	return err
}

// permit checks that the framework's user may define the app, and that its secrets exist.
func (l *launching) permit() error {
	if l.May != nil {
		if err := l.May(&l.App); err != nil {
			return inMesosWords("", err)
		}
	}
	if missing := l.View.MissingSecrets(&l.App); len(missing) > 0 && !(l.runs && l.of.Kind == dcos.ExecutorCustom) {
		return invalid("secret %s does not exist: set it with `dcos secret set %[1]s`", missing[0])
	}
	return nil
}

func (p *planner) seal(value []byte) ([]byte, error) {
	if p.Seal == nil {
		return nil, invalid("this master cannot keep secrets that come with a task")
	}
	return p.Seal(value)
}

// millisOf rounds a duration up to milliseconds. It returns nil for nil.
func millisOf(d *mesospb.DurationInfo) *int64 {
	if d == nil {
		return nil
	}
	const perMilli = 1_000_000
	ns := d.GetNanoseconds()
	return new(ns/perMilli + min(ns%perMilli, 1))
}
