package postgres

import (
	"os"
	"path/filepath"
	"testing"
)

func TestThePackagesFileIsReadStrictly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	read := func(more string) (*config, error) {
		file := filepath.Join(dir, "keeper.yaml")
		text := "first: yes\nkeeperPort: 1\nvolumeMiB: 2\narchiveEvery: 3\ntls: {ca: c}\ndatabases:\nsettings: {jit: \"on\"}\nvolume: " + dir + "\n"
		if err := os.WriteFile(file, []byte(text+more), 0o600); err != nil {
			t.Fatal(err)
		}
		return readConfig(file)
	}
	c, err := read("")
	if err != nil {
		t.Fatal(err)
	}
	defer c.root.Close()
	if !c.First || c.KeeperPort != 1 || c.VolumeMiB != 2 || c.ArchiveEvery != 3 || c.TLS.CA != "c" || c.Settings["jit"] != "on" {
		t.Errorf("got %+v", c)
	}
	for _, more := range []string{"unknown: 1", "keeperPort: 2", "port: many"} {
		if _, err := read(more); err == nil {
			t.Errorf("%q is accepted", more)
		}
	}
}
