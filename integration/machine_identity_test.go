//go:build proof

package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// refused fails unless a command fails, and returns what it printed.
func (d *desk) refused(args ...string) string {
	d.t.Helper()
	out, stderr, err := d.run(args...)
	if err == nil {
		d.t.Fatalf("dcos %s succeeded:\n%s%s", strings.Join(args, " "), out, stderr)
	}
	return out + stderr
}

// list replaces the machines in the file that `install init` has written.
func (d *desk) list(machines string) {
	d.t.Helper()
	file := filepath.Join(d.home, "cluster.yaml")
	text, err := os.ReadFile(file)
	if err != nil {
		d.t.Fatal(err)
	}
	_, secret, _ := strings.Cut("\n"+string(text), "\nsecret: ")
	secret, _, _ = strings.Cut(secret, "\n")
	if err := os.WriteFile(file, []byte("secret: "+secret+"\nssh: {user: root}\n"+machines+"\n"), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

// keep runs an app on a host that writes a file to its volume, and returns the volume.
func (d *desk) keep(h *hosts.Host) client.Volume {
	d.t.Helper()
	app := fmt.Sprintf(`{"id": "/keeps", "cmd": "echo start >>data/starts; exec sleep 100000", "cpus": 0.01, "mem": 16, "constraints": [["hostname", "IS", %q]],
		"container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 8}}]}}`, h.Name())
	if err := os.WriteFile(filepath.Join(d.home, "keeps.json"), []byte(app), 0o600); err != nil {
		d.t.Fatal(err)
	}
	d.must("marathon", "app", "add", "keeps.json")
	awaitStarts(d.t, h, 1)
	return d.volume()
}

// volume returns the cluster's only volume.
func (d *desk) volume() client.Volume {
	d.t.Helper()
	var all []client.Volume
	out, stderr, err := d.run("volume", "list", "--json")
	if err != nil || json.Unmarshal([]byte(out), &all) != nil || len(all) != 1 {
		d.t.Fatalf("want one volume: %v\n%s%s", err, out, stderr)
	}
	return all[0]
}

// awaitStarts waits until the app of keep has started n times on one volume.
func awaitStarts(t *testing.T, h *hosts.Host, n int) {
	t.Helper()
	eventually(t, 2*time.Minute, fmt.Sprintf("the volume shows %d starts", n), func() error {
		out, _, err := h.Run(t.Context(), "sh", "-c", "cat /var/lib/dcos/agent/volumes/*/data/starts; ls /var/lib/dcos/agent/volumes | wc -l")
		if err != nil || out != strings.Repeat("start\n", n)+"1\n" {
			return fmt.Errorf("%q, %w", out, err)
		}
		return nil
	})
}

// nearby returns another address in the network of a host.
func nearby(h *hosts.Host, last int) string {
	return h.IP()[:strings.LastIndexByte(h.IP(), '.')+1] + fmt.Sprint(last)
}

// onLink runs commands on a host, in which $link is its interface.
func onLink(t *testing.T, h *hosts.Host, script string) {
	t.Helper()
	if out, err := h.Enter("sh", "-ec", `link=$(ip -o -4 addr show scope global | grep -v dcos | head -1 | cut -d' ' -f2); `+script); err != nil {
		t.Fatalf("%s: %s: %v\n%s", h.Name(), script, err, out)
	}
}

func isInstalled(t *testing.T, h *hosts.Host) bool {
	t.Helper()
	return mustRun(t, h, "sh", "-c", "ls -d /usr/local/bin/dcos /etc/dcos /var/lib/dcos 2>/dev/null || true") != ""
}

var installAll = []string{"install", "--hosts", "cluster.yaml", "--accept-new"}

// The file lists machines by name, and they advertise other addresses than ssh uses.
func TestMachinesAreRemovedByIdentityAndNeverWithData(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2")
	d := newDesk(t, all[0])
	d.must("install", "init", all[0].IP())
	remove := append(installAll[:4:4], "--remove")
	first, second := all[0].IP(), "{address: h2, ssh: {host: "+all[1].IP()+"}}"
	route := func(h *hosts.Host, from string) {
		onLink(t, h, "ip addr replace "+from+"/32 dev $link; ip route replace default dev $link src "+from)
	}

	// Two machines behind one NAT address.
	named := "{address: h1, ssh: {host: " + all[0].IP() + "}}"
	d.list("masters: [" + named + "]\nagents: [" + second + "]")
	for _, h := range all {
		route(h, "198.51.100.15")
	}
	mustContain(t, "equal addresses", d.refused(installAll...), "same address as h2 (198.51.100.15)", "advertise", "nothing was changed")
	if isInstalled(t, all[0]) || isInstalled(t, all[1]) {
		t.Fatal("machines with one address were installed")
	}

	for i, h := range all {
		route(h, nearby(h, 101+i))
	}
	d.list("masters: [" + first + "]\nagents: [" + first + ", " + second + "]")
	d.must(installAll...)
	d.members(1, 2)
	volume := d.keep(all[1])
	if out := d.must(remove...); strings.Count(out, " unchanged ") != 2 || strings.Contains(out, "in the file") {
		t.Errorf("all machines are listed:\n%s", out)
	}

	d.list("masters: [" + first + "]\nagents: [" + first + "]")
	known, err := os.OpenFile(filepath.Join(d.home, ".ssh", "known_hosts"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer known.Close()
	fmt.Fprintln(known, strings.Replace(all[1].KnownHost(), all[1].IP(), nearby(all[1], 102), 1))
	mustContain(t, "a machine with a volume", d.refused(remove...), "volume "+volume.ID+" of /keeps would be lost")
	mustRun(t, all[1], "systemctl", "stop", "dcos")
	mustContain(t, "the same without its agent", d.refused(remove...), "volume "+volume.ID+" of /keeps would be lost")
	mustContain(t, "uninstall", mustRun(t, all[1], "sh", "-c", "dcos uninstall 2>&1 || true"), volume.ID)
	mustRun(t, all[1], "systemctl", "start", "dcos")
	awaitStarts(t, all[1], 1)

	d.must("marathon", "app", "remove", "/keeps")
	eventually(t, time.Minute, "the volume is destroyed", func() error {
		out, stderr, err := d.run("volume", "destroy", volume.ID)
		if err != nil {
			return fmt.Errorf("%w: %s%s", err, out, stderr)
		}
		return nil
	})
	mustContain(t, "a dry run", d.must(append(remove, "--dry-run")...), "would be removed", "deletes its tasks' sandboxes and logs")
	d.must(remove...)
	d.members(1, 1)
	if isInstalled(t, all[1]) {
		t.Error("dcos is still on the removed machine")
	}
}

// The only master goes only when its successor has the state.
func TestMachineOfTheOnlyMasterIsReplacedWithTheState(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2", "h3")
	d := newDesk(t, all[0])
	d.must("install", "init", all[0].IP())
	d.list("masters: [" + all[0].IP() + "]\nagents: [" + all[2].IP() + "]")
	d.must(installAll...)
	volume := d.keep(all[2])

	remove := append(installAll[:4:4], "--remove")
	d.list("masters: [" + all[1].IP() + "]\nagents: [" + all[2].IP() + "]")
	mustRun(t, all[0], "systemctl", "stop", "dcos")
	mustContain(t, "without the old master", d.refused(remove...), "second, empty cluster", "nothing was changed")
	if isInstalled(t, all[1]) {
		t.Fatal("a second cluster was founded")
	}
	mustRun(t, all[0], "systemctl", "start", "dcos")
	d.members(1, 1)
	mustContain(t, "the move", d.must(remove...), "its copy of the cluster's state")
	d.members(1, 1)
	if isInstalled(t, all[0]) || d.volume().ID != volume.ID {
		t.Error("want the old master gone, and the volume known to the new one")
	}
	awaitStarts(t, all[2], 1)
}

func TestMachinesThatAllGetNewAddressesFindEachOther(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2", "h3", "h4")
	d := newDesk(t, all[0])
	d.must("install", "init", all[0].IP())
	listed := func(at []string) {
		d.list("masters: [" + strings.Join(at[:3], ", ") + "]\nagents: [" + at[0] + ", " + at[3] + "]")
	}
	listed(addresses(all))
	d.must(installAll...)
	d.members(3, 2)
	volume := d.keep(all[3])

	var now []string
	for i, h := range all {
		now = append(now, nearby(h, 101+i))
		mustRun(t, h, "systemctl", "stop", "dcos")
	}
	for i, h := range all {
		onLink(t, h, "was=$(ip -o -4 addr show dev $link | awk '{print $4}'); ip addr del $was dev $link; ip addr add "+now[i]+"/${was#*/} dev $link; systemctl start --no-block dcos")
	}
	listed(now)
	mustContain(t, "the installation", d.must(append(installAll[:4:4], "--remove")...), "https://"+now[0]+":8443) is ready")
	d.members(3, 2)
	mustContain(t, "the nodes", d.must("node", "list"), now[0], now[3])
	if got := d.volume(); got.ID != volume.ID || got.Node != volume.Node {
		t.Errorf("the volume is %+v, was %+v", got, volume)
	}
}

// systemd knows the disk the first time, and not the second.
func TestMachineWhoseDiskIsLateFoundsNoSecondCluster(t *testing.T) {
	parallel(t)
	h := bareHosts(t, "h1")[0]
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Copy(binary, installer); err != nil {
		t.Fatal(err)
	}
	mustRun(t, h, "sh", "-ec", `mkdir /var/lib/disk /var/lib/dcos
printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c "until [ -e /run/spun-up ]; do sleep 0.2; done"\n' >/etc/systemd/system/disk.service
echo '/var/lib/disk /var/lib/dcos none bind,nofail,x-systemd.requires=disk.service 0 0' >/etc/fstab
touch /run/spun-up; systemctl daemon-reload; systemctl start var-lib-dcos.mount`)
	mustRun(t, h, installer, "install", "--role", "both")
	const secrets = "/var/lib/dcos/master/secrets.pem"
	was := mustRun(t, h, "sha256sum", secrets)
	untouched := func() error {
		if out := mustRun(t, h, "ls", "-A", "/var/lib/dcos"); out != "" {
			return fmt.Errorf("below the mount point: %s", out)
		}
		return nil
	}
	mustRun(t, h, "sh", "-ec", "rm /run/spun-up; systemctl stop dcos var-lib-dcos.mount disk; systemctl start --no-block var-lib-dcos.mount dcos")
	throughout(t, 3*time.Second, "dcos waits for the disk", untouched)
	mustContain(t, "the jobs", mustRun(t, h, "systemctl", "list-jobs"), "dcos.service")
	mustRun(t, h, "touch", "/run/spun-up")
	awaitStatus(t, h, "healthy")

	mustRun(t, h, "sh", "-c", ": >/etc/fstab")
	if err := errors.Join(h.PowerOff(), h.Boot(t.Context())); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, h, "mount its disk")
	mustContain(t, "a repair", mustRun(t, h, "sh", "-c", "dcos install 2>&1 || true"), "mount its disk")
	if err := untouched(); err != nil {
		t.Error(err)
	}
	mustRun(t, h, "mount", "--bind", "/var/lib/disk", "/var/lib/dcos")
	awaitStatus(t, h, "healthy")
	if now := mustRun(t, h, "sha256sum", secrets); now != was {
		t.Error("the cluster has other secrets")
	}
}

// The cluster empties the node after the command was killed, and the next run finds it.
func TestMachineWithAServicesVolumeIsRemovedAfterAKill(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2", "h3")
	d := newDesk(t, all[0])
	d.must("install", "init", all[0].IP())
	listed := func(agents ...*hosts.Host) {
		d.list("masters: [" + all[0].IP() + "]\nagents: [" + strings.Join(addresses(agents), ", ") + "]")
	}
	for _, h := range all {
		mustRun(t, h, "mkdir", "/data")
	}
	listed(all[0], all[1])
	d.must(installAll...)
	if err := os.CopyFS(filepath.Join(d.home, "store"), fstest.MapFS{
		"package.json": {Data: []byte(`{"packagingVersion": "4.0", "name": "store", "version": "1", "description": "Keeps data.", "maintainer": "a@example.org", "tags": []}`)},
		"service.yaml": {Data: []byte("pods:\n  node:\n    count: 2\n    cpus: 0.01\n    mem: 32MiB\n    command: exec sleep 100000\n    volumes:\n      data: {path: /data, size: 8MiB}\n")},
	}); err != nil {
		t.Fatal(err)
	}
	d.must("package", "install", "./store", "--yes")
	listed(all...)
	d.must(installAll...)

	listed(all[0], all[2])
	remove := append(installAll[:4:4], "--remove")
	mustContain(t, "a dry run", d.must(append(remove, "--dry-run")...), "replaces 1 task on other machines", "of /store/node-")
	d.interrupted("left to move", 0, strike{"kill -9", func(p *os.Process) { _ = p.Kill() }}, remove...)
	eventually(t, 2*time.Minute, "the node is empty", func() error {
		if out := d.must("volume", "list"); strings.Contains(out, "h2") {
			return errors.New(out)
		}
		return nil
	})
	throughout(t, 2*time.Second, "it is still a member", func() error {
		if out := d.must("node", "list"); !strings.Contains(out, "h2") {
			return errors.New(out)
		}
		return nil
	})
	d.must(remove...)
	d.members(1, 2)
	if isInstalled(t, all[1]) {
		t.Error("dcos is still on the removed machine")
	}
}
