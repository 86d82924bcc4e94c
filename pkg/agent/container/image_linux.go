package container

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/opencontainers/cgroups"
	"github.com/opencontainers/runc/libcontainer/configs"
	"github.com/opencontainers/runc/libcontainer/specconv"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// sandboxInside is the sandbox's path in a task with an image, as in Mesos.
const sandboxInside = "/mnt/mesos/sandbox"

const (
	overlayDir   = "ov" // in the run directory: upper, work, merged, links to layers
	containerDir = "lc" // in the run directory: libcontainer's state

	containerName = "task" // in that state
)

// helperPlan is the input of the helper, a process of this binary that creates
// the container in the shim's mount namespace and leaves it to the shim.
type helperPlan struct {
	Dir    string
	Group  string
	Filter string // as in Runtime
	Armor  string // the AppArmor profile, or ""
	Caps   Capabilities
	Spec   dcos.Spec

	Hide, HostPaths []string // as in Runtime
}

// planImage plans a container from image layers.
func (r *Runtime) planImage(p *plan, dir string, s dcos.Spec) error {
	if s.WorkDir == "" {
		s.WorkDir = sandboxInside
	}
	if err := checkDir(s); err != nil {
		return err
	}
	for _, layer := range s.Lower {
		if _, err := os.Stat(layer); err != nil {
			return fmt.Errorf("%w: image layer: %w: pull the image again", dcos.ErrUnavailable, err)
		}
	}
	if err := r.planWatch(p, dir); err != nil {
		return err
	}
	text, err := json.Marshal(helperPlan{Dir: dir, Group: r.groupPath(r.groupName(dir)), Filter: r.filterOf(&s.Process), Armor: r.profile(s.Kind), Caps: r.caps, Spec: s, Hide: r.hide, HostPaths: r.hostPaths})
	if err != nil {
		return err
	}
	planTerminal(p, s)
	p.add("helper", string(text))
	return nil
}

// planWatch tells an image's shim where to find the task's processes and OOM kills.
func (r *Runtime) planWatch(p *plan, dir string) error {
	if r.caps.Rootless {
		p.add("procs", "")
		return nil
	}
	m, err := r.group(r.groupName(dir), &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return err
	}
	p.add("oom", r.oomFile(m), r.dirOf(m, "cpu"))
	if dir := cmp.Or(m.Path("pids"), m.Path("memory"), m.Path("devices")); dir != "" {
		p.add("procs", filepath.Join(dir, cgroups.CgroupProcesses))
	}
	return nil
}

// Layers returns the image layers that each container uses, top first, as paths
// on the host. It covers all run directories, including those of earlier agents.
func (r *Runtime) Layers() ([][]string, error) {
	dirs, err := r.runDirs()
	if err != nil {
		return nil, fmt.Errorf("layers in use: %w", err)
	}
	var all [][]string
	for _, dir := range dirs {
		layers, err := layersOf(dir)
		if err != nil {
			return nil, fmt.Errorf("layers in use: %w", err)
		}
		if len(layers) > 0 {
			all = append(all, layers)
		}
	}
	return all, nil
}

// layersOf reads the links that mountOverlay creates. A task without an image, or
// one that was removed since, has none.
func layersOf(dir string) ([]string, error) {
	var layers []string
	for {
		layer, err := os.Readlink(filepath.Join(dir, overlayDir, strconv.Itoa(len(layers))))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
			return layers, nil
		}
		if err != nil {
			return nil, err
		}
		layers = append(layers, layer)
	}
}

