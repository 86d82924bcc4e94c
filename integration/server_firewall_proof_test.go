//go:build proof

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/integration/hosts"
)

// firewallRoom has a server that is the agent of a master on a host. The host also plays a
// stranger, from an address outside the cluster's network.
type firewallRoom struct {
	*serverRoom
	server *hosts.Server
	master *hosts.Host
}

const (
	strangersAddress = "203.0.113.9"
	// Something listens on each: beside the ports of tasks, dcos, a task, and at a mapped port.
	listeningPorts = "1024 7445 7946 9042 31500 32001"
	tasksDropped   = "drops the traffic of tasks"
)

func newFirewallRoom(t *testing.T) *firewallRoom {
	t.Helper()
	r := &firewallRoom{serverRoom: newServerRoom(t, hosts.ServerOptions{Name: "server"})}
	r.server, r.master = r.servers[0], r.net.Host(t, hosts.Options{Name: "master"})
	mustRun(t, r.master, "ip", "address", "add", strangersAddress, "dev", "lo")
	r.must("install", "init", "--user", "root", r.master.IP())
	r.rewrite("agents:\n", "agents:\n- "+r.server.IP()+"\n")
	r.useMirror()
	r.must("install", "--hosts", "cluster.yaml", "--accept-new")
	const app = `{"cpus": 0.1, "mem": 32, "constraints": [["hostname", "IS", "server"]], "container": {"docker": {"image": "busybox:1"}`
	add := func(text string) {
		must(t, os.WriteFile(filepath.Join(r.home, "app.json"), []byte(text), 0o600))
		r.must("marathon", "app", "add", "app.json")
	}
	add(app + `}, "id": "/host", "cmd": "httpd -p 1024; httpd -p 32001; exec httpd -f -p 9042"}`)
	add(app + `, "portMappings": [{"containerPort": 80, "hostPort": 31500}]}, "networks": [{"mode": "container/bridge"}],
		"id": "/own", "cmd": "exec httpd -f -p 80"}`)
	r.admits(listeningPorts, listeningPorts)
	return r
}

// admits waits until exactly these ports are open for the cluster and for the stranger.
func (r *firewallRoom) admits(cluster, stranger string) {
	r.t.Helper()
	const scan = `for port in $2; do
		curl -sv -m 5 --interface "$0" "http://$1:$port" 2>&1 | grep -q 'Connected to' && echo $port &
	done | sort -n | xargs`
	r.server.Sh(r.t, "ip route replace $1 via $2", strangersAddress, r.master.IP())
	eventually(r.t, emulated, "the ports are open as named", func() error {
		for _, way := range [][2]string{{r.master.IP(), cluster}, {strangersAddress, stranger}} {
			if got := strings.TrimSpace(mustRun(r.t, r.master, "sh", "-c", scan, way[0], r.server.IP(), listeningPorts)); got != way[1] {
				return fmt.Errorf("%s reaches %q, want %q", way[0], got, way[1])
			}
		}
		return nil
	})
}

func (r *firewallRoom) awaitProblem(want bool) {
	r.t.Helper()
	eventually(r.t, emulated, fmt.Sprint("the firewall is a problem: ", want), func() error {
		if out, stderr, _ := r.run("status"); strings.Contains(out, tasksDropped) != want || !strings.Contains(out, "2 running") {
			return fmt.Errorf("%s%s", out, stderr)
		}
		return nil
	})
}

// advice returns the doctor's commands for the server's ports.
func (r *firewallRoom) advice() (commands []string) {
	found, _ := r.doctor()
	for _, f := range found.Findings {
		if f.Area == "ssh" {
			r.t.Fatalf("%+v", f)
		}
		if f.Area == "ports" && slices.Contains(f.Machines, r.server.IP()) {
			r.t.Logf("%s\n  %s", f.What, f.Command)
			commands = append(commands, f.Command)
		}
	}
	return commands
}

func TestServerFirewallAdviceOpensWhatItNamesForGood(t *testing.T) {
	r := newFirewallRoom(t)
	r.worksBesideDocker()
	for i, wall := range []struct{ tool, on, off string }{
		{"ufw ", "ufw allow 22/tcp; ufw --force enable; systemctl enable ufw", "ufw disable; dpkg --remove ufw; nft flush ruleset"},
		{
			"iptables -I", `DEBIAN_FRONTEND=noninteractive dpkg --install /opt/*.deb
			printf '%s\n' '*filter' ':INPUT DROP' ':FORWARD DROP' '-A INPUT -i lo -j ACCEPT' '-A INPUT -p tcp --dport 22 -j ACCEPT' \
				'-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT' COMMIT >/etc/iptables/rules.v4; systemctl enable netfilter-persistent; netfilter-persistent start`,
			"systemctl disable netfilter-persistent; nft flush ruleset",
		},
		{"nft ", "echo '" + dropAll + "' >/etc/nftables.conf; systemctl enable --now nftables", "systemctl disable --now nftables"},
		{"firewall-cmd ", "systemctl enable --now firewalld; firewall-cmd --state; systemctl enable --now docker", "dcos uninstall --yes"},
	} {
		r.server.Sh(t, wall.on)
		r.awaitProblem(true)
		if i == 0 {
			mustContain(t, "the installation", r.must("install", "--hosts", "cluster.yaml"), "on "+r.server.IP()+" the firewall "+tasksDropped)
		}
		commands := r.advice()
		mustContain(t, "the advice", strings.Join(commands, "\n"), wall.tool)
		for _, command := range commands {
			r.server.Sh(t, command)
		}
		const cluster, stranger = "7445 7946 9042 31500", "7445 7946"
		r.awaitProblem(false)
		r.admits(cluster, stranger)
		r.server.Reboot(t)
		r.admits(cluster, stranger)
		if more := r.advice(); more != nil {
			t.Errorf("after a reboot the doctor advises %q", more)
		}
		r.server.Sh(t, wall.off)
	}
	if left := r.server.Sh(t, "iptables-save"); strings.Contains(left, "DCOS") {
		t.Errorf("the uninstallation has left:\n%s", left)
	}
}

// worksBesideDocker starts and restarts Docker, and stops it again.
func (r *firewallRoom) worksBesideDocker() {
	for _, step := range []string{"systemctl start docker", "docker network create -o com.docker.network.bridge.name=shop0 shop; systemctl restart docker"} {
		mustContain(r.t, "Docker's rules", r.server.Sh(r.t, step+"; iptables -S FORWARD"), "-P FORWARD DROP")
		r.admits(listeningPorts, listeningPorts)
	}
	eventually(r.t, emulated, "Docker's networks stay closed", func() error {
		return matchesAll(r.server.Sh(r.t, "iptables -S | grep DCOS"), "-o docker0 -j RETURN", "-o shop0 -j RETURN")
	})
	r.awaitProblem(false)
	if advice := r.advice(); advice != nil {
		r.t.Errorf("beside Docker the doctor advises %q", advice)
	}
	r.server.Sh(r.t, "systemctl stop docker.socket docker; nft flush ruleset")
}
