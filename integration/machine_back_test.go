//go:build proof

package integration

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// A new version whose masters do not understand the others is stopped at the first one.
// All ways back lead to the old version, in any order and however often.
func TestMachineReturnsFromAVersionThatDoesNotWork(t *testing.T) {
	parallel(t)
	built, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile(built)
	if err != nil {
		t.Fatal(err)
	}
	all := bareHosts(t, "h1", "h2", "h3")
	d := newDesk(t, all[0])
	strange := bytes.ReplaceAll(program, []byte("dcos-raft/1"), []byte("dcos-raft/x")) // the protocol between masters
	if bytes.Equal(strange, program) {
		t.Fatal("the binary does not name the protocol between masters")
	}
	bad := filepath.Join(d.home, "bad")
	if err := os.WriteFile(bad, strange, 0o755); err != nil {
		t.Fatal(err)
	}
	d.must(append([]string{"install", "init", "--user", "root"}, addresses(all)...)...)
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	d.members(3, 3)

	forth, back := []string{"upgrade", "--to", bad, "--hosts", "cluster.yaml"}, []string{"upgrade", "back", "--hosts", "cluster.yaml"}
	interrupt := strike{"Ctrl-C", func(p *os.Process) { _ = p.Signal(syscall.SIGINT) }}
	for _, byHand := range []bool{false, true} {
		d.interrupted("upgrading", 20*time.Second, interrupt, forth...)
		var broken *hosts.Host
		for _, h := range all {
			if out := mustRun(t, h, "sh", "-c", "cmp -s /usr/local/bin/dcos /usr/local/bin/dcos.previous || ls /usr/local/bin/dcos.previous 2>/dev/null || true"); out != "" {
				if broken != nil {
					t.Errorf("%s and %s got the version that does not work", broken.Name(), h.Name())
				}
				broken = h
			}
		}
		if broken == nil {
			t.Fatal("no machine got the new version")
		}
		if byHand {
			mustRun(t, broken, "dcos", "install", "--back")
		}
		for range 2 {
			t.Log(d.must(back...))
			d.members(3, 3)
			for _, h := range all {
				mustRunBinary(t, h, built)
			}
		}
	}
}

// `dcos install init` lists masters as agents too, also where cloud-init or another tool
// then installs them as masters only.
func TestMachineUpgradeKeepsTheRole(t *testing.T) {
	parallel(t)
	built, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	h := newCluster(t, 1, 0).masters[0]
	d := newDesk(t, h)
	d.must("install", "init", "--user", "root", h.IP())
	mustContain(t, "an upgrade to the same version", d.must("upgrade", "--to", built, "--hosts", "cluster.yaml", "--accept-new"), "unchanged")
	mustRun(t, h, "test", "!", "-e", "/var/lib/dcos/agent")
}

// A machine can return by itself after `dcos upgrade back` has looked at it: an interrupted
// run goes on there. Its old binary may not know the flags of the new one.
func TestMachineReturnsWhileAnotherRunReturnsIt(t *testing.T) {
	parallel(t)
	old := binaryOf(t, "promised", promised)
	built, err := builtBinary()
	must(t, err)
	c := newClusterOn(t, 1, 2, func(_ context.Context, h *hosts.Host) error { return h.Copy(old, installer) })
	d := newDesk(t, c.masters[0])
	d.hostsFile(c)
	d.must("upgrade", "--to", built, "--hosts", "cluster.yaml", "--accept-new")
	ahead := strike{"another run", func(p *os.Process) {
		stopped := p.Signal(syscall.SIGSTOP)
		_, _, err := c.agents[0].Run(t.Context(), "dcos", "install", "--back")
		if err = errors.Join(stopped, err, p.Signal(syscall.SIGCONT)); err != nil {
			t.Error(err)
		}
	}}
	d.interrupted("returning", 0, ahead, "upgrade", "back", "--hosts", "cluster.yaml")
	for _, h := range c.all() {
		mustRunBinary(t, h, old)
	}
}
