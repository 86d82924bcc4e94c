package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// bridged gives an app a bridge network with these port mappings.
func bridged(app map[string]any, maps ...map[string]any) map[string]any {
	delete(app, "portDefinitions")
	app["networks"] = []map[string]any{{"mode": "container/bridge"}}
	container, ok := app["container"].(map[string]any)
	if !ok {
		container = map[string]any{"type": "MESOS"}
		app["container"] = container
	}
	if maps == nil {
		maps = []map[string]any{}
	}
	container["portMappings"] = maps
	return app
}

// webApp returns an app on a bridge network that serves its host name and hosts file on port 80.
func webApp(id string, on *hosts.Host) map[string]any {
	app := imageApp(id, "busybox:1")
	app["cmd"] = "mkdir -p /www && { hostname; cat /etc/hosts /etc/hostname; echo PORTS=$PORTS PORT_80=$PORT_80 PORT_HTTP=$PORT_HTTP; } > /www/index.html; exec httpd -f -p 80 -h /www"
	app["constraints"] = onHosts(on)
	return bridged(app, map[string]any{"containerPort": 80, "name": "http"})
}

// appTask returns the only live task of an app, in Marathon's format.
func (c *cluster) appTask(t *testing.T, app string) client.AppTask {
	t.Helper()
	c.running(t, time.Minute, app, 1)
	all, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) ([]client.AppTask, error) { return api.AppTasks(ctx, app) })
	if err != nil || len(all) != 1 || len(all[0].IPAddresses) != 1 {
		t.Fatalf("tasks of %s: %+v, %v", app, all, err)
	}
	return all[0]
}

// fetches waits until a host can fetch a page, and returns the page.
func fetches(t *testing.T, from *hosts.Host, url string) string {
	t.Helper()
	var page string
	eventually(t, 30*time.Second, from.Name()+" reaches "+url, func() error {
		out, errs, err := from.Run(t.Context(), "curl", "-sS", "--max-time", "5", url)
		if err != nil {
			return fmt.Errorf("%s: %w", errs, err)
		}
		page = out
		return nil
	})
	return page
}

// TestAgentBridgeTasksAreReachedByHostPorts connects to a task from its own
// host, another host, another task and the task itself. It also checks that the
// task knows its own name and address.
func TestAgentBridgeTasksAreReachedByHostPorts(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	h, far := c.agents[0], c.agents[1]
	c.create(t, webApp("/web", h))
	k := c.appTask(t, "/web")
	ip, port := k.IPAddresses[0].IPAddress, fmt.Sprint(k.Ports[0])
	if !strings.HasPrefix(ip, "172.31.") || ip == h.IP() {
		t.Errorf("the task's address is %s, want one in 172.31.0.0/16", ip)
	}
	url := "http://" + net.JoinHostPort(h.IP(), port)
	for _, where := range []struct {
		from *hosts.Host
		url  string
	}{{h, url}, {h, "http://127.0.0.1:" + port}, {h, "http://" + ip}, {far, url}, {c.masters[0], url}} {
		page := fetches(t, where.from, where.url)
		name, rest, _ := strings.Cut(page, "\n")
		if len(name) < 10 || !strings.Contains(rest, ip+"\t"+name+"\n") || !strings.Contains(rest, "\n"+name+"\nPORTS="+port+" PORT_80="+port+" PORT_HTTP="+port+"\n") {
			t.Errorf("%s reads\n%s\nwant the host name, a hosts file with %s, the host name again and port %s", where.from.Name(), page, ip, port)
		}
	}

	// A command on the host's file system, with its own bridge network.
	asks := sleeper("/asks", 1)
	asks["cmd"] = fmt.Sprintf("{ curl -sS --max-time 5 %s | head -1; curl -sS --max-time 3 http://%s || echo refused; curl -sS --max-time 3 http://%s:7445 || echo closed; hostname; cat /etc/hosts; ls /sys/class/net >/dev/null; cat /proc/net/dev; } > out 2>&1; exec sleep 100000", url, ip, h.IP())
	asks["constraints"] = onHosts(h)
	c.create(t, bridged(asks))
	own := c.appTask(t, "/asks")
	var out string
	eventually(t, 30*time.Second, "the command has finished its requests", func() error {
		text, _, err := h.Run(t.Context(), "sh", "-c", "cat /var/lib/dcos/agent/sandboxes/*asks*/out")
		if err == nil && !strings.Contains(text, "eth0") {
			err = fmt.Errorf("its output is still %q", text)
		}
		out = text
		return err
	})
	webName, _, _ := strings.Cut(fetches(t, h, url), "\n")
	for _, want := range []string{webName + "\n", "refused\n", "closed\n", own.IPAddresses[0].IPAddress + "\t"} {
		if !strings.Contains(out, want) {
			t.Errorf("the command's output is\n%s\nwant %q in it", out, want)
		}
	}
	itself := webApp("/itself", h)
	itself["cmd"] = "(sleep 1; wget -q -O /www/self http://$HOST:$PORT0/index.html) & " + itself["cmd"].(string)
	c.create(t, itself)
	k = c.appTask(t, "/itself")
	fetches(t, far, "http://"+net.JoinHostPort(h.IP(), fmt.Sprint(k.Ports[0]))+"/self")
	c.clear(t)
}

