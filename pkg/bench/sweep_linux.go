package bench

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// workspace creates a directory for child processes and returns a function that
// removes it and everything that they have left behind.
func workspace() (work string, sweep func() error, err error) {
	work, err = os.MkdirTemp("", "dcos-bench-")
	if err != nil {
		return "", nil, fmt.Errorf("create a directory: %w", err)
	}
	return work, func() error { return sweepUp(work) }, nil
}

// sweepUp kills the processes of agents with data below work, removes their
// control groups, and removes work once nothing is mounted there.
func sweepUp(work string) error {
	var errs []error
	for _, id := range agentsIn(work) {
		errs = append(errs, sweepAgent(id))
	}
	errs = append(errs, unmountBelow(work))
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("clean up below %s: %w", work, err)
	}
	if err := os.RemoveAll(work); err != nil {
		return fmt.Errorf("clean up: %w", err)
	}
	return nil
}

// agentID matches agent ids. Only control groups with such a name are removed.
var agentID = regexp.MustCompile(`^n-[0-9a-f]{8,}$`)

func agentsIn(work string) []string {
	var out []string
	below := os.DirFS(work) // so that work itself is not read as a pattern
	for _, pattern := range []string{"agent/id", "*/agent/id"} {
		files, _ := fs.Glob(below, pattern) // the pattern is valid
		for _, file := range files {
			b, err := fs.ReadFile(below, file)
			if id := strings.TrimSpace(string(b)); err == nil && agentID.MatchString(id) {
				out = append(out, id)
			}
		}
	}
	return out
}

// groupsOf returns the control groups of an agent in all hierarchies.
func groupsOf(id string) []string {
	var out []string
	for _, pattern := range []string{"/sys/fs/cgroup/dcos/", "/sys/fs/cgroup/*/dcos/"} {
		dirs, _ := filepath.Glob(pattern + id) // the id has no wildcards
		out = append(out, dirs...)
	}
	return out
}

// sweepAgent kills the remaining processes in an agent's control groups and
// removes the groups.
func sweepAgent(id string) error {
	const rounds = 100
	for range rounds {
		remaining := 0
		for _, group := range groupsOf(id) {
			var dirs []string
			_ = filepath.WalkDir(group, func(path string, d fs.DirEntry, err error) error { // groups may vanish
				if err == nil && d.IsDir() {
					dirs = append(dirs, path)
				}
				return nil
			})
			for _, dir := range slices.Backward(dirs) { // children first
				for _, pid := range pidsIn(dir) {
					_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
				}
				if err := os.Remove(dir); err != nil && !os.IsNotExist(err) {
					remaining++
				}
			}
		}
		if remaining == 0 {
			return nil
		}
		<-time.After(20 * time.Millisecond) // the kernel does not notify when a group becomes empty
	}
	return fmt.Errorf("control groups of agent %s cannot be removed", id)
}

func pidsIn(group string) []int {
	b, _ := os.ReadFile(filepath.Join(group, "cgroup.procs")) // a missing group has no processes
	var out []int
	for f := range strings.FieldsSeq(string(b)) {
		if pid, err := strconv.Atoi(f); err == nil && pid > 1 {
			out = append(out, pid)
		}
	}
	return out
}

// unmountBelow removes all mounts below a directory, so that deleting the
// directory affects nothing else.
func unmountBelow(dir string) error {
	b, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return fmt.Errorf("read the mounts: %w", err)
	}
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	for _, line := range slices.Backward(lines) { // the last ones are on top
		f := strings.Fields(line)
		if len(f) > 4 && strings.HasPrefix(f[4], dir+"/") {
			if err := unix.Unmount(f[4], unix.MNT_DETACH); err != nil {
				return fmt.Errorf("unmount %s: %w", f[4], err)
			}
		}
	}
	return nil
}
