package app

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// The limits of volumes.
const (
	maxVolumes    = 64
	maxPath       = 1024
	maxVolumeName = 64 // the container path of a persistent volume
)

// volumeKinds are the keys of which a volume has exactly one.
var volumeKinds = []string{"hostPath", "persistent", "external", "secret", "from"}

func (d *draft) volumes(at string, v any, c *dcos.Container) {
	c.Volumes = nil
	list := d.list(at, v)
	if len(list) > maxVolumes {
		d.rule(at, "got %d volumes, expected %d or less", len(list), maxVolumes)
		return
	}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", at, i)
		if o, ok := d.object(at, e); ok {
			c.Volumes = append(c.Volumes, d.volume(at, o))
		}
	}
}

func (d *draft) volume(at string, o *object) dcos.VolumeMount {
	var v dcos.VolumeMount
	d.onlyFields(at, o, "containerPath", "mode", "hostPath", "persistent", "external", "secret", "from")
	if p := o.values["containerPath"]; p == nil {
		d.schema(at+"/containerPath", "error.path.missing")
	} else if s, ok := d.text(at+"/containerPath", p); ok {
		v.ContainerPath = d.containerPath(at+"/containerPath", s)
	}
	kinds := slices.DeleteFunc(slices.Clone(volumeKinds), func(k string) bool { return o.values[k] == nil })
	if len(kinds) != 1 {
		d.rule(at, "expected exactly one of hostPath, persistent, from, external and secret, got %s", orNone(kinds))
		return v
	}
	v.ReadOnly = d.volumeMode(at, o, kinds[0])
	switch from, at := o.values[kinds[0]], at+"/"+kinds[0]; kinds[0] {
	case "hostPath":
		if s, ok := d.text(at, from); ok {
			d.hostPath(at, s, &v)
		}
	case "persistent":
		v.Persistent = d.persistent(at, from)
		if strings.ContainsAny(v.ContainerPath, "/#") || len(v.ContainerPath) > maxVolumeName {
			d.rule(strings.TrimSuffix(at, "/persistent")+"/containerPath",
				"got %q, expected a name without / and # of at most %d bytes: a persistent volume is mounted in the sandbox; to mount it elsewhere too, add a volume with this name as hostPath", v.ContainerPath, maxVolumeName)
		}
	case "external":
		v.Network = d.external(at, from)
	case "from":
		v.From = d.sharedVolume(at, from)
	default: // secret
		if v.Secret, _ = d.text(at, from); from == "" {
			d.schema(at, "error.minLength")
		}
	}
	return v
}

func orNone(kinds []string) string {
	if len(kinds) == 0 {
		return "none"
	}
	return strings.Join(kinds, " and ")
}

// volumeMode reads RO or RW; Marathon requires it, and knows only RW for
// persistent volumes.
func (d *draft) volumeMode(at string, o *object, kind string) (readOnly bool) {
	m := o.values["mode"]
	if m == nil {
		if kind != "secret" {
			d.schema(at+"/mode", "error.path.missing")
		}
		return kind == "secret"
	}
	s, ok := d.text(at+"/mode", m)
	switch {
	case s == "RW" && kind == "secret":
		d.noEffect(at+"/mode", "tasks cannot change the file of a secret")
		return true
	case !ok, s == "RW":
	case s != "RO":
		d.oneOf(at+"/mode", s, "RW", "RO")
	case kind == "persistent":
		d.rule(at+"/mode", "got RO, expected RW for a persistent volume")
	}
	return s == "RO"
}

func (d *draft) containerPath(at, s string) string {
	clean := path.Clean(s)
	switch {
	case s == "":
		d.schema(at, "error.minLength")
	case len(s) > maxPath:
		d.schema(at, "error.maxLength")
	case strings.ContainsRune(s, 0):
		d.rule(at, "must not contain a zero byte")
	case hasDotDot(s) || clean == "." || clean == "/":
		d.rule(at, "got %q, expected a path below the root or the sandbox, without ..", s)
	case dcos.PathWithin(clean, dcos.ReservedPaths()):
		d.rule(at, "got %q, nothing may be mounted on or below %s", s, strings.Join(dcos.ReservedPaths(), ", "))
	case dcos.LogPath(clean):
		d.rule(at, inLogs, s)
	default:
		return clean
	}
	return ""
}

