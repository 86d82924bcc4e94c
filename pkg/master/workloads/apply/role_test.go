package apply_test

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestARoleThatOneDocumentEnforcesAppliesToAll(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	docs := []string{
		"kind: app\nid: /eng/db\ncmd: serve\ncontainer: {volumes: [{containerPath: data, mode: RW, persistent: {size: 1}}]}",
		"kind: job\nid: /eng/nightly\nrun: {cmd: work, cpus: 0.1, mem: 32}",
		"kind: group\nid: /eng\nenforceRole: true",
	}
	w.start(w.files("eng", docs...))
	w.Settle()
	job := w.View().Definition(state.Target{Kind: state.KindJob, ID: "/eng/nightly"}).Job
	if _, reserved := w.View().Consumed("eng"); job == nil || job.Work.Task.Role != "eng" || reserved.IsZero() {
		t.Fatalf("the job is %+v, and %s is reserved for the role", job, reserved)
	}
	w.apply(w.files("eng", docs...))
	w.Do(state.StartRun{ID: dcos.NewRunID(dcos.TimeOf(w.Now()), "1"), Job: job.ID})

	w.Do(state.PutRole{Role: "ops"})
	_, err := w.plan(w.files("other", "kind: job\nid: /eng/other\nrun: {cmd: work, cpus: 0.1, mem: 32, role: ops}"))
	if err == nil || !strings.Contains(err.Error(), "the group /eng enforces its role") {
		t.Errorf("another role: %v", err)
	}
}
