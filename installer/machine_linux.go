package installer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/machine/network"
)

// Host is the machine on which this process runs.
type Host struct {
	DataDir string
	// Built is the date of this build. A clock that shows an earlier time is wrong.
	Built time.Time
}

// Root reports whether this process runs as root.
func (Host) Root() bool { return os.Geteuid() == 0 }

// Facts returns facts about the kernel and the file system.
func (h Host) Facts(context.Context) (Facts, error) {
	f := Facts{OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: runtime.NumCPU(), ClockSane: !time.Now().Before(h.Built)}
	if _, err := os.Stat("/run/systemd/system"); err == nil {
		f.Systemd = true
	}
	var name unix.Utsname
	if unix.Uname(&name) == nil {
		_, _ = fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &f.Kernel[0], &f.Kernel[1]) // otherwise it is unknown
	}
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return f, fmt.Errorf("read memory size: %w", err)
	}
	f.MemBytes = int64(info.Totalram) * int64(info.Unit)
	dir := h.DataDir
	for dir != "/" {
		if _, err := os.Stat(dir); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(dir, &disk); err != nil {
		return f, fmt.Errorf("read free space of %s: %w", dir, err)
	}
	f.DiskFreeBytes = int64(disk.Bavail) * disk.Bsize
	f.Cgroups = controllers()
	return f, nil
}

// TryKernel implements Machine. Lists such as /proc/filesystems cannot tell, since they lack
// every module that nobody has used yet.
func (Host) TryKernel() (overlayfs bool, lacks []string) {
	fd, err := unix.Fsopen("overlay", unix.FSOPEN_CLOEXEC)
	if err == nil {
		_ = unix.Close(fd)
	}
	return !errors.Is(err, unix.ENODEV), network.Lacks()
}

// controllers returns the cgroup controllers of version 2, or those mounted as
// version 1.
func controllers() []string {
	if b, err := os.ReadFile("/sys/fs/cgroup/cgroup.controllers"); err == nil {
		return strings.Fields(string(b))
	}
	var out []string
	for _, c := range []string{"cpu", "memory", "pids"} {
		if _, err := os.Stat("/sys/fs/cgroup/" + c); err == nil {
			out = append(out, c)
		}
	}
	return out
}

// Systemctl runs systemctl.
func (Host) Systemctl(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, errors.New("no answer within a minute; see `systemctl list-jobs`, then try again"))
	defer cancel()
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return string(out), err
}

// PortFree tries to listen on the port.
func (Host) PortFree(port int) bool {
	l, err := net.Listen("tcp", fmt.Sprintf(":%d", port)) //nolint:noctx // returns immediately
	if err != nil {
		return false
	}
	return l.Close() == nil
}
