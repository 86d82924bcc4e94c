package container

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/opencontainers/cgroups"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// planProcess plans a plain process, for which nothing is enforced.
func (r *Runtime) planProcess(p *plan, s dcos.Spec) error {
	planRlimits(p, s)
	if s.User != "" {
		who, err := hostUser(s.User)
		if err != nil {
			return err
		}
		switch {
		case r.caps.Root:
			addIdentity(p, who)
		case who.uid != os.Getuid():
			return fmt.Errorf("%w: user %q: this agent does not run as root and cannot switch users: leave the user out, or run the agent as root", dcos.ErrInvalid, s.User)
		}
	}
	if err := checkDir(s); err != nil {
		return err
	}
	planTerminal(p, s)
	p.add("chdir", workDir(s))
	p.program(s)
	return nil
}

// planTerminal adds a terminal, owned by the task's user, if the task wants one.
func planTerminal(p *plan, s dcos.Spec) {
	if s.Process.TTY {
		p.add("tty")
	}
}

// planRlimits must come before the change of user: only root may raise a limit.
func planRlimits(p *plan, s dcos.Spec) {
	for _, r := range s.Process.Rlimits {
		p.add("rlimit", strconv.Itoa(int(r.Kind)), strconv.FormatUint(r.Soft, 10), strconv.FormatUint(r.Hard, 10))
	}
}

// capsOf returns the capabilities of a task.
func capsOf(s dcos.Spec) dcos.Caps {
	if s.Process.Privileged {
		return dcos.Caps{Bounding: ownCaps(), Effective: ownCaps()}
	} else if c := s.Process.Caps; c != nil {
		return *c
	}
	return dcos.Caps{Bounding: dcos.DefaultCaps, Effective: dcos.DefaultCaps}
}

// planRights adds the limits, user and capabilities of a task in a container, in
// the order in which the kernel lets them be set.
func planRights(p *plan, s dcos.Spec, who identity) {
	planRlimits(p, s)
	caps := capsOf(s)
	p.add("bound", strconv.FormatUint(caps.Bounding, 16))
	if caps.Ambient {
		p.add("keepcaps")
	}
	addIdentity(p, who)
	if caps.Ambient {
		p.add("ambient", strconv.FormatUint(caps.Effective, 16))
	} else {
		p.add("caps", strconv.FormatUint(caps.Effective, 16))
	}
}

// planCommand plans a command on the host's file system. It gets its own mount,
// pid, ipc and cgroup namespaces, its own /dev and /proc, masked or read-only
// kernel settings, limits, no new privileges and the default capabilities.
func (r *Runtime) planCommand(p *plan, name string, s dcos.Spec, mounts []*os.File) error {
	who, err := hostUser(s.User)
	if err != nil {
		return err
	}
	if err := checkDir(s); err != nil {
		return err
	}
	group, err := r.makeGroup(p, name, s)
	if err != nil {
		return err
	}
	p.add("oom", r.oomFile(group), r.dirOf(group, "cpu"))
	spaces := unix.CLONE_NEWPID | unix.CLONE_NEWNS
	if !inPod(s) { // a container shares the pod's, in which its shim runs
		spaces |= unix.CLONE_NEWIPC
	}
	p.add("ns", strconv.Itoa(spaces))
	if r.filter != "" {
		p.add("filter", r.filter)
	}
	if err := r.planMounts(p, s, name, group); err != nil {
		return err
	}
	if err := giveVolumes(s, mounts, who); err != nil {
		return err
	}
	if err := planBinds(p, s, mounts); err != nil {
		return err
	}
	for _, file := range procsFiles(group) {
		p.add("cgroup", file)
	}
	p.add("cgroupns")
	planTerminal(p, s)
	p.add("chdir", workDir(s))
	planRights(p, s, who)
	p.add("nonewprivs")
	if r.filter != "" {
		p.add("seccomp")
	}
	p.program(s)
	return nil
}

