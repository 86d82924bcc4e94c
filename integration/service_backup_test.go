//go:build proof

package integration

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// objectStore starts an S3 server with the bucket "backups" and returns its URL.
func (c *cluster) objectStore(t *testing.T) string {
	t.Helper()
	c.offer(t, "rclone/rclone:1.75.2")
	store := imageApp("/store", "rclone/rclone:1.75.2")
	store["cmd"] = "mkdir -p objects/backups && exec rclone serve s3 --addr :$PORT0 objects"
	store["mem"] = 256
	delete(store, "portDefinitions")
	c.create(t, store)
	k := c.running(t, 2*time.Minute, "/store", 1)[0]
	return fmt.Sprintf("http://%s:%d", c.nodes[k.Node].IP(), k.Ports[0])
}

func TestServiceCassandraIsRestoredFromItsBackup(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 4)
	store := c.objectStore(t)
	r := installRing(t, c)
	const rows = 2000
	r.fill(t, rows)
	r.update(t, fmt.Sprintf(`{"backup": {"endpoint": %q, "access_key": "id", "secret_key": "secret"}}`, store))
	r.ready(t, 10*time.Minute, 3)

	r.plan(t, 10*time.Minute, "backup", "-p", "bucket=backups", "-p", "name=one")
	r.exec(t, "TRUNCATE k.rows")
	if err := r.put(t.Context(), rows+1); err != nil { // must not be there after the restore
		t.Fatal(err)
	}
	r.plan(t, 10*time.Minute, "restore", "-p", "bucket=backups", "-p", "name=one")
	r.holds(t, rows)
	var n int
	if err := r.db.Query("SELECT count(*) FROM k.rows").Scan(&n); err != nil || n != rows {
		t.Errorf("%d rows after the restore, want %d: %v", n, rows, err)
	}
}

// strictStore is an object store whose key may not create buckets.
type strictStore struct {
	url  string
	full atomic.Bool // refuses the files of tables
}

func (c *cluster) strictStore(t *testing.T) *strictStore {
	t.Helper()
	to, err := url.Parse(c.objectStore(t))
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", c.net.OutsideIP()+":0")
	if err != nil {
		t.Fatal(err)
	}
	s := &strictStore{url: "http://" + listener.Addr().String()}
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to) }, Transport: &http.Transport{}}
	server := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		bucket := !strings.Contains(strings.Trim(r.URL.Path, "/"), "/")
		if r.Method == http.MethodPut && (bucket || s.full.Load() && strings.HasSuffix(r.URL.Path, "-Data.db")) {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	})}}
	server.Start()
	t.Cleanup(server.Close)
	return s
}

// has fails the test unless a table has exactly the rows with these ids.
func (r *ring) has(t *testing.T, table string, want ...int) {
	t.Helper()
	var got []int
	rows, id := r.db.Query("SELECT id FROM "+table).Iter(), 0
	for rows.Scan(&id) {
		got = append(got, id)
	}
	slices.Sort(got)
	if err := rows.Close(); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s has the rows %v, want %v: %v", table, got, want, err)
	}
}

// only leaves one row in k.rows and systems.rows.
func (r *ring) only(t *testing.T, id int) {
	t.Helper()
	for _, table := range []string{"k.rows", "systems.rows"} {
		r.exec(t, "TRUNCATE "+table)
		r.exec(t, fmt.Sprintf("INSERT INTO %s (id) VALUES (%d)", table, id))
	}
}

// withDroppedColumn returns a ring of one node. The files of its table k.old have a
// column that was dropped, and an index. The name of a keyspace begins like Cassandra's own.
func withDroppedColumn(t *testing.T, c *cluster, version, store string) *ring {
	t.Helper()
	r := ringWithLogins(t, c, version, 1, store)
	r.exec(t, "CREATE KEYSPACE systems WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}")
	r.exec(t, "CREATE TABLE systems.rows (id int PRIMARY KEY)")
	r.exec(t, "CREATE TABLE k.old (id int PRIMARY KEY, v int, gone text)")
	r.exec(t, "CREATE INDEX ON k.old (v) USING 'sai'")
	r.exec(t, "INSERT INTO k.old (id, v, gone) VALUES (7, 1, 'x')")
	r.nodetool(t, "node-0", "flush", "k")
	r.exec(t, "ALTER TABLE k.old DROP gone")
	return r
}