const inLogs = "got %q, where the sandbox keeps the task's output; use another name"

func hasDotDot(s string) bool { return slices.Contains(strings.Split(s, "/"), "..") }

// hostPath reads a path on the host if it is absolute, or else in the sandbox, as
// Marathon does.
func (d *draft) hostPath(at, s string, v *dcos.VolumeMount) {
	switch clean := path.Clean(s); {
	case s == "":
		d.schema(at, "error.minLength")
	case len(s) > maxPath:
		d.schema(at, "error.maxLength")
	case strings.ContainsRune(s, 0):
		d.rule(at, "must not contain a zero byte")
	case hasDotDot(s) || clean == ".":
		d.rule(at, "got %q, expected an absolute path, or one relative to the sandbox, without ..", s)
	case path.IsAbs(s):
		v.HostPath = clean
	case dcos.LogPath(clean):
		d.rule(at, inLogs, s)
	default:
		v.SandboxPath = clean
	}
}

func (d *draft) persistent(at string, v any) *dcos.PersistentVolume {
	p := &dcos.PersistentVolume{}
	o, ok := d.object(at, v)
	if !ok {
		return p
	}
	d.onlyFields(at, o, "size", "type", "maxSize", "profileName", "constraints")
	if size := o.values["size"]; size == nil {
		d.schema(at+"/size", "error.path.missing")
	} else if n, ok := d.whole(at+"/size", size, int64(maxResource)); ok {
		if n == 0 {
			d.rule(at+"/size", "got 0, expected 1 MiB or more")
		}
		p.Size = resource.Whole(n)
	}
	p.Disk = d.diskChoice(at, o, p.Size)
	return p
}

// pathIn returns the path of a field that apps and pods have in different places.
func pathIn(a *dcos.App, app, pod string) string {
	if a.Pod != nil {
		return pod
	}
	return app
}

// checkVolumes checks that volumes have different container paths.
func (d *draft) checkVolumes() {
	if d.app.Container == nil {
		return
	}
	seen := make(map[string]bool)
	for i, v := range d.app.Container.Volumes {
		if seen[v.ContainerPath] {
			d.rule(fmt.Sprintf("/container/volumes(%d)/containerPath", i), "must be unique, %q is not", v.ContainerPath)
		}
		seen[v.ContainerPath] = true
	}
	d.warnOfSandboxPaths()
}

// warnOfSandboxPaths points out relative host paths that may be the mistyped name of a persistent volume.
func (d *draft) warnOfSandboxPaths() {
	var kept []string
	for _, v := range slices.Concat(d.app.Persistent(), d.app.NetworkVolumes()) {
		if !path.IsAbs(v.ContainerPath) {
			kept = append(kept, v.ContainerPath)
		}
	}
	for i, v := range d.app.Container.Volumes {
		hidden := strings.HasPrefix(v.SandboxPath, ".") // no typing mistake; compose files get such
		if d.given["container"] && len(kept) > 0 && !hidden && v.SandboxPath != "" && !v.ReadOnly && !dcos.PathWithin(v.SandboxPath, kept) {
			d.warn(fmt.Sprintf("/container/volumes(%d)/hostPath", i),
				fmt.Sprintf("%q is in no persistent volume, so its files go with the task: to keep them, use %s", v.SandboxPath, strings.Join(kept, " or ")))
		}
	}
}

// HostPaths checks that all host paths are below an allowed one. It returns a
// *dcos.InvalidFields.
func HostPaths(a *dcos.App, allowed []string) error {
	var f form
	check := func(at, path string) {
		if path != "" && !dcos.PathWithin(path, allowed) {
			f.rule(at, "tasks may not use the host path %s; operators allow paths with host_paths in the configuration of masters and agents", path)
		}
	}
	if a.Container != nil {
		for i, v := range a.Container.Volumes {
			check(fmt.Sprintf("/container/volumes(%d)/hostPath", i), v.HostPath)
		}
	}
	if a.Pod != nil {
		for i, v := range a.Pod.Volumes {
			check(fmt.Sprintf("/volumes(%d)/host", i), v.HostPath)
		}
	}
	return f.err()
}