// planMounts sets up the private view of the host's file system. Unmounts on the
// host propagate into it, so that a task keeps no disk busy.
func (r *Runtime) planMounts(p *plan, s dcos.Spec, name string, group cgroups.Manager) error {
	sandbox := s.Sandbox
	p.mount("", "/", "", unix.MS_SLAVE|unix.MS_REC, "")
	p.mount("proc", "/proc", "proc", restricted, "")
	planDev(p, s)
	for _, path := range maskedPaths {
		p.add("mask", path)
	}
	for _, path := range readonlyPaths {
		p.add("readonly", path)
	}
	planGroups(p, r.groupPath(name), group)
	p.add("readonly", "/sys")
	planNameFiles(p, s)
	const hidden = "mode=755,size=64k,nr_inodes=64"
	for _, dir := range r.hide {
		var own []view
		if sandbox == dir || strings.HasPrefix(sandbox, dir+"/") {
			own = []view{{sandbox, sandbox}}
		}
		p.cover(dir, hidden, own...)
		p.mount("tmpfs", dir, "", restricted|unix.MS_REMOUNT|unix.MS_RDONLY, hidden)
	}
	if s.Process.Isolated {
		r.planWalls(p, s)
	}
	return r.planRun(p, s)
}

// planDev sets up a private /dev: the host's contains its disks, and a shared
// /dev/ptmx would give access to other terminals.
func planDev(p *plan, s dcos.Spec) {
	p.mount("tmpfs", "/dev", "tmpfs", unix.MS_NOSUID|unix.MS_STRICTATIME, "mode=755,size=65536k")
	for _, d := range []struct {
		name         string
		major, minor uint32
	}{{"null", 1, 3}, {"zero", 1, 5}, {"full", 1, 7}, {"random", 1, 8}, {"urandom", 1, 9}, {"tty", 5, 0}} {
		p.add("mknod", "/dev/"+d.name, "20666", strconv.FormatUint(unix.Mkdev(d.major, d.minor), 10))
	}
	for _, d := range s.Devices {
		for i := len("/dev/"); i < len(d.Path); i++ {
			if d.Path[i] == '/' {
				p.add("mkdir", d.Path[:i], "755")
			}
		}
		p.add("mknod", d.Path, "20666", strconv.FormatUint(unix.Mkdev(d.Major, d.Minor), 10))
	}
	p.add("mkdir", "/dev/pts", "755")
	p.mount("devpts", "/dev/pts", "devpts", unix.MS_NOSUID|unix.MS_NOEXEC, "newinstance,ptmxmode=0666,mode=0620,gid=5")
	p.add("symlink", "pts/ptmx", "/dev/ptmx")
	p.add("mkdir", "/dev/shm", "1777")
	p.mount("shm", "/dev/shm", "tmpfs", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "mode=1777,"+shmOptions(s))
	p.add("mkdir", "/dev/mqueue", "755")
	p.mount("mqueue", "/dev/mqueue", "mqueue", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "")
	p.add("symlink", "/proc/self/fd", "/dev/fd")
	p.add("symlink", "fd/0", "/dev/stdin")
	p.add("symlink", "fd/1", "/dev/stdout")
	p.add("symlink", "fd/2", "/dev/stderr")
}

// shmOptions returns the size of /dev/shm as a mount option.
func shmOptions(s dcos.Spec) string {
	if s.Process.ShmBytes == 0 {
		return "size=65536k"
	}
	return "size=" + strconv.FormatInt(s.Process.ShmBytes, 10)
}

func addIdentity(p *plan, who identity) {
	for _, g := range who.groups {
		p.add("group", strconv.Itoa(g))
	}
	p.add("gid", strconv.Itoa(who.gid))
	p.add("uid", strconv.Itoa(who.uid))
}

// hostUser looks up a user of the host; "" means the agent's own user.
func hostUser(name string) (identity, error) {
	if name == "" {
		name = strconv.Itoa(os.Getuid()) + ":" + strconv.Itoa(os.Getgid())
	}
	passwd, err := hostFile("/etc/passwd")
	if err != nil {
		return identity{}, err
	}
	defer passwd.Close()
	group, err := hostFile("/etc/group")
	if err != nil {
		return identity{}, err
	}
	defer group.Close()
	return resolve(name, passwd, group)
}

// IsOwnUser reports whether a user of the host is that of this process, as "" is.
func IsOwnUser(name string) bool {
	who, err := hostUser(name)
	return err == nil && who.uid == os.Getuid()
}

func hostFile(path string) (io.ReadCloser, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return io.NopCloser(strings.NewReader("")), nil
	}
	return f, err
}

func workDir(s dcos.Spec) string {
	if s.WorkDir == "" {
		return s.Sandbox
	}
	return s.WorkDir
}

// checkDir rejects working directories below /proc, which could lead to another
// process's descriptors.
func checkDir(s dcos.Spec) error {
	if d := workDir(s); !filepath.IsAbs(d) || d == "/proc" || strings.HasPrefix(d, "/proc/") {
		return fmt.Errorf("%w: working directory %q: want an absolute path outside /proc", dcos.ErrInvalid, d)
	}
	return nil
}
