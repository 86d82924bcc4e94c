package marathon

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// Marathon's states of pods and their instances.
const (
	podPending  = "PENDING"
	podStaging  = "STAGING"
	podStable   = "STABLE"
	podDegraded = "DEGRADED"
	podTerminal = "TERMINAL"
)

// podStatus returns the status of a pod and its instances in Marathon's form. The
// state keeps no time for the pod's status, so that is the latest change of any
// instance.
func podStatus(v state.View, row *state.AppRow) client.PodStatus {
	out := client.PodStatus{
		ID: string(row.App.ID), Spec: app.RenderPod(row.App), Status: podDegraded,
		Instances: []client.PodInstance{}, TerminationHistory: []client.PodTermination{},
	}
	since, stable := row.App.Version, 0
	for k := range v.TasksOf(row.App.ID) {
		if k.State == dcos.TaskWaiting && k.Attempt <= 1 {
			continue // it has never had a node
		}
		def, ok := v.AppVersion(k.App, k.Version)
		if !ok || def.Pod == nil {
			continue
		}
		instance := podInstance(v, k, def, row.Pins)
		if instance.Status == podStable {
			stable++
		}
		since = max(since, sinceOf(k))
		out.Instances = append(out.Instances, instance)
	}
	if stable >= int(row.App.Instances) {
		out.Status = podStable
	} else {
		out.Message = strconv.Itoa(stable) + " of " + strconv.Itoa(int(row.App.Instances)) + " instances are stable"
	}
	if f := row.LastFailure; f != nil {
		out.TerminationHistory = append(out.TerminationHistory, podTermination(v, f))
	}
	out.StatusSince, out.LastChanged, out.LastUpdated = since.String(), since.String(), since.String()
	return out
}

// sinceOf returns when a task entered its state.
func sinceOf(k *dcos.Task) dcos.Time {
	return max(k.CreatedAt, k.PlacedAt, k.StartedAt, k.EndedAt, k.Unreachable)
}

// instanceStatus returns Marathon's state of an instance.
func instanceStatus(k *dcos.Task) string {
	switch {
	case k.State.Terminal() || k.Live() && k.Goal == dcos.GoalStop:
		return podTerminal
	case k.Unreachable != 0 || k.State == dcos.TaskRunning && k.Health.Unhealthy():
		return podDegraded
	case k.State == dcos.TaskRunning:
		return podStable
	case k.State >= dcos.TaskStaging:
		return podStaging
	}
	return podPending
}

func podInstance(v state.View, k *dcos.Task, def *dcos.App, pins []dcos.ImagePin) client.PodInstance {
	since := sinceOf(k).String()
	out := client.PodInstance{
		ID: dcos.InstanceOf(k.ID), Status: instanceStatus(k), StatusSince: since, Message: k.Message, Conditions: []client.PodCondition{},
		AgentID: string(k.Node), Networks: []client.PodNetwork{}, LocalVolumes: localVolumes(v, k), Role: string(def.EffectiveRole()),
		Resources:     client.PodResources{CPUs: k.Asked().CPUs.Float(), Mem: k.Asked().Mem.Float(), Disk: k.Need.Disk.Float(), GPUs: k.Need.GPUs},
		SpecReference: "/v2/pods" + string(k.App) + "::versions/" + k.Version.String(), LastChanged: since, LastUpdated: since,
		Containers: make([]client.PodContainerStatus, len(def.Pod.Containers)),
	}
	if n, ok := v.Node(k.Node); ok {
		out.AgentHostname, out.AgentRegion, out.AgentZone = n.Hostname, n.Region, n.Zone
		ip := n.IP
		if k.Hold != nil && k.Hold.IP != "" {
			ip = k.Hold.IP
		}
		for name := range strings.SplitSeq(string(def.Overlay), ",") { // one without a name, off the overlay
			out.Networks = append(out.Networks, client.PodNetwork{Name: name, Addresses: []string{ip}})
		}
	}
	ports := slices.DeleteFunc(slices.Clone(k.Ports), func(p uint16) bool { return p == 0 })
	for i := range def.Pod.Containers {
		out.Containers[i], ports = podContainer(k, def, i, ports)
		out.Containers[i].ImageDigest = dcos.PinnedDigest(pins, def, i)
	}
	return out
}

