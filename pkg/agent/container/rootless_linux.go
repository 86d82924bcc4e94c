package container

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/opencontainers/runc/libcontainer"
	"github.com/opencontainers/runc/libcontainer/configs"
	"github.com/opencontainers/runc/libcontainer/specconv"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Without root, an image's shim starts in a user namespace that has one user and one
// group: the task's, which are the agent's outside. Shim and helper have all capabilities
// there, and work as they do for root. See docs/design/agents.md#images-without-root.

// probeRootless finds out whether images run without root, and records that in r.caps.
func (r *Runtime) probeRootless() {
	r.caps.Rootless = true
	isolation := "isolation: without root commands are plain processes, and an image has a single user (nobody, unless it or the app names one)"
	if err := r.tryImage(); err != nil {
		why := problem.Words(err, dcos.ErrUnavailable)
		r.caps.Rootless, r.caps.NoImages = false, "this machine allows no container in a user namespace ("+why+")"
		isolation = "isolation: without root tasks are plain processes, and images cannot run: " + r.caps.NoImages
	}
	r.caps.NotEnforced = []string{
		isolation,
		"limits: cpus, mem, disk and the number of processes",
		"networks: tasks share the machine's, and have no DNS server, virtual IPs or ports below 1024",
	}
}

// tryImage starts an empty image, and succeeds if only its program is missing. Nothing less
// is proof: some kernels create a user namespace but deny its capabilities, and the mounts
// depend on the file system and on what covers /proc.
func (r *Runtime) tryImage() (err error) {
	const task, program = "rootless-trial", "/no-program"
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir := filepath.Join(r.dir, ".trial")
	defer func() { err = cmp.Or(err, sandbox.RemoveTree(dir)) }()
	if err := cmp.Or(r.Remove(ctx, task), os.MkdirAll(dir, 0o755), r.writeFilter()); err != nil { // a trial may have been killed
		return err
	}
	if err := unix.Setxattr(dir, "user.dcos.trial", []byte("y"), 0); err != nil {
		return fmt.Errorf("set an extended attribute in the data directory: %w", err)
	}
	_, err = r.Start(ctx, dcos.Spec{Task: task, Kind: dcos.KindImage, Lower: []string{dir}, Sandbox: dir, Argv: []string{program}})
	if errors.Is(err, dcos.ErrInvalid) && strings.Contains(err.Error(), program) {
		return nil
	}
	return errors.Unwrap(err) // without the task's name
}

// rootless reports whether tasks of a kind run in a user namespace.
func (r *Runtime) rootless(kind dcos.Kind) bool { return r.caps.Rootless && kind == dcos.KindImage }

// asNobody replaces the default user, root, and keeps its home. Many images switch users
// if they start as root, and there is no other user to switch to.
func asNobody(s dcos.Spec) dcos.Spec {
	if s.User != "" {
		return s
	}
	s.User = "65534:65534"
	if !hasEnv(s.Env, "HOME") {
		s.Env = append(slices.Clip(s.Env), "HOME=/root")
	}
	return s
}

// withClusterNames adds the names of apps and services that a spec mentions to its hosts file.
// Only root can run a DNS server, and on a single machine they all stand for loopback.
func withClusterNames(s dcos.Spec) dcos.Spec {
	const file = "/etc/hosts"
	text, plain := fmt.Sprint(s.Argv, s.Env, s.SecretEnv), len(s.SecretEnv) == 0
	for _, f := range s.Files {
		text, plain = text+" "+string(f.Text), plain && f.Plain
	}
	names := regexp.MustCompile(`\b([a-z0-9-]+\.)+(dcos\.thisdcos\.directory|dcos|mesos)\b`).FindAllString(text, -1)
	if len(names) == 0 || slices.ContainsFunc(s.Binds, func(b dcos.Bind) bool { return b.Target == file }) {
		return s
	}
	s.Files = slices.Clone(s.Files)
	i := slices.IndexFunc(s.Files, func(f dcos.LaunchFile) bool { return f.Path == file })
	if i < 0 {
		machines, _ := os.ReadFile(file) // there may be none
		i, s.Files = len(s.Files), append(s.Files, dcos.LaunchFile{Path: file, Text: machines, Mode: 0o644})
	}
	slices.Sort(names)
	const entry = "\n127.0.0.1\t"
	s.Files[i].Text = slices.Concat(s.Files[i].Text, []byte(entry+strings.Join(slices.Compact(names), entry)+"\n"))
	s.Files[i].Plain = plain // a name may be part of a secret
	return s
}

