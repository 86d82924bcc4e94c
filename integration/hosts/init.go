package hosts

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// The test binary runs itself again as PID 1 of a host: under this name it
// mounts the host's file systems and executes systemd. It does so in an init
// function, since a package without a TestMain would run its tests as PID 1.
const initName = "dcos-test-host-init"

// Additional open files of PID 1.
const (
	initConfigFD = 3 // the parent writes the configuration when cgroups and network are ready
	initErrorFD  = 4 // closed by exec; empty if systemd was started
)

func init() {
	if len(os.Args) != 1 || os.Args[0] != initName {
		return
	}
	unix.CloseOnExec(initErrorFD)
	err := becomeHost()
	_, _ = os.NewFile(initErrorFD, "error").WriteString(err.Error())
	os.Exit(1)
}

// initConfig is the configuration of PID 1.
type initConfig struct {
	Name   string
	Lower  string // the base
	Disk   string // contains upper, work and lib
	Mount  string // where the root is mounted, in the host's own mount namespace
	V2     bool
	Trees  []hierarchy
	BootID string
	Drives []string // none, or the devices to mount at Disk and at its lib
}

// becomeHost sets up the host and executes systemd. It returns only if that
// fails.
func becomeHost() error {
	var c initConfig
	data, err := io.ReadAll(os.NewFile(initConfigFD, "config"))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, &c); err != nil {
		return fmt.Errorf("host init: %w", err) // no data if the parent gave up
	}
	_ = unix.Close(initConfigFD)
	unix.Umask(0)
	// The parent has moved this process to the host's cgroup, which becomes the root.
	if err := unix.Unshare(unix.CLONE_NEWCGROUP); err != nil {
		return fmt.Errorf("cgroup namespace: %w", err)
	}
	steps := []func(initConfig) error{mountRoot, mountKernel, mountDev, mountCgroups, guardSysctls, newBootID, enterRoot}
	for _, step := range steps {
		if err := step(c); err != nil {
			return err
		}
	}
	if err := unix.Sethostname([]byte(c.Name)); err != nil {
		return fmt.Errorf("hostname: %w", err)
	}
	env := []string{"container=dcos-test", "TERM=linux", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	err = syscall.Exec("/lib/systemd/systemd", []string{"/lib/systemd/systemd", "--log-target=journal-or-kmsg", "--show-status=0"}, env)
	return fmt.Errorf("exec systemd: %w", err)
}

func mount(source, target, kind string, flags uintptr, data string) error {
	if err := unix.Mount(source, target, kind, flags, data); err != nil {
		return fmt.Errorf("mount %s on %s: %w", kind, target, err)
	}
	return nil
}

func mountRoot(c initConfig) error {
	if err := mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}
	at := []string{c.Disk, filepath.Join(c.Disk, "lib")}
	for i, device := range c.Drives {
		if err := mount(device, at[i], "ext4", 0, ""); err != nil {
			return err
		}
	}
	data := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", c.Lower, filepath.Join(c.Disk, "upper"), filepath.Join(c.Disk, "work"))
	if err := mount("overlay", c.Mount, "overlay", 0, data); err != nil {
		return err
	}
	// Containers on the host need overlays, whose upper directories cannot be on
	// an overlay. So /var/lib is not part of it.
	return mount(filepath.Join(c.Disk, "lib"), filepath.Join(c.Mount, "var/lib"), "", unix.MS_BIND, "")
}

func mountKernel(c initConfig) error {
	const safe = unix.MS_NOSUID | unix.MS_NODEV
	in := func(p string) string { return filepath.Join(c.Mount, p) }
	err := errors.Join(
		mount("proc", in("proc"), "proc", safe|unix.MS_NOEXEC, ""),
		mount("sysfs", in("sys"), "sysfs", safe|unix.MS_NOEXEC, ""),
		mount("tmpfs", in("run"), "tmpfs", safe, "mode=755"),
		mount("tmpfs", in("tmp"), "tmpfs", safe, "mode=1777"),
	)
	if err == nil {
		// Not every kernel supports it, and only eBPF tests need it.
		_ = unix.Mount("bpf", in("sys/fs/bpf"), "bpf", 0, "")
	}
	return err
}

