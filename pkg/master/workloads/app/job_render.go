package app

import (
	"cmp"
	"maps"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// RenderJob returns a job's definition in Metronome's form, with all defaults. ParseJob of
// its JSON returns the same job.
func RenderJob(j *dcos.Job) client.Job {
	out := client.Job{
		ID: string(j.ID), Description: j.Description, Labels: map[string]string{},
		Dependencies: []client.JobRef{}, Schedules: []client.Schedule{}, Run: renderWork(&j.Work),
	}
	maps.Copy(out.Labels, j.Labels)
	for _, id := range j.Dependencies {
		out.Dependencies = append(out.Dependencies, client.JobRef{ID: string(id)})
	}
	for _, id := range j.Before {
		out.Before = append(out.Before, string(id))
	}
	for _, id := range j.After {
		out.After = append(out.After, string(id))
	}
	for _, s := range j.Schedules {
		out.Schedules = append(out.Schedules, RenderSchedule(s))
	}
	return out
}

// RenderSchedule returns a schedule in Metronome's form, without its next time.
func RenderSchedule(s dcos.Schedule) client.Schedule {
	out := client.Schedule{
		ID: s.ID, Cron: s.Cron, Timezone: s.Zone, StartingDeadlineSeconds: s.StartingDeadlineSeconds,
		ConcurrencyPolicy: "ALLOW", Enabled: !s.Disabled,
	}
	if s.Forbid {
		out.ConcurrencyPolicy = "FORBID"
	}
	return out
}

// renderWork leaves out what the task of a run cannot have.
func renderWork(w *dcos.Work) client.JobWork {
	a, app := &w.Task, Render(&w.Task)
	out := client.JobWork{
		Cmd: a.Cmd, Args: a.Args, User: a.User, CPUs: app.CPUs, Mem: app.Mem, Disk: app.Disk, GPUs: app.GPUs,
		Env: client.JoinVariables(a.Env, a.SecretEnv), Secrets: map[string]client.SecretSource{}, Placement: renderPlacement(a.Constraints),
		Artifacts: append([]client.Artifact{}, app.Fetch...), MaxLaunchDelay: cmp.Or(w.MaxLaunchDelaySeconds, dcos.DefaultMaxLaunchDelaySeconds),
		Volumes: []client.JobVolume{}, Networks: []client.Network{}, KillGraceSeconds: app.KillGraceSeconds,
		Restart: client.JobRestart{Policy: "NEVER", ActiveDeadlineSeconds: w.DeadlineSeconds, MaxRetries: int(w.MaxRetries)},
		Role:    string(a.Role), ResourceLimits: app.ResourceLimits, TTY: a.TTY, Files: app.Files,
		Array: w.Array.String(), TimeoutSeconds: w.TimeoutSeconds, Priority: app.Priority, Rightsize: app.Rightsize, Spot: a.Spot,
		StartingDeadlineSeconds: w.StartSeconds,
	}
	renderGang(w, &out)
	out.GPUShare, out.GPUModel, out.GPUMem = app.GPUShare, a.GPUModel, a.GPUMem
	if w.Retry {
		out.Restart.Policy = "ON_FAILURE"
	}
	if a.Network != dcos.NetworkHost {
		out.Networks = app.Networks
	}
	maps.Copy(out.Secrets, app.Secrets)
	if a.Container != nil {
		renderJobContainer(a.Container, app.Container, &out)
	}
	return out
}

func renderPlacement(all []dcos.Constraint) client.JobPlacement {
	out := client.JobPlacement{Constraints: []client.JobConstraint{}}
	for _, c := range all {
		if c.Operator == dcos.Cluster && c.Value != "" {
			c.Operator = dcos.Is
		}
		if c.Operator == dcos.Is || c.Operator == dcos.Like || c.Operator == dcos.Unlike {
			out.Constraints = append(out.Constraints, client.JobConstraint{Attribute: c.Field, Operator: string(c.Operator), Value: c.Value})
		}
	}
	return out
}

func renderJobContainer(c *dcos.Container, ofApp *client.AppContainer, out *client.JobWork) {
	out.LinuxInfo = ofApp.LinuxInfo
	pull := renderPullConfig(c.PullSecret)
	switch {
	case c.Image == "":
	case c.Type == "DOCKER" || len(c.Parameters) > 0:
		out.Docker = &client.JobDocker{Image: c.Image, ForcePullImage: c.ForcePull, Privileged: c.Privileged, Parameters: ofApp.Docker.Parameters, PullConfig: pull}
	default:
		out.UCR = &client.JobUCR{Image: client.JobImage{ID: c.Image, Kind: "docker", ForcePull: c.ForcePull, PullConfig: pull}, Privileged: c.Privileged}
	}
	for i, v := range c.Volumes {
		switch {
		case v.Secret != "":
			out.Volumes = append(out.Volumes, client.JobVolume{ContainerPath: v.ContainerPath, Secret: v.Secret})
		case v.Persistent == nil && v.Borrow == "":
			out.Volumes = append(out.Volumes, client.JobVolume{ContainerPath: v.ContainerPath, HostPath: v.HostPath + v.SandboxPath, Mode: ofApp.Volumes[i].Mode, From: ofApp.Volumes[i].From})
		}
	}
}
