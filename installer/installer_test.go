package installer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/config"
)

// machine is a host with a fake systemd.
type machine struct {
	facts   Facts
	user    bool
	busy    []int
	loaded  bool
	active  bool
	enabled bool
	text    string
	paths   Paths
	refused bool // the process ends with an error
	starts  int
	stopped int
}

func (m *machine) TryKernel() (bool, []string)          { return true, nil }
func (m *machine) Root() bool                           { return !m.user }
func (m *machine) Facts(context.Context) (Facts, error) { return m.facts, nil }
func (m *machine) PortFree(p int) bool                  { return !slices.Contains(m.busy, p) }

func (m *machine) Systemctl(_ context.Context, args ...string) (string, error) {
	switch args[0] {
	case "show":
		state := func(b bool, yes, no string) string {
			if b {
				return yes
			}
			return no
		}
		return "LoadState=" + state(m.loaded, "loaded", "not-found") + "\nActiveState=" + state(m.active, "active", "inactive") +
			"\nUnitFileState=" + state(m.enabled, "enabled", "") + "\nStatusText=" + m.text + fmt.Sprintf("\nInvocationID=%d\n", m.starts), nil
	case "daemon-reload":
		_, err := os.Stat(filepath.Join(m.paths.UnitDir, Unit))
		m.loaded = err == nil
	case "enable":
		m.enabled = true
	case "stop":
		m.active = false
		m.stopped++
	case "restart":
		m.active = true
		m.starts++
		if m.text = Failed + "the join token is wrong"; m.refused {
			return "", nil
		}
		m.text = Healthy + ": as agent n1"
		if err := os.MkdirAll(filepath.Join(m.paths.DataDir, "agent"), 0o700); err != nil {
			return "", err
		}
		return "", os.WriteFile(filepath.Join(m.paths.DataDir, "agent", "agent.pem"), nil, 0o600)
	case "disable":
		m.active, m.enabled = false, false
	}
	return "", nil
}

// member is a machine's membership in a cluster that lets it leave unless
// refuses is set.
type member struct {
	refuses error
	purged  int
	gone    int
	running func() bool // whether the process runs while the master leaves
	left    bool
}

func (c *member) Leave(context.Context) (string, error) {
	if c.refuses == nil {
		c.left = c.running == nil || c.running()
	}
	return "left", c.refuses
}

func (c *member) Purge(context.Context) error { c.purged++; return nil }

func (c *member) Gone(context.Context) string { c.gone++; return "forgotten" }

func fit() Facts {
	return Facts{
		OS: "linux", Arch: "amd64", Systemd: true, CPUs: 2, MemBytes: 1 << 30, DiskFreeBytes: 1 << 34,
		Cgroups: []string{"cpu", "memory", "pids"}, ClockSane: true,
	}
}

func ground(t *testing.T) (*machine, Paths, Options) {
	t.Helper()
	root := t.TempDir()
	at := func(s string) string { return filepath.Join(root, s) }
	p := Paths{Binary: at("bin/dcos"), ConfigDir: at("etc/dcos"), UnitDir: at("units"), DataDir: at("data"), RunDir: at("run")}
	src := at("src")
	if err := os.WriteFile(src, []byte("binary"), 0o600); err != nil {
		t.Fatal(err)
	}
	return &machine{facts: fit(), text: Healthy + ": as agent n1", paths: p}, p,
		Options{Role: RoleAgent, Join: []string{"10.0.0.1"}, Token: "id.secret.hash", Binary: src, Wait: time.Minute}
}

func tree(t *testing.T, p Paths) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(filepath.Dir(p.DataDir), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		out[path] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestASecondRunChangesNothing(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	var out strings.Builder
	if err := Install(t.Context(), o, p, m, &Report{Out: &out}); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if unit := unitFile(o, p, config.Config{}); !strings.Contains(unit, fmt.Sprintf("\nRestart=always\nRestartSec=1\nRestartPreventExitStatus=%d\n", NeedsOperator)) {
		t.Errorf("the unit restarts a process that needs the operator:\n%s", unit)
	}
	before := tree(t, p)
	if _, err := os.Stat(tokenFile(p)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the used token is still there: %v", err)
	}
	r := &Report{Out: &out}
	if err := Install(t.Context(), o, p, m, r); err != nil || r.Changed != 0 || m.starts != 1 {
		t.Errorf("second run: %v, %d changes, %d starts\n%s", err, r.Changed, m.starts, &out)
	}
	if d := cmp.Diff(before, tree(t, p)); d != "" {
		t.Errorf("second run changed files:\n%s", d)
	}
}

func TestAMachineThatIsNotFitIsLeftAsItWas(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	m.facts.Systemd, m.facts.MemBytes, m.facts.Cgroups, m.user, m.busy = false, 1, nil, true, []int{7445}
	before := tree(t, p)
	err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}})
	if !errors.Is(err, ErrPreflight) {
		t.Fatalf("got %v, want ErrPreflight", err)
	}
	for _, want := range []string{"not root", "`sudo /", "systemd", "memory", "cgroup controller cpu", "port 7445"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the faults lack %q: %v", want, err)
		}
	}
	if d := cmp.Diff(before, tree(t, p)); d != "" {
		t.Errorf("files changed:\n%s", d)
	}
}

