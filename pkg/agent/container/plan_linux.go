package container

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// plan is the shim's input: operations in the order in which they are carried
// out. shim_linux.c has the table of operations and of the processes that carry
// them out.
type plan struct {
	text bytes.Buffer
	err  error
	// names is the directory with the task's own nameFiles, or "" if it sees the
	// host's.
	names string
}

// add appends an operation. Arguments with a NUL byte are an error, because the
// kernel takes NUL-terminated strings.
func (p *plan) add(words ...string) {
	for _, w := range words {
		if strings.ContainsRune(w, 0) && p.err == nil {
			p.err = fmt.Errorf("%w: %s contains a NUL byte", dcos.ErrInvalid, words[0])
		}
		p.text.WriteString(w)
		p.text.WriteByte(0)
	}
}

func (p *plan) mount(source, target, kind string, flags uintptr, data string) {
	p.add("mount", source, target, kind, strconv.FormatUint(uint64(flags), 10), data)
}

// planCommon adds the operations that all kinds of task need.
func (r *Runtime) planCommon(p *plan, dir string, s dcos.Spec) {
	size, count := sandbox.Segments(s.Limits.LogBytes)
	for _, file := range r.shimProcs {
		p.add("shimcg", file)
	}
	if s.Score > 0 {
		p.add("score", strconv.FormatInt(s.Score, 10))
	}
	r.planIdle(p, dir, s.Kind) // a later score replaces it
	p.add("run", dir)
	p.add("sandbox", s.Sandbox)
	p.add("log", strconv.FormatInt(size, 10), strconv.Itoa(count))
	if s.Process.Session != 0 {
		p.add("paced")
	}
	if s.Process.Session == dcos.SessionInput && !s.Process.TTY {
		p.add("input")
	}
}

// program completes a plan with a program to run.
func (p *plan) program(s dcos.Spec) {
	for _, e := range s.Env {
		p.add("env", e)
	}
	for _, a := range s.Argv {
		p.add("arg", a)
	}
	if s.Process.Argv0 != "" {
		p.add("argv0", s.Process.Argv0)
	}
}

// maxPlan limits the size of a plan. The kernel limits a program's environment
// and arguments to 2 MiB by default.
const maxPlan = 4 << 20

// file returns the plan as an anonymous file, which only its reader can see: it
// may contain secrets.
func (p *plan) file() (*os.File, error) {
	if p.err != nil {
		return nil, p.err
	}
	if p.text.Len() > maxPlan {
		return nil, fmt.Errorf("%w: command and environment of %d bytes, expected at most %d", dcos.ErrInvalid, p.text.Len(), maxPlan)
	}
	fd, err := unix.MemfdCreate("plan", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create plan: %w", err)
	}
	f := os.NewFile(uintptr(fd), "plan")
	if _, err = f.Write(p.text.Bytes()); err == nil {
		_, err = f.Seek(0, 0)
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("create plan: %w", err)
	}
	return f, nil
}
