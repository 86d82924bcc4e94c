package launch

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Resize is what an agent needs to change the size of a task without a restart.
var Resize = dcos.Feature{Since: 1, Words: "change the size of a running task"}

// Tables is what an agent needs to run an edge and to reach virtual IPs and the overlay.
var Tables = dcos.Feature{Since: 3, Words: "run an edge, or reach virtual IPs and the overlay"}

// Frameworks is what an agent needs to run the tasks and executors of frameworks.
var Frameworks = dcos.Feature{Since: 5, Words: "run the tasks of frameworks"}

// BestEffort is what an agent needs to keep best-effort tasks from harming others.
var BestEffort = dcos.Feature{Since: 6, Words: "run best-effort tasks"}

// Disks is what an agent needs for volumes on further disks, and at either end of a move.
var Disks = dcos.Feature{Since: 7, Words: "move volumes, or keep them on extra disks"}

// Pauses is what an agent needs for a container with dcos.PodContainer.Pause.
var Pauses = dcos.Feature{Since: 9, Words: "pause tasks for backups"}

// Sharing is what an agent needs for volumes that several apps use.
var Sharing = dcos.Feature{Since: 9, Words: "share volumes between apps"}

// Needs returns the newest feature that the launches of an app use. An agent
// without it would silently ignore a part of them, so the scheduler places no
// task on its node, and dispatch sends it none.
func Needs(a *dcos.App) dcos.Feature {
	volumes := a.VolumeMounts()
	switch { // the newest first
	case a.Pod != nil && slices.ContainsFunc(a.Pod.Containers, func(c dcos.PodContainer) bool { return c.Pause != nil }):
		return Pauses
	case slices.ContainsFunc(a.Images(), func(i dcos.ContainerImage) bool { _, own := dcos.OwnImage(*i.Name); return own }):
		return dcos.StoredImages
	case a.Container != nil && (a.Container.Privileged || slices.ContainsFunc(a.Container.Parameters, func(p dcos.Parameter) bool { return p.Key == "device" })):
		return dcos.Feature{Since: 9, Words: "give privileges and devices to tasks"}
	case a.Gang() != nil || isScript(a):
		return dcos.Feature{Since: 9, Words: "run gangs and batch scripts"}
	case len(a.Need.Shares) > 0:
		return dcos.Feature{Since: 9, Words: "share a GPU between tasks"}
	case a.Run != nil && a.Run.Guessed:
		return dcos.Feature{Since: 9, Words: "run jobs whose memory is right-sized"}
	case a.Keeper() != "" || a.Idle():
		return Sharing
	case a.IsTrial():
		return dcos.Feature{Since: 9, Words: "try backups"}
	case len(a.NetworkVolumes()) > 0:
		return dcos.Feature{Since: 9, Words: "mount network volumes"}
	case a.Isolated:
		return dcos.Feature{Since: 8, Words: "keep teams apart"}
	case usesBinary(a):
		return dcos.Feature{Since: 7, Words: "give its own program to tasks"}
	case a.BestEffort():
		return BestEffort
	case a.Framework != nil:
		return Frameworks
	case a.Run != nil && a.Run.Session != 0:
		return dcos.Feature{Since: 4, Words: "run commands for dcos run"}
	case len(a.Secrets) > 0 && len(a.SecretUses()) > 0:
		return dcos.Feature{Since: 4, Words: "give secrets to tasks"}
	case a.Pod.HasFact(dcos.FactKey) || a.Pod.HasFact(dcos.FactCertificate):
		return dcos.Feature{Since: 4, Words: "give certificates to tasks"}
	case len(a.Files) > 0:
		return dcos.Feature{Since: 4, Words: "write the files of apps"}
	case a.Network == dcos.NetworkOverlay:
		return dcos.Feature{Since: Tables.Since, Words: "run tasks on the overlay"}
	case a.Pod != nil && slices.ContainsFunc(a.Pod.Containers, func(c dcos.PodContainer) bool { return len(c.Files) > 0 }):
		return dcos.Feature{Since: 2, Words: "write the configuration files of services"}
	case slices.ContainsFunc(volumes, func(v dcos.VolumeMount) bool { return v.Borrow != "" }):
		return dcos.Feature{Since: 2, Words: "run commands of services on the volumes of an instance"}
	case a.Fence == dcos.FenceLease:
		return dcos.Feature{Since: 1, Words: "fence tasks"}
	case len(a.HealthChecks) > 0 || a.Readiness != nil || a.InfoCheck != nil:
		return dcos.Feature{Since: 1, Words: "run checks"}
	case len(volumes) > 0:
		return dcos.Feature{Since: 1, Words: "mount volumes"}
	case len(a.Fetch) > 0:
		return dcos.Feature{Since: 1, Words: "fetch files"}
	case a.Limits != nil || settingsOf(a).process() != nil:
		return dcos.Feature{Since: 1, Words: "apply the process settings of the app, or limits that differ from its needs"}
	case a.Need.GPUs > 0:
		return dcos.Feature{Since: 1, Words: "provide GPUs"}
	case a.Pod != nil:
		return dcos.Feature{Since: 1, Words: "run pods"}
	case a.Network == dcos.NetworkBridge:
		return dcos.Feature{Since: 1, Words: "run tasks in a bridge network"}
	}
	return dcos.Feature{}
}
