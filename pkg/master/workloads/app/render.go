package app

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func itoa(n int) string { return strconv.Itoa(n) }

// Render returns an app's definition in Marathon's form, with all defaults. Parse
// of its JSON returns the same app.
func Render(a *dcos.App) client.App {
	out := client.App{
		ID: string(a.ID), Cmd: a.Cmd, Args: a.Args, User: a.User, Env: renderEnv(a.Env, a.SecretEnv),
		Instances: int(a.Instances), CPUs: a.Need.CPUs.Float(), Mem: a.Need.Mem.Float(), Disk: a.Need.Disk.Float(), GPUs: a.Need.GPUs,
		AcceptedResourceRoles: a.Roles, Role: string(a.EffectiveRole()),
		Labels:          a.Labels,
		PortDefinitions: make([]client.PortDefinition, 0, len(a.Ports)), RequirePorts: a.RequirePorts,
		BackoffSeconds: seconds(a.Backoff.InitialMillis), BackoffFactor: float64(a.Backoff.FactorMilli) / 1000,
		MaxLaunchDelaySeconds: seconds(a.Backoff.MaxMillis),
		UpgradeStrategy:       renderUpgrade(a),
		UnreachableStrategy:   renderUnreachable(a.Unreachable),
		KillSelection:         renderKillSelection(a.KillSelection),
		Fence:                 renderFence(a.Fence),
		EveryNode:             a.EveryNode,
		Version:               a.Version.String(),
	}
	out.Dependencies, out.Autoscale = renderDependencies(a.Dependencies), RenderAutoscale(a.Autoscale)
	out.Priority, out.Rightsize, out.Spot = RenderPriority(a.Priority), string(a.Rightsize), a.Spot
	out.GPUShare, out.GPUModel, out.GPUMem = a.Need.SharedGPUs().Float(), a.GPUModel, a.GPUMem
	if a.Resize == dcos.ResizeInPlace {
		out.Resize = "live"
	}
	if out.Labels == nil {
		out.Labels = map[string]string{}
	}
	out.Fetch, out.Routes, out.Aliases = renderFetch(a.Fetch), renderRoutes(a), a.Aliases
	out.Secrets, out.Files = renderSecrets(a.Secrets), renderFiles(a.Files)
	for _, c := range ownConstraints(a) {
		one := []string{c.Field, string(c.Operator)}
		if c.Value != "" {
			one = append(one, c.Value)
		}
		out.Constraints = append(out.Constraints, one)
	}
	if a.KillGraceMillis != nil {
		s := seconds(*a.KillGraceMillis)
		out.KillGraceSeconds = &s
	}
	renderChecks(a, &out)
	if a.Container != nil {
		out.Container = renderContainer(a.Container)
	}
	out.Residency = renderResidency(a.Residency)
	if a.TTY {
		out.TTY = &a.TTY
	}
	out.ResourceLimits = renderLimits(a.Limits)
	renderNetwork(a, &out)
	if a.LastConfigChange != 0 {
		out.VersionInfo = &client.VersionInfo{LastScalingAt: a.LastScaling.String(), LastConfigChangeAt: a.LastConfigChange.String()}
	}
	return out
}

func renderKillSelection(k dcos.KillSelection) string {
	if k == dcos.OldestFirst {
		return "OLDEST_FIRST"
	}
	return "YOUNGEST_FIRST"
}

// renderFence returns "" if the app is not fenced.
func renderFence(f dcos.Fence) string {
	if f == dcos.FenceLease {
		return "lease"
	}
	return ""
}

func seconds(millis int64) float64 { return (time.Duration(millis) * time.Millisecond).Seconds() }

func renderContainer(c *dcos.Container) *client.AppContainer {
	out := &client.AppContainer{Type: c.Type, Volumes: renderVolumes(c.Volumes)}
	if c.Image != "" {
		out.Docker = &client.DockerContainer{Image: c.Image, ForcePullImage: c.ForcePull, Privileged: c.Privileged, Parameters: []client.DockerParameter{}, PullConfig: renderPullConfig(c.PullSecret)}
		for _, p := range c.Parameters {
			out.Docker.Parameters = append(out.Docker.Parameters, client.DockerParameter{Key: p.Key, Value: p.Value})
		}
	}
	if c.Linux != nil {
		out.LinuxInfo = renderLinux(c.Linux)
	}
	return out
}

func renderVolumes(volumes []dcos.VolumeMount) []client.AppVolume {
	out := make([]client.AppVolume, 0, len(volumes))
	for _, v := range volumes {
		one := client.AppVolume{ContainerPath: v.ContainerPath, Mode: "RW", HostPath: v.HostPath + v.SandboxPath, Secret: v.Secret}
		if v.ReadOnly {
			one.Mode = "RO"
		}
		one.Persistent, one.External = renderPersistent(v.Persistent), renderExternal(v.Network)
		if v.From != nil {
			one.From = &client.SharedVolume{App: string(v.From.App), Volume: v.From.Volume}
		}
		out = append(out, one)
	}
	return out
}

func renderResidency(r *dcos.Residency) *client.Residency {
	if r == nil {
		return nil
	}
	out := &client.Residency{TaskLostBehavior: waitForever, RelaunchEscalationTimeoutSeconds: r.TimeoutSeconds}
	if r.Restore {
		out.TaskLostBehavior = restoreAfter
	} else if r.Relaunch {
		out.TaskLostBehavior = relaunchAfter
	}
	return out
}

func renderUnreachable(u dcos.Unreachable) json.RawMessage {
	if u.Disabled {
		return json.RawMessage(`"disabled"`)
	}
	return json.RawMessage(fmt.Sprintf(`{"inactiveAfterSeconds":%d,"expungeAfterSeconds":%d}`, u.InactiveSeconds, u.ExpungeSeconds))
}
