package integration

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// teamMember creates a team with one member, and returns the cluster as that member uses it.
func (c *cluster) teamMember(t *testing.T, team string, flags ...string) *cluster {
	t.Helper()
	c.mustDcos(t, append([]string{"team", "create", team}, flags...)...)
	c.mustDcos(t, "user", "create", team+"-dev", "--password-file", c.file(t, teamMemberPassword), "--group", team)
	return c.asMemberOf(t, team)
}

const teamMemberPassword = "a long password of a member"

func (c *cluster) asMemberOf(t *testing.T, team string) *cluster {
	t.Helper()
	member := *c
	api, err := c.on(c.masters[0])
	if err == nil {
		member.token, err = api.Login(t.Context(), team+"-dev", teamMemberPassword)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &member
}

// allowSrv lets tasks mount what is in /srv.
func (c *cluster) allowSrv(t *testing.T) {
	t.Helper()
	for _, h := range c.all() {
		mustRun(t, h, "sh", "-ec", `mkdir -p -m 777 /srv/shop /srv/bank; echo money | tee /srv/bank/books /tmp/left; ln -s ../bank /srv/shop/link
			echo 'host_paths: [/srv]' >>/etc/dcos/config.yaml; systemctl restart dcos`)
	}
	if err := c.waitHealthy(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// wallApp returns a web server with an instance on each host. fields replace its own.
func wallApp(t *testing.T, id, fields string, on ...*hosts.Host) map[string]any {
	t.Helper()
	app, more := imageApp(id, "busybox:1"), map[string]any{}
	app["cmd"] = "mkdir /www; echo welcome to " + id + " >/www/index.html; exec httpd -f -p $PORT0 -h /www"
	app["constraints"], app["instances"], app["taskKillGracePeriodSeconds"] = append(onHosts(on...), []string{"hostname", "UNIQUE"}), len(on), 0
	app["cpus"], app["mem"], app["backoffSeconds"] = 0.05, 32, 60
	delete(app, "portDefinitions")
	if err := json.Unmarshal([]byte("{"+fields+"}"), &more); err != nil {
		t.Fatal(err)
	}
	maps.Copy(app, more)
	return app
}

// tryInside runs shell commands side by side in an app's task, and returns an error unless all
// succeed, or all fail.
func (c *cluster) tryInside(t *testing.T, app string, succeed bool, probes map[string]string) error {
	t.Helper()
	var script, want []string
	for name, probe := range probes {
		script = append(script, fmt.Sprintf(`{ (%s) >/dev/null 2>&1 && echo "%s: true" || echo "%[2]s: false"; } &`, probe, name))
		want = append(want, fmt.Sprintf("^%s: %t$", name, succeed))
	}
	out, err := c.dcos(t, "task", "exec", app, "--", "sh", "-c", strings.Join(script, "\n")+" wait")
	if err != nil {
		return err
	}
	return matchesAll(out, want...)
}

// someTaskSays waits until the state, health and message of a task of an app match a pattern.
func (c *cluster) someTaskSays(t *testing.T, app, pattern string) {
	t.Helper()
	eventually(t, 40*time.Second, app, func() error {
		tasks, err := c.tasks(t.Context(), app)
		text := fmt.Sprintln(err)
		for _, k := range tasks {
			text += fmt.Sprintln(k.State, k.Health, k.Message)
		}
		return matchesAll(text, pattern)
	})
}

// Each probe fails for a member's task, and succeeds for a like task of an operator outside the teams.
func TestTeamTasksReachNeitherMachinesNorOtherTeams(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	for i, h := range c.all() {
		mustRun(t, h, "sh", "-c", fmt.Sprintf("ip addr add 203.0.113.%d/24 dev $(ip -o addr show to %s | cut -d' ' -f2)", i+1, h.IP()))
	}
	c.allowSrv(t)
	here, there := c.agents[0], c.agents[1]
	shop, bank := c.teamMember(t, "shop", "--cpus", "2", "--mem", "1g", "--grant", "/walls/paths/srv/shop=write"), c.teamMember(t, "bank")
	c.mustDcos(t, "edge", "set", "external", "--nodes", "a1,a2")
	mapped := func(vip string) string {
		return `"env": {"PORT0": "80"}, "container": {"docker": {"image": "busybox:1"}, "portMappings": [{"containerPort": 80, "hostPort": 0, "labels": {"VIP_0": "` + vip + `:80"}}]}`
	}
	const command = `"container": null, "cmd": "exec sleep 1000"`
	c.create(t, wallApp(t, "/cart-shop", "", here))
	bank.create(t, wallApp(t, "/bank/db", mapped("/bank/db")+`, "routes": [{"host": "bank.localhost"}, {"listen": 15000}]`, here, there))
	shop.create(t, wallApp(t, "/shop/cart", mapped("/shop/cart"), there))
	shop.create(t, wallApp(t, "/shop/web", "", here))
	shop.create(t, wallApp(t, "/shop/command", command+`, "container": {"type": "MESOS", "volumes": [{"hostPath": "/srv/shop", "containerPath": "/srv/shop", "mode": "RO"}]}`, here))
	c.create(t, wallApp(t, "/free/web", `"networks": [{"name": "bank"}]`, here))
	c.create(t, wallApp(t, "/free/host", "", here, there))
	c.create(t, wallApp(t, "/shop/operators", command+`, "networks": [{"mode": "host"}]`, here))
	for _, app := range []string{"/cart-shop", "/shop/cart", "/shop/web", "/shop/command", "/free/web", "/shop/operators"} {
		c.running(t, time.Minute, app, 1)
	}
	dbs, onHost := c.running(t, time.Minute, "/bank/db", 2), c.running(t, time.Minute, "/free/host", 2)
	hostPort := func(k client.Task) string { return fmt.Sprintf("%s:%d", c.nodes[k.Node].IP(), k.Ports[0]) }
	walled := func(t *testing.T, app, control string, closed, open map[string]string) {
		t.Helper()
		eventually(t, 40*time.Second, "without walls", func() error { return c.tryInside(t, control, true, closed) })
		eventually(t, 40*time.Second, "what is allowed", func() error { return shop.tryInside(t, app, true, open) })
		if err := shop.tryInside(t, app, false, closed); err != nil {
			t.Error(err)
		}
	}

	t.Run("network", func(t *testing.T) {
		get := func(at string) string { return "timeout 4 wget -qO- --header 'Host: bank.localhost' http://" + at }
		connect := func(h *hosts.Host, port string) string { return "nc -w 4 " + h.IP() + " " + port + " -e true" }
		closed := map[string]string{
			"the API": connect(c.masters[0], "8443"), "SSH of a master": connect(c.masters[0], "22"), "SSH of an agent": connect(there, "22"),
			"a second address of a master": "nc -w 4 203.0.113.1 22 -e true",
			"a name":                       get("db.bank.dcos"), "a virtual IP": get("bankdb.marathon.l4lb.thisdcos.directory"),
		}
		open := map[string]string{"a name": get("cart.shop.dcos"), "a virtual IP": get("shopcart.marathon.l4lb.thisdcos.directory"), "outside": get(c.registry.Address() + "/v2/")}
		closed["a lookup"], open["a lookup"] = "nslookup -type=a db.bank.dcos.", "nslookup -type=a cart.shop.dcos."
		for i, db := range dbs {
			closed["an address on "+db.Hostname], closed["a mapped port on "+db.Hostname] = get(db.OwnIP), get(hostPort(db))
			closed["a host port on "+onHost[i].Hostname] = get(hostPort(onHost[i]))
			closed["a port of the edge on "+db.Hostname], open["a route on "+db.Hostname] = get(c.nodes[db.Node].IP()+":15000"), get(c.nodes[db.Node].IP())
		}
		walled(t, "/shop/web", "/free/web", closed, open)
		mustRun(t, here, "sh", "-ec", "systemctl stop dcos; nft flush ruleset; systemctl start dcos")
		walled(t, "/shop/web", "/free/web", closed, open)
	})
	t.Run("files", func(t *testing.T) {
		walled(t, "/shop/command", "/shop/operators", map[string]string{
			"root": "id -G | grep -w 0", "write": "touch /etc/walls", "read": "cat /etc/shadow", "capabilities": "grep 'CapEff:.*[1-9a-f]' /proc/self/status",
			"host path": "cat /srv/bank/books", "what others left": "cat /tmp/left",
		}, map[string]string{
			"granted": "test -L /srv/shop/link",
			"sandbox": "touch $MESOS_SANDBOX/x", "programs in tmp": "cp /bin/true /tmp/true && /tmp/true", "no other sandbox": "test $(ls $MESOS_SANDBOX/.. | wc -l) = 1",
		})
		for args, want := range map[string]string{"--user root /shop/command id": "root", "/shop/operators id": "/walls/host-network=write"} {
			_, err := shop.dcos(t, strings.Fields("task exec "+args)...)
			mustContain(t, "exec "+args, strings.Replace(fmt.Sprint(err), args, "", 1), want)
		}
	})
	t.Run("what the agent does for a task", func(t *testing.T) {
		fetch := func(at string) string { return `"fetch": [{"uri": "http://` + at + `/index.html", "cache": true}]` }
		mount := func(dir string) string {
			return `"container": {"docker": {"image": "busybox:1"}, "volumes": [{"hostPath": "` + dir + `", "containerPath": "/d", "mode": "RO"}]}`
		}
		if onHost[0].Hostname != here.Name() {
			onHost[0], onHost[1] = onHost[1], onHost[0]
		}
		cases := map[string][3]string{ // fields, without walls, with walls
			"loopback": {fetch(fmt.Sprint("localhost:", onHost[0].Ports[0])), "^running", "inside the cluster"},
			"machine":  {fetch(hostPort(onHost[1])), "^running", "inside the cluster"},
			"team":     {fetch(dbs[0].OwnIP), "^running", "inside the cluster"},
			"outside":  {`"fetch": [{"uri": "` + c.registry.URL() + `/v2/", "destPath": "x", "cache": true}]`, "^running", "^running"},
			"link":     {mount("/srv/shop/link"), "^running", "symbolic link"},
			"granted":  {mount("/srv/shop"), "^running", "^running"},
			"check":    {`"healthChecks": [{"protocol": "TCP", "port": 22, "intervalSeconds": 1, "gracePeriodSeconds": 0, "maxConsecutiveFailures": 0}]`, " healthy", " unhealthy"},
		}
		for name, one := range cases {
			c.create(t, wallApp(t, "/free/"+name, one[0], here))
			shop.create(t, wallApp(t, "/shop/"+name, one[0], here))
		}
		for name, one := range cases {
			c.someTaskSays(t, "/free/"+name, one[1])
			c.someTaskSays(t, "/shop/"+name, one[2])
		}
	})
	t.Run("every way to define a task", func(t *testing.T) {
		const root = `"cmd": "id", "user": "root", "cpus": 0.1, "mem": 32`
		for _, one := range [][3]string{ // command, its file, the refusal
			{"marathon pod add", `{"id": "/shop/x", "user": "root", "containers": [{"name": "a", "exec": {"command": {"shell": "id"}}, "resources": {"cpus": 0.1, "mem": 32}}]}`, "/walls/root"},
			{"marathon group add", `{"id": "/shop/g", "apps": [{"id": "x", ` + root + `}]}`, "/walls/root"},
			{"job add", `{"id": "shop.x", "run": {` + root + `}}`, "/walls/root"},
			{"apply", `{"kind": "app", "id": "/shop/x", ` + root + `}`, "/walls/root"},
			{"run --user root id", "", "/walls/root"},
			{"run --like /shop/operators id", "", "/walls/host-network"},
			{"package install nginx --options", `{"content": {"host_path": "/srv/bank"}}`, "/walls/paths/srv/bank"},
			{"backup restore --from /srv/bank/db-0123456789 20260131T030000Z --as /shop/x --package postgres", "", "/walls/paths/srv/bank"},
			{"apply", `{"kind": "package", "id": "/shop/x", "package": "prometheus", "options": {"servers": {"cpus": 0.1, "mem": 256, "disk": 1024}}}`, "read on /metrics"},
			{"package install zookeeper --dry-run --options", `{"nodes": {"count": 1, "cpus": 0.1, "mem": 512, "disk": 1024}}`, "/walls/host-network"},
		} {
			args := strings.Fields(one[0])
			if one[1] != "" {
				args = append(args, c.file(t, one[1]))
			}
			out, err := shop.dcosWithin(t, 30*time.Second, args...)
			mustContain(t, one[0], fmt.Sprint(out, err), one[2])
		}
	})
	t.Run("an older app keeps its name", func(t *testing.T) {
		if got := strings.Fields(c.mustDcos(t, "task", "exec", "/shop/operators", "getent", "hosts", "cart-shop.marathon.mesos")); len(got) != 2 || got[0] != here.IP() {
			t.Errorf("got %v, want only %s", got, here.IP())
		}
	})
	t.Run("quota", func(t *testing.T) {
		shop.create(t, wallApp(t, "/shop/large", `"mem": 1000`, there))
		eventually(t, 30*time.Second, "it waits", func() error {
			out, _ := shop.dcos(t, "why", "/shop/large")
			return matchesAll(out, "role shop", "limit")
		})
	})
}

func TestTeamIsMadeUsedAndRemovedAsTheManualSays(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	book := readRunbook(t, "teams.md#teams")
	do := func(as *cluster, patterns ...string) {
		t.Helper()
		_, env := as.commandLine(t)
		if err := matchesAll(book.shell(t, book.dir(t), append(env, "DCOS_URL="+apiURL(c.masters[0])), book.take(t, "")), patterns...); err != nil {
			t.Error(err)
		}
	}
	do(c, "Created team shop")
	ann := *c
	api, err := c.on(c.masters[0])
	if err == nil {
		ann.token, err = api.Login(t.Context(), "ann", "a long first password")
	}
	if err != nil {
		t.Fatal(err)
	}
	c.mustDcos(t, "edge", "set", "external", "--nodes", "a1")
	do(&ann, "<h1>Welcome to the shop", "as /shop/redis", "^PONG", "^Members: ann")
	ann.mustDcos(t, "job", "add", c.file(t, `{"id": "shop.nightly", "run": {"cmd": "getent hosts web.shop.dcos", "cpus": 0.1, "mem": 32}}`))
	ann.mustDcos(t, "job", "run", "shop.nightly", "--wait")
	mustContain(t, "the route", ann.mustDcos(t, "run", "--image", "busybox:1", "--", "wget", "-qO-", "--header", "Host: shop.localhost", "http://"+c.agents[0].IP()), "Welcome")
	project := filepath.Join(t.TempDir(), "compose.yaml")
	if err := os.WriteFile(project, []byte("services: {back: {image: 'busybox:1', command: sleep 1000, ports: ['18081:80'], healthcheck: {test: 'true', interval: 1s}}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	ann.mustDcos(t, "apply", project, "--name", "shop")
	ann.mustDcos(t, "diff", project, "--name", "shop")
	before := c.running(t, time.Minute, "/shop/web", 1)[0]
	do(c, "Changed team shop")
	do(c, "dcos team create shop --member ann --grant")
	if _, err := ann.dcos(t, "marathon", "app", "show", "/shop/web"); err == nil {
		t.Error("a member keeps the grants of a removed team")
	}
	c.mustDcos(t, "team", "create", "shop", "--member", "ann")
	mustContain(t, "the quota", ann.mustDcos(t, "team", "list"), "cpus=60,mem=131072")
	if after := ann.running(t, time.Minute, "/shop/web", 1)[0]; after.ID != before.ID {
		t.Errorf("task %s was replaced", before.ID)
	}
}
