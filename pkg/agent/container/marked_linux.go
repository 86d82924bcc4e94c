package container

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// killMarked kills every process with the task's id in its environment.
func killMarked(ctx context.Context, id dcos.TaskID) error {
	mark := "MESOS_TASK_ID=" + string(id)
	buf := make([]byte, 64<<10)
	for delays := backoff.New(time.Millisecond, 100*time.Millisecond); ; {
		dirs, err := filepath.Glob("/proc/[0-9]*")
		if err != nil {
			return err
		}
		remaining := 0
		for _, dir := range dirs {
			var pid int
			if _, err := fmt.Sscanf(dir, "/proc/%d", &pid); err != nil || pid == os.Getpid() {
				continue
			}
			if hasVariable(environOf(ctx, dir, buf), mark) {
				remaining++
				_ = unix.Kill(pid, unix.SIGKILL)
			}
		}
		if remaining == 0 {
			return nil
		}
		if !sleep.For(ctx, delays.Next()) {
			return fmt.Errorf("%w: %d processes survive SIGKILL", dcos.ErrUnavailable, remaining)
		}
	}
}

// execLimit is how long environOf waits for a process, which may be a stranger's.
const execLimit = 2 * time.Second

// environOf returns the environment of the process with a directory in /proc. The kernel
// shows none during an execve, so it waits for the end of that.
func environOf(ctx context.Context, dir string, buf []byte) string {
	for began := time.Now(); ; {
		env, err := readEnviron(dir, buf)
		if err != nil || env != "" || !hidesEnviron(dir) || time.Since(began) > execLimit || !sleep.For(ctx, time.Millisecond) {
			return env
		}
	}
}

// readEnviron reads as much as buf holds in one call, which an execve cannot cut short.
func readEnviron(dir string, buf []byte) (string, error) {
	f, err := os.Open(dir + "/environ")
	if err != nil {
		return "", err
	}
	defer f.Close()
	n, _ := f.Read(buf) // a process that has ended has none
	if n < len(buf) {
		return string(buf[:n]), nil
	}
	rest, err := io.ReadAll(f)
	return string(buf) + string(rest), err
}

// hidesEnviron reports whether a process that has shown no environment is in an execve, or
// has got one since. Kernel threads and zombies have no memory.
func hidesEnviron(dir string) bool {
	const size, code, envStart, envEnd = 23 - 3, 26 - 3, 50 - 3, 51 - 3 // see proc_pid_stat(5)
	f := statOf(dir)
	if len(f) <= envEnd || f[size] == "0" {
		return false
	}
	if f[code] != "0" {
		return f[envStart] != f[envEnd]
	}
	// An execve sets the address of the code last, but some kernels never tell it.
	own := statOf("/proc/self")
	return len(own) > code && own[code] != "0"
}

// statOf returns the fields of a process's stat file from the third on, or none if it has ended.
func statOf(dir string) []string {
	text, _ := os.ReadFile(dir + "/stat")
	return strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
}

func hasVariable(env, want string) bool {
	for variable := range strings.SplitSeq(env, "\x00") {
		if variable == want {
			return true
		}
	}
	return false
}
