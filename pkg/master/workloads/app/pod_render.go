package app

import (
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// RenderPod returns a pod's definition in Marathon's form, with all defaults.
// ParsePod of its JSON returns the same pod.
func RenderPod(a *dcos.App) client.Pod {
	out := client.Pod{
		ID: string(a.ID), Version: a.Version.String(), Labels: a.Labels, User: a.User, Role: string(a.EffectiveRole()),
		Containers: make([]client.PodContainer, len(a.Pod.Containers)), Volumes: make([]client.PodVolume, len(a.Pod.Volumes)),
		Networks: renderNetworks(a), Fence: renderFence(a.Fence), Routes: renderRoutes(a), Aliases: a.Aliases,
		Dependencies:      renderDependencies(a.Dependencies),
		Autoscale:         RenderAutoscale(a.Autoscale),
		ExecutorResources: renderAmounts(a.Pod.Executor),
		Scaling:           client.PodScaling{Kind: "fixed", Instances: int(a.Instances)},
		Scheduling: client.PodScheduling{
			Backoff: client.PodBackoff{
				Backoff: seconds(a.Backoff.InitialMillis), BackoffFactor: float64(a.Backoff.FactorMilli) / 1000, MaxLaunchDelay: seconds(a.Backoff.MaxMillis),
			},
			Upgrade:       renderUpgrade(a),
			Placement:     client.PodPlacement{Constraints: []client.PodConstraint{}, AcceptedResourceRoles: append([]string{}, a.Roles...)},
			KillSelection: renderKillSelection(a.KillSelection), UnreachableStrategy: renderUnreachable(a.Unreachable),
		},
	}
	if r := a.Residency; r != nil && a.Member == nil && *r != *impliedResidency(a) {
		out.Scheduling.Residency = renderResidency(r)
	}
	out.Priority, out.Rightsize, out.Spot = RenderPriority(a.Priority), string(a.Rightsize), a.Spot
	out.Secrets, out.Environment = renderSecrets(a.Secrets), renderEnv(a.Env, a.SecretEnv)
	out.GPUModel, out.GPUMem = a.GPUModel, a.GPUMem
	for _, c := range ownConstraints(a) {
		out.Scheduling.Placement.Constraints = append(out.Scheduling.Placement.Constraints,
			client.PodConstraint{FieldName: c.Field, Operator: string(c.Operator), Value: c.Value})
	}
	for i, v := range a.Pod.Volumes {
		out.Volumes[i] = client.PodVolume{Name: v.ContainerPath, Host: v.HostPath, Persistent: renderPersistent(v.Persistent), Secret: v.Secret, External: renderExternal(v.Network)}
	}
	for i := range a.Pod.Containers {
		out.Containers[i] = renderPodContainer(&a.Pod.Containers[i])
	}
	for i := range a.HealthChecks {
		c := &a.HealthChecks[i]
		out.Containers[c.Container].HealthCheck = &client.ContainerCheck{
			InfoCheck: *renderInfoCheck(c), GracePeriodSeconds: seconds(c.GraceMillis), MaxConsecutiveFailures: int(c.MaxFailures),
		}
	}
	if c := a.InfoCheck; c != nil {
		out.Containers[c.Container].Check = renderInfoCheck(c)
	}
	return out
}

func renderAmounts(s resource.Set) client.PodResources {
	return client.PodResources{CPUs: s.CPUs.Float(), Mem: s.Mem.Float(), Disk: s.Disk.Float(), GPUs: s.GPUs}
}

func renderPodContainer(c *dcos.PodContainer) client.PodContainer {
	out := client.PodContainer{
		Name: c.Name, Resources: renderAmounts(c.Need), ResourceLimits: renderLimits(c.Limits), User: c.User,
		Labels: c.Labels, Artifacts: renderFetch(c.Fetch), TTY: c.TTY, Environment: renderEnv(c.Env, c.SecretEnv),
	}
	if c.Kind != dcos.ContainerMain {
		out.Kind = c.Kind.String()
	}
	if c.Cmd != "" || len(c.Args) > 0 {
		out.Exec = &client.PodExec{Command: client.ExecCommand{Shell: c.Cmd, Argv: c.Args}}
		if c.NoEntrypoint {
			out.Exec.OverrideEntrypoint = &c.NoEntrypoint
		}
	}
	if c.Image != "" {
		out.Image = &client.PodImage{Kind: "DOCKER", ID: c.Image, ForcePull: c.ForcePull, PullConfig: renderPullConfig(c.PullSecret)}
	}
	if c.Linux != nil {
		out.LinuxInfo = renderLinux(c.Linux)
	}
	if c.KillGraceMillis != nil {
		out.Lifecycle = &client.PodLifecycle{KillGracePeriodSeconds: seconds(*c.KillGraceMillis)}
	}
	for i := range c.Files { // without their text, which may contain secrets
		out.Files = append(out.Files, c.Files[i].Path)
	}
	for _, m := range c.Mounts {
		out.VolumeMounts = append(out.VolumeMounts, client.PodMount{Name: m.Volume, MountPath: m.Path, ReadOnly: m.ReadOnly})
	}
	for _, e := range c.Endpoints {
		host := int(e.HostPort)
		one := client.PodEndpoint{Name: e.Name, Protocol: strings.Split(e.Protocol, ","), Labels: e.Labels, HostPort: &host}
		if e.Private {
			one.HostPort = nil
		}
		if port := int(e.ContainerPort); port != 0 {
			one.ContainerPort = &port
		}
		out.Endpoints = append(out.Endpoints, one)
	}
	return out
}
