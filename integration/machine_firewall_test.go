//go:build proof

package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// obey runs the doctor's commands for the findings of an area, and returns what they were.
func (d *desk) obey(area string, all []*hosts.Host) (said string) {
	d.t.Helper()
	found, _ := d.doctor()
	for _, f := range found.Findings {
		if f.Area != area {
			continue
		}
		said += fmt.Sprintf("%v: %s\n  %s\n", f.Machines, f.What, f.Command)
		for _, h := range all {
			if f.Command != "" && slices.Contains(f.Machines, h.IP()) {
				mustRun(d.t, h, "sh", "-ec", f.Command)
			}
		}
	}
	d.t.Log(said)
	return said
}

const dropAll = `table inet filter {
	chain input { type filter hook input priority 0; policy drop; iif lo accept; ct state established,related accept; tcp dport 22 accept; }
	chain forward { type filter hook forward priority 0; policy drop; }
}`

// One round of the doctor's commands is all that tasks need behind a firewall.
func TestMachineDoctorOpensFirewallsForTasks(t *testing.T) {
	net := hosts.NewNet(t)
	all := []*hosts.Host{hostWith(t, net, "h1", "firewalld", "netbase"), hostWith(t, net, "h2", "firewalld", "netbase")}
	eventually(t, 2*time.Minute, "firewalld runs", func() error {
		_, _, err := all[0].Run(t.Context(), "firewall-cmd", "--state")
		return err
	})
	mustRun(t, all[1], "systemctl", "disable", "--now", "firewalld")
	mustRun(t, all[1], "nft", dropAll)
	d := &sshDesk{desk: newDesk(t, all[0]), fill: strings.NewReplacer()}
	d.must(append([]string{"install", "init"}, addresses(all)...)...)
	mustContain(t, "the findings", d.obey("ports", all), "do not reach its TCP ports", "ports of its tasks, 1025-32000", "no DNS and no way out", "firewall-cmd", "insert rule")
	if said := d.obey("ports", all); said != "" {
		t.Fatalf("after its commands, the doctor still finds:\n%s", said)
	}
	d.must("install", "--hosts", "cluster.yaml")
	for i, h := range all {
		other, id := all[1-i], "/on-"+h.Name()
		where := fmt.Sprintf(`"cpus": 0.1, "mem": 64, "constraints": [["hostname", "IS", %q]]`, h.Name())
		d.put("host.json", fmt.Sprintf(`{"id": "%s-host", %s, "cmd": "python3 -m http.server $PORT0", "requirePorts": true, "portDefinitions": [{"port": 9042}]}`, id, where))
		d.put("bridge.json", fmt.Sprintf(`{"id": "%s-bridge", %s, "networks": [{"mode": "container/bridge"}],
			"container": {"type": "MESOS", "portMappings": [{"containerPort": 8000, "hostPort": 31500}]},
			"cmd": "until getent hosts leader.mesos && curl -fsS -m 5 -o /dev/null http://%s:9042; do sleep 1; done; python3 -m http.server 8000"}`, id, where, other.IP()))
		d.must("marathon", "app", "add", "host.json")
		d.must("marathon", "app", "add", "bridge.json")
	}
	for i, h := range all {
		eventually(t, 3*time.Minute, "the task with its own network on "+h.Name()+" has DNS, a way out and a way in", func() error {
			if _, stderr, err := all[1-i].Run(t.Context(), "curl", "-fsS", "-m", "5", "http://"+h.IP()+":31500"); err != nil {
				logs, _, _ := d.run("task", "log", "on-"+h.Name()+"-bridge", "stderr")
				return errors.New(stderr + logs)
			}
			return nil
		})
	}
	if said := d.obey("ports", all); said != "" {
		t.Errorf("while tasks run, the doctor finds:\n%s", said)
	}
	d.shows("Nothing needs attention", "status")
	mustRun(t, all[1], "nft", "insert rule inet filter forward ct status dnat drop")
	d.shows("did not reach a mapped port", "status")
	d.obey("ports", all)
	d.shows("Nothing needs attention", "status")
	for _, h := range all {
		if links := mustRun(t, h, "ip", "-o", "link"); strings.Contains(links, "try") {
			t.Errorf("the doctor has left interfaces:\n%s", links)
		}
	}
}

func TestMachinesWithOneHostNameAndNoexecAreNamed(t *testing.T) {
	all := bareHosts(t, "h1", "h2")
	for _, h := range all {
		mustRun(t, h, "hostname", "debian")
	}
	mustRun(t, all[1], "sh", "-ec", "mkdir /var/lib/dcos; mount --bind /var/lib/dcos /var/lib/dcos; mount -o remount,bind,noexec /var/lib/dcos")
	d := &sshDesk{desk: newDesk(t, all[0]), fill: strings.NewReplacer()}
	d.must(append([]string{"install", "init"}, addresses(all)...)...)
	mustContain(t, "the installation", d.must("install", "--hosts", "cluster.yaml", "--accept-new"), `have the same host name "debian"`, all[1].IP()+" is mounted noexec")
	mustContain(t, "the doctor", d.obey("disk", all), "Permission denied")
	if out, _, _ := d.run("doctor", "--hosts", "cluster.yaml"); !strings.Contains(out, "2 agents have the host name debian") || strings.Contains(out, "noexec") {
		t.Errorf("the doctor says:\n%s", out)
	}
	d.put("app.json", `{"id": "/one-each", "cmd": "cp /bin/sleep . && ./sleep 1000", "cpus": 0.1, "mem": 32, "instances": 2, "constraints": [["hostname", "UNIQUE"]]}`)
	d.must("marathon", "app", "add", "app.json")
	d.shows("give each machine its own host name", "why", "/one-each")
	mustRun(t, all[1], "sh", "-ec", "hostname h2; systemctl try-restart dcos")
	d.shows("2 running", "status")
}