// mountOverlay mounts the image's layers with a writable one on top and returns
// the root. Layers are named by short links, because the mount options must fit
// into one page.
func mountOverlay(dir string, lower []string, rootless bool) (string, error) {
	base := filepath.Join(dir, overlayDir)
	for _, name := range []string{"", "u", "w", "m"} {
		if err := os.MkdirAll(filepath.Join(base, name), 0o755); err != nil {
			return "", err
		}
	}
	options := "upperdir=u,workdir=w,lowerdir="
	if rootless {
		options = "userxattr," + options
	}
	for i, layer := range lower {
		name := strconv.Itoa(i)
		if err := os.Symlink(layer, filepath.Join(base, name)); err != nil {
			return "", err
		}
		if i > 0 {
			options += ":"
		}
		options += name
	}
	if len(options) >= os.Getpagesize() {
		return "", fmt.Errorf("%w: image of %d layers", dcos.ErrInvalid, len(lower))
	}
	if err := os.Chdir(base); err != nil {
		return "", err
	}
	if err := unix.Mount("overlay", "m", "overlay", 0, options); err != nil {
		return "", fmt.Errorf("overlay of %d layers in %s (the data directory must not itself be on an overlay): %w", len(lower), base, err)
	}
	if rootless {
		_ = unix.Chmod("w/work", 0o700) // the kernel's mode 0 would stop the user's rm -r
	}
	return filepath.Join(base, "m"), os.Chdir("/")
}

// imageUser looks up a user in the image's own, untrusted files, given its root or its
// layers, top first.
func imageUser(name string, layers ...string) (identity, error) {
	if name == "" {
		name = "0:0"
	}
	passwd, err := rootFile(layers, "etc/passwd")
	if err != nil {
		return identity{}, err
	}
	defer passwd.Close()
	group, err := rootFile(layers, "etc/group")
	if err != nil {
		return identity{}, err
	}
	defer group.Close()
	return resolve(name, passwd, group)
}

// containerConfig returns the configuration for libcontainer.
func containerConfig(h helperPlan, root string, who identity, places []string) (*configs.Config, error) {
	spec := containerSpec(h, root, who, places)
	if err := addDriver(spec, h); err != nil {
		return nil, err
	}
	if h.Caps.Rootless {
		return rootlessConfig(spec)
	} else if h.Spec.Process.Privileged {
		unconfine(spec)
	}
	config, err := specconv.CreateLibcontainerConfig(&specconv.CreateOpts{CgroupName: filepath.Base(h.Group), Spec: spec})
	if err != nil {
		return nil, fmt.Errorf("container: %w", err)
	}
	r, limits := &Runtime{caps: h.Caps}, h.Spec.Limits
	limits.MaxCPUs = dcos.NoLimit // until limitProgram
	config.Cgroups.Resources = r.resources(limits)
	r.allowDevices(config.Cgroups.Resources, h.Spec.Devices)
	return config, addHostDevices(config, &h.Spec.Process)
}

// containerSpec has no seccomp profile: see filter_linux.go.
func containerSpec(h helperPlan, root string, who identity, places []string) *specs.Spec {
	namespaces := []specs.LinuxNamespace{
		{Type: specs.PIDNamespace},
		{Type: specs.MountNamespace},
		{Type: specs.UTSNamespace},
		{Type: specs.CgroupNamespace},
	}
	if !inPod(h.Spec) || h.Caps.Rootless { // otherwise a container shares the pod's, in which this process runs
		namespaces = append(namespaces, specs.LinuxNamespace{Type: specs.IPCNamespace})
	}
	return &specs.Spec{
		Version:  specs.Version,
		Hostname: h.Spec.Process.Hostname,
		Root:     &specs.Root{Path: root, Readonly: h.Spec.Process.ReadOnly},
		Process: &specs.Process{
			Args: h.Spec.Argv, Cwd: h.Spec.WorkDir, Capabilities: imageCaps(h.Spec, who), NoNewPrivileges: true, Terminal: h.Spec.Process.TTY,
		},
		Mounts: append(withNameFiles(h.Dir, containerMounts(h.Spec)), bindMounts(h.Spec, places)...),
		Linux: &specs.Linux{
			CgroupsPath: h.Group,
			Namespaces:  namespaces,
			MaskedPaths: maskedPaths, ReadonlyPaths: append([]string{"/sys/fs/cgroup"}, readonlyPaths...),
			RootfsPropagation: "rslave",
			Resources:         &specs.LinuxResources{}, Devices: imageDevices(h.Spec),
		},
	}
}