var monday = []string{"-p", "bucket=backups", "-p", "name=it's monday"}

func TestServiceCassandraRestoresBackupsOfItsFirstPackage(t *testing.T) {
	c := newCluster(t, 1, 1)
	r := withDroppedColumn(t, c, "5.0.8", c.objectStore(t))
	for id := range 2 { // the store then has the files of both
		r.only(t, id)
		r.plan(t, 5*time.Minute, "backup", monday...)
	}
	c.mustDcos(t, "package", "update", "cassandra", "--package-version", "5.0.8-1", "--yes", "--no-wait")
	r.says(t, "update", "spread-roles")
	r.ready(t, 10*time.Minute, 1)
	r.connect(t, ringAdmin, ringPassword)
	r.only(t, 2)
	r.exec(t, "DROP TABLE k.old")
	r.plan(t, 10*time.Minute, "restore", monday...)
	r.has(t, "k.rows", 1)
	r.has(t, "k.old", 7)
	r.has(t, "systems.rows", 2) // it is not in the backup

	_, err := c.dcos(t, "task", "exec", "cassandra/node-0", "java", "@/etc/cassandra/java.options", "org.apache.cassandra.tools.NodeTool", "status")
	if err == nil || !strings.Contains(err.Error(), "Credentials required") {
		t.Errorf("JMX without a password: %v", err)
	}
}

func TestServiceCassandraRestoresExactlyTheLastCompleteBackup(t *testing.T) {
	c := newCluster(t, 1, 1)
	store := c.strictStore(t)
	r := withDroppedColumn(t, c, "", store.url)
	for id := range 2 {
		r.only(t, id)
		r.plan(t, 5*time.Minute, "backup", monday...)
	}
	r.only(t, 2)
	store.full.Store(true)
	c.mustDcos(t, append([]string{"service", "plan", "start", "cassandra", "backup"}, monday...)...)
	r.says(t, "backup", "upload failed")
	c.mustDcos(t, "service", "plan", "stop", "cassandra", "backup")

	r.exec(t, "ALTER TABLE k.rows DROP v")
	r.exec(t, "DROP TABLE k.old")
	r.exec(t, "DROP ROLE user3")
	c.mustDcos(t, append([]string{"service", "plan", "start", "cassandra", "restore"}, monday...)...)
	r.says(t, "restore", "nothing was changed; the table k.rows has lost the column v")
	c.mustDcos(t, "service", "plan", "stop", "cassandra", "restore")
	r.has(t, "k.rows", 2)
	r.has(t, "systems.rows", 2)

	r.exec(t, "DROP TABLE k.rows")
	r.plan(t, 10*time.Minute, "restore", monday...)
	r.has(t, "k.rows", 1)
	r.has(t, "k.old", 7)
	r.has(t, "systems.rows", 1)
	eventually(t, 2*time.Minute, "the index answers", func() error { return r.db.Query("SELECT id FROM k.old WHERE v = 1").Scan(new(int)) })
	r.admitsItsUsers(t)

	kept := regexp.MustCompile(`before-restore-\w+`).FindString(r.nodetool(t, "node-0", "listsnapshots"))
	r.plan(t, 10*time.Minute, "undo-restore", "-p", "snapshot="+kept)
	r.has(t, "k.rows")
	r.has(t, "systems.rows", 2)
}

// plan starts a plan and waits until it is complete.
func (s *service) plan(t *testing.T, limit time.Duration, name string, params ...string) {
	t.Helper()
	s.c.mustDcos(t, append([]string{"service", "plan", "start", s.name, name}, params...)...)
	eventually(t, limit, "plan "+name+" is complete", func() error {
		return s.c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
			p, err := api.ServicePlan(ctx, s.name, name)
			if err == nil && p.Status != "COMPLETE" {
				err = fmt.Errorf("it is %s: %s, %+v", p.Status, p.Message, p.Phases)
			}
			return err
		})
	})
}