// podContainer returns the status of one container. Ports are the host ports of
// this and all following containers; podContainer returns those of the
// following ones.
func podContainer(k *dcos.Task, def *dcos.App, i int, ports []uint16) (client.PodContainerStatus, []uint16) {
	c := &def.Pod.Containers[i]
	cs := k.Container(i)
	since := cs.Since.String()
	if cs.Since == 0 {
		since = sinceOf(k).String()
	}
	out := client.PodContainerStatus{
		Name: c.Name, Status: cs.State.String(), StatusSince: since, Conditions: []client.PodCondition{}, Endpoints: []client.PodEndpointStatus{},
		Resources:   &client.PodResources{CPUs: c.Need.CPUs.Float(), Mem: c.Need.Mem.Float(), Disk: c.Need.Disk.Float(), GPUs: c.Need.GPUs},
		LastChanged: since, LastUpdated: since,
	}
	switch {
	case cs.Ended():
		out.Termination = containerExit(cs)
	case k.Live():
		out.ContainerID = string(dcos.ContainerTaskID(k.ID, c.Name))
		if s := taskState(k); s != k.State.String() { // it is being killed or is unreachable
			out.Status = s
		}
	}
	healthy := containerHealth(k, def, i)
	if healthy != nil {
		out.Conditions = append(out.Conditions, client.PodCondition{
			Name: "healthy", Value: strconv.FormatBool(*healthy), Reason: "health-reported-by-mesos", LastChanged: since, LastUpdated: since,
		})
	}
	if f := k.Health.Results(); f.Checked && def.InfoCheck != nil && int(def.InfoCheck.Container) == i {
		out.CheckResult = renderResult(def.InfoCheck, int(f.Result))
	}
	for _, e := range c.Endpoints {
		one := client.PodEndpointStatus{Name: e.Name, Healthy: healthy}
		if e.Mapped && len(ports) > 0 {
			port := int(ports[0])
			one.AllocatedHostPort, ports = &port, ports[1:]
		}
		out.Endpoints = append(out.Endpoints, one)
	}
	return out, ports
}

// containerExit returns how a container ended, without an exit code if that is
// unknown.
func containerExit(cs dcos.ContainerState) *client.PodExit {
	exit, out := cs.Exit(), &client.PodExit{}
	if exit.Code >= 0 {
		out.ExitCode = &exit.Code
	}
	if exit.Code != 0 {
		out.Message = exit.String()
	}
	return out
}

// containerHealth reports whether a container is healthy, nil if that is
// unknown.
func containerHealth(k *dcos.Task, def *dcos.App, i int) *bool {
	f := k.Health.Results()
	for n := range def.HealthChecks {
		if int(def.HealthChecks[n].Container) == i && f.Seen>>n&1 == 1 && k.Live() {
			healthy := f.Failing>>n&1 == 0
			return &healthy
		}
	}
	return nil
}

// podTermination returns the last failure. It includes the containers as long
// as the state keeps the task.
func podTermination(v state.View, f *state.LastFailure) client.PodTermination {
	out := client.PodTermination{
		InstanceID: dcos.InstanceOf(f.Task), StartedAt: f.At.String(), TerminatedAt: f.At.String(), Message: f.Message, Containers: []client.PodContainerEnd{},
	}
	k, ok := v.Task(f.Task)
	if !ok {
		return out
	}
	if k.StartedAt != 0 {
		out.StartedAt = k.StartedAt.String()
	}
	if def, ok := v.AppVersion(k.App, k.Version); ok && def.Pod != nil {
		for i := range def.Pod.Containers {
			cs := k.Container(i)
			end := client.PodContainerEnd{ContainerID: string(dcos.ContainerTaskID(k.ID, def.Pod.Containers[i].Name)), LastKnownState: cs.State.String()}
			if cs.Ended() {
				end.Termination = containerExit(cs)
			}
			out.Containers = append(out.Containers, end)
		}
	}
	return out
}

// killedInstance returns an instance in the state before it was killed.
func killedInstance(v state.View, k *dcos.Task) client.KilledInstance {
	out := client.KilledInstance{
		InstanceID: dcos.InstanceOf(k.ID), RunSpecVersion: k.Version.String(), UnreachableStrategy: json.RawMessage("{}"),
		State: client.PodInstanceState{Condition: conditionOf(k), Since: sinceOf(k).String(), ActiveSince: k.StartedAt.String(), Goal: "Running"},
	}
	if k.Final {
		out.State.Goal = "Decommissioned"
	}
	if k.Health.Healthy() || k.Health.Unhealthy() {
		healthy := k.Health.Healthy()
		out.State.Healthy = &healthy
	}
	if n, ok := v.Node(k.Node); ok {
		out.AgentInfo = &client.PodAgent{Host: n.Hostname, AgentID: string(n.ID), Region: n.Region, Zone: n.Zone, Attributes: []string{}}
	}
	if def, ok := v.AppVersion(k.App, k.Version); ok && def.Pod != nil {
		out.UnreachableStrategy = app.RenderPod(def).Scheduling.UnreachableStrategy
	}
	return out
}
