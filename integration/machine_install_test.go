package integration

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// desk is an operator's machine: a home directory with an ssh key, and dcos.
type desk struct {
	t    *testing.T
	home string
	old  string // a command line to use instead of the built one
}

func newDesk(t *testing.T, h hosts.Login) *desk {
	t.Helper()
	d := &desk{t: t, home: t.TempDir()}
	key, err := os.ReadFile(h.KeyFile())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(d.home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(d.home, ".ssh", "id_ed25519"), key, 0o600); err != nil {
		t.Fatal(err)
	}
	return d
}

// run runs dcos on the desk.
func (d *desk) run(args ...string) (stdout, stderr string, err error) {
	d.t.Helper()
	binary, err := builtBinary()
	if err != nil {
		d.t.Fatal(err)
	}
	cmd := exec.CommandContext(d.t.Context(), cmp.Or(d.old, binary), args...)
	cmd.Dir, cmd.Env = d.home, d.env()
	var out, errOut strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errOut
	err = cmd.Run()
	return out.String(), errOut.String(), err
}

func (d *desk) must(args ...string) string {
	d.t.Helper()
	out, stderr, err := d.run(args...)
	if err != nil {
		d.t.Fatalf("dcos %s: %v\n%s%s", strings.Join(args, " "), err, out, stderr)
	}
	return out + stderr
}

// bareHosts boots hosts on which nothing is installed.
func bareHosts(t *testing.T, names ...string) []*hosts.Host {
	t.Helper()
	return bareHostsOn(t, hosts.NewNet(t), names...)
}

func bareHostsOn(t *testing.T, net *hosts.Net, names ...string) []*hosts.Host {
	t.Helper()
	out := make([]*hosts.Host, len(names))
	for i, name := range names {
		var err error
		if out[i], err = net.NewHost(t.Context(), hosts.Options{Name: name}); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func addresses(all []*hosts.Host) []string {
	out := make([]string, len(all))
	for i, h := range all {
		out[i] = h.IP()
	}
	return out
}

// members fails unless a cluster has this many healthy masters and nodes.
func (d *desk) members(masters, nodes int) {
	d.t.Helper()
	d.membersWithin(time.Minute, masters, nodes)
}

func (d *desk) membersWithin(limit time.Duration, masters, nodes int) {
	d.t.Helper()
	eventually(d.t, limit, fmt.Sprintf("%d masters live and vote, and there are %d nodes", masters, nodes), func() error {
		var m []client.MasterStatus
		var n []client.Node
		for args, into := range map[string]any{"master": &m, "node": &n} {
			out, stderr, err := d.run(args, "list", "--json")
			if err != nil {
				return fmt.Errorf("%w: %s", err, stderr)
			}
			if err := json.Unmarshal([]byte(out), into); err != nil {
				return err
			}
		}
		for _, one := range m {
			if !one.Voter || !one.Alive {
				return fmt.Errorf("master %+v", one)
			}
		}
		if len(m) != masters || len(n) != nodes {
			return fmt.Errorf("%d masters and %d nodes", len(m), len(n))
		}
		return nil
	})
}

func TestMachineFiveBareHostsBecomeAClusterByOneCommand(t *testing.T) {
	all := bareHosts(t, "h1", "h2", "h3", "h4", "h5")
	d := newDesk(t, all[0])
	page := readRunbook(t, "install.md")
	began := time.Now()
	listed := addresses(all)
	listed[0], listed[1] = listed[1], listed[0] // the order does not decide which master has the password
	out := d.follow(page, "", "10.0.0.1-5", strings.Join(listed, " "), "--hosts", "--accept-new --hosts")
	t.Logf("installed in %v\n%s", time.Since(began).Round(100*time.Millisecond), out)
	mustContain(t, "the way to the web page", out, "Web page: "+apiURL(all[0]), "/var/lib/dcos/admin")
	d.members(3, 5)
	t.Logf("complete after %v", time.Since(began).Round(100*time.Millisecond))
	mustContain(t, "the new cluster", d.follow(page, ""), "5 active", "h5")
	account := strings.Fields(page.on(t, all[0], "on the first master"))
	d.must("auth", "login", "--username", account[len(account)-2], "--password", account[len(account)-1])
	out = d.must("install", "--hosts", "cluster.yaml", "--json")
	if strings.Contains(out, `"changed": true`) || strings.Count(out, `"changed": false`) != 5 {
		t.Errorf("the second time:\n%s", out)
	}

	// A machine less, and then a new one at its place.
	file := filepath.Join(d.home, "cluster.yaml")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	shorter := strings.ReplaceAll(string(text), "- "+all[4].IP()+"\n", "")
	if err := os.WriteFile(file, []byte(shorter), 0o600); err != nil {
		t.Fatal(err)
	}
	mustContain(t, "a machine that is not listed any more", d.must("install", "--hosts", "cluster.yaml"), all[4].IP(), "--remove")
	d.must("install", "--hosts", "cluster.yaml", "--remove")
	d.members(3, 4)
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	if err := all[4].Copy(binary, installer); err != nil {
		t.Fatal(err)
	}
	mustContain(t, "a cluster of its own", page.on(t, all[4], "on the machine, as root"), "dcos cluster setup", "--role agent")
	mustRun(t, all[4], "dcos", "uninstall", "--yes")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	d.must("install", "--hosts", "cluster.yaml")
	d.members(3, 5)
}
