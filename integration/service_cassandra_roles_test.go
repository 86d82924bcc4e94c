//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// The superuser of rings with logins. Its password must stay text for a shell, for
// cqlsh and for Java.
const ringAdmin, ringPassword = "admin", `p "a\s's %(ö)s $x`

// ringUsers is how many roles a ring has. With so many, each node holds some.
const ringUsers = 12

// loginOptions returns the options of a small ring that requires logins. Nothing is
// cached, so that each login reads the roles.
func loginOptions(nodes int, store string) string {
	return fmt.Sprintf(`{
	"service": {"repair": "", "username": %q, "password": %q},
	"nodes": {"count": %d, "cpus": 1.5, "mem": 900, "heap": 256, "disk": 1024,
		"java_options": ["-Dcassandra.ring_delay_ms=5000", "-Dcassandra.skip_wait_for_gossip_to_settle=0", "-XX:TieredStopAtLevel=1",
			"-Dcassandra.superuser_setup_delay_ms=0", "-Dcassandra.auth_bcrypt_gensalt_log2_rounds=4"]},
	"cassandra": {"authenticator": "PasswordAuthenticator", "authorizer": "CassandraAuthorizer", "auto_snapshot": false,
		"credentials_validity": "0ms", "roles_validity": "0ms", "permissions_validity": "0ms",
		"write_request_timeout": "20s", "read_request_timeout": "20s", "range_request_timeout": "60s"},
	"backup": {"endpoint": %q, "access_key": "id", "secret_key": "secret"}
}`, ringAdmin, ringPassword, nodes, store)
}

// ringWithLogins installs a version of the package, the newest if it is empty, and sets
// up logins as the manual says. Its table k.rows is on all nodes.
func ringWithLogins(t *testing.T, c *cluster, version string, nodes int, store string) *ring {
	t.Helper()
	c.offer(t, "cassandra:5.0.8")
	r := &ring{service: service{c, "cassandra"}}
	c.mustDcos(t, "package", "install", "cassandra", "--package-version", version, "--yes", "--no-wait", "--options", c.file(t, loginOptions(nodes, store)))
	r.ready(t, 10*time.Minute, nodes)
	r.connect(t, "cassandra", "cassandra")
	r.exec(t, fmt.Sprintf("CREATE ROLE %s WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = $$%s$$", ringAdmin, ringPassword))
	r.exec(t, "ALTER ROLE cassandra WITH PASSWORD = 'changed'")
	r.connect(t, ringAdmin, ringPassword)
	r.exec(t, fmt.Sprintf("CREATE KEYSPACE k WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': %d}", nodes))
	r.exec(t, "CREATE TABLE k.rows (id int PRIMARY KEY, v text)")
	for i := range ringUsers {
		r.exec(t, fmt.Sprintf("CREATE ROLE user%d WITH LOGIN = true AND PASSWORD = 'word%[1]d'", i))
		r.exec(t, fmt.Sprintf("GRANT SELECT ON KEYSPACE k TO user%d", i))
	}
	return r
}

// login opens a session with the nodes that are ready.
func (r *ring) login(t *testing.T, user, password string) (*gocql.Session, error) {
	t.Helper()
	at := r.endpoint(t, "cql")
	conf := gocql.NewCluster(at...)
	conf.Authenticator = gocql.PasswordAuthenticator{Username: user, Password: password}
	conf.Consistency, conf.Timeout, conf.ConnectTimeout = gocql.Quorum, time.Minute, 30*time.Second
	conf.NumConns, conf.DisableInitialHostLookup, conf.ReconnectInterval = 1, true, time.Second
	if r.tls != nil {
		conf.SslOpts = &gocql.SslOptions{Config: r.tls, EnableHostVerification: true}
	}
	return conf.CreateSession()
}

