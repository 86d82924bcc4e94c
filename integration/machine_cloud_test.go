//go:build proof

package integration

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// cloud is a cloud that starts machines with user data.
type cloud struct {
	t    *testing.T
	net  *hosts.Net
	root hosts.Root
	url  string // of the binary
}

func newCloud(t *testing.T) *cloud {
	t.Helper()
	c := &cloud{t: t, net: hosts.NewNet(t), root: cloudImage(t)}
	c.url = serveBinary(t, c.net)
	return c
}

// serveBinary returns the URL at which the machines of a network get the built binary.
func serveBinary(t *testing.T, n *hosts.Net) string {
	t.Helper()
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	port, err := net.Listen("tcp", net.JoinHostPort(n.OutsideIP(), "0"))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, binary)
	})}
	go func() { _ = server.Serve(port) }() // ends with the test
	t.Cleanup(func() { server.Close() })
	return "http://" + port.Addr().String() + "/dcos"
}

// machine returns a machine that is off.
func (c *cloud) machine(name string) *hosts.Host {
	c.t.Helper()
	h, err := c.net.NewHost(c.t.Context(), hosts.Options{Name: name, Root: &c.root, Off: true, BootLimit: patient(5 * time.Minute)})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		if c.t.Failed() {
			out, _, _ := h.Run(context.WithoutCancel(c.t.Context()), "tail", "-n", "40", "/var/log/cloud-init-output.log")
			c.t.Logf("%s: what cloud-init printed:\n%s\nconsole and journal:\n%s", name, out, h.LastWords())
		}
	})
	return h
}

// launch starts machines with user data, and returns when cloud-init is done on all.
func (c *cloud) launch(data map[*hosts.Host]string) {
	c.t.Helper()
	var all sync.WaitGroup
	for h, text := range data {
		all.Go(func() {
			if err := bootWithCloudInit(c.t.Context(), h, h.Name(), text); err != nil {
				c.t.Error(err)
			}
		})
	}
	if all.Wait(); c.t.Failed() {
		c.t.FailNow()
	}
}