// shimAttr returns the attributes of a task's shim.
func (r *Runtime) shimAttr(s dcos.Spec) (*syscall.SysProcAttr, error) {
	attr := &syscall.SysProcAttr{Setsid: true}
	if !r.rootless(s.Kind) {
		return attr, nil
	}
	// The ids must be known before there is a namespace to mount the layers in.
	who, err := imageUser(s.User, s.Lower...)
	if err != nil {
		return nil, err
	}
	attr.Cloneflags = unix.CLONE_NEWUSER
	attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: who.uid, HostID: os.Geteuid(), Size: 1}}
	attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: who.gid, HostID: os.Getegid(), Size: 1}}
	for c := range uintptr(unix.CAP_CHECKPOINT_RESTORE + 1) {
		attr.AmbientCaps = append(attr.AmbientCaps, c)
	}
	return attr, nil
}

// layerWith returns the uppermost of some layers that has a file, or else the lowest.
func layerWith(layers []string, name string) string {
	last := len(layers) - 1
	for _, layer := range layers[:last] {
		if info, err := os.Lstat(filepath.Join(layer, name)); err == nil && info.Mode()&fs.ModeDevice == 0 {
			return layer
		}
	}
	return layers[last]
}

// rootlessConfig returns the configuration for libcontainer, without limits. It does without
// a control group only if that has no path. Where the user may create one, as in a desktop's
// session, it lies beside the agent's.
func rootlessConfig(spec *specs.Spec) (*configs.Config, error) {
	spec.Mounts, spec.Linux.CgroupsPath = rootlessMounts(spec.Mounts), ""
	return specconv.CreateLibcontainerConfig(&specconv.CreateOpts{CgroupName: "dcos-" + rand.Text(), Spec: spec, RootlessCgroups: true})
}

// rootlessMounts replaces the mounts that need more than a user namespace: sysfs belongs to
// the owner of the network, and the group of terminals does not exist.
func rootlessMounts(mounts []specs.Mount) []specs.Mount {
	for i, m := range mounts {
		switch m.Type {
		case "sysfs":
			mounts[i] = specs.Mount{Destination: m.Destination, Type: "bind", Source: "/sys", Options: []string{"rbind", "rro"}}
		case "devpts":
			mounts[i].Options = slices.DeleteFunc(m.Options, func(o string) bool { return strings.HasPrefix(o, "gid=") })
		}
	}
	return slices.DeleteFunc(mounts, func(m specs.Mount) bool { return m.Type == "cgroup" })
}

// planExecRootless plans a program in a task with a user namespace.
func (r *Runtime) planExecRootless(p *plan, dir string, target *os.File, b savedSpec) error {
	who, err := b.identity(target)
	if err != nil {
		return err
	}
	only, err := readIdentity(dir)
	if err != nil {
		return err
	}
	if only == nil || who.uid != only.uid {
		return fmt.Errorf("%w: user %q: without root a task has a single user, who owns all its files: leave the user out", dcos.ErrInvalid, b.User)
	}
	r.planEntry(p, unix.CLONE_NEWUSER, b, *only)
	return nil
}

// destroyContainer kills a container by its first process, and removes its control group if
// it has one.
func destroyContainer(ctx context.Context, dir string) error {
	c, err := libcontainer.Load(filepath.Join(dir, containerDir), containerName)
	if err != nil {
		return nil // it was never created, or has been destroyed
	}
	_ = c.Signal(unix.SIGKILL) // it may have ended
	for errors.Is(c.Destroy(), libcontainer.ErrRunning) {
		if !sleep.For(ctx, 10*time.Millisecond) {
			return fmt.Errorf("%w: the container survives SIGKILL", dcos.ErrUnavailable)
		}
	}
	return nil
}