// connect gives the ring a new client. Call it again after a node restarts:
// without the initial lookup gocql makes up the ids of its hosts, and can drop
// them all when it reconnects and learns the real ones.
func (r *ring) connect(t *testing.T, user, password string) {
	t.Helper()
	eventually(t, 2*time.Minute, user+" logs in", func() (err error) {
		r.db, err = r.login(t, user, password)
		return err
	})
	t.Cleanup(r.db.Close)
}

// admitsItsUsers fails the test unless all roles can log in and use their rights, and
// the default password is refused.
func (r *ring) admitsItsUsers(t *testing.T) {
	t.Helper()
	for i := range ringUsers {
		db, err := r.login(t, fmt.Sprint("user", i), fmt.Sprint("word", i))
		if err == nil {
			err = db.Query("SELECT v FROM k.rows WHERE id = 1").Exec()
			db.Close()
		}
		if err != nil {
			t.Errorf("user%d: %v", i, err)
		}
	}
	if db, err := r.login(t, "cassandra", "cassandra"); err == nil {
		db.Close()
		t.Error("the role cassandra has its default password again")
	} else if !strings.Contains(err.Error(), "incorrect") {
		t.Errorf("the default password is refused with %v", err)
	}
}

func (r *ring) nodetool(t *testing.T, node string, args ...string) string {
	t.Helper()
	return r.c.mustDcos(t, append([]string{"task", "exec", "cassandra/" + node, "sh", "/etc/cassandra/tool", "NodeTool"}, args...)...)
}

// racks returns the rack of each node as the ring knows it.
func (r *ring) racks(t *testing.T, pods map[string]client.ServicePod) map[string]string {
	t.Helper()
	out := map[string]string{}
	for line := range strings.Lines(r.nodetool(t, "node-0", "status")) {
		words := strings.Fields(line)
		for name, p := range pods {
			if len(words) > 2 && words[1] == r.host(t, p).IP() {
				out[name] = words[len(words)-1]
			}
		}
	}
	if len(out) != len(pods) {
		t.Fatalf("the ring has %v, want %d nodes", out, len(pods))
	}
	return out
}

// rolesHave fails the test unless the roles have a number of replicas.
func (r *ring) rolesHave(t *testing.T, replicas string) {
	t.Helper()
	var got map[string]string
	err := r.db.Query("SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = 'system_auth'").Scan(&got)
	if err != nil || got["datacenter1"] != replicas {
		t.Errorf("system_auth has the replication %v, want %s replicas: %v", got, replicas, err)
	}
}

// inZones gives the agents zones, in turn, and returns the zone of each.
func (c *cluster) inZones(t *testing.T, zones ...string) map[*hosts.Host]string {
	t.Helper()
	out := map[*hosts.Host]string{}
	for i, h := range c.agents {
		out[h] = zones[i%len(zones)]
		mustRun(t, h, "sh", "-c", "echo 'zone: "+out[h]+"' >>/etc/dcos/config.yaml && systemctl restart dcos")
	}
	eventually(t, setupLimit, "the agents have their zones", func() error {
		nodes, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.List[client.Node], error) {
			return api.Nodes(ctx, client.Query{})
		})
		for _, n := range nodes.Items {
			if want := out[c.nodes[n.ID]]; n.Zone != want {
				return fmt.Errorf("%s is in %q, want %q", n.IP, n.Zone, want)
			}
		}
		return err
	})
	c.mustBeHealthy(t)
	return out
}

// signal sends a signal to the Cassandra process of a node.
func (r *ring) signal(t *testing.T, p client.ServicePod, sig syscall.Signal) {
	t.Helper()
	h := r.host(t, p)
	all, err := h.Processes()
	at := slices.IndexFunc(all, func(p hosts.Process) bool {
		return slices.Contains(p.Args, "org.apache.cassandra.service.CassandraDaemon")
	})
	if err != nil || at < 0 {
		t.Fatalf("%s has no Cassandra process: %v", p.Name, err)
	}
	if err := h.Kill(all[at].PID, sig); err != nil {
		t.Fatal(err)
	}
}