func TestMachineCloudInitMakesAClusterAndReplacesItsMasters(t *testing.T) {
	parallel(t)
	c := newCloud(t)
	var masters, agents []*hosts.Host
	for _, name := range []string{"m1", "m2", "m3"} {
		masters = append(masters, c.machine(name))
	}
	for _, name := range []string{"a1", "a2"} {
		agents = append(agents, c.machine(name))
	}
	d := newDesk(t, masters[0])
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	page := readRunbook(t, "reference/machines.md#cloud-vms")
	impatient := "; sed -i 's/settings: {}/settings: {dead_master_minutes: 1}/' cluster.yaml"
	d.follow(page, "", "10.0.0.11-13", strings.Join(addresses(masters), " ")+impatient, "https://example.com/dcos", c.url, "./dcos", binary)
	written := func(name string) string {
		text, err := os.ReadFile(filepath.Join(d.home, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	master, agent := written("master.yaml"), written("agent.yaml")

	began := time.Now()
	c.launch(map[*hosts.Host]string{masters[0]: master, masters[1]: master, masters[2]: master, agents[0]: agent, agents[1]: agent})
	t.Logf("cloud-init was done after %v", time.Since(began).Round(time.Second))
	d.follow(page, "")
	d.members(3, 2)

	for range 2 { // the one that has founded the cluster
		if err := masters[0].Renew(); err != nil {
			t.Fatal(err)
		}
		c.launch(map[*hosts.Host]string{masters[0]: master})
		d.members(3, 2)
	}

	// A machine at a new address gets the same file.
	if err := masters[1].Destroy(); err != nil {
		t.Fatal(err)
	}
	c.launch(map[*hosts.Host]string{c.machine("m4"): master})
	d.membersWithin(3*time.Minute, 3, 2)

	// The image of a machine contains an installation that has not been started.
	image := bareHostsOn(t, c.net, "image")[0]
	if err := image.Copy(binary, "/root/dcos"); err != nil {
		t.Fatal(err)
	}
	token := strings.NewReader(regexp.MustCompile(`agent-\S+`).FindString(agent))
	if _, _, err := image.RunInput(t.Context(), token, "/root/dcos", "install", "--role", "agent", "--join", masters[0].IP(), "--token-file", "-", "--no-start"); err != nil {
		t.Fatal(err)
	}
	if out, _, err := image.Run(t.Context(), "pgrep", "-x", "dcos"); !foundNothing(err) {
		t.Errorf("it runs before the next boot, or pgrep failed: %s%v", out, err)
	}
	if err := errors.Join(image.PowerOff(), image.Boot(t.Context())); err != nil {
		t.Fatal(err)
	}
	d.members(3, 3)

	left, _, err := masters[0].Run(t.Context(), "find", "/etc", "/usr/local", "-name", "*join-token", "-o", "-name", "dcos-*")
	if err != nil || left != "" {
		t.Errorf("left on a master: %v\n%s", err, left)
	}
	if _, _, err := masters[0].Run(t.Context(), "cloud-init", "schema", "--system"); err != nil {
		t.Error(err)
	}
}

// systemd ends a start that takes too long, and starts the process again. The installation goes on waiting.
func TestMachinesWaitForMastersThatComeLate(t *testing.T) {
	parallel(t)
	all := bareCluster(t, "m1", "m2", "m3", "a1").agents
	masters, agent := all[:3], all[3]
	d := newDesk(t, agent)
	d.must(append([]string{"install", "init"}, addresses(masters)...)...)
	tokens, err := os.ReadFile(filepath.Join(d.home, "cluster.yaml"))
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patient(5*time.Minute))
	defer cancel()
	done := make(chan error, len(all))
	begin := func(h *hosts.Host, role, token string) {
		mustWrite(t, h, "/root/token", regexp.MustCompile(token).Find(tokens))
		go func() {
			_, _, err := h.Run(ctx, installer, "install", "--role", role, "--join", strings.Join(addresses(masters), ","),
				"--token-file", "/root/token", "--wait", "1h")
			done <- err
		}()
	}
	const hurry = "/etc/systemd/system/dcos.service.d/hurry.conf"
	early := []*hosts.Host{masters[0], agent}
	for _, h := range early {
		mustRun(t, h, "mkdir", filepath.Dir(hurry))
		mustWrite(t, h, hurry, []byte("[Service]\nTimeoutStartSec=3\n"))
	}
	begin(masters[0], "master", `cluster-\S+`)
	begin(agent, "agent", `agent-\S+`)
	for _, h := range early {
		eventually(t, time.Minute, "systemd has started dcos again twice on "+h.Name(), func() error {
			if len(done) > 0 {
				t.Fatalf("an installation has ended before the masters came: %v", <-done)
			}
			_, _, err := h.Run(t.Context(), "sh", "-c", "test $(systemctl show -P NRestarts dcos) -ge 2")
			return err
		})
		mustRun(t, h, "sh", "-c", "rm "+hurry+" && systemctl daemon-reload")
	}
	for _, h := range masters[1:] {
		begin(h, "master", `cluster-\S+`)
	}
	for range all {
		must(t, <-done)
	}
	d.must("cluster", "setup", "--hosts", "cluster.yaml")
	d.members(3, 1)
}

func TestMachineCloudInitUsesTheBinaryOfThePackage(t *testing.T) {
	parallel(t)
	c := newCloud(t)
	h := c.machine("m1")
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(binary)
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Put("/usr/bin/dcos", string(content), 0o755); err != nil {
		t.Fatal(err)
	}
	d := newDesk(t, h)
	d.must("install", "init", h.IP())
	c.launch(map[*hosts.Host]string{h: d.must("install", "cloud-init", "--role", "both")})
	d.must("cluster", "setup", "--hosts", "cluster.yaml")
	d.members(1, 1)
	mustRun(t, h, "test", "!", "-e", "/usr/local/bin/dcos")
}

func TestMachineAMasterMovesToAnotherMachineWithoutRestartingTheOthers(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2", "h3", "h4")
	d := newDesk(t, all[0])
	d.must(append([]string{"install", "init", "--user", "root"}, addresses(all[:3])...)...)
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	d.members(3, 3)
	pids := func() string {
		t.Helper()
		var out []string
		for _, h := range all[1:3] {
			pid, _, err := h.Run(t.Context(), "systemctl", "show", "dcos", "--property=MainPID")
			if err != nil {
				t.Fatal(err)
			}
			out = append(out, pid)
		}
		return strings.Join(out, "")
	}
	before := pids()
	file := filepath.Join(d.home, "cluster.yaml")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	moved := strings.ReplaceAll(string(text), "- "+all[0].IP()+"\n", "- "+all[3].IP()+"\n")
	if err := os.WriteFile(file, []byte(moved), 0o600); err != nil {
		t.Fatal(err)
	}
	out := d.must("install", "--hosts", "cluster.yaml", "--accept-new", "--remove")
	d.members(3, 3)
	if after := pids(); after != before {
		t.Errorf("the other masters were restarted: %s, then %s\n%s", before, after, out)
	}
}
