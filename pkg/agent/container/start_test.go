package container

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAnExitThatAPowerLossHasDamagedIsUnknown(t *testing.T) {
	b := newBench(t)
	b.run(b.spec(dcos.KindProcess, "torn", "exit 3"))
	if err := os.Truncate(filepath.Join(b.r.taskDir("torn"), exitFile), 0); err != nil {
		t.Fatal(err)
	}
	b.r.boot = "another"
	if st, err := b.r.Adopt(t.Context(), "torn"); err != nil || st != (Status{State: Gone, Exit: unknownExit}) {
		t.Errorf("Adopt: %+v, %v", st, err)
	}
}
