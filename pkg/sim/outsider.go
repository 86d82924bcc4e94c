package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// outsider is the scheduler of a framework. It knows nothing but Mesos' messages. Once the faults
// are over it kills its tasks and gives up its reservations, and may then leave.
type outsider struct {
	w    *world
	name string
	role dcos.RoleID
	habits

	id      dcos.FrameworkID // "" until it has one
	st      *subscription    // nil before the first subscription
	away    time.Duration    // it does not subscribe before then
	left    bool             // it has been torn down for good
	leaves  bool
	made    int               // tasks, operations and volumes
	live    map[string]string // the agents of its tasks whose end it has not heard of
	ignored map[string]bool   // tasks of which it has failed to acknowledge an update
}

// habits say how a scheduler behaves.
type habits struct {
	most     int           // tasks at once
	cpus     float64       // of each task; 0 means that they differ
	longest  time.Duration // life of a task
	failover time.Duration
	refuse   float64 // the seconds in its filters
	aware    bool    // of partitions
	modern   bool    // it has the capabilities for several roles and refined reservations
	groups   bool    // some of its launches are task groups
	reserves bool    // its tasks run on reservations with volumes
	sits     bool    // it never answers an offer
	sloppy   bool    // it hangs up, answers late, overlooks updates and kills tasks
}

func newOutsider(w *world, role dcos.RoleID) *outsider {
	o := &outsider{
		w: w, name: fmt.Sprint("f", len(w.outsiders)), role: role, leaves: w.rng.one(2), habits: habits{refuse: 5, failover: time.Hour},
		live: map[string]string{}, ignored: map[string]bool{},
	}
	w.outsiders = append(w.outsiders, o)
	return o
}

func (o *outsider) start(after time.Duration) {
	o.w.after(after, "framework", 0, func() {
		if !o.left {
			o.act()
			o.start(o.w.rng.between(200*time.Millisecond, time.Second))
		}
	})
}

// subscribing reports whether it may have a framework whose id it does not know yet.
func (o *outsider) subscribing() bool {
	return !o.left && (o.st == nil || !o.st.accepted || o.st.ended || o.st.at.over())
}

// act does what the scheduler does without being asked.
func (o *outsider) act() {
	w, g := o.w, &o.w.rng
	if o.st != nil && o.st.at.over() {
		o.st.ended = true
	}
	switch {
	case o.st == nil || o.st.ended:
		if s := w.aServer(); s != nil && (w.now >= o.away || w.calm) {
			o.st = s.open(o, o.subscribeCall())
		}
	case !o.st.accepted:
	case w.calm:
		o.windUp()
	case !o.sloppy:
	case g.one(60):
		w.count("framework hangs up")
		o.away = w.now + g.pick(0, 2*time.Second, 15*time.Second)
		o.st.hangUp()
	case g.one(10) && len(o.live) > 0:
		o.kill(o.tasks()[g.below(len(o.live))])
	case g.one(40):
		o.reconcile()
	case g.one(30):
		o.call(schedulerpb.Call_SUPPRESS, &schedulerpb.Call{})
	case g.one(8):
		o.call(schedulerpb.Call_REVIVE, &schedulerpb.Call{})
	}
}

func (o *outsider) windUp() {
	for _, id := range o.tasks() {
		o.kill(id)
	}
	switch {
	case o.reserves && o.w.check.rest.at == 0:
		o.call(schedulerpb.Call_REVIVE, &schedulerpb.Call{})
	case o.leaves && !o.reserves && (len(o.live) == 0 || o.w.rng.one(4)):
		o.call(schedulerpb.Call_TEARDOWN, &schedulerpb.Call{})
	}
}

func (o *outsider) tasks() []string { return slices.Sorted(maps.Keys(o.live)) }

func (o *outsider) frameworkID() *mesospb.FrameworkID {
	if o.id == "" {
		return nil
	}
	return &mesospb.FrameworkID{Value: new(string(o.id))}
}

func (o *outsider) subscribeCall() *schedulerpb.Call {
	info := &mesospb.FrameworkInfo{Id: o.frameworkID(), Name: &o.name, User: new("nobody"), FailoverTimeout: new(o.failover.Seconds()), Role: new(string(o.role))}
	var has []mesospb.FrameworkInfo_Capability_Type
	if o.w.rules.gpus { // or no node is offered to it
		has = append(has, mesospb.FrameworkInfo_Capability_GPU_RESOURCES)
	}
	if o.aware {
		has = append(has, mesospb.FrameworkInfo_Capability_PARTITION_AWARE, mesospb.FrameworkInfo_Capability_TASK_KILLING_STATE)
	}
	if o.modern {
		info.Role, info.Roles = nil, []string{string(o.role)}
		has = append(has, mesospb.FrameworkInfo_Capability_MULTI_ROLE, mesospb.FrameworkInfo_Capability_RESERVATION_REFINEMENT)
	}
	for _, c := range has {
		info.Capabilities = append(info.Capabilities, &mesospb.FrameworkInfo_Capability{Type: &c})
	}
	return &schedulerpb.Call{Type: new(schedulerpb.Call_SUBSCRIBE), FrameworkId: info.Id, Subscribe: &schedulerpb.Call_Subscribe{FrameworkInfo: info}}
}

