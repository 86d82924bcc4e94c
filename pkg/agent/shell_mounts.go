package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// mountTimeout bounds the mounts of a task. Clouds take minutes to move a disk.
const mountTimeout = 10 * time.Minute

// Mounter mounts network volumes. Its methods return when ctx ends, whatever a driver does.
type Mounter interface {
	// Mount returns a volume's directory, which stays until Release, also for later processes.
	Mount(ctx context.Context, task dcos.TaskID, v *dcos.NetworkVolume) (dir string, err error)
	// Release lets the volumes of a task be unmounted in the background.
	Release(task dcos.TaskID)
	// Unmount waits for that, unless another task has the volume.
	Unmount(ctx context.Context, v *dcos.NetworkVolume) error
	// Tasks returns those that are not released.
	Tasks() []dcos.TaskID
}

func (a *Agent) mount(ctx context.Context, e MountVolumes) {
	out := VolumesAttached{Task: e.Task, Dirs: make(map[dcos.VolumeID]string)}
	if a.p.Mounter == nil {
		out.Err = fmt.Errorf("%w: this node has no network volumes", dcos.ErrInvalid)
	}
	for _, m := range e.Mounts {
		if out.Err == nil {
			out.Dirs[m.Key()], out.Err = a.p.Mounter.Mount(ctx, e.Task.Row(), m.Network)
		}
	}
	a.put(out)
}

func (a *Agent) unmount(ctx context.Context, e Cleanup) (err error) {
	if a.p.Mounter == nil {
		return nil
	}
	a.p.Mounter.Release(e.Task)
	for _, m := range e.Network {
		if err == nil && !m.Network.Shared {
			err = a.p.Mounter.Unmount(ctx, m.Network)
		}
	}
	return err
}
