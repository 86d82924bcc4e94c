package integration

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A framework without a failover timeout must not take the stop of its master for its own end.
func TestFrameworkRunsCommandsAndOutlivesARestartOfItsMaster(t *testing.T) {
	parallel(t)
	dir := filepath.Join(t.TempDir(), "data")
	d := startDev(t, "--data-dir", dir)
	s := d.mesos(t).subscribe(t, mesosObject{"checkpoint": true})
	o := s.offer()
	s.launch(o, o.task("fails", "exit 3"), o.task("waits", "sleep 600"))
	if u := s.reaches("fails", "TASK_FAILED"); !strings.Contains(u.Message, "3") {
		t.Errorf("got %+v, want the exit code", u)
	}
	s.reaches("waits", "TASK_RUNNING")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	d = startDev(t, "--data-dir", dir)
	s = d.mesos(t).subscribe(t, mesosObject{"checkpoint": true, "id": mesosID{s.id}})
	s.call("RECONCILE", mesosObject{})
	s.reaches("waits", "TASK_RUNNING")
	_, metrics := d.send(t, "GET", "/metrics", d.token(t), "")
	for _, want := range []string{`dcos_framework_tasks{framework="` + s.id + `",name="test"} 1`, `dcos_framework_calls_total{type="RECONCILE"} 1`} {
		if !strings.Contains(metrics, want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
	s.call("KILL", mesosObject{"task_id": mesosID{"waits"}})
	s.reaches("waits", "TASK_KILLED")
	s.call("TEARDOWN", nil)
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
}