// bindMounts returns the mounts of the sandbox and of the staged binds, parents
// before what is mounted below them.
func bindMounts(s dcos.Spec, places []string) []specs.Mount {
	mounts := []specs.Mount{{Destination: sandboxInside, Type: "bind", Source: s.Sandbox, Options: []string{"rbind", "rw", "nosuid", "nodev"}}}
	for i, b := range s.Binds {
		options := []string{"rbind", "rw", "nosuid", "nodev", "rslave"}
		if b.ReadOnly {
			options[1] = "rro"
		}
		mounts = append(mounts, specs.Mount{Destination: targetInImage(b.Target), Type: "bind", Source: places[i], Options: options})
	}
	slices.SortStableFunc(mounts, func(a, b specs.Mount) int {
		return strings.Count(a.Destination, "/") - strings.Count(b.Destination, "/")
	})
	return mounts
}

// targetInImage returns the absolute path of a bind's target in a task with an image.
func targetInImage(target string) string {
	if filepath.IsAbs(target) {
		return target
	}
	return filepath.Join(sandboxInside, target)
}

// imageCaps converts a task's capabilities for libcontainer.
func imageCaps(s dcos.Spec, who identity) *specs.LinuxCapabilities {
	c := capsOf(s)
	caps := &specs.LinuxCapabilities{Bounding: dcos.CapNames(c.Bounding)}
	if who.uid == 0 || c.Ambient {
		caps.Effective = dcos.CapNames(c.Effective)
		caps.Permitted = caps.Effective
	}
	if c.Ambient {
		caps.Inheritable, caps.Ambient = caps.Effective, caps.Effective
	}
	return caps
}

// imageRlimits converts a task's rlimits for libcontainer.
func imageRlimits(s dcos.Spec) []configs.Rlimit {
	var out []configs.Rlimit
	for _, r := range s.Process.Rlimits {
		out = append(out, configs.Rlimit{Type: int(r.Kind), Soft: r.Soft, Hard: r.Hard})
	}
	return out
}

func containerMounts(s dcos.Spec) []specs.Mount {
	mounts := []specs.Mount{
		{Destination: "/proc", Type: "proc", Source: "proc", Options: []string{"nosuid", "nodev", "noexec"}},
		{Destination: "/dev", Type: "tmpfs", Source: "tmpfs", Options: []string{"nosuid", "strictatime", "mode=755", "size=65536k"}},
		{Destination: "/dev/pts", Type: "devpts", Source: "devpts", Options: []string{"nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5"}},
		{Destination: "/dev/shm", Type: "tmpfs", Source: "shm", Options: []string{"nosuid", "nodev", "noexec", "mode=1777", shmOptions(s)}},
		{Destination: "/dev/mqueue", Type: "mqueue", Source: "mqueue", Options: []string{"nosuid", "nodev", "noexec"}},
		{Destination: "/sys", Type: "sysfs", Source: "sysfs", Options: []string{"nosuid", "nodev", "noexec", "ro"}},
		{Destination: "/sys/fs/cgroup", Type: "cgroup", Source: "cgroup", Options: []string{"nosuid", "nodev", "noexec", "relatime", "ro"}},
	}
	// Without a network of its own, the task uses the host's names too.
	for _, file := range []string{"/etc/resolv.conf", "/etc/hosts", "/etc/hostname"} {
		if file == "/etc/hostname" && s.Process.Hostname != "" {
			continue
		}
		if _, err := os.Stat(file); err == nil {
			mounts = append(mounts, specs.Mount{Destination: file, Type: "bind", Source: file, Options: []string{"bind", "ro", "nosuid", "nodev", "noexec"}})
		}
	}
	return mounts
}
