package marathon

import (
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// renderHealth adds the results of a task's checks to out. It leaves out
// Marathon's times, which the state does not keep.
func renderHealth(k *dcos.Task, def *dcos.App, out *client.AppTask) {
	f := k.Health.Results()
	checks := max(len(def.HealthChecks), 1) // the image may have one
	for i := range checks {
		if f.Seen>>i&1 == 0 || !k.Live() {
			continue
		}
		r := client.HealthCheckResult{Alive: f.Failing>>i&1 == 0, InstanceID: dcos.InstanceOf(k.ID)}
		if !r.Alive {
			r.ConsecutiveFailures, r.LastFailureCause = int(f.Failures), k.Message
		}
		out.HealthCheckResults = append(out.HealthCheckResults, r)
	}
	if def.InfoCheck != nil && f.Checked {
		out.CheckResult = renderResult(def.InfoCheck, int(f.Result))
	}
}

func renderResult(c *dcos.Check, result int) *client.CheckResult {
	switch c.Probe {
	case dcos.ProbeCommand:
		return &client.CheckResult{Command: &client.CommandResult{ExitCode: result}}
	case dcos.ProbeTCP:
		return &client.CheckResult{TCP: &client.TCPResult{Succeeded: result == 1}}
	}
	return &client.CheckResult{HTTP: &client.HTTPResult{StatusCode: result}}
}

// readiness returns the results of the readiness check for the tasks of an
// app's newest version.
func readiness(v state.View, id dcos.AppID) []client.ReadinessCheckResult {
	out := []client.ReadinessCheckResult{}
	row, ok := v.App(id)
	if !ok || row.App.Readiness == nil {
		return out
	}
	for k := range v.TasksOf(id) {
		if k.Version == row.App.Version && k.State == dcos.TaskRunning && k.Goal == dcos.GoalRun {
			out = append(out, client.ReadinessCheckResult{Name: row.App.Readiness.Name, TaskID: string(k.ID), Ready: k.Health.Results().Ready})
		}
	}
	return out
}

// health emits events for changed results of a task's checks.
func (m *mapper) health(before, after *dcos.Task) {
	if before == nil || before.Health == after.Health {
		return
	}
	def, ok := m.c.View.AppVersion(after.App, after.Version)
	if !ok {
		return
	}
	was, is := before.Health.Results(), after.Health.Results()
	instance, version := dcos.InstanceOf(after.ID), after.Version.String()
	if before.Health.Healthy() != after.Health.Healthy() || before.Health.Unhealthy() != after.Health.Unhealthy() {
		m.emit("instance_health_changed_event", event{
			"instanceId": instance, "runSpecId": after.App, "healthy": after.Health.Healthy(), "runSpecVersion": version,
		})
	}
	if def.Pod != nil {
		return // the other events are for apps only
	}
	for i := range def.HealthChecks {
		if bit := uint8(1) << i; is.Failing&bit != 0 && (was.Failing&bit == 0 || is.Failures > was.Failures) {
			m.emit("failed_health_check_event", event{"appId": after.App, "taskId": instance, "healthCheck": app.Render(def).HealthChecks[i]})
		}
	}
	if before.Health.Healthy() != after.Health.Healthy() || before.Health.Unhealthy() != after.Health.Unhealthy() {
		m.emit("health_status_changed_event", event{
			"appId": after.App, "instanceId": instance, "taskId": after.ID, "version": version, "alive": after.Health.Healthy(),
		})
	}
	if after.Reason == dcos.ReasonHealth && after.State == dcos.TaskKilled {
		m.emit("unhealthy_instance_kill_event", event{
			"appId": after.App, "taskId": after.ID, "instanceId": instance, "version": version, "reason": after.Message,
			"host": m.host(after), "slaveId": after.Node,
		})
	}
}
