package agent

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// binds returns the mounts of a launch on this node, including the volumes of its image
// that the launch does not replace. Parent directories come first.
func binds(l *dcos.Launch, img *dcos.Unpacked, f Facts) ([]dcos.Bind, error) {
	var out []dcos.Bind
	for _, m := range l.Mounts {
		b := dcos.Bind{Target: m.Target, ReadOnly: m.ReadOnly, HostPath: m.HostPath, SandboxPath: m.SandboxPath, Network: m.Network != nil, Joint: m.Joint}
		if m.HostPath == "" && m.SandboxPath == "" {
			if b.Dir, b.Borrowed = f.Volumes[m.Key()], m.Borrowed || b.Network || b.Joint; m.Shared != "" {
				b.Dir = f.Shared[m.Shared]
			}
			if b.Dir == "" {
				return nil, fmt.Errorf("%w: the volume at %s was not given to the task", dcos.ErrInvalid, m.Target)
			}
		}
		out = append(out, b)
	}
	bindVolumes(out, l.Mounts, f.Volumes)
	for i, b := range out {
		out[i].FromImage = img != nil && b.Dir != "" && (!b.Borrowed || b.Joint) && path.IsAbs(b.Target) && startsAsInImage(l, b.Target)
	}
	out, err := addImageVolumes(out, img, f.Volumes)
	slices.SortStableFunc(out, func(a, b dcos.Bind) int {
		return cmp.Compare(strings.Count(pathInImage(a.Target), "/"), strings.Count(pathInImage(b.Target), "/"))
	})
	return out, err
}

// labelPrefix begins the variables in which a launch has its app's labels.
const labelPrefix = "MARATHON_APP_LABEL_"

// startsAsInImage reports whether the volume at a path is a named one of a compose file, which
// gets the image's files as in Docker.
func startsAsInImage(l *dcos.Launch, target string) bool {
	for name, value := range l.Env {
		if strings.HasPrefix(name, labelPrefix+traffic.LabelCopy) && path.Clean(value) == path.Clean(target) {
			return true
		}
	}
	return false
}

// pathInImage returns the path at which a task with an image sees a bind's target.
func pathInImage(target string) string {
	if path.IsAbs(target) {
		return target
	}
	return path.Join(imageSandbox, target)
}

// bindVolumes gives sandbox paths that name a persistent volume, or lie in one, the
// volume's directory. That is how an app mounts a volume at an absolute path.
func bindVolumes(all []dcos.Bind, mounts []dcos.Mount, dirs map[dcos.VolumeID]string) {
	for _, m := range mounts {
		for i := range all {
			b := &all[i]
			if below, ok := strings.CutPrefix(b.SandboxPath+"/", m.Target+"/"); ok && m.Key() != "" && b.Dir == "" && b.SandboxPath != "" {
				b.Dir, b.SandboxPath = dirs[m.Key()], strings.TrimSuffix(below, "/")
				if m.Network != nil || m.Joint {
					b.Network, b.Joint, b.Borrowed, b.ReadOnly = !m.Joint, m.Joint, true, b.ReadOnly || m.ReadOnly
				}
			}
		}
	}
}

// Limits for the volumes of an image.
const maxImageVolumes, maxImageVolumePath = 64, 1024

// addImageVolumes adds the volumes of the image that no other bind replaces. It leaves out
// those within a persistent volume: what is written there is meant to outlive the task.
func addImageVolumes(all []dcos.Bind, img *dcos.Unpacked, persistent map[dcos.VolumeID]string) ([]dcos.Bind, error) {
	if img == nil {
		return all, nil
	}
	if len(img.Volumes) > maxImageVolumes {
		return nil, fmt.Errorf("%w: the image has %d volumes, expected at most %d", dcos.ErrInvalid, len(img.Volumes), maxImageVolumes)
	}
	var lasting []string
	for _, b := range all {
		if !b.ReadOnly && slices.Contains(slices.Collect(maps.Values(persistent)), b.Dir) {
			lasting = append(lasting, pathInImage(b.Target))
		}
	}
	for _, v := range img.Volumes {
		if v == "/" || len(v) > maxImageVolumePath || strings.ContainsRune(v, 0) || dcos.PathWithin(v, dcos.ReservedPaths()) {
			return nil, fmt.Errorf("%w: VOLUME %.80q of the image: expected a path below /, not on or below %s", dcos.ErrInvalid, v, strings.Join(dcos.ReservedPaths(), ", "))
		}
		if !dcos.PathWithin(v, lasting) && !slices.ContainsFunc(all, func(b dcos.Bind) bool { return pathInImage(b.Target) == v }) {
			all = append(all, dcos.Bind{Target: v, FromImage: true})
		}
	}
	return all, nil
}
