package container

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// lows maintains memory.low in cgroup version 2, so that memory within a guaranteed task's
// mem is reclaimed last. The kernel caps a group's protection by its parent's, so each
// ancestor has the sum of its children. It must not have more: systemd mounts the hierarchy
// with memory_recursiveprot, which hands the surplus to whoever exceeds its own share.
type lows struct {
	dir string // the agent's group; "" if there is no memory.low

	mu    sync.Mutex
	tasks map[string]int64 // guarded by mu; by the name of the group, so that a start need not read them all
}

// adopt protects the tasks in an agent's group, whatever an earlier agent has set.
func (l *lows) adopt(dir string) error {
	l.dir, l.tasks = dir, make(map[string]int64)
	return l.update(append(subgroups(dir), subgroups(filepath.Join(dir, idleName))...)...)
}

// update follows the creation, resizing or removal of groups directly below the agent's.
func (l *lows) update(names ...string) error {
	if l.dir == "" {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range names {
		low, err := settleLow(filepath.Join(l.dir, name))
		if err != nil {
			return err
		}
		low -= borrowed(filepath.Join(l.dir, idleName, name))
		if l.tasks[name] = low; low == 0 {
			delete(l.tasks, name)
		}
	}
	var own, all int64
	for _, low := range l.tasks {
		own += low
	}
	if err := writeLow(l.dir, max(own, 0)); err != nil {
		return err
	}
	top := filepath.Dir(l.dir)
	for _, agent := range subgroups(top) {
		low, _ := readNumber(filepath.Join(top, agent, "memory.low"))
		all += low
	}
	return writeLow(top, all)
}

// borrowed returns the mem of a best-effort task, or 0 if there is no such group. It comes off the
// agent's sum: otherwise it would displace dcos and the system, and not its lenders' cached files.
func borrowed(dir string) int64 {
	low, _ := readNumber(filepath.Join(dir, "memory.low"))
	limit, _ := readNumber(filepath.Join(dir, "memory.max"))
	return cmp.Or(low, limit)
}

// settleLow sets and returns the protection of a task or pod. A task without a soft limit
// is protected up to its hard one, and a pod without a limit as much as its containers.
func settleLow(dir string) (int64, error) {
	var containers int64
	for _, name := range subgroups(dir) {
		low, err := settleLow(filepath.Join(dir, name))
		if err != nil {
			return 0, err
		}
		containers += low
	}
	have, _ := readNumber(filepath.Join(dir, "memory.low"))
	limit, _ := readNumber(filepath.Join(dir, "memory.max"))
	want := cmp.Or(have, limit)
	if containers > 0 {
		want = cmp.Or(limit, containers)
	}
	if want == have {
		return want, nil
	}
	return want, writeLow(dir, want)
}

// writeLow does nothing if the group has been removed.
func writeLow(dir string, bytes int64) error {
	err := os.WriteFile(filepath.Join(dir, "memory.low"), strconv.AppendInt(nil, bytes, 10), 0o644)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENODEV) {
		return nil
	}
	return err
}

// subgroups returns the groups in dir, except those of shims, best-effort tasks and Exec.
func subgroups(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // it may have been removed
	for _, e := range entries {
		if e.IsDir() && !strings.HasPrefix(e.Name(), ".") {
			names = append(names, e.Name())
		}
	}
	return names
}

// protect updates memory.low after the group of a run directory has changed. A failure is
// no reason to end the task.
func (r *Runtime) protect(dir string) {
	row, _, _ := strings.Cut(r.groupName(dir), "/")
	if err := r.lows.update(row); err != nil {
		r.log.Warn("cannot protect the memory of tasks from reclaim", "why", err)
	}
}

const lruSwitch = "/sys/kernel/mm/lru_gen/enabled"

// generationalLRU reports whether the multi-generational LRU is on, given the file with its
// switches. It reclaims below memory.low even while unprotected memory is left.
func generationalLRU(file string) bool {
	text, _ := os.ReadFile(file) // not all kernels have it
	bits, _ := strconv.ParseUint(strings.TrimSpace(string(text)), 0, 64)
	return bits&1 != 0
}
