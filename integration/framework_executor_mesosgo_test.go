//go:build proof

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestFrameworkExecutorOnMesosGoRunsTasks(t *testing.T) {
	parallel(t)
	program := filepath.Join(t.TempDir(), "executor")
	build := exec.CommandContext(t.Context(), "sh", "-c", `../.ci/need frameworks && go build -C testdata/frameworks/executor -o "$0" .`, program)
	build.Env = append(os.Environ(), "GO111MODULE=off", "GOFLAGS=", "GOPATH=/usr/share/gocode")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s := startDev(t).mesos(t).subscribe(t, mesosObject{"checkpoint": true})
	o := s.offer()
	var tasks []mesosObject
	for i := range 10 {
		tasks = append(tasks, o.executorTask(fmt.Sprint(i), "e", program))
	}
	s.launch(o, tasks...)
	for i := range tasks {
		if first, last := s.update(fmt.Sprint(i)), s.update(fmt.Sprint(i)); first.State != "TASK_RUNNING" || last.State != "TASK_FINISHED" {
			t.Errorf("task %d: %+v, then %+v", i, first, last)
		}
	}
}
