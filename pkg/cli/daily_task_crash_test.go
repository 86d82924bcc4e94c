package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestLogsShowTheLastFailureUntilTheNewTaskHasWritten(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	id := w.cluster.Run("/clock", "n1")[0]
	for _, words := range []string{"out of tea\n", "out of coffee\n"} {
		w.writeLog(id, "stderr", words)
		w.cluster.Status(id, dcos.TaskFailed)
		k, _ := w.cluster.View().Task(id)
		w.cluster.Do(state.RetryTasks{Tasks: []dcos.TaskID{id}, Version: k.Version})
		for k := range w.cluster.View().TasksOf("/clock") {
			id = k.ID
		}
		w.cluster.Do(state.Place{Items: []state.Placement{{Task: id, Node: "n1", Ports: k.Ports}}})
	}
	shows := func(when, want string, earlier bool) {
		out, errs := w.run(cmdline.ExitOK, "", "logs", "clock")
		if _, text, _ := strings.Cut(out, " | "); text != want || strings.Contains(errs, "failed earlier") != earlier {
			t.Errorf("%s: %q, want %q; %s", when, out, want, errs)
		}
	}
	shows("without a sandbox", "out of coffee\n", true)
	w.cluster.Status(id, dcos.TaskRunning)
	w.writeLog(id, "stdout", "")
	shows("with an empty log", "out of coffee\n", true)
	w.appendLog(id, "stdout", "brewing\n")
	shows("with a line", "brewing\n", false)
}
