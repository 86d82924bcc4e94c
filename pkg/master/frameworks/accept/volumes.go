package accept

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// persistent mounts the volumes among resources, in their order.
func (d *definition) persistent(resources []dcos.Portion) {
	for i := range resources {
		if v := resources[i].Volume; v != nil {
			d.mount(dcos.VolumeMount{ContainerPath: v.Path, ReadOnly: v.ReadOnly, Persistent: &dcos.PersistentVolume{Size: resources[i].Resources.Disk}})
		}
	}
}

func (d *definition) mount(m dcos.VolumeMount) { d.inside().Volumes = append(d.inside().Volumes, m) }

// volumes reads the volumes of a container, which may be nil. The rules of apps check their paths.
func (d *definition) volumes(c *mesospb.ContainerInfo) {
	for i, v := range c.GetVolumes() {
		at := fmt.Sprintf("container.volumes[%d]", i)
		m := dcos.VolumeMount{ContainerPath: v.GetContainerPath(), ReadOnly: v.GetMode() == mesospb.Volume_RO}
		switch {
		case v.Image != nil:
			d.refuse(at+".image", "an image cannot be a volume: fetch its files with command.uris")
		case (v.GetHostPath() != "") == (v.Source != nil):
			d.refuse(at, "needs either host_path or source")
		case v.Source != nil:
			d.source(at+".source", v.Source, &m)
		case !path.IsAbs(v.GetHostPath()) && c.Docker.GetVolumeDriver() != "":
			d.refuse("container.docker.volume_driver", noDrivers)
		default:
			m.HostPath = v.GetHostPath()
		}
		if d.err != nil {
			return
		}
		d.mount(m)
	}
	if c.GetDocker().GetVolumeDriver() != "" {
		d.noEffect("container.docker.volume_driver", "frameworks have no drivers for external storage")
	}
}

const noDrivers = "frameworks have no drivers for external storage: use a persistent volume, or a host path where the machine mounts the storage"

func (d *definition) source(at string, s *mesospb.Volume_Source, m *dcos.VolumeMount) {
	switch kind := s.GetType(); {
	case kind == mesospb.Volume_Source_HOST_PATH && s.HostPath.GetPath() != "":
		switch m.HostPath = s.HostPath.GetPath(); s.HostPath.MountPropagation.GetMode() {
		case mesospb.MountPropagation_BIDIRECTIONAL:
			d.refuse(at+".host_path.mount_propagation", "no task's mounts reach its node")
		case mesospb.MountPropagation_HOST_TO_CONTAINER:
			d.noEffect("container.volumes: mount_propagation", "a task sees what is mounted when it starts")
		}
	case kind == mesospb.Volume_Source_SANDBOX_PATH && s.SandboxPath != nil:
		d.sandboxPath(at+".sandbox_path", s.SandboxPath, m)
	case kind == mesospb.Volume_Source_SECRET && s.Secret != nil:
		m.Secret, m.ReadOnly = d.secret(at+".secret", s.Secret), true
	case kind == mesospb.Volume_Source_DOCKER_VOLUME || kind == mesospb.Volume_Source_CSI_VOLUME:
		d.refuse(at, "%s: %s", kind, noDrivers)
	default:
		d.refuse(at, "needs a type, and the field of that name")
	}
}

func (d *definition) sandboxPath(at string, s *mesospb.Volume_Source_SandboxPath, m *dcos.VolumeMount) {
	m.SandboxPath = s.GetPath()
	switch kind := cmp.Or(s.GetType(), mesospb.Volume_Source_SandboxPath_SELF); {
	case !filepath.IsLocal(m.SandboxPath):
		d.refuse(at+".path", "got %.128q, expected a path within the sandbox", m.SandboxPath)
	case kind == mesospb.Volume_Source_SandboxPath_SELF:
	case d.of.Kind != dcos.ExecutorDefault || d.at != "":
		d.refuse(at+".type", "PARENT is for the tasks of a group")
	default:
		put(&d.parents, len(d.inside().Volumes), path.Clean(m.SandboxPath))
	}
}
