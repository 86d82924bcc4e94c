package node

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAWipeCanBeUndoneUntilTheMasterHasJoinedAgain(t *testing.T) {
	t.Parallel()
	quiet := slog.New(slog.DiscardHandler)
	c := config.Config{DataDir: t.TempDir(), Advertise: "127.0.0.1", Bootstrap: true}
	m, err := openMaster(t.Context(), c, false, c.Advertise, quiet)
	if err != nil {
		t.Fatal(err)
	}
	s, err := OpenStopped(c, quiet)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Wipe(true); err != nil {
		t.Fatal(err)
	}
	if _, err := openMaster(t.Context(), c, false, c.Advertise, quiet); err == nil { // it makes a new id and log
		t.Fatal("it has joined though there is no other master")
	}
	if err := s.Unwipe(); err != nil {
		t.Fatal(err)
	}
	if have, err := s.Examine(); err != nil || have.Identity.ID != m.id || len(have.Voters) != 1 {
		t.Errorf("%+v, %v; want the log of master %x", have, err, uint64(m.id))
	}
	if _, err := openMaster(t.Context(), c, false, c.Advertise, quiet); err != nil {
		t.Errorf("start: %v", err)
	}
	if err := s.Unwipe(); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("a second time: %v", err)
	}
}

func TestUninstallNamesWhatOnlyThisMachineHas(t *testing.T) {
	t.Parallel()
	c := config.Config{DataDir: t.TempDir(), Advertise: "127.0.0.1", Bootstrap: true}
	u := Uninstalling{DataDir: c.DataDir}
	_, err := openMaster(t.Context(), c, false, c.Advertise, slog.New(slog.DiscardHandler))
	if err = errors.Join(err, writeFile(filepath.Join(c.DataDir, "agent/volumes/db-1/volume.json"), nil)); err != nil {
		t.Fatal(err)
	}
	if loss := strings.Join(u.Loss(), " "); !strings.Contains(loss, "db-1") || !strings.Contains(loss, "last master") {
		t.Errorf("want the volume and the cluster: %s", loss)
	}
	if err := errors.Join(os.RemoveAll(filepath.Join(c.DataDir, "agent")), writeLines(filepath.Join(c.DataDir, mastersName), []string{"other:7444"})); err != nil {
		t.Fatal(err)
	}
	if loss := u.Loss(); len(loss) > 0 {
		t.Errorf("one of several masters: %s", loss)
	}
}
