// Package accept checks the operations of an ACCEPT as Mesos does, and turns them into a
// command for the state and into refusals for the framework.
//
// Tasks and executors become definitions of apps, which pass the rules of package app. Every
// field of Mesos has its effect, causes a warning, or is refused by name. An operation that is
// refused changes nothing, and those after it go on. Whether the node still has room is for the
// state to say. The messages that come in are not modified.
package accept

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

// Request is an ACCEPT whose offers hold.
type Request struct {
	View      state.View
	Framework *dcos.Framework
	// ID becomes that of the command.
	ID string
	// Node, Role and Offered are those of the offers, merged.
	Node    *dcos.Node
	Role    dcos.RoleID
	Offered []dcos.Portion
	Now     dcos.Time
	// Starting, if set, returns the Info of an executor that an earlier command starts on the
	// node, while that is not committed.
	Starting func(dcos.ExecutorID) ([]byte, bool)
	// May returns an error if the framework's user may not define an app. Nil allows all.
	May func(*dcos.App) error
	// Seal seals a value for dcos.InlineSecret. Without it, tasks that bring secrets are refused.
	Seal func(value []byte) ([]byte, error)
}

// Plan is what follows from an ACCEPT.
type Plan struct {
	// Command is to be proposed, unless it has no operations.
	Command state.Accept
	// Used is what the command takes of the offers, and Tasks the number of tasks that it launches.
	Used  []dcos.Portion
	Tasks int
	// Refused answers what is not in the command.
	Refused Refusals
	// Warnings name the fields without effect, each once. They say nothing of the single task,
	// so that a log can leave out repeats.
	Warnings []string

	framework *dcos.Framework
}

// maxWarnings bounds the warnings of a plan.
const maxWarnings = 20

// planner holds what the operations so far have left.
type planner struct {
	Request
	plan *Plan
	free pool
	// tasks and operations are the ids that the command has. executors are those that it starts.
	tasks, operations map[string]bool
	executors         map[dcos.ExecutorID][]byte
}

// Check checks operations in order. Each may use what those before it have reserved or created.
func Check(r Request, ops []*mesospb.Offer_Operation) *Plan {
	p := planner{
		Request: r, free: r.Offered, tasks: map[string]bool{}, operations: map[string]bool{}, executors: map[dcos.ExecutorID][]byte{},
		plan: &Plan{Command: state.Accept{Framework: r.Framework.ID, ID: r.ID, Node: r.Node.ID, Role: r.Role}, framework: r.Framework},
	}
	for _, op := range ops {
		switch op.GetType() {
		case mesospb.Offer_Operation_LAUNCH:
			for _, t := range op.Launch.GetTaskInfos() {
				p.launch(op, t.Executor, []*mesospb.TaskInfo{t})
			}
		case mesospb.Offer_Operation_LAUNCH_GROUP:
			p.launch(op, op.LaunchGroup.GetExecutor(), op.LaunchGroup.GetTaskGroup().GetTasks())
		default:
			if err := p.change(op); err != nil {
				p.refuser().operation(op.GetType().String(), op.GetId().GetValue(), err)
			}
		}
	}
	p.plan.Used = pool(r.Offered).without(p.free)
	return p.plan
}

func (p *planner) refuser() refuser { return refuser{&p.plan.Refused, p.Framework, p.Node.ID, p.Now} }

func (p *planner) warn(text string) {
	if all := p.plan.Warnings; len(all) < maxWarnings && !slices.Contains(all, text) {
		p.plan.Warnings = append(all, text)
	}
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", dcos.ErrInvalid, fmt.Sprintf(format, args...))
}
