package compose

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const otherStorage = "remove the key to start with an empty volume, or mount the storage on the machines and give its path as x-dcos.host_path"

func hasDriver(v types.VolumeConfig) bool { return v.Driver != "" && v.Driver != "local" }

// networkVolume mounts a volume with a driver, or with the options of NFS.
func (s *service) networkVolume(st storage, v types.ServiceVolumeConfig, at key) {
	declared, home := s.project.Volumes[v.Source], key{"volumes", v.Source}
	n := dcos.NetworkVolume{Driver: declared.Driver, Name: declared.Name, Options: declared.DriverOpts, Shared: s.hasManyUsers(v.Source)}
	if !hasDriver(declared) {
		name, readOnly, ok := s.nfs(declared.DriverOpts, home.in("driver_opts"))
		if !ok {
			return
		}
		n, v.ReadOnly = dcos.NetworkVolume{Driver: dcos.NFSDriver, Name: name, Shared: n.Shared || readOnly}, v.ReadOnly || readOnly
	}
	if s.once {
		s.refuse(at, "the service runs as a job, which cannot have the network volume %s: under its x-dcos, give host_path for a directory that all machines mount", v.Source)
		return
	}
	if st.Shared != nil {
		n.Shared = *st.Shared
	}
	options := object{"dvdi/driver": n.Driver}
	for name, value := range n.Options {
		if name == "driver" {
			s.refuse(home.in("driver_opts", name), "cannot be passed to a driver: remove it")
		}
		options["dvdi/"+name] = value
	}
	external := object{"name": n.Name, "provider": "dvdi", "options": options, "shared": n.Shared}
	if st.Size > 0 {
		external["size"] = (int64(st.Size) + 1<<30 - 1) >> 30
	}
	mount := object{"containerPath": v.Target, "mode": modeOf(v), "external": external}
	s.mount(mount, at)
	if below := s.subpath(v, at); below != "" {
		whole := s.nextMount()
		mount["containerPath"] = whole
		s.mountPath(path.Join(whole, below), v, at)
	}
}

// hasManyUsers reports whether the file asks for several containers on a volume.
func (c *converter) hasManyUsers(volume string) bool {
	users := 0
	for _, s := range c.project.Services {
		if slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool { return v.Type == types.VolumeTypeVolume && v.Source == volume }) {
			if users += s.GetScale(); s.Deploy != nil && s.Deploy.Mode == "global" {
				return true
			}
		}
	}
	return users > 1
}

// nfs reads the options of Docker's local driver. Any other type would mount a part of the machine.
func (c *converter) nfs(options map[string]string, at key) (name string, readOnly, ok bool) {
	server, export, _ := strings.Cut(options["device"], ":")
	var others []string
	for o := range strings.SplitSeq(options["o"], ",") {
		switch word, value, _ := strings.Cut(strings.TrimSpace(o), "="); word {
		case "addr":
			server = cmp.Or(value, server)
		case "ro", "rw":
			readOnly = word == "ro"
		case "":
		default:
			others = append(others, word)
		}
	}
	switch name = server + strings.TrimRight(export, "/"); {
	case options["type"] != "nfs" && options["type"] != "nfs4":
		c.refuse(at, "got the type %q, expected nfs: %s", options["type"], otherStorage)
	case strings.Contains(server, "/") || !path.IsAbs(export) || !dcos.PlainVolumePath(name):
		c.refuse(at, `expected a host name or an IPv4 address as in o: "addr=10.0.0.5", and a plain path as in device: ":/export/data"`)
	default:
		if ok = true; len(others) > 0 {
			c.warn(at.in("o"), "has no effect but for addr and ro: the agents' setting volume_drivers decides about %s", strings.Join(others, ", "))
		}
	}
	return name, readOnly, ok
}
