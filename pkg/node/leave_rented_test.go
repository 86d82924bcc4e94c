package node

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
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
	if err := datadir.SaveMasters(m.c.DataDir, []string{"other:7444"}); err != nil {
		t.Fatal(err)
	}
	expect("one of several", false, false)
	expect("one of an abandoned cluster", true, true)
	m.noteRented(before)
	expect("one without machines", true, false)
}

func TestUninstallNamesWhatOnlyThisMachineHas(t *testing.T) {
	t.Parallel()
	c := config.Config{DataDir: t.TempDir(), Advertise: "127.0.0.1", Bootstrap: true}
	u := Uninstalling{DataDir: c.DataDir}
	_, err := masterdir.Open(t.Context(), c, false, c.Advertise, slog.New(slog.DiscardHandler))
	if err = errors.Join(err, datadir.Write(filepath.Join(c.DataDir, "agent/volumes/db-1/volume.json"), nil)); err != nil {
		t.Fatal(err)
	}
	if loss := strings.Join(u.Loss(), " "); !strings.Contains(loss, "db-1") || !strings.Contains(loss, "last master") {
		t.Errorf("want the volume and the cluster: %s", loss)
	}
	if err := errors.Join(os.RemoveAll(filepath.Join(c.DataDir, "agent")), datadir.SaveMasters(c.DataDir, []string{"other:7444"})); err != nil {
		t.Fatal(err)
	}
	if loss := u.Loss(); len(loss) > 0 {
		t.Errorf("one of several masters: %s", loss)
	}
}