// says waits until the status of a plan has one of the texts.
func (r *ring) says(t *testing.T, plan string, texts ...string) {
	t.Helper()
	eventually(t, 5*time.Minute, fmt.Sprintf("the plan %s says %q", plan, texts), func() error {
		status, err := answer(t.Context(), r.c, func(ctx context.Context, api *client.Client) (string, error) {
			p, err := api.ServicePlan(ctx, r.name, plan)
			return fmt.Sprintf("%+v", p), err
		})
		if err == nil && !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(status, text) }) {
			err = errors.New(status)
		}
		return err
	})
}

// A cluster of the last release has an app with a volume, and a ring in three zones
// whose roles have one replica.
func TestServiceCassandraAndVolumesKeepAllThroughAnUpgrade(t *testing.T) {
	old := binaryOf(t, "level3", releases["level3"])
	built, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	c := newClusterOn(t, 1, 4, func(_ context.Context, h *hosts.Host) error { return h.Copy(old, installer) })
	zones := c.inZones(t, "a", "b", "c")
	c.create(t, keeper("/db", 1, nil))
	first := c.running(t, 2*time.Minute, "/db", 1)[0]
	r := ringWithLogins(t, c, "5.0.8", 3, "")
	const rows = 500
	r.fill(t, rows)
	racks := r.racks(t, r.ready(t, time.Minute, 3))

	c.upgrade(t, c.masters[0], built)
	for _, h := range c.agents {
		replace(t, h, built)
	}
	eventually(t, setupLimit, "the upgrade is finished", func() error {
		_, err := c.dcos(t, "upgrade", "finish")
		return err
	})
	c.mustBeHealthy(t)
	c.mustDcos(t, "package", "update", "cassandra", "--package-version", "5.0.8-1", "--yes", "--no-wait")
	r.says(t, "update", "spread-roles")
	pods := r.ready(t, 10*time.Minute, 3)
	r.connect(t, ringAdmin, ringPassword)
	r.holds(t, rows)
	r.admitsItsUsers(t)
	r.rolesHave(t, "3")
	if now := r.racks(t, pods); !maps.Equal(now, racks) {
		t.Errorf("the racks are %v, were %v", now, racks)
	}
	c.mustDcos(t, "marathon", "app", "restart", "/db")
	next := c.replaced(t, 2*time.Minute, "/db", first)
	eventually(t, time.Minute, "the app's volume has the lines of both tasks", func() error {
		out, err := c.dcos(t, "task", "exec", next.ID, "cat", "data/lines")
		if want := first.ID + "\n" + next.ID + "\n"; err == nil && out != want {
			err = fmt.Errorf("it has %q, want %q", out, want)
		}
		return err
	})

	// The only spare agent is in another zone than this node.
	spare := slices.DeleteFunc(slices.Clone(c.agents), func(h *hosts.Host) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(pods)), func(p client.ServicePod) bool { return r.host(t, p) == h })
	})[0]
	lost := pods["node-1"]
	if racks[lost.Name] == zones[spare] {
		lost = pods["node-2"]
	}
	if err := r.host(t, lost).Crash(); err != nil {
		t.Fatal(err)
	}
	eventually(t, 3*time.Minute, lost.Name+" is lost", func() error {
		now, err := r.pods(t.Context())
		if now[lost.Name].Ready {
			return errors.New("it is ready")
		}
		return err
	})
	for name := range pods { // until then, reads may wait for the dead node
		if name == lost.Name {
			continue
		}
		eventually(t, 3*time.Minute, name+" knows that "+lost.Name+" is down", func() error {
			if status := r.nodetool(t, name, "status"); !strings.Contains(status, "\nDN ") {
				return errors.New(status)
			}
			return nil
		})
	}
	r.admitsItsUsers(t)
	c.mustDcos(t, "service", "pod", "replace", "cassandra", lost.Name)
	r.moved(t, 10*time.Minute, lost)
	if now := r.racks(t, r.ready(t, 2*time.Minute, 3)); !maps.Equal(now, racks) {
		t.Errorf("after a replacement the racks are %v, were %v", now, racks)
	}
	r.connect(t, ringAdmin, ringPassword)
	r.holds(t, rows)
	r.admitsItsUsers(t)
}

