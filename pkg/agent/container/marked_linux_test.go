package container

import (
	"errors"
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
	for round := range 200 {
		cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", `echo; exec /bin/sh "$0"`, script)
		cmd.Env = []string{"MESOS_TASK_ID=" + string(id)}
		out, err := cmd.StdoutPipe()
		if err = errors.Join(err, cmd.Start()); err != nil {
			t.Fatal(err)
		}
		// When Start returns, the process may still show this test's environment.
		if _, err := out.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		err = killMarked(t.Context(), id)
		survived := alive(cmd.Process.Pid)
		_, _ = cmd.Process.Kill(), cmd.Wait()
		if err != nil || survived {
			t.Fatalf("round %d: it survived: %t, error: %v", round, survived, err)
		}
	}
}
