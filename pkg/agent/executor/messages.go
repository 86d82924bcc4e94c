package executor

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/executorpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// decode reads and checks a call of an executor. Its errors are dcos.ErrInvalid.
func decode(x *dcos.ExecutorLaunch, in mesos.Encoding, body []byte) (executorpb.Call_Type, agent.ExecutorCall, error) {
	var m executorpb.Call
	if err := in.Unmarshal(body, &m); err != nil {
		return 0, agent.ExecutorCall{}, err
	}
	call, err := callOf(x, &m)
	if err != nil {
		return 0, agent.ExecutorCall{}, fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	return m.GetType(), call, nil
}

func callOf(x *dcos.ExecutorLaunch, m *executorpb.Call) (call agent.ExecutorCall, _ error) {
	switch f, id := m.GetFrameworkId().GetValue(), m.GetExecutorId().GetValue(); {
	case m.Type == nil:
		return call, errors.New("the call has no type")
	case f != string(x.Framework) || id != string(x.ID):
		return call, fmt.Errorf("executor %.255q of framework %.255q is unknown here: use MESOS_EXECUTOR_ID and MESOS_FRAMEWORK_ID", id, f)
	case m.GetType() == executorpb.Call_SUBSCRIBE:
		if m.Subscribe == nil {
			return call, errors.New("SUBSCRIBE needs the field subscribe")
		}
		for _, t := range m.Subscribe.UnacknowledgedTasks {
			call.Tasks = append(call.Tasks, t.GetTaskId().GetValue())
		}
		for _, u := range m.Subscribe.UnacknowledgedUpdates {
			if update, err := updateOf(x, u.GetStatus()); err == nil { // the others were refused before
				call.Updates = append(call.Updates, update)
			}
		}
	case m.GetType() == executorpb.Call_UPDATE:
		update, err := updateOf(x, m.GetUpdate().GetStatus())
		return agent.ExecutorCall{Updates: []agent.TaskUpdate{update}}, err
	case m.GetType() == executorpb.Call_MESSAGE:
		if m.Message == nil {
			return call, errors.New("MESSAGE needs the field message")
		}
		if call.Message = m.Message.Data; len(call.Message) > dcos.MaxExecutorMessage {
			return call, fmt.Errorf("a message of %d bytes, expected at most %d", len(call.Message), dcos.MaxExecutorMessage)
		}
	}
	return call, nil
}

func updateOf(x *dcos.ExecutorLaunch, s *mesospb.TaskStatus) (u agent.TaskUpdate, _ error) {
	switch state := s.GetState(); {
	case s == nil:
		return u, errors.New("UPDATE needs the field update")
	case len(s.Uuid) != len(u.UUID):
		return u, fmt.Errorf("status.uuid has %d bytes, expected %d", len(s.Uuid), len(u.UUID))
	case s.ExecutorId != nil && s.ExecutorId.GetValue() != string(x.ID):
		return u, fmt.Errorf("status.executor_id is %.255q, expected %q", s.ExecutorId.GetValue(), x.ID)
	case s.GetSource() != mesospb.TaskStatus_SOURCE_EXECUTOR:
		return u, errors.New("status.source must be SOURCE_EXECUTOR")
	case state < 0 || state >= mesospb.TaskState_TASK_UNKNOWN || state == mesospb.TaskState_TASK_STAGING || state == mesospb.TaskState_TASK_UNREACHABLE:
		return u, fmt.Errorf("an executor cannot report the state %s", state)
	case len(s.GetTaskId().GetValue()) > dcos.MaxMesosID:
		return u, fmt.Errorf("status.task_id has over %d bytes", dcos.MaxMesosID)
	}
	u = agent.TaskUpdate{ID: s.GetTaskId().GetValue(), UUID: dcos.UpdateID(s.Uuid), State: dcos.MesosState(s.GetState()), Status: mesos.Protobuf.Marshal(s)}
	if len(s.GetMessage()) <= dcos.MaxMessage { // a shortened one would replace that of the status
		u.Message = s.GetMessage()
	}
	if len(u.Status) > dcos.MaxUpdateStatus {
		return u, fmt.Errorf("a status of %d bytes, expected at most %d: shorten its data or its message", len(u.Status), dcos.MaxUpdateStatus)
	}
	return u, nil
}

// subscribed returns the first event of a stream.
func (e *endpoint) subscribed() (*executorpb.Event, error) {
	m := &executorpb.Event_Subscribed{
		ExecutorInfo: &mesospb.ExecutorInfo{}, FrameworkInfo: &mesospb.FrameworkInfo{}, AgentInfo: e.Node,
		ContainerId: &mesospb.ContainerID{Value: new(string(e.Task))},
	}
	if err := errors.Join(mesos.Protobuf.Unmarshal(e.Launch.Info, m.ExecutorInfo), mesos.Protobuf.Unmarshal(e.Launch.FrameworkInfo, m.FrameworkInfo)); err != nil {
		return nil, fmt.Errorf("the stored description of the executor: %w", err)
	}
	return &executorpb.Event{Type: executorpb.Event_SUBSCRIBED.Enum(), Subscribed: m}, nil
}

// encode returns the message for an event of the agent.
func encode(ev agent.ExecutorEvent) *executorpb.Event {
	id := &mesospb.TaskID{Value: &ev.ID}
	switch ev.Kind {
	case agent.EventLaunch, agent.EventLaunchGroup:
		return launch(ev)
	case agent.EventKill:
		kill := &executorpb.Event_Kill{TaskId: id}
		if ev.GraceMillis >= 0 {
			kill.KillPolicy = &mesospb.KillPolicy{GracePeriod: &mesospb.DurationInfo{Nanoseconds: new(ev.GraceMillis * int64(time.Millisecond))}}
		}
		return &executorpb.Event{Type: executorpb.Event_KILL.Enum(), Kill: kill}
	case agent.EventAcknowledged:
		return &executorpb.Event{Type: executorpb.Event_ACKNOWLEDGED.Enum(), Acknowledged: &executorpb.Event_Acknowledged{TaskId: id, Uuid: ev.UUID[:]}}
	case agent.EventMessage:
		return &executorpb.Event{Type: executorpb.Event_MESSAGE.Enum(), Message: &executorpb.Event_Message{Data: append([]byte{}, ev.Data[0]...)}}
	}
	return &executorpb.Event{Type: executorpb.Event_SHUTDOWN.Enum()}
}

func launch(ev agent.ExecutorEvent) *executorpb.Event {
	tasks := make([]*mesospb.TaskInfo, len(ev.Data))
	for i, info := range ev.Data {
		tasks[i] = &mesospb.TaskInfo{}
		if err := mesos.Protobuf.Unmarshal(info, tasks[i]); err != nil {
			return &executorpb.Event{Type: executorpb.Event_ERROR.Enum(), Error: &executorpb.Event_Error{Message: new("the stored description of a task: " + err.Error())}}
		}
	}
	if ev.Kind == agent.EventLaunch {
		return &executorpb.Event{Type: executorpb.Event_LAUNCH.Enum(), Launch: &executorpb.Event_Launch{Task: tasks[0]}}
	}
	return &executorpb.Event{Type: executorpb.Event_LAUNCH_GROUP.Enum(), LaunchGroup: &executorpb.Event_LaunchGroup{TaskGroup: &mesospb.TaskGroupInfo{Tasks: tasks}}}
}

// state answers with as much of the agent's /state as the executor may know: the node, and
// its own ids.
func (e *endpoint) state(w http.ResponseWriter) {
	type object = map[string]any
	w.Header().Set("Content-Type", mesos.JSON.MediaType())
	_ = json.NewEncoder(w).Encode(object{ // fails only if the executor has gone
		"id": e.Node.GetId().GetValue(), "hostname": e.Node.GetHostname(), "flags": object{}, "completed_frameworks": []object{},
		"frameworks": []object{{"id": e.Launch.Framework, "executors": []object{{"id": e.Launch.ID, "container": e.Task}}}},
	})
}
