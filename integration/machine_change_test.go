//go:build proof

package integration

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// rewrite replaces a text in the list of machines.
func (d *desk) rewrite(old, now string) {
	d.t.Helper()
	file := filepath.Join(d.home, "cluster.yaml")
	text, err := os.ReadFile(file)
	if err != nil {
		d.t.Fatal(err)
	}
	if !strings.Contains(string(text), old) {
		d.t.Fatalf("no %q in:\n%s", old, text)
	}
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(string(text), old, now)), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

// closedAtOnce returns, once end is called, how many hosts had a port closed at the same
// time.
func closedAtOnce(all []*hosts.Host, port string) (end func() int) {
	most := 0
	stop := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			closed := 0
			for _, h := range all {
				c, err := net.DialTimeout("tcp", net.JoinHostPort(h.IP(), port), time.Second)
				if err != nil {
					closed++
					continue
				}
				c.Close()
			}
			most = max(most, closed)
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	return func() int {
		close(stop)
		watching.Wait()
		return most
	}
}

// A changed setting restarts one master after the other. It ends at the first one that it
// stops, and returns to its default when it leaves the file.
func TestMachineSettingsRestartOneMasterAfterTheOther(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2", "h3")
	d := newDesk(t, all[0])
	d.must(append([]string{"install", "init", "--user", "root"}, addresses(all)...)...)
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	d.members(3, 3)

	d.rewrite("settings: {}", "settings: {reserve_mem_mb: 200}")
	out := d.must("install", "--hosts", "cluster.yaml", "--dry-run")
	if strings.Count(out, "would change  settings: reserve_mem_mb\n") != 3 {
		t.Errorf("a dry run does not say what changes:\n%s", out)
	}
	end := closedAtOnce(all, "7444")
	out = d.must("install", "--hosts", "cluster.yaml")
	if n := end(); n != 1 {
		t.Errorf("%d masters were down at once, want one at a time:\n%s", n, out)
	}
	d.members(3, 3)

	// sshd has this port, so the first master cannot start with it.
	d.rewrite("{reserve_mem_mb: 200}", "{api_port: 22}")
	end = closedAtOnce(all, "7444")
	out, stderr, err := d.run("install", "--hosts", "cluster.yaml")
	if n := end(); err == nil || !strings.Contains(stderr, "the machines after it were not touched") || strings.Count(out, "failed") != 1 || n != 1 {
		t.Errorf("%v, %d masters were down; want it to stop at the first one:\n%s%s", err, n, out, stderr)
	}

	d.rewrite("{api_port: 22}", "{api_port: 9443}")
	mustContain(t, "the new port", d.must("install", "--hosts", "cluster.yaml"), ":9443) is ready")
	d.members(3, 3)
	d.rewrite("{api_port: 9443}", "{}")
	mustContain(t, "the default port", d.must("install", "--hosts", "cluster.yaml"), ":8443) is ready")
	d.members(3, 3)
	if text := mustRun(t, all[1], "cat", "/etc/dcos/config.yaml"); strings.Contains(text, "api_port") || strings.Contains(text, "reserve_mem_mb") {
		t.Errorf("settings that the file does not have any more stay:\n%s", text)
	}
}

// A cluster keeps its version when a machine is added with another binary. A removal that
// was interrupted leaves the machine on the list, so that it can be repeated or undone.
func TestMachineIsAddedAndRemovedWithoutSurprise(t *testing.T) {
	parallel(t)
	built, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	all := bareHosts(t, "h1", "h2")
	d := newDesk(t, all[0])
	d.must("install", "init", "--user", "root", all[0].IP())
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")

	// The same program with another digest.
	program, err := os.ReadFile(built)
	if err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(d.home, "other")
	if err := os.WriteFile(other, append(program, "another version"...), 0o755); err != nil {
		t.Fatal(err)
	}
	agents := "agents:\n- " + all[0].IP() + "\n"
	both := agents + "- " + all[1].IP() + "\n"
	d.rewrite(agents, both)
	add := []string{"install", "--hosts", "cluster.yaml", "--accept-new", "--binary", other}
	mustContain(t, "a dry run", d.must(append(add, "--dry-run")...), "keeps it", "would change  new machine")
	d.must(add...)
	d.members(1, 2)
	for _, h := range all {
		mustRunBinary(t, h, built)
	}

	// A task that cannot move.
	app := sleeper("/stays", 1)
	app["constraints"] = onHosts(all[1])
	text, err := json.Marshal(app)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(d.home, "app.json"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	d.must("marathon", "app", "add", "app.json")
	eventually(t, time.Minute, "the task runs", func() error {
		if out, _, _ := d.run("task", "list"); !strings.Contains(out, "running") && !strings.Contains(out, "RUNNING") {
			return fmt.Errorf("tasks:\n%s", out)
		}
		return nil
	})
	d.rewrite(both, agents)
	remove := []string{"install", "--hosts", "cluster.yaml", "--remove"}
	mustContain(t, "a dry run", d.must(append(remove, "--dry-run")...), all[1].IP(), "would be removed  not in the file")
	d.interrupted("left to move", time.Second, strike{"Ctrl-C", func(p *os.Process) { _ = p.Signal(syscall.SIGINT) }}, remove...)
	d.members(1, 2)

	d.rewrite(agents, both)
	d.must("install", "--hosts", "cluster.yaml")
	if out := d.must("node", "list", "--json"); strings.Contains(out, `"drain"`) {
		t.Errorf("a machine that is on the list again gets no tasks:\n%s", out)
	}
	d.rewrite(both, agents)
	d.must("marathon", "app", "remove", "/stays")
	mustContain(t, "the removal", d.must(remove...), "removed    not in the file")
	d.members(1, 1)
	if out := mustRun(t, all[1], "sh", "-c", "ls -d /usr/local/bin/dcos /etc/dcos /var/lib/dcos 2>/dev/null || true"); out != "" {
		t.Errorf("left on the removed machine: %s", out)
	}
}

func TestMachineListNeedsNoLogin(t *testing.T) {
	parallel(t)
	h := bareHosts(t, "h1")[0]
	d := newDesk(t, h)
	d.must("install", "init", "--user", "root", h.IP())
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	d.must("auth", "logout")
	mustContain(t, "the second installation", d.must("install", "--hosts", "cluster.yaml"), "unchanged")
}