func mountDev(c initConfig) error {
	dev := filepath.Join(c.Mount, "dev")
	if err := mount("tmpfs", dev, "tmpfs", unix.MS_NOSUID|unix.MS_STRICTATIME, "mode=755"); err != nil {
		return err
	}
	for _, d := range []string{"pts", "shm", "mqueue", "net"} {
		if err := os.Mkdir(filepath.Join(dev, d), 0o755); err != nil {
			return err
		}
	}
	err := errors.Join(
		mount("devpts", filepath.Join(dev, "pts"), "devpts", unix.MS_NOSUID|unix.MS_NOEXEC, "newinstance,ptmxmode=0666,mode=0620,gid=5"),
		mount("tmpfs", filepath.Join(dev, "shm"), "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=1777"),
		mount("mqueue", filepath.Join(dev, "mqueue"), "mqueue", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""),
	)
	if err != nil {
		return err
	}
	for name, number := range map[string][2]uint32{
		"null": {1, 3}, "zero": {1, 5}, "full": {1, 7}, "random": {1, 8}, "urandom": {1, 9}, "tty": {5, 0},
		"fuse": {10, 229}, "net/tun": {10, 200},
	} {
		if err := unix.Mknod(filepath.Join(dev, name), unix.S_IFCHR|0o666, int(unix.Mkdev(number[0], number[1]))); err != nil {
			return fmt.Errorf("device %s: %w", name, err)
		}
	}
	for name, to := range map[string]string{
		"ptmx": "pts/ptmx", "fd": "/proc/self/fd", "stdin": "fd/0", "stdout": "fd/1", "stderr": "fd/2",
	} {
		if err := os.Symlink(to, filepath.Join(dev, name)); err != nil {
			return err
		}
	}
	console := filepath.Join(dev, "console")
	if err := os.WriteFile(console, nil, 0o600); err != nil {
		return err
	}
	return mount(filepath.Join(dev, "null"), console, "", unix.MS_BIND, "")
}

func mountCgroups(c initConfig) error {
	const flags = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC
	root := filepath.Join(c.Mount, "sys/fs/cgroup")
	if c.V2 {
		return mount("cgroup2", root, "cgroup2", flags, "")
	}
	if err := mount("tmpfs", root, "tmpfs", flags, "mode=755"); err != nil {
		return err
	}
	for _, h := range c.Trees {
		name, kind := strings.TrimPrefix(h.Options, "name="), "cgroup"
		if h.V2 {
			name, kind = "unified", "cgroup2"
		}
		dir := filepath.Join(root, name)
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		if err := mount("cgroup", dir, kind, flags, h.Options); err != nil {
			return err
		}
		if !strings.Contains(name, ",") {
			continue
		}
		for part := range strings.SplitSeq(name, ",") { // cpu and cpuacct link to cpu,cpuacct
			if err := os.Symlink(name, filepath.Join(root, part)); err != nil {
				return err
			}
		}
	}
	return nil
}

// guardedSysctls apply to the whole machine, and systemd would change them when
// it boots. They are mounted read-only on the host.
var guardedSysctls = []string{
	"fs/file-max", "fs/nr_open", "fs/protected_fifos", "fs/protected_hardlinks", "fs/protected_regular",
	"fs/protected_symlinks", "fs/suid_dumpable", "kernel/core_pattern", "kernel/core_uses_pid", "kernel/pid_max",
	"kernel/printk", "kernel/sysrq", "kernel/panic", "kernel/panic_on_oops", "vm/max_map_count", "vm/overcommit_memory",
	"vm/swappiness", "vm/panic_on_oom",
}

func guardSysctls(c initConfig) error {
	for _, name := range guardedSysctls {
		file := filepath.Join(c.Mount, "proc/sys", name)
		if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err := mount(file, file, "", unix.MS_BIND, ""); err != nil {
			return err
		}
		if err := mount("", file, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
			return err
		}
	}
	return nil
}

// newBootID hides the kernel's boot id, which would not change when the host
// reboots.
func newBootID(c initConfig) error {
	file := filepath.Join(c.Mount, "run/boot-id")
	if err := os.WriteFile(file, []byte(c.BootID+"\n"), 0o444); err != nil {
		return err
	}
	return mount(file, filepath.Join(c.Mount, "proc/sys/kernel/random/boot_id"), "", unix.MS_BIND, "")
}

func enterRoot(c initConfig) error {
	if err := os.Chdir(c.Mount); err != nil {
		return err
	}
	// The old root is now mounted on top of the new one.
	if err := unix.PivotRoot(".", "."); err != nil {
		return fmt.Errorf("pivot root: %w", err)
	}
	if err := unix.Unmount(".", unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmount the machine's root: %w", err)
	}
	return os.Chdir("/")
}
