//go:build proof

package integration

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

const onlySSH = `table inet filter { chain input { type filter hook input priority 0; policy drop;
	iif lo accept; ct state established,related accept; tcp dport 22 accept; }; }`

// An operator follows the manual, on machines whose firewalls admit only what it names.
func TestMachinesAreOperatedAsTheManualSays(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "master", "node-7", "node-8")
	master := all[0]
	for _, h := range all {
		mustRun(t, h, "nft", onlySSH)
		readRunbook(t, "reference/machines.md#ports-and-firewall").using(t, "10.0.0.0/24", "{ "+strings.Join(addresses(all), ", ")+" }").on(t, h, "on each machine")
	}
	d := newDesk(t, master)
	d.must("install", "init", "--user", "root", master.IP())
	d.rewrite("agents:\n", "agents:\n- "+all[1].IP()+"\n- "+all[2].IP()+"\n")
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	d.members(1, 3)
	app := `{"id": "/web", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "instances": 3, "constraints": [["hostname", "GROUP_BY", "3"]]}`
	if err := os.WriteFile(filepath.Join(d.home, "web.json"), []byte(app), 0o600); err != nil {
		t.Fatal(err)
	}
	d.must("marathon", "app", "add", "web.json", "--wait")
	d.must("task", "log", "web")
	mustContain(t, "the status", d.follow(readRunbook(t, "ops/README.md#when-something-is-wrong"), ""), "3 active", "3 running")
	before := time.Now().UTC().Format(time.RFC3339Nano)

	d.watchesUsage(master)
	d.losesMachine(all[1])

	page := readRunbook(t, "ops/README.md#look-at-the-past", "ops/keys.md#only-the-gossip-key")
	mustContain(t, "the past", d.follow(page, "", "-10m", before), "admin", "node-7")
	mustContain(t, "the rotation", d.follow(page, ""), "The gossip key is now")

	d.rewrite("- "+all[1].IP()+"\n- "+all[2].IP()+"\n", "")
	d.configures(master)
}

// shows waits until the output of a command contains a text.
func (d *desk) shows(text string, args ...string) {
	d.t.Helper()
	eventually(d.t, 2*time.Minute, "dcos "+strings.Join(args, " ")+" shows "+text, func() error {
		if out, stderr, _ := d.run(args...); !strings.Contains(out, text) {
			return errors.New(out + stderr)
		}
		return nil
	})
}

func (d *desk) watchesUsage(master *hosts.Host) {
	t := d.t
	page := readRunbook(t, "monitoring.md#usage", "monitoring.md#prometheus")
	mustContain(t, "top", d.follow(page, ""), "/web", "node-7")
	d.follow(page, "in /etc/prometheus, as the user that runs Prometheus", "10.0.0.1", master.IP())
	scrape := `curl -fsS --cacert dcos-ca.crt -H "Authorization: Bearer $(cat dcos.token)" ` + apiURL(master) + "/metrics"
	eventually(t, time.Minute, "the metrics of the page's query are exported", func() error {
		out := page.shell(t, d.home, d.env(), scrape)
		if !strings.Contains(out, "dcos_app_used_memory_bytes{") || !strings.Contains(out, "dcos_app_allocated_memory_bytes{") {
			return errors.New(out)
		}
		return nil
	})
}

func (d *desk) losesMachine(h *hosts.Host) {
	t := d.t
	page := readRunbook(t, "ops/lost-tasks.md")
	if err := h.PowerOff(); err != nil {
		t.Fatal(err)
	}
	d.shows("LOST", "node", "list")
	mustContain(t, "a lost machine", d.follow(page, ""), "Node node-7 stopped answering", "replaced on other nodes")
	d.follow(page, "")
	d.members(1, 2)
	d.must("marathon", "app", "update", "/web", "constraints=[]", "--force", "--wait") // fewer machines will do
	d.follow(page, "")
	d.members(1, 1)
	d.shows("3 running", "status")
}

func (d *desk) configures(master *hosts.Host) {
	t := d.t
	page := readRunbook(t, "reference/machines.md#configuration")
	d.rewrite("settings: {}\n", page.files["cluster.yaml"])
	d.follow(page, "")
	mustContain(t, "the configuration", page.on(t, master, "on the machine, as root"), `"history_days": 14`, `"log_level": "debug"`)

	mustRun(t, master, "openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=own",
		"-addext", "subjectAltName=IP:"+master.IP(), "-keyout", "/etc/ssl/dcos.key", "-out", "/etc/ssl/dcos.crt")
	page.on(t, master, "on each master, one at a time")
	d.setUp(master, mustRun(t, master, "cat", "/etc/ssl/dcos.crt"))
	mustContain(t, "a later installation", d.must("install", "--hosts", "cluster.yaml"), "unchanged")
	d.shows("3 running", "status")
}

// setUp connects the desk to the first master, as its admin.
func (d *desk) setUp(master *hosts.Host, ca string) {
	d.t.Helper()
	if err := os.WriteFile(filepath.Join(d.home, "ca.crt"), []byte(ca), 0o600); err != nil {
		d.t.Fatal(err)
	}
	account := strings.Fields(mustRun(d.t, master, "cat", "/var/lib/dcos/admin"))
	d.must("cluster", "setup", apiURL(master), "--ca-certs", "ca.crt", "--username", account[0], "--password", account[1])
}