func TestARefusedMachineIsStoppedAndSaysWhyUntilTheTokenIsRight(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	m.refused = true
	err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}})
	if err == nil || !strings.Contains(err.Error(), "the join token is wrong") || m.active || m.stopped != 1 {
		t.Fatalf("%v, active %v, stopped %d times; want the reason and a stopped unit", err, m.active, m.stopped)
	}
	m.refused, o.Token = false, "id.right.hash"
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil || m.starts != 2 {
		t.Errorf("with the right token: %v, %d starts", err, m.starts)
	}
}

func TestAnotherRoleIsRefused(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	before := tree(t, p)
	o = Options{Role: RoleMaster, Binary: o.Binary, Wait: time.Minute}
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err == nil || !strings.Contains(err.Error(), "dcos uninstall") {
		t.Errorf("got %v, want it to mention dcos uninstall", err)
	}
	if d := cmp.Diff(before, tree(t, p)); d != "" {
		t.Errorf("files changed:\n%s", d)
	}
}

func TestUninstallLeavesNothing(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	before := tree(t, p)
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	c := &member{}
	for range 2 {
		if err := Uninstall(t.Context(), p, m, c, false, &Report{Out: &strings.Builder{}}); err != nil {
			t.Fatal(err)
		}
	}
	if d := cmp.Diff(before, tree(t, p)); d != "" || c.purged != 1 || m.active || m.enabled || m.loaded {
		t.Errorf("left: %s; purged %d times, unit %+v", d, c.purged, m)
	}
}

// comeAndGo installs with a data directory that is a link to disk, and
// uninstalls again.
func comeAndGo(t *testing.T, disk string) (link string) {
	t.Helper()
	m, p, o := ground(t)
	if err := os.Symlink(disk, p.DataDir); err != nil {
		t.Fatal(err)
	}
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	if err := Uninstall(t.Context(), p, m, &member{}, false, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	return p.DataDir
}

func TestUninstallFollowsTheLinkToTheData(t *testing.T) {
	t.Parallel()
	disk := filepath.Join(t.TempDir(), "disk")
	if err := os.MkdirAll(filepath.Join(disk, "master"), 0o700); err != nil {
		t.Fatal(err)
	}
	link := comeAndGo(t, disk)
	for _, path := range []string{disk, link} {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s still exists: %v", path, err)
		}
	}
}

func TestUninstallLeavesWhatIsNotOursBehindTheLink(t *testing.T) {
	t.Parallel()
	disk := t.TempDir()
	photo := filepath.Join(disk, "photos", "a")
	for _, path := range []string{photo, filepath.Join(disk, "agent", "id")} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	link := comeAndGo(t, disk)
	if _, err := os.Stat(photo); err != nil {
		t.Errorf("a file that dcos did not create is gone: %v", err)
	}
	for _, path := range []string{filepath.Join(disk, "agent"), link} {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s still exists: %v", path, err)
		}
	}
}

