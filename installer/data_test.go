package installer

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func quietly() *Report { return &Report{Out: &strings.Builder{}} }

func TestAMachineWhoseDiskIsNotThereFoundsNoSecondCluster(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	o.Role, o.Join, o.Token = RoleBoth, nil, ""
	if err := errors.Join(Install(t.Context(), o, p, m, quietly()), os.WriteFile(p.joinedFile(), nil, 0o600), os.RemoveAll(p.DataDir)); err != nil {
		t.Fatal(err)
	}
	before := tree(t, p)
	err := Install(t.Context(), o, p, m, quietly())
	if d := cmp.Diff(before, tree(t, p)); !errors.Is(err, dcos.ErrConflict) || !strings.Contains(err.Error(), "mount its disk") || d != "" {
		t.Errorf("%v; changed:\n%s", err, d)
	}
	o.Join, o.Token = []string{"10.0.0.1"}, "id.secret.hash"
	if err := Install(t.Context(), o, p, m, quietly()); err != nil {
		t.Errorf("joining with a new disk: %v", err)
	}
}

func TestTheUnitWaitsForTheDiskBehindALink(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	disk := t.TempDir()
	if err := errors.Join(os.Symlink(disk, p.DataDir), Install(t.Context(), o, p, m, quietly())); err != nil {
		t.Fatal(err)
	}
	_, mounts, _ := strings.Cut(tree(t, Paths{DataDir: filepath.Join(p.UnitDir, Unit)})[filepath.Join(p.UnitDir, Unit)], "\nRequiresMountsFor=")
	mounts, _, _ = strings.Cut(mounts, "\n")
	if !strings.Contains(mounts, p.DataDir+"/") || !strings.Contains(mounts, disk+"/") {
		t.Errorf("it waits for %q, want %s and %s", mounts, p.DataDir, disk)
	}
}

func TestDataInAnotherDirectoryIsNotLeftBehind(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	other := t.TempDir()
	conf := "# mine\ndata_dir: " + other + "\n"
	err := errors.Join(writeFile(filepath.Join(other, "agent", "agent.pem"), 0o600, content(nil)), writeFile(filepath.Join(p.ConfigDir, "config.yaml"), 0o600, content([]byte(conf))))
	if err != nil {
		t.Fatal(err)
	}
	if err := Install(t.Context(), o, p, m, quietly()); !errors.Is(err, dcos.ErrConflict) || m.starts > 0 {
		t.Fatalf("%v after %d starts, want a conflict", err, m.starts)
	}
	if err := errors.Join(os.Symlink(other, p.DataDir), Install(t.Context(), o, p, m, quietly())); err != nil {
		t.Fatalf("with the link: %v", err)
	}
	if kept, err := os.ReadFile(filepath.Join(p.ConfigDir, previousConfig)); string(kept) != conf {
		t.Errorf("the previous configuration is %q, %v", kept, err)
	}
}
