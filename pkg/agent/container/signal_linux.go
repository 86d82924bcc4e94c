package container

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// An image's program is the first process of its pid namespace, as many images
// demand. The kernel drops the signals that such a process does not handle, and a
// shell passes none on. So the runtime does for it what a command gets by itself.

// signalImage sends a signal other than SIGKILL to a task with an image. task is a
// pidfd of its first process.
func signalImage(p pids, task int, signal unix.Signal) error {
	switch {
	case endsProcess(signal) && drops(p.task, signal):
		// The signal would have ended any other process. Killing this one would end
		// the whole namespace at once, so it stands still while its group finishes.
		return signalFollowers(p, task, signal)
	case isShell(p.task):
		return signalGroups(groupsOf(p.task, signal), signal)
	}
	return unix.PidfdSendSignal(task, signal, nil, 0) // the program decides what its children get
}

// signalCommand is signalImage for a task without an image. The shim is told before
// the task can end, and only once: the kernel drops a signal that is already pending.
func signalCommand(p pids, task int, signal unix.Signal) error {
	// The end of the first process would hang up the terminal, which kills the others.
	if input, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/0", p.task)); strings.HasPrefix(input, "/dev/pts/") &&
		len(childrenOf(p.task)) > 0 && endsProcess(signal) && drops(p.task, signal) {
		return signalFollowers(p, task, signal)
	}
	_ = unix.Kill(p.shim, shimAsked)
	return signalGroups(groupsOf(p.task, signal), signal)
}

// signalFollowers has a task's first process stand still until a signal has ended the others.
func signalFollowers(p pids, task int, signal unix.Signal) error {
	groups := groupsOf(p.task, signal)
	if err := unix.PidfdSendSignal(task, unix.SIGSTOP, nil, 0); err != nil {
		return err
	}
	tellDropped(p.shim, signal)
	for n := 0; n < 200 && strings.IndexAny(procStatus(p.task)["State"], "RS") == 0; n++ {
		<-time.After(time.Millisecond) // the signal would overtake the stop
	}
	return signalGroups(groups, signal)
}

// maxFollowed bounds the search for process groups.
const maxFollowed = 64

// groupsOf returns the process group of a task, and those in its session to which nobody would pass a
// signal on, such as that of timeout behind a shell. A parent that handles it decides for its children.
func groupsOf(first int, signal unix.Signal) []int {
	groups, parents := []int{first}, []int{first}
	for i := 0; i < min(len(parents), maxFollowed) && endsProcess(signal); i++ {
		children := childrenOf(parents[i])
		if len(children) == 0 || !drops(parents[i], signal) {
			continue
		}
		for _, pid := range children {
			session, _ := unix.Getsid(pid) // it may have ended
			if group, err := unix.Getpgid(pid); err == nil && session == first {
				groups, parents = append(groups, group), append(parents, pid)
			}
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

func signalGroups(groups []int, signal unix.Signal) (all error) {
	for _, group := range groups {
		if err := unix.Kill(-group, signal); !errors.Is(err, unix.ESRCH) {
			all = errors.Join(all, err)
		}
	}
	return all
}

// tellDropped tells a shim to end its task by a signal once the first process is
// the last of its session. If the shim is too old for that, or cannot be told, the
// task ends when it is killed.
func tellDropped(shim int, signal unix.Signal) {
	fd, err := unix.PidfdOpen(shim, 0)
	if err != nil {
		return
	}
	defer unix.Close(fd)
	const queued = -1 // SI_QUEUE, with which the sender fills in the fields
	_ = unix.PidfdSendSignal(fd, shimAsked, &unix.Siginfo{Signo: int32(shimAsked), Errno: int32(signal), Code: queued}, 0)
}

// endsProcess reports whether a signal ends a process that does not handle it.
func endsProcess(signal unix.Signal) bool {
	return !slices.Contains([]unix.Signal{
		unix.SIGCHLD, unix.SIGCONT, unix.SIGSTOP, unix.SIGTSTP, unix.SIGTTIN, unix.SIGTTOU, unix.SIGURG, unix.SIGWINCH,
	}, signal)
}

// isShell reports whether a process is the shell that runs a cmd.
func isShell(pid int) bool { return strings.HasPrefix(procFile(pid, "cmdline"), "/bin/sh\x00-c\x00") }

// sigwaitCalls are the numbers of rt_sigtimedwait, also those of 32-bit programs.
var sigwaitCalls = []int{unix.SYS_RT_SIGTIMEDWAIT, 177, 421}

// drops reports whether a process certainly does not handle, ignore, block or wait
// for a signal. While a process such as tini waits for signals, its masks look as if
// it had no use for them. So they count only if it sleeps in another system call.
func drops(pid int, signal unix.Signal) bool {
	for range 20 {
		before, call, after := procStatus(pid), procFile(pid, "syscall"), procStatus(pid)
		for _, field := range []string{"SigCgt", "SigIgn", "SigBlk"} {
			if mask, err := strconv.ParseUint(after[field], 16, 64); err != nil || mask>>(signal-1)&1 != 0 {
				return false
			}
		}
		var number int
		const sleeps = "voluntary_ctxt_switches"
		if _, err := fmt.Sscan(call, &number); err == nil && before[sleeps] == after[sleeps] {
			return !slices.Contains(sigwaitCalls, number)
		}
		<-time.After(time.Millisecond) // it is running
	}
	return false
}

// procFile returns a file of a process, or "" if the process has ended.
func procFile(pid int, name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	return string(text)
}

// procStatus returns the fields of a process's status.
func procStatus(pid int) map[string]string {
	fields := make(map[string]string)
	for line := range strings.Lines(procFile(pid, "status")) {
		name, value, _ := strings.Cut(line, ":")
		fields[name] = strings.TrimSpace(value)
	}
	return fields
}
