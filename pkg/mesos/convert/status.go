package convert

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
)

// The reasons of updates that masters make without a task.
const (
	ReasonInvalidOffers     dcos.Reason = "INVALID_OFFERS"
	ReasonUnauthorized      dcos.Reason = "TASK_UNAUTHORIZED"
	ReasonGroupInvalid      dcos.Reason = "TASK_GROUP_INVALID"
	ReasonGroupUnauthorized dcos.Reason = "TASK_GROUP_UNAUTHORIZED"
)

// Notice returns an update that is not stored and not acknowledged: a refusal, or the answer
// about a task that is not known. The node may be "". The state is one that the framework knows.
func Notice(f *dcos.Framework, task string, node dcos.NodeID, u dcos.TaskUpdate) *mesospb.TaskStatus {
	s := &mesospb.TaskStatus{}
	fill(s, f, task, node, &u)
	return s
}

func fill(s *mesospb.TaskStatus, f *dcos.Framework, task string, node dcos.NodeID, u *dcos.TaskUpdate) {
	s.TaskId, s.AgentId = &mesospb.TaskID{Value: &task}, AgentID(node)
	s.State, s.Source = new(mesospb.TaskState(u.State.For(f.Capabilities))), new(mesospb.TaskStatus_Source(u.Source))
	s.Message, s.Reason = cmp.Or(optional(u.Message), s.Message), cmp.Or(Reason(u.Reason), s.Reason)
	if s.Timestamp == nil {
		s.Timestamp = new(float64(u.At) / 1000)
	}
	if u.State == dcos.MesosUnreachable {
		s.UnreachableTime = TimeInfo(u.At)
	}
}

// Reason returns a reason as Mesos has it. It is nil where Mesos gives none, as for a command
// that has failed by itself.
func Reason(r dcos.Reason) *mesospb.TaskStatus_Reason {
	switch r {
	case "", dcos.ReasonCommand:
		return nil
	case dcos.ReasonImage:
		r = dcos.ReasonLaunch
	}
	if number, ok := mesospb.TaskStatus_Reason_value["REASON_"+string(r)]; ok {
		return new(mesospb.TaskStatus_Reason(number))
	}
	return nil
}

// Status returns an update of a task, with its uuid. n is the task's node, or nil if that is gone.
func Status(f *dcos.Framework, t *dcos.FrameworkTask, u *dcos.TaskUpdate, n *dcos.Node) *mesospb.TaskStatus {
	s := decoded(u.Status, &mesospb.TaskStatus{})
	fill(s, f, t.ID, t.Node, u)
	s.ExecutorId, s.ContainerStatus, s.Uuid = ExecutorID(t.Executor), containerStatus(t, n, s.ContainerStatus), nil
	if u.ID != (dcos.UpdateID{}) {
		s.Uuid = u.ID[:]
	}
	if healthy, known := u.Checks.Healthy(); known {
		s.Healthy = &healthy
	}
	if s.CheckStatus == nil {
		s.CheckStatus = checkStatus(t, u.Checks)
	}
	if u.State.Terminal() {
		describeEnd(s, f, t, u)
	}
	return s
}

// Reconciled returns the answer to the question how a task fares.
func Reconciled(f *dcos.Framework, t *dcos.FrameworkTask, n *dcos.Node, now dcos.Time) *mesospb.TaskStatus {
	s := Status(f, t, t.Told(), n)
	s.Source, s.Reason, s.Message = new(mesospb.TaskStatus_SOURCE_MASTER), Reason(dcos.ReasonReconciliation), new("Reconciliation: Latest task state")
	s.Timestamp, s.Uuid, s.Data, s.Labels = new(float64(now)/1000), nil, nil, nil
	return s
}

// containerStatus adds to what an executor has said, which may be nil.
func containerStatus(t *dcos.FrameworkTask, n *dcos.Node, said *mesospb.ContainerStatus) *mesospb.ContainerStatus {
	out := cmp.Or(said, &mesospb.ContainerStatus{})
	out.ContainerId = ContainerID(t.Container)
	ip := t.IP
	if ip == "" && n != nil {
		ip = n.IP
	}
	if len(out.NetworkInfos) == 0 && ip != "" {
		out.NetworkInfos = []*mesospb.NetworkInfo{{IpAddresses: []*mesospb.NetworkInfo_IPAddress{{Protocol: new(mesospb.NetworkInfo_IPv4), IpAddress: &ip}}}}
	}
	return out
}