func (o *outsider) call(kind schedulerpb.Call_Type, c *schedulerpb.Call) {
	c.Type, c.FrameworkId = &kind, o.frameworkID()
	o.w.count("framework calls " + kind.String())
	o.st.call(c)
}

func (o *outsider) kill(id string) {
	o.call(schedulerpb.Call_KILL, &schedulerpb.Call{Kill: &schedulerpb.Call_Kill{TaskId: &mesospb.TaskID{Value: &id}}})
}

// reconcile asks for the tasks that it knows, and for all others.
func (o *outsider) reconcile() {
	var known []*schedulerpb.Call_Reconcile_Task
	for _, id := range o.tasks() {
		known = append(known, &schedulerpb.Call_Reconcile_Task{TaskId: &mesospb.TaskID{Value: &id}, AgentId: &mesospb.AgentID{Value: new(o.live[id])}})
	}
	if len(known) > 0 {
		o.call(schedulerpb.Call_RECONCILE, &schedulerpb.Call{Reconcile: &schedulerpb.Call_Reconcile{Tasks: known}})
	}
	o.call(schedulerpb.Call_RECONCILE, &schedulerpb.Call{Reconcile: &schedulerpb.Call_Reconcile{}})
}

// hear handles an event of its stream.
func (o *outsider) hear(e *schedulerpb.Event) {
	w := o.w
	w.count("framework hears " + e.GetType().String())
	if kind := e.GetType(); o.st.accepted == (kind == schedulerpb.Event_SUBSCRIBED) && kind != schedulerpb.Event_ERROR {
		w.fail("framework %s gets %s; it has had SUBSCRIBED on that stream: %t", o.name, kind, o.st.accepted)
	}
	switch e.GetType() {
	case schedulerpb.Event_SUBSCRIBED:
		o.id, o.st.accepted = dcos.FrameworkID(e.Subscribed.FrameworkId.GetValue()), true
		o.reconcile()
	case schedulerpb.Event_OFFERS:
		for _, offer := range e.Offers.Offers {
			o.offered(offer)
		}
	case schedulerpb.Event_UPDATE:
		o.updated(e.Update.Status)
	case schedulerpb.Event_UPDATE_OPERATION_STATUS:
		if s := e.UpdateOperationStatus.Status; s.Uuid != nil {
			o.call(schedulerpb.Call_ACKNOWLEDGE_OPERATION_STATUS, &schedulerpb.Call{
				AcknowledgeOperationStatus: &schedulerpb.Call_AcknowledgeOperationStatus{AgentId: s.AgentId, OperationId: s.OperationId, Uuid: s.Uuid.Value},
			})
		}
	case schedulerpb.Event_ERROR:
		w.note("framework %s: %s", o.name, e.Error.GetMessage())
		if o.st.hangUp(); e.Error.GetMessage() == "Framework has been removed" {
			o.id, o.left = "", w.calm && o.leaves && !o.reserves
			clear(o.live)
		}
	}
}

func (o *outsider) updated(s *mesospb.TaskStatus) {
	w, id := o.w, s.TaskId.GetValue()
	w.note("framework %s: %s is %s (%s %s), uuid %.4x", o.name, id, s.GetState(), s.GetReason(), s.GetMessage(), s.Uuid)
	w.count("framework hears " + s.GetState().String())
	w.check.told(o, s)
	if endsTask(s.GetState()) {
		delete(o.live, id)
	} else {
		o.live[id] = s.GetAgentId().GetValue()
	}
	switch {
	case s.Uuid == nil:
	case o.sloppy && !o.ignored[id] && w.rng.one(15):
		o.ignored[id] = true
		w.count("framework overlooks an update")
	default:
		w.check.frameworks.acknowledged[dcos.UpdateID(s.Uuid)] = true
		o.call(schedulerpb.Call_ACKNOWLEDGE, &schedulerpb.Call{Acknowledge: &schedulerpb.Call_Acknowledge{AgentId: s.AgentId, TaskId: s.TaskId, Uuid: s.Uuid}})
	}
}

// endsTask reports whether a scheduler gives a task up.
func endsTask(s mesospb.TaskState) bool {
	switch s {
	case mesospb.TaskState_TASK_STAGING, mesospb.TaskState_TASK_STARTING, mesospb.TaskState_TASK_RUNNING, mesospb.TaskState_TASK_KILLING, mesospb.TaskState_TASK_UNREACHABLE:
		return false
	}
	return true
}
