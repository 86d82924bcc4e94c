package marathon

import (
	"cmp"
	"maps"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// event is an event of Marathon's stream /v2/events, as a JSON object.
type event map[string]any

func (e event) kind() string { s, _ := e["eventType"].(string); return s }

func newEvent(kind string, at dcos.Time, fields event) event {
	e := event{"eventType": kind, "timestamp": at.String()}
	maps.Copy(e, fields)
	return e
}

// eventsOf returns Marathon's events for the changes of one commit. Requests
// come before what is done about them: apps, then tasks, then deployments.
func eventsOf(c *state.Commit) []event {
	m := &mapper{c: c, replaced: map[dcos.AppID]bool{}, cancelled: map[string]bool{}, pods: map[dcos.AppID]bool{}}
	for _, ch := range c.Changes {
		m.note(ch)
	}
	for _, table := range []state.Table{state.TableApps, state.TableTasks, state.TableDeployments, state.TableGroupDeployments} {
		for _, ch := range c.Changes {
			if ch.Table == table && c.View.SeesChange(&ch) && !m.unlisted(ch) {
				m.change(ch)
			}
		}
	}
	return m.out
}

// mapper maps the changes of one commit to events.
type mapper struct {
	c   *state.Commit
	out []event
	// replaced holds the apps for which this commit starts a deployment. A
	// deployment of the same app that ends in this commit was replaced and has
	// failed.
	replaced  map[dcos.AppID]bool
	cancelled map[string]bool     // ids of deployments
	pods      map[dcos.AppID]bool // pods in this commit; the view may no longer have them
}

func (m *mapper) emit(kind string, fields event) {
	m.out = append(m.out, newEvent(kind, m.c.Time, fields))
}

// note records what the events of other changes depend on.
func (m *mapper) note(ch state.Change) {
	for _, row := range []any{ch.Old, ch.New} {
		if row, ok := row.(*state.AppRow); ok && row != nil && row.App.Pod != nil {
			m.pods[row.App.ID] = true
		}
	}
	switch row := ch.New.(type) {
	case *dcos.Deployment:
		if ch.Old == nil {
			m.replaced[row.App] = true
		}
	case *state.AuditRow:
		if row.Act == "cancel-deployment" {
			m.cancelled[row.Subject] = true
		}
	}
}

func (m *mapper) change(ch state.Change) {
	switch ch.Table {
	case state.TableApps:
		before, _ := ch.Old.(*state.AppRow)
		after, _ := ch.New.(*state.AppRow)
		m.app(before, after)
	case state.TableTasks:
		before, _ := ch.Old.(*dcos.Task)
		after, _ := ch.New.(*dcos.Task)
		m.task(before, after)
	case state.TableDeployments:
		before, _ := ch.Old.(*dcos.Deployment)
		after, _ := ch.New.(*dcos.Deployment)
		if !m.ofGroup(cmp.Or(after, before)) {
			m.deployment(before, after)
		}
	case state.TableGroupDeployments:
		before, _ := ch.Old.(*state.GroupDeployment)
		after, _ := ch.New.(*state.GroupDeployment)
		m.groupDeployment(before, after)
	}
}

// unlisted reports whether a change is about the app of a run or a framework, or one of its
// tasks, which Marathon does not know.
func (m *mapper) unlisted(ch state.Change) bool {
	if row, ok := cmp.Or(ch.New, ch.Old).(*state.AppRow); ok {
		return !row.App.Listed()
	}
	if k, ok := cmp.Or(ch.New, ch.Old).(*dcos.Task); ok && k.App.OfFramework() {
		row, ok := m.c.View.App(k.App)
		return !ok || !row.App.Listed()
	}
	_, ok := m.c.View.Run(dcos.TaskID(ch.Key).Run())
	return ok
}

// isPod reports whether an id belongs to a pod.
func (m *mapper) isPod(id dcos.AppID) bool {
	row, ok := m.c.View.App(id)
	return m.pods[id] || ok && row.App.Pod != nil
}

func (m *mapper) app(before, after *state.AppRow) {
	if (after != nil && after.App.Pod != nil) || (after == nil && before.App.Pod != nil) {
		m.podChange(before, after)
		return
	}
	switch {
	case after == nil:
		m.emit("app_terminated_event", event{"appId": before.App.ID})
	case before == nil || before.App.Version != after.App.Version:
		m.emit("api_post_event", event{"clientIp": "", "uri": "/v2/apps" + string(after.App.ID), "appDefinition": app.Render(after.App)})
		m.group(after.App)
	case before.Deleting != after.Deleting:
		m.group(after.App)
	}
}

// podChange emits events for pods. As in Marathon, they only tell that a pod
// was created, updated or deleted.
func (m *mapper) podChange(before, after *state.AppRow) {
	kind := ""
	switch {
	case after == nil:
		return
	case before == nil || before.Deleting && !after.Deleting:
		kind = "pod_created_event"
	case after.Deleting && !before.Deleting:
		kind = "pod_deleted_event"
	case before.App.Version != after.App.Version:
		kind = "pod_updated_event"
	default:
		return
	}
	m.emit(kind, event{"clientIp": "", "uri": "/v2/pods" + string(after.App.ID)})
	m.group(after.App)
}

func (m *mapper) group(a *dcos.App) {
	group := string(a.ID[:strings.LastIndexByte(string(a.ID), '/')])
	if group == "" {
		group = "/"
	}
	m.emit("group_change_success", event{"groupId": group, "version": m.c.Time.String()})
}

func (m *mapper) task(before, after *dcos.Task) {
	if after == nil {
		return // an ended task was removed from the history
	}
	condition := conditionOf(after)
	if before == nil || conditionOf(before) != condition || before.Goal != after.Goal {
		m.emit("instance_changed_event", event{
			"instanceId": dcos.InstanceOf(after.ID), "condition": condition, "runSpecId": after.App,
			"agentId": after.Node, "host": m.host(after), "runSpecVersion": after.Version.String(),
		})
	}
	m.health(before, after)
	if m.isPod(after.App) {
		return // the other events are for apps only
	}
	if after.State < dcos.TaskStaging || before != nil && before.State == after.State {
		return
	}
	t := renderTask(m.c.View, after, false)
	m.emit("status_update_event", event{
		"slaveId": after.Node, "taskId": after.ID, "taskStatus": after.State.String(), "message": after.Message, "appId": after.App,
		"host": t.Host, "ipAddresses": t.IPAddresses, "ports": ports(after), "version": after.Version.String(),
	})
}

// ports returns the host ports of a task. As in Marathon, a port without one leaves no gap.
func ports(k *dcos.Task) []int {
	out := make([]int, 0, len(k.Ports))
	for _, p := range k.Ports {
		if p != 0 {
			out = append(out, int(p))
		}
	}
	return out
}

func (m *mapper) host(k *dcos.Task) string {
	if n, ok := m.c.View.Node(k.Node); ok {
		return n.Hostname
	}
	return ""
}

var conditions = map[dcos.TaskState]string{
	dcos.TaskWaiting: "Scheduled", dcos.TaskPlaced: "Provisioned", dcos.TaskStaging: "Staging", dcos.TaskStarting: "Starting",
	dcos.TaskRunning: "Running", dcos.TaskFinished: "Finished", dcos.TaskFailed: "Failed", dcos.TaskKilled: "Killed",
	dcos.TaskError: "Error", dcos.TaskLost: "Gone",
}

func conditionOf(k *dcos.Task) string {
	if k.Live() && k.Goal == dcos.GoalStop {
		return "Killing"
	}
	return conditions[k.State]
}

// deployment emits events for the start, the steps and the end of a deployment.
// A deployment that is gone has succeeded unless it was cancelled or replaced.
func (m *mapper) deployment(before, after *dcos.Deployment) {
	switch {
	case before == nil:
		m.step("deployment_info", after, after.Step)
	case after != nil && after.Step == before.Step: // Marathon has no events for trials
	case after != nil:
		m.step("deployment_step_success", before, before.Step)
		m.step("deployment_info", after, after.Step)
	case m.replaced[before.App] || m.cancelled[string(before.ID)]:
		m.emit("deployment_failed", event{"id": before.ID, "plan": m.plan(before)})
	default:
		m.step("deployment_step_success", before, before.Step)
		m.emit("deployment_success", event{"id": before.ID, "plan": m.plan(before)})
	}
}

func (m *mapper) step(kind string, d *dcos.Deployment, n int) {
	current := client.DeploymentStep{Actions: []client.DeploymentAction{}}
	if all := steps(d, m.isPod(d.App)); n >= 1 && n <= len(all) {
		current = all[n-1]
	}
	m.emit(kind, event{"plan": m.plan(d), "currentStep": current})
}

func (m *mapper) plan(d *dcos.Deployment) event {
	return event{"id": d.ID, "version": d.Version.String(), "steps": steps(d, m.isPod(d.App))}
}