// TestAgentBridgeOutlivesAgentAndMachine kills agents, flushes the nftables rules
// and cuts the power of a machine. In the end nothing must be left behind.
func TestAgentBridgeOutlivesAgentAndMachine(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	h, far := c.agents[0], c.agents[1]
	web := webApp("/web", h)
	web["backoffSeconds"] = 0
	c.create(t, web)
	k := c.appTask(t, "/web")
	url := "http://" + net.JoinHostPort(h.IP(), fmt.Sprint(k.Ports[0]))
	fetches(t, far, url)
	c.holdDown(t, h)
	fetches(t, far, url) // running tasks do not need the agent
	mustRun(t, h, "nft", "flush", "ruleset")
	mustRun(t, h, "ip", "link", "add", "name", "dcother0", "type", "veth", "peer", "name", "dcother1") // not created by dcos
	c.letUp(t, h)
	c.mustBeHealthy(t)
	fetches(t, far, url)
	if now := c.appTask(t, "/web"); now.ID != k.ID || now.IPAddresses[0] != k.IPAddresses[0] {
		t.Errorf("the task is %+v after the agent's restart, was %+v", now, k)
	}
	mustRun(t, h, "ip", "link", "del", "dcother0")

	// Start and stop tasks while the agent is killed at random points.
	many := sleeper("/many", 6)
	many["constraints"], many["backoffSeconds"] = onHosts(h), 0
	c.create(t, bridged(many, map[string]any{"containerPort": 80}, map[string]any{"containerPort": 53, "protocol": "udp"}))
	for i := range 6 {
		if err := c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
			_, err := api.RestartApp(ctx, "/many", client.Write{Force: true})
			return err
		}); err != nil {
			t.Fatal(err)
		}
		if err := pause(t.Context(), time.Duration(20+70*i)*time.Millisecond); err != nil {
			t.Fatal(err)
		}
		eventually(t, 30*time.Second, "the restarted agent is killed", func() error { return killUnit(h) })
	}
	tasks := c.running(t, time.Minute, "/many", 6)
	eventually(t, 30*time.Second, "each task has one link, and there are no others", func() error {
		out := mustRun(t, h, "sh", "-c", "ip -o link show | grep -c ' dc'; ls /var/lib/dcos/agent/run/.network | grep -vc node.json; nft -j list tables | grep -o dcos- | wc -l")
		if want := fmt.Sprintf("%d\n%d\n1\n", len(tasks)+1, len(tasks)+1); out != want {
			return fmt.Errorf("number of links, network files and tables: %q, want %q", out, want)
		}
		return nil
	})
	seen := map[string]bool{}
	for _, k := range tasks {
		if seen[k.OwnIP] || k.OwnIP == "" {
			t.Errorf("address %q of %s is empty or used twice; seen %v", k.OwnIP, k.ID, seen)
		}
		seen[k.OwnIP] = true
	}

	if err := h.PowerOff(); err != nil {
		t.Fatal(err)
	}
	if err := h.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.mustBeHealthy(t)
	var page string
	eventually(t, time.Minute, "the task is back after the reboot", func() error {
		k := c.appTask(t, "/web")
		out, errs, err := far.Run(t.Context(), "curl", "-sS", "--max-time", "5", "http://"+net.JoinHostPort(h.IP(), fmt.Sprint(k.Ports[0])))
		if err != nil {
			return fmt.Errorf("%s: %w", errs, err)
		}
		page = out
		return nil
	})
	if page == "" {
		t.Error("the page is empty")
	}
	c.clear(t)
	c.clearOfRules(t, h)
}

// clearOfRules checks that a host has no nftables rules, which idle does not
// check.
func (c *cluster) clearOfRules(t *testing.T, h *hosts.Host) {
	t.Helper()
	var tables struct{ Nftables []map[string]any }
	if err := json.Unmarshal([]byte(mustRun(t, h, "nft", "-j", "list", "ruleset")), &tables); err != nil {
		t.Fatal(err)
	}
	for _, e := range tables.Nftables {
		if e["metainfo"] == nil {
			t.Errorf("leftover nftables object: %v", e)
		}
	}
}
