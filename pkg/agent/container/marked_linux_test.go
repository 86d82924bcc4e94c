package container

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestMarkedProcessIsKilledWhileItStartsAnotherProgram(t *testing.T) {
	script := filepath.Join(t.TempDir(), "again")
	if err := os.WriteFile(script, []byte(`exec /bin/sh "$0"`), 0o600); err != nil {
		t.Fatal(err)
	}
	id := dcos.TaskID(fmt.Sprint("again.", os.Getpid()))
	for round := range 30 {
		cmd := exec.CommandContext(t.Context(), "/bin/sh", script)
		cmd.Env = []string{"MESOS_TASK_ID=" + string(id)}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		err := killMarked(t.Context(), id)
		survived := alive(cmd.Process.Pid)
		_, _ = cmd.Process.Kill(), cmd.Wait()
		if err != nil || survived {
			t.Fatalf("round %d: it survived: %t, error: %v", round, survived, err)
		}
	}
}