// ContainerID returns the id of a task's container. That of a pod's container has a parent.
func ContainerID(id dcos.TaskID) *mesospb.ContainerID {
	out := &mesospb.ContainerID{Value: new(string(id))}
	if pod := id.Row(); pod != id {
		out.Parent = &mesospb.ContainerID{Value: new(string(pod))}
	}
	return out
}

// checkStatus returns the result of a task's check. Until there is one, Mesos sends the type alone.
func checkStatus(t *dcos.FrameworkTask, checks dcos.CheckResult) *mesospb.CheckStatusInfo {
	const fieldCheck = 13 // of TaskInfo, of which each update would otherwise decode all
	b := field(t.Info, fieldCheck)
	if b == nil {
		return nil
	}
	out := &mesospb.CheckStatusInfo{Type: decoded(b, &mesospb.CheckInfo{}).Type}
	result, known := checks.Info()
	switch out.GetType() {
	case mesospb.CheckInfo_COMMAND:
		if out.Command = new(mesospb.CheckStatusInfo_Command); known {
			out.Command.ExitCode = new(int32(result))
		}
	case mesospb.CheckInfo_HTTP:
		if out.Http = new(mesospb.CheckStatusInfo_Http); known && result != 0 {
			out.Http.StatusCode = &result
		}
	default:
		if out.Tcp = new(mesospb.CheckStatusInfo_Tcp); known {
			out.Tcp.Succeeded = new(result != 0)
		}
	}
	return out
}

// field returns the bytes of a nested message, or nil if there is none.
func field(message []byte, number protowire.Number) []byte {
	for len(message) > 0 {
		at, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			break
		}
		if at == number && kind == protowire.BytesType {
			b, _ := protowire.ConsumeBytes(message[protowire.SizeTag(at):size])
			return b
		}
		message = message[size:]
	}
	return nil
}

// describeEnd words an end as Mesos does, because schedulers search these messages.
func describeEnd(s *mesospb.TaskStatus, f *dcos.Framework, t *dcos.FrameworkTask, u *dcos.TaskUpdate) {
	asked := dcos.SumPortions(t.Resources)
	switch x := t.Exit; {
	case u.Reason == dcos.ReasonMemory:
		s.Message = new(fmt.Sprintf("Memory limit exceeded: Requested: %sMB", asked.Mem))
		s.Limitation = &mesospb.TaskResourceLimitation{Resources: Set(resource.Set{Mem: asked.Mem}, FormatFor(f, t.Role))}
	case u.Reason == dcos.ReasonDisk:
		s.Limitation = &mesospb.TaskResourceLimitation{Resources: Set(resource.Set{Disk: asked.Disk}, FormatFor(f, t.Role))}
	case x == nil || x.Unknown || t.Kind == dcos.ExecutorCustom || u.Reason != "" && u.Reason != dcos.ReasonCommand:
	case t.Kind == dcos.ExecutorDefault && u.State == dcos.MesosKilled: // the message says what has ended the group
	case x.Signal != 0:
		s.Message = new("Command terminated with signal " + signalName(x.Signal))
	case (x.Code == 126 || x.Code == 127) && u.Message != "": // the agent's words say what to do
		s.Message = new(fmt.Sprintf("Command exited with status %d (%s)", x.Code, u.Message))
	default:
		s.Message = new(fmt.Sprintf("Command exited with status %d", x.Code))
	}
}

// signalName returns what strsignal says for the signals that usually end a process.
func signalName(signal int) string {
	names := [...]string{
		1: "Hangup", "Interrupt", "Quit", "Illegal instruction", "Trace/breakpoint trap", "Aborted", "Bus error", "Floating point exception",
		"Killed", "User defined signal 1", "Segmentation fault", "User defined signal 2", "Broken pipe", "Alarm clock", "Terminated",
	}
	if signal > 0 && signal < len(names) {
		return names[signal]
	}
	return fmt.Sprint(signal)
}
