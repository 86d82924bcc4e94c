package container

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// OOMDetails describes how a task exceeded its memory limit, or returns "" if nothing
// is known. It may be called until Remove. The exit only shows that it happened;
// the killed process and its size come from the kernel's log, if that can be
// read.
func (r *Runtime) OOMDetails(id dcos.TaskID) string {
	name := sandbox.RelPath(id)
	var words []string
	if k, ok := lastKill(kernelLog(), r.groupPath(name)); ok {
		words = append(words, k.String())
	}
	peak, limit := r.Memory(id)
	if limit > 0 {
		words = append(words, "the limit is "+mebibytes(limit))
	}
	if peak > 0 {
		words = append(words, "the task held at most "+mebibytes(peak))
	}
	return strings.Join(words, ", ")
}

func mebibytes(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

// readNumber reads a file that holds one number; it reports false for "max".
func readNumber(path string) (int64, bool) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return n, err == nil
}

// oomKill is one OOM kill in the kernel's log.
type oomKill struct {
	pid     string
	process string
	limitOf string // the control group whose limit was reached; "" for the machine
	rss     int64  // bytes; 0 if unknown
}

// String describes the kill.
func (k oomKill) String() string {
	s := fmt.Sprintf("process %s (pid %s on the host) was killed", k.process, k.pid)
	if k.rss > 0 {
		s += " and held " + mebibytes(k.rss)
	}
	return s
}

var (
	oomLine   = lazy.Regexp(`oom-kill:.*task_memcg=([^,]+),task=(.*),pid=(\d+),uid=\d+`)
	limitLine = lazy.Regexp(`oom_memcg=([^,]+),`)
	killLine  = lazy.Regexp(`Killed process (\d+) .*anon-rss:(\d+)kB, file-rss:(\d+)kB, shmem-rss:(\d+)kB`)
)

// lastKill returns the last kill in a control group. The log names groups from
// the root of the hierarchy, which ours need not start from, so only the end of
// the name is compared.
func lastKill(log []byte, group string) (oomKill, bool) {
	var last oomKill
	for line := range bytes.Lines(log) {
		if f := oomLine().FindSubmatch(line); f != nil {
			if strings.HasSuffix(string(f[1]), group) {
				last = oomKill{process: string(f[2]), pid: string(f[3])}
				if of := limitLine().FindSubmatch(line); of != nil {
					last.limitOf = string(of[1])
				}
			}
			continue
		}
		if f := killLine().FindSubmatch(line); f != nil && string(f[1]) == last.pid {
			last.rss = 0
			for _, part := range f[2:] {
				n, _ := strconv.ParseInt(string(part), 10, 40)
				last.rss += n << 10
			}
		}
	}
	return last, last.pid != ""
}

// maxKernelLog limits how much of the kernel's log is read.
const maxKernelLog = 8 << 20

// kernelLog returns the messages that the kernel still has, or nothing if they
// cannot be read.
func kernelLog() []byte {
	fd, err := unix.Open("/dev/kmsg", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	var all []byte
	record := make([]byte, 8192)
	for len(all) < maxKernelLog {
		n, err := unix.Read(fd, record)
		switch {
		case errors.Is(err, unix.EPIPE) || errors.Is(err, unix.EINTR): // records were overwritten while reading
		case err != nil || n <= 0:
			return all
		default:
			all = append(append(all, record[:n]...), '\n')
		}
	}
	return all
}
