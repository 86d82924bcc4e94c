package mesos

import (
	"encoding/json"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/state"
)

// What the JSON endpoints show of frameworks other than marathon. Mesos flattens ids,
// resources and labels there, and writes the rest as in its messages.
type (
	frameworkTask struct {
		task                          // without the fields that the ones below hide
		Limits      map[string]any    `json:"limits,omitempty"`
		Statuses    []frameworkStatus `json:"statuses"`
		Labels      []json.RawMessage `json:"labels,omitempty"`
		Discovery   json.RawMessage   `json:"discovery,omitempty"`
		Container   json.RawMessage   `json:"container,omitempty"`
		HealthCheck json.RawMessage   `json:"health_check,omitempty"`
	}
	frameworkStatus struct {
		State     string            `json:"state"`
		Timestamp float64           `json:"timestamp"`
		Healthy   *bool             `json:"healthy,omitempty"`
		Labels    []json.RawMessage `json:"labels,omitempty"`
		Container json.RawMessage   `json:"container_status,omitempty"`
		Check     json.RawMessage   `json:"check_status,omitempty"`
	}
	offerState struct {
		ID          string `json:"id"`
		FrameworkID string `json:"framework_id"`
		Allocation  struct {
			Role dcos.RoleID `json:"role"`
		} `json:"allocation_info"`
		SlaveID   string    `json:"slave_id"`
		Resources resources `json:"resources"`
	}
	executorState struct {
		ID          string            `json:"executor_id"`
		Name        string            `json:"name"`
		FrameworkID string            `json:"framework_id"`
		Command     json.RawMessage   `json:"command,omitempty"`
		Resources   resources         `json:"resources"`
		Labels      []json.RawMessage `json:"labels,omitempty"`
		Type        string            `json:"type"`
		SlaveID     string            `json:"slave_id"`
	}
)

func frameworkTaskOf(v state.View, f *dcos.Framework, t *dcos.FrameworkTask) frameworkTask {
	m := frameworkTaskMessage(v, f, t)
	out := frameworkTask{
		task: task{
			ID: t.ID, Name: t.Name, FrameworkID: string(f.ID), ExecutorID: m.GetExecutorId().GetValue(), SlaveID: string(t.Node),
			State: m.GetState().String(), Resources: resourcesOf(sumOf(t.Resources)), Role: string(t.Role), User: m.GetUser(),
		},
		Limits: map[string]any{}, Statuses: []frameworkStatus{}, Labels: rawList(m.GetLabels().GetLabels()),
		Discovery: rawJSON(m.Discovery), Container: rawJSON(m.Container), HealthCheck: rawJSON(m.HealthCheck),
	}
	for name, limit := range m.Limits {
		if out.Limits[name] = limit.GetValue(); !(limit.GetValue() < 1e300) { // JSON has no such numbers
			out.Limits[name] = "Infinity"
		}
	}
	for _, s := range m.Statuses {
		out.Statuses = append(out.Statuses, frameworkStatus{
			State: s.GetState().String(), Timestamp: s.GetTimestamp(), Healthy: s.Healthy, Labels: rawList(s.GetLabels().GetLabels()),
			Container: rawJSON(s.ContainerStatus), Check: rawJSON(s.CheckStatus),
		})
	}
	return out
}

// frameworkList returns the list that has a framework's task.
func frameworkList(t *dcos.FrameworkTask) string {
	return listOf(t.Ended(), t.State() == dcos.MesosUnreachable)
}

func (c *scene) frameworkTaskStates(f *dcos.Framework, list string) iter.Seq[any] {
	return func(yield func(any) bool) {
		for t := range frameworkTasks(c.View, f.ID) {
			if frameworkList(t) == list && !yield(frameworkTaskOf(c.View, f, t)) {
				return
			}
		}
	}
}

func (c *scene) offerStates(f dcos.FrameworkID) iter.Seq[any] {
	return func(yield func(any) bool) {
		for _, o := range c.offers.to(f).listed {
			row := offerState{ID: string(o.ID), FrameworkID: string(f), SlaveID: string(o.Node.ID), Resources: resourcesOf(sumOf(guaranteed(o.Resources)))}
			if row.Allocation.Role = o.Role; !yield(row) {
				return
			}
		}
	}
}

func (c *scene) executorStates(f dcos.FrameworkID) iter.Seq[any] {
	return func(yield func(any) bool) {
		for k := range c.Executors(f) {
			of := c.FrameworkOf(k)
			info := convert.ExecutorInfo(of)
			row := executorState{
				ID: string(of.Executor), Name: info.GetName(), FrameworkID: string(f), Command: rawJSON(info.Command),
				Resources: resourcesOf(sumOf(of.Resources)), Labels: rawList(info.GetLabels().GetLabels()), Type: "DEFAULT", SlaveID: string(k.Node),
			}
			if of.Kind == dcos.ExecutorCustom {
				row.Type = "CUSTOM"
			}
			if !yield(row) {
				return
			}
		}
	}
}