func TestUninstallLeavesWhatDCOSKeptInTheSameDirectory(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	snapshot := filepath.Join(p.DataDir, "exhibitor", "zookeeper", "snapshot", "snapshot.1")
	if err := errors.Join(os.MkdirAll(filepath.Dir(snapshot), 0o700), os.WriteFile(snapshot, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	before := tree(t, p)
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := Uninstall(t.Context(), p, m, &member{}, false, &Report{Out: &strings.Builder{}}); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(before, tree(t, p)); d != "" {
			t.Errorf("files changed:\n%s", d)
		}
	}
}

func TestAnotherProgramOfTheSameNameIsKept(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	if err := errors.Join(os.MkdirAll(filepath.Dir(p.Binary), 0o755), os.WriteFile(p.Binary, []byte("DC/OS' command line"), 0o600)); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := Install(t.Context(), o, p, m, &Report{Out: &out}); err != nil {
		t.Fatal(err)
	}
	kept := p.Binary + ".old"
	if b, err := os.ReadFile(kept); string(b) != "DC/OS' command line" || !strings.Contains(out.String(), kept) {
		t.Errorf("%s contains %q, %v; want the other program, and its name in the report:\n%s", kept, b, err, &out)
	}
}

func TestAnUpgradeCanBeUndone(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(p.Binary), 0o755), os.Symlink(self, p.Binary)); err != nil {
		t.Fatal(err)
	}
	read := func(name string) string {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	older, newer := read(self), read(self)+"newer"
	if err := os.WriteFile(o.Binary, []byte(newer), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, turn := range []struct{ install, now, before string }{
		{o.Binary, newer, older}, {p.Previous(), older, older}, {p.Previous(), older, older}, {o.Binary, newer, older},
	} {
		o.Binary = turn.install
		if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil {
			t.Fatal(err)
		}
		if read(p.Binary) != turn.now || read(p.Previous()) != turn.before {
			t.Error("the installed or the previous version is wrong")
		}
		if found, err := os.ReadDir(filepath.Dir(p.Binary)); err != nil || len(found) != 2 {
			t.Errorf("files: %v, %v", found, err)
		}
	}

	// An upgrade ends in the middle, and is undone.
	if err := errors.Join(os.Link(p.Binary, p.replaced()), os.Remove(p.Previous())); err != nil {
		t.Fatal(err)
	}
	undo := o
	if undo.Binary, err = p.BeforeUpgrade(); err != nil {
		t.Fatal(err)
	}
	if err := Install(t.Context(), undo, p, m, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	if read(p.Binary) != newer || read(p.Previous()) != newer {
		t.Error("the return from an interrupted upgrade changed the version")
	}

	// The first run ends in the middle. The next one installs another binary.
	if err := errors.Join(os.Link(p.Binary, p.Previous()+".new"), os.WriteFile(o.Binary+"3", []byte(newer+"3"), 0o755)); err != nil {
		t.Fatal(err)
	}
	before := read(p.Binary)
	o.Binary += "3"
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	if read(p.Binary) != newer+"3" || read(p.Previous()) != before {
		t.Error("after an interruption, the installed or the previous version is wrong")
	}
	if own, err := p.ownsBinary(); !own || err != nil {
		t.Errorf("uninstall would leave the binary: %v", err)
	}
}

func TestTheOperatorsSettingsSurviveAnUpgrade(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	o.Set = map[string]any{"gossip_port": 7777, "log_level": "warn"}
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(p.ConfigDir, "config.yaml")
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	edited := string(b) + "host_paths: [/srv/shared] # for the old apps\nzone: 010\n"
	if err := os.WriteFile(file, []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	o.Set = nil
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(file); err != nil || string(b) != edited {
		t.Errorf("%v, the configuration changed:\n%s", err, cmp.Diff(edited, string(b)))
	}
	o.Set, o.Join = map[string]any{"log_level": "info"}, []string{"10.0.0.2"}
	if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	b, err = os.ReadFile(file)
	for _, want := range []string{"gossip_port: 7777\n", "log_level: info\n", "- /srv/shared\n", "- 10.0.0.2\n", "zone: \"010\"\n"} {
		if !strings.Contains(string(b), want) {
			t.Errorf("%v, the configuration lacks %q:\n%s", err, want, b)
		}
	}
}

func TestMistakenOptionsSayWhatToGive(t *testing.T) {
	t.Parallel()
	m, p, _ := ground(t)
	for want, o := range map[string]Options{
		"expected master, agent or both": {Role: "boss"},
		"--join ADDRESS":                 {Role: RoleAgent},
		"--token":                        {Role: RoleMaster, Join: []string{"10.0.0.1"}},
		"a token is for joining":         {Role: RoleMaster, Token: "id.secret.hash"},
		"api_port":                       {Role: RoleMaster, Set: map[string]any{"api_port": 70000}},
		"api_prot":                       {Role: RoleMaster, Set: map[string]any{"api_prot": 1}},
		"--set data_dir":                 {Role: RoleMaster, Set: map[string]any{"data_dir": "/elsewhere"}},
	} {
		if err := Install(t.Context(), o, p, m, &Report{Out: &strings.Builder{}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want an error with %q", o, err, want)
		}
	}
}