func TestServiceCassandraRunsInAnyNumberOfZones(t *testing.T) {
	for _, names := range [][]string{{"a"}, {"a", "Köln"}, {"a", "b", "c"}} {
		t.Run(fmt.Sprint(len(names)), func(t *testing.T) {
			c := newCluster(t, 1, 3)
			zones := c.inZones(t, names...)
			r := ringWithLogins(t, c, "", 3, "")
			pods := r.ready(t, time.Minute, 3)
			for name, rack := range r.racks(t, pods) {
				if want := zones[r.host(t, pods[name])]; rack != want {
					t.Errorf("%s is in the rack %q, want %q", name, rack, want)
				}
			}
			r.fill(t, 100)
			r.holds(t, 100)
			r.rolesHave(t, "3")
			r.admitsItsUsers(t)
		})
	}
}

// untouched fails the test if a node runs in another task than before.
func (r *ring) untouched(t *testing.T, before ...client.ServicePod) {
	t.Helper()
	now, err := r.pods(t.Context())
	for _, p := range before {
		if q := now[p.Name]; err != nil || !q.Ready || q.Tasks[0].ID != p.Tasks[0].ID {
			t.Fatalf("%s was stopped: %s, %v", p.Name, q.Message, err)
		}
	}
}

func TestServiceCassandraStopsOnlyNodesThatTheRingCanSpare(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.inZones(t, "a", "b")
	r := ringWithLogins(t, c, "", 3, "")
	r.fill(t, 100)
	pods := r.ready(t, time.Minute, 3)

	// The plan starts before gossip has noticed that the node hangs.
	refusal := "the ring cannot spare a node: " + r.host(t, pods["node-2"]).IP()
	r.signal(t, pods["node-2"], syscall.SIGSTOP)
	c.mustDcos(t, "service", "plan", "start", "cassandra", "restart")
	r.says(t, "restart", refusal, "node-2 is down") // on a slow machine, its own check fails first
	c.mustDcos(t, "service", "plan", "stop", "cassandra", "restart")
	r.signal(t, pods["node-2"], syscall.SIGCONT)
	r.untouched(t, pods["node-0"], pods["node-1"])
	pods = r.ready(t, 10*time.Minute, 3)

	// This node answers clients, but for the ring it is down.
	r.nodetool(t, "node-2", "disablegossip")
	eventually(t, 3*time.Minute, "node-0 has noticed it", func() error {
		if status := r.nodetool(t, "node-0", "status"); !strings.Contains(status, "\nDN ") {
			return errors.New(status)
		}
		return nil
	})
	c.mustDcos(t, "service", "plan", "start", "cassandra", "restart")
	r.says(t, "restart", refusal+" is down")
	c.mustDcos(t, "service", "plan", "stop", "cassandra", "restart")
	r.untouched(t, pods["node-0"], pods["node-1"], pods["node-2"])

	r.signal(t, pods["node-2"], syscall.SIGSTOP)
	eventually(t, 10*time.Minute, "the node that hangs is started again", func() error {
		now, err := r.pods(t.Context())
		if p := now["node-2"]; err != nil || !p.Ready || p.Tasks[0].ID == pods["node-2"].Tasks[0].ID {
			return fmt.Errorf("%s, %w", p.Message, err)
		}
		return nil
	})
	r.untouched(t, pods["node-0"], pods["node-1"])

	r.update(t, `{"nodes": {"count": 2}}`)
	r.says(t, "update", "too few nodes would be left for the replicas of k")
	r.connect(t, ringAdmin, ringPassword)
	r.rolesHave(t, "3")
	r.exec(t, "ALTER KEYSPACE k WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 2}")
	r.ready(t, 10*time.Minute, 2)
	r.connect(t, ringAdmin, ringPassword)
	r.rolesHave(t, "2")
	r.holds(t, 100)
	r.admitsItsUsers(t)
}
