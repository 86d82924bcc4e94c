package node

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestUninstallNamesTheMachinesThatNobodyWillReturn(t *testing.T) {
	t.Parallel()
	c, m := apitest.New(), &master{process: &process{}}
	m.c.DataDir = t.TempDir()
	before := c.View()
	c.Do(state.PutPool{Pool: dcos.Pool{
		Name: "burst", Order: 1, Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "cloud"}}, Max: 1, JoinMillis: 1000, CalmMillis: 1000,
		Types: []dcos.MachineType{{Name: "small", Size: resource.Set{CPUs: resource.Whole(4), Mem: resource.Whole(4096)}, Hourly: 1}},
	}}, state.AskRentals{Pool: "burst", Machines: []state.Ask{{Type: "small"}}})
	expect := func(who string, force, named bool) {
		t.Helper()
		if loss := strings.Join(Uninstalling{DataDir: m.c.DataDir, Force: force}.Loss(), " "); strings.Contains(loss, "of pool burst") != named {
			t.Errorf("%s: %q", who, loss)
		}
	}
	m.noteRented(c.View())
	expect("the last master", false, true)
	if err := writeLines(filepath.Join(m.c.DataDir, mastersName), []string{"other:7444"}); err != nil {
		t.Fatal(err)
	}
	expect("one of several", false, false)
	expect("one of an abandoned cluster", true, true)
	m.noteRented(before)
	expect("one without machines", true, false)
}
