package dcos

import (
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/resource"
)

// VolumeMount mounts a volume into a container. At most one of HostPath,
// SandboxPath, Persistent, Borrow, From, Secret and Network is set; only volumes of pods may have none.
type VolumeMount struct {
	// ContainerPath is the mount point: absolute, or relative to the sandbox.
	ContainerPath string `cbor:"1,keyasint"`
	ReadOnly      bool   `cbor:"2,keyasint,omitempty"`
	// HostPath is an absolute path on the node, which the node's allow-list
	// must contain.
	HostPath string `cbor:"3,keyasint,omitempty"`
	// SandboxPath is relative to the task's sandbox. The directory is created
	// if missing.
	SandboxPath string            `cbor:"4,keyasint,omitempty"`
	Persistent  *PersistentVolume `cbor:"5,keyasint,omitempty"`
	// Borrow is a persistent volume of another task on the same node, which both
	// may use at the same time. It is for the commands of a service.
	Borrow VolumeID `cbor:"120,keyasint,omitempty" since:"3"`
	// From is a persistent volume of another app.
	From *SharedVolume `cbor:"710,keyasint,omitempty" json:",omitempty" since:"5"`
	// Secret is the key of a secret. The volume is then a file with its value.
	Secret string `cbor:"170,keyasint,omitempty" since:"4"`
	// Network is what Marathon calls an external volume.
	Network *NetworkVolume `cbor:"721,keyasint,omitempty" json:",omitempty" since:"5"`
}

// PersistentVolume asks for a directory that outlives its tasks, on disk space
// reserved for the app.
type PersistentVolume struct {
	Size resource.Scalar `cbor:"1,keyasint"` // MiB
	// Disk is nil for the disk with the agent's data directory.
	Disk *DiskChoice `cbor:"440,keyasint,omitempty" json:",omitempty" since:"4"`
}

// VolumeMounts returns the volumes of an app's container, or those of a pod.
func (a *App) VolumeMounts() []VolumeMount {
	switch {
	case a.Pod != nil:
		return a.Pod.Volumes
	case a.Container != nil:
		return a.Container.Volumes
	}
	return nil
}

// Persistent returns the app's persistent volumes in the order of its
// definition.
func (a *App) Persistent() []VolumeMount {
	var out []VolumeMount
	for _, v := range a.VolumeMounts() {
		if v.Persistent != nil {
			out = append(out, v)
		}
	}
	return out
}

// Resident reports whether the app has persistent volumes.
func (a *App) Resident() bool {
	return slices.ContainsFunc(a.VolumeMounts(), func(v VolumeMount) bool { return v.Persistent != nil })
}

// TiedToNode reports whether no other node can take over a task of the app at once.
func (a *App) TiedToNode() bool { return a.EveryNode || a.Resident() || a.Keeper() != "" }

// StopFirst reports whether a task must have ended before another one may replace
// it, because the app is fenced or its tasks pass on volumes.
func (a *App) StopFirst() bool { return a.Fence != FenceNone || a.Resident() || a.Keeper() != "" }

// ReservedResources returns the resources to reserve for an instance of an app with
// persistent volumes: what it needs, and the size of its volumes.
func (a *App) ReservedResources() resource.Set {
	s := a.Need
	for _, v := range a.Persistent() {
		s.Disk += AllocatedSize(v.Persistent.Size, v.Persistent.Disk != nil)
	}
	return s
}

