package agent

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Findings are the remains of a process, as the shell has found them.
type Findings struct {
	dcos.Remains
	KnewSecrets bool  // it had secrets to take out of the lines
	Cached      int64 // the bytes of files that the kernel could have dropped at its end
}

// keepFindings holds the remains of a process for the report of the task's end. Of a pod, those of
// the container count that decides its end, or else those of the first main one to be stopped.
func (t *task) keepFindings(p *process, f *Findings) {
	if f == nil || t.ended() || t.rec.Verdict != nil {
		return
	}
	if t.containers != nil {
		if p == &t.own || t.rec.Stop != "" && (t.remainsFinal || t.rec.Launch.Containers[p.container].Kind != dcos.ContainerMain) {
			return
		}
		t.remainsFinal = t.rec.Stop != ""
	}
	t.remains = new(f.Remains)
	t.remains.Used.Mem = t.peak.of(f)
	// An earlier release has started the process, and kept its secrets where the shell does not look.
	if l := t.launchOf(p); !f.KnewSecrets && (lacksSecrets(l) || slices.ContainsFunc(l.Files, isSecret)) {
		t.remains.Stdout, t.remains.Stderr, t.remains.Withheld = "", "", true
	}
}

// takeRemains returns the remains once, for the status that ends the task. They are of no use if
// it was merely stopped, or if the process that they are of did not end it.
func (t *task) takeRemains() *dcos.Remains {
	if !t.ended() {
		return nil
	}
	r := t.remains
	if t.remains = nil; t.rec.Exit == nil || t.rec.State == dcos.TaskKilled && t.rec.Reason == "" {
		return nil
	}
	return r
}
