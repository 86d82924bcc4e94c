package marathon

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// embed selects what an app's document contains besides the definition and
// counts.
type embed struct {
	tasks, failure bool
}

// parseEmbed parses the embed parameters. It ignores unknown ones.
func parseEmbed(values []string) embed {
	var e embed
	for _, v := range values {
		switch trimEmbed(v) {
		case "tasks":
			e.tasks = true
		case "lastTaskFailure":
			e.failure = true
		case "failures":
			e.tasks, e.failure = true, true
		}
	}
	return e
}

func trimEmbed(v string) string {
	for _, prefix := range []string{"group.apps.", "apps.", "app."} {
		if len(v) > len(prefix) && v[:len(prefix)] == prefix {
			return v[len(prefix):]
		}
	}
	return v
}

// renderApp returns the document of an app.
func renderApp(v state.View, row *state.AppRow, e embed) client.App {
	out := app.Render(row.App)
	out.ImageDigest = dcos.PinnedDigest(row.Pins, row.App, 0)
	counts, tasks := client.AppCounts{}, []client.AppTask{}
	for k := range v.TasksOf(row.App.ID) {
		if !k.Live() {
			continue
		}
		switch {
		case k.Goal == dcos.GoalStop:
		case k.State == dcos.TaskRunning:
			counts.TasksRunning++
			if k.Health.Unhealthy() {
				counts.TasksUnhealthy++
			} else if k.Health.Healthy() {
				counts.TasksHealthy++
			}
		default:
			counts.TasksStaged++
		}
		if e.tasks {
			tasks = append(tasks, renderTask(v, k, false))
		}
	}
	out.AppCounts = &counts
	deployments := []client.DeploymentRef{}
	if g, _, ok := v.HeldBy(state.Target{Kind: state.KindApp, ID: row.App.ID}); ok {
		deployments = append(deployments, client.DeploymentRef{ID: string(g.ID)})
	} else if d, ok := v.DeploymentOf(row.App.ID); ok {
		deployments = append(deployments, client.DeploymentRef{ID: string(d.ID)})
	}
	out.Deployments = &deployments
	if e.tasks {
		out.Tasks = &tasks
	}
	if e.failure && row.LastFailure != nil {
		out.LastTaskFailure = renderFailure(row.App.ID, row.LastFailure)
	}
	return out
}

func renderFailure(id dcos.AppID, f *state.LastFailure) *client.TaskFailure {
	return &client.TaskFailure{
		AppID: string(id), Host: f.Host, Message: f.Message, State: f.State.String(), TaskID: string(f.Task),
		Timestamp: f.At.String(), Version: f.Version.String(), SlaveID: string(f.Node),
	}
}

// taskState returns Marathon's name for a task's state.
func taskState(k *dcos.Task) string {
	switch {
	case k.Live() && k.Goal == dcos.GoalStop:
		return "TASK_KILLING"
	case k.Unreachable != 0:
		return "TASK_UNREACHABLE"
	}
	return k.State.String()
}

// renderTask returns the document of a task. As in Marathon, only the list of
// all tasks has service ports.
func renderTask(v state.View, k *dcos.Task, servicePorts bool) client.AppTask {
	out := client.AppTask{
		ID: string(k.ID), AppID: string(k.App), SlaveID: string(k.Node), State: taskState(k), Role: string(dcos.DefaultRole),
		Ports: []int{}, ServicePorts: []int{}, IPAddresses: []client.IPAddress{}, HealthCheckResults: []client.HealthCheckResult{}, LocalVolumes: localVolumes(v, k),
	}
	if n, ok := v.Node(k.Node); ok {
		out.Host, out.Region, out.Zone = n.Hostname, n.Region, n.Zone
		ip := n.IP
		if k.Hold != nil && k.Hold.IP != "" {
			ip = k.Hold.IP
		}
		out.IPAddresses = append(out.IPAddresses, client.IPAddress{IPAddress: ip, Protocol: "IPv4"})
	}
	if k.Live() {
		out.StagedAt, out.StartedAt, out.Version = k.PlacedAt.String(), k.StartedAt.String(), k.Version.String()
		out.Ports = ports(k)
	}
	if def, ok := v.AppVersion(k.App, k.Version); ok {
		out.Role = string(def.EffectiveRole())
		for _, p := range def.Ports {
			if servicePorts {
				out.ServicePorts = append(out.ServicePorts, int(p.Port))
			}
		}
		renderHealth(k, def, &out)
	}
	return out
}

// localVolumes returns the persistent volumes that a task has or had.
func localVolumes(v state.View, k *dcos.Task) []client.LocalVolume {
	out := []client.LocalVolume{}
	if k.Hold == nil {
		return out
	}
	for _, id := range k.Hold.Volumes {
		volume := client.LocalVolume{RunSpecID: string(k.App), PersistenceID: string(id), UUID: string(id[strings.LastIndexByte(string(id), '#')+1:])}
		if row, ok := v.Volume(id); ok {
			volume.ContainerPath = row.Path
		}
		out = append(out, volume)
	}
	return out
}

// renderDeployment returns the document of a deployment.
func renderDeployment(v state.View, d *dcos.Deployment) client.DeploymentInfo {
	row, ok := v.App(d.App)
	pod := ok && row.App.Pod != nil
	out := client.DeploymentInfo{
		ID: string(d.ID), Version: d.Version.String(), AffectedApps: []string{string(d.App)}, AffectedPods: []string{},
		Steps: steps(d, pod), CurrentActions: []client.DeploymentAction{}, CurrentStep: d.Step, TotalSteps: len(d.Steps), Care: app.RenderCare(v, d),
	}
	if pod {
		out.AffectedApps, out.AffectedPods = out.AffectedPods, out.AffectedApps
	}
	if d.Step >= 1 && d.Step <= len(d.Steps) {
		out.CurrentActions = slices.Clone(out.Steps[d.Step-1].Actions)
		for i := range out.CurrentActions {
			out.CurrentActions[i].ReadinessCheckResults = readiness(v, d.App)
		}
	}
	return out
}

// steps returns the steps of a deployment with Marathon's names for apps or for
// pods.
func steps(d *dcos.Deployment, pod bool) []client.DeploymentStep {
	out := []client.DeploymentStep{}
	for _, a := range d.Steps {
		act := client.DeploymentAction{Action: string(a), App: string(d.App), ReadinessCheckResults: []client.ReadinessCheckResult{}}
		if pod {
			act.Action, act.App, act.Pod = strings.Replace(act.Action, "Application", "Pod", 1), "", act.App
		}
		out = append(out, client.DeploymentStep{Actions: []client.DeploymentAction{act}})
	}
	return out
}
