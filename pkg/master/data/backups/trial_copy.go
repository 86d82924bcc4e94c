package backups

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// WhyNotStarted returns why the trials of a series run no program on its data, or "". A copy has the
// variables and secrets of the original, so it runs only if nothing leads out of its container.
func WhyNotStarted(s *dcos.BackupSeries) string {
	switch a := s.App; {
	case a == nil:
		return "a service needs a network, on which its copy could reach the original's peers"
	case Trials(s).NoStart:
		return "its settings say so"
	case len(a.HealthChecks) == 0:
		return "it has no health check"
	case slices.ContainsFunc(a.VolumeMounts(), func(m dcos.VolumeMount) bool { return m.HostPath != "" || m.Network != nil }):
		return "a copy would share its host paths or network volumes" // even one that is only read may hold a socket
	}
	for _, l := range launch.Commands(s.App) {
		if l.Image == "" {
			return "without an image, a copy would reach the files of its machine"
		} else if valueOf(valueOf(l.Process).Caps).Bounding&^dcos.DefaultCaps != 0 {
			return "a copy would have more than the default capabilities"
		}
	}
	return ""
}

// cutOff returns a copy of an app that has a network of its own, in which its checks run too. It
// keeps the numbers of fixed ports, without taking those of the machine.
func cutOff(of *dcos.App, id dcos.AppID) *dcos.App {
	a := CopyOf(of, id, 1)
	a.Network, a.Overlay, a.RequirePorts, a.EveryNode, a.Fence = dcos.NetworkBridge, "", false, false, dcos.FenceNone
	a.Canary, a.Rollback, a.Readiness, a.InfoCheck, a.Priority, a.Rightsize = nil, nil, nil, nil, dcos.PriorityNormal, ""
	a.Backoff, a.HealthChecks = commandBackoff, slices.Clone(a.HealthChecks)
	for i := range a.HealthChecks {
		a.HealthChecks[i].Local = true
	}
	for i := range a.Ports {
		p := &a.Ports[i]
		p.Port, p.HostPort, p.ContainerPort = 0, 0, cmp.Or(p.ContainerPort, of.HostPort(i))
		p.Private = p.ContainerPort != 0
	}
	if a.Pod == nil {
		return &a
	}
	for _, c := range a.Pod.Containers {
		for i := range c.Endpoints {
			if e := &c.Endpoints[i]; e.HostPort != 0 {
				e.ContainerPort, e.HostPort, e.Mapped, e.Private = cmp.Or(e.ContainerPort, e.HostPort), 0, false, true
			}
		}
	}
	a.Ports = a.Pod.Ports()
	return &a
}

// unpacker returns a pod that restores one part of a backup after the other, into a volume like the
// largest that the original has. It returns nil if that has none.
func unpacker(v state.View, s *dcos.BackupSeries, id dcos.AppID, from dcos.BackupSource) *dcos.App {
	kind, originals := KindVolumes, []*dcos.App{s.App}
	if s.App == nil {
		kind, originals = s.Package.Name, nil
		for row := range v.Members(s.Of) {
			originals = append(originals, row.App)
		}
	}
	var like *dcos.App
	var largest dcos.PersistentVolume
	for _, a := range originals {
		for _, m := range a.Persistent() {
			if m.Persistent.Size > largest.Size {
				like, largest = a, *m.Persistent
			}
		}
	}
	if like == nil {
		return nil
	}
	a, c := podLike(like, id, from.Place)
	a.Role, a.Roles, a.Constraints = like.Role, like.Roles, like.Constraints
	a.Pod.Volumes, c.Mounts = []dcos.VolumeMount{{ContainerPath: "volume", Persistent: &largest}}, []dcos.PodMount{mountIn(c, "volume")}
	c.Limits = &dcos.ResourceLimits{CPUs: resource.Whole(1), Mem: resource.Whole(256)}
	c.MakeRoomFor(from.Place)
	c.RunStore("try", c.Mounts[0].Path)
	from.RestoreInto(a, c, kind)
	return a
}
