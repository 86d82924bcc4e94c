package agent

import (
	"github.com/dcos-go/dcos/pkg/agent/excerpt"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Examiner is implemented by Runtimes that can tell about an ended process until it is removed.
type Examiner interface {
	// Memory returns the most bytes that it has held, and its limit; 0 means unknown.
	Memory(id dcos.TaskID) (peak, limit int64)
	// Secrets returns all values that it, or its pod, was ever given.
	Secrets(id dcos.TaskID) ([][]byte, error)
}

// Accountant is implemented by Runtimes that know what an ended process has used.
type Accountant interface {
	// Used returns its average CPUs up to an end, or 0, and the bytes of Findings.Cached.
	Used(id dcos.TaskID, end dcos.Time) (cpus resource.Scalar, cached int64)
}

// examine returns what the masters may keep of an ended process, or nil.
func (a *Agent) examine(id dcos.TaskID, end dcos.Time) *Findings {
	e, examines := a.p.Runtime.(Examiner)
	logs, tails := a.p.Sandboxes.(Tailer)
	if !examines || !tails {
		return nil
	}
	secrets, err := e.Secrets(id)
	f := &Findings{KnewSecrets: len(secrets) > 0}
	f.MemPeak, f.MemLimit = e.Memory(id)
	if u, ok := a.p.Runtime.(Accountant); ok {
		f.Used.CPUs, f.Cached = u.Used(id, end)
	}
	if f.Withheld = err != nil; f.Withheld {
		a.p.Log.Warn("the timeline gets no lines of a task's log", "task", id, "why", err)
		return f
	}
	lines := func(stream string) string {
		end, offset, err := logs.Tail(id, stream, excerpt.Read)
		f.Withheld = f.Withheld || err != nil
		return excerpt.Of(end, offset == 0, secrets)
	}
	f.Stdout, f.Stderr = lines("stdout"), lines("stderr")
	return f
}