// Mount is a VolumeMount of a placed task.
type Mount struct {
	Target      string   `cbor:"1,keyasint"`
	ReadOnly    bool     `cbor:"2,keyasint,omitempty"`
	HostPath    string   `cbor:"3,keyasint,omitempty"`
	SandboxPath string   `cbor:"4,keyasint,omitempty"`
	Volume      VolumeID `cbor:"5,keyasint,omitempty"`
	// Size is the volume's, in MiB.
	Size resource.Scalar `cbor:"6,keyasint,omitempty"`
	// Disk is that of the Volume.
	Disk string `cbor:"440,keyasint,omitempty" json:",omitempty"`
	// Shared names a directory that the containers of one instance of a pod
	// share.
	Shared string `cbor:"60,keyasint,omitempty"`
	// Borrowed means that Volume belongs to another task, which goes on using it.
	Borrowed bool `cbor:"120,keyasint,omitempty"`
	// Joint means that several apps may use Volume, so no task takes it from its owner. With
	// Borrowed, the task is a sharer.
	Joint bool `cbor:"711,keyasint,omitempty" json:",omitempty" since:"5"`
	// Instance is that of the volume's reservation, if it is not the task's. The disk keeps it for restored masters.
	Instance string `cbor:"537,keyasint,omitempty" json:",omitempty" since:"5"`
	// Network is as in VolumeMount.
	Network *NetworkVolume `cbor:"721,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Key tells the persistent and the network volumes of a task apart. It is "" for other mounts.
func (m Mount) Key() VolumeID {
	if m.Network != nil {
		return VolumeID("network " + m.Network.ID())
	}
	return m.Volume
}

// ReservedPaths returns the paths on and below which nothing may be mounted.
func ReservedPaths() []string { return []string{"/proc", "/sys", "/dev", "/mnt/mesos/sandbox"} }

// LogPath reports whether a path relative to a sandbox is reserved for the
// files in which the node keeps the task's output.
func LogPath(name string) bool {
	first, _, _ := strings.Cut(name, "/")
	for _, stream := range []string{"stdout", "stderr"} {
		if first == stream || strings.HasPrefix(first, "."+stream+".") {
			return true
		}
		if number, ok := strings.CutPrefix(first, stream+"."); ok && number != "" && strings.Trim(number, "0123456789") == "" {
			return true
		}
	}
	return false
}

// Bind is a Mount with the paths of its node.
type Bind struct {
	Target   string `cbor:"1,keyasint"` // absolute, or relative to the sandbox
	ReadOnly bool   `cbor:"2,keyasint,omitempty"`
	// One of these is the source: a path on the host, which the runtime's
	// allow-list must contain; a path relative to the sandbox; a directory that
	// the agent created; or, with FromImage, a new directory in the sandbox
	// with the image's files at the target. If both Dir and SandboxPath are set, the
	// source is that path below Dir. With Dir, FromImage fills a source that is empty.
	HostPath    string `cbor:"3,keyasint,omitempty"`
	SandboxPath string `cbor:"4,keyasint,omitempty"`
	Dir         string `cbor:"5,keyasint,omitempty"`
	FromImage   bool   `cbor:"6,keyasint,omitempty"`
	// Borrowed directories keep their owner. Others are given to the task's user.
	Borrowed bool `cbor:"120,keyasint,omitempty"`
	// Link means that Dir is a symbolic link, and that the task sees the link itself.
	Link bool `cbor:"185,keyasint,omitempty"`
	// Joint is as in Mount. Dir is Borrowed, unless it is empty and root's.
	Joint bool `cbor:"711,keyasint,omitempty" json:",omitempty"`
	// Network means that Dir is a network volume. It is Borrowed, unless it is empty and root's.
	Network bool `cbor:"721,keyasint,omitempty" json:",omitempty"`
}

// maxVolumeApp bounds the part of an app's id in the id of a volume, in bytes.
const maxVolumeApp = 128

// NewReservationID returns the id of the reservation made for one task. It
// begins with the app's id and #, so that the reservations of an app are next
// to each other.
func NewReservationID(app AppID, task TaskID) ReservationID {
	return ReservationPrefix(app) + ReservationID(uuidOf("reservation", string(task), 0, 0))
}

// ReservationPrefix returns the prefix that only the ids of an app's
// reservations have.
func ReservationPrefix(app AppID) ReservationID { return ReservationID(app) + "#" }

// NewVolumeID returns the id of a volume made for one task, in Marathon's form:
// app, container path and a UUID.
func NewVolumeID(app AppID, containerPath string, task TaskID) VolumeID {
	name := strings.ReplaceAll(strings.TrimPrefix(string(app), "/"), "/", "_")
	if len(name) > maxVolumeApp {
		name = name[:maxVolumeApp]
	}
	return VolumeID(name + "#" + containerPath + "#" + uuidOf("volume", string(task)+"\x00"+containerPath, 0, 0))
}

// PathWithin reports whether a clean absolute path is, or is below, one of the
// allowed directories.
func PathWithin(clean string, allowed []string) bool {
	for _, dir := range allowed {
		dir = path.Clean(dir)
		if clean == dir || dir == "/" || strings.HasPrefix(clean, dir+"/") {
			return true
		}
	}
	return false
}
