//go:build proof

package integration

import (
	"crypto/tls"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

const lockedRing = `{
	"service": {"repair": ""}, "security": {"enabled": true, "certificate_lifetime": "6m"},
	"nodes": {"count": 2, "cpus": 0.8, "mem": 900, "heap": 256, "disk": 1024,
		"java_options": ["-Dcassandra.ring_delay_ms=5000", "-Dcassandra.skip_wait_for_gossip_to_settle=0", "-XX:TieredStopAtLevel=1"]},
	"cassandra": {"write_request_timeout": "20s", "read_request_timeout": "20s", "range_request_timeout": "60s"}
}`

// unlock connects with nothing but what `dcos service endpoints` gives, and returns the password.
func (r *ring) unlock(t *testing.T) string {
	t.Helper()
	file := r.filledFile(t, "cqlsh.ini", "/"+r.name+".admin")
	login := regexp.MustCompile(`username = (\w+)\npassword = (\w+)`).FindStringSubmatch(file)
	if login == nil {
		t.Fatalf("cqlsh.ini has no login:\n%s", file)
	}
	r.tls = r.trusting(t)
	r.connect(t, login[1], login[2])
	return login[2]
}

func (r *ring) refuses(t *testing.T, user, password string) {
	t.Helper()
	if _, err := r.login(t, user, password); err == nil || !strings.Contains(err.Error(), "incorrect") {
		t.Errorf("%s logs in to %s with a wrong password: %v", user, r.name, err)
	}
}

func TestDataCassandraIsLockedMeasuredAndRestoredBesideItself(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.offer(t, "cassandra:5.0.8")
	store := c.objectStore(t)
	r := &ring{service: service{c, "cassandra"}}
	pods := r.install(t, lockedRing, 15*time.Minute, 2)
	password := r.unlock(t)
	r.exec(t, "CREATE KEYSPACE k WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}")
	r.exec(t, "CREATE TABLE k.rows (id int PRIMARY KEY, v text)")
	r.exec(t, "CREATE ROLE app WITH LOGIN = true AND PASSWORD = 'word'")
	r.exec(t, "GRANT SELECT ON KEYSPACE k TO app")
	const rows = 500
	r.fill(t, rows)

	r.refuses(t, "cassandra", "cassandra")
	if _, err := (&ring{service: r.service}).login(t, "admin", password); err == nil {
		t.Error("a client without TLS logs in")
	}
	stranger := r.tls.Clone()
	stranger.MaxVersion = tls.VersionTLS12 // in which the handshake itself fails
	if _, _, err := dialLocked(t.Context(), r.host(t, pods["node-0"]).IP()+":7000", stranger); err == nil || !strings.Contains(err.Error(), "remote error") {
		t.Errorf("the port between nodes answers a client without a certificate with %v", err)
	}

	expires := func(address string) time.Time {
		conn, at, err := dialLocked(t.Context(), address, r.tls)
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		return at
	}
	at, written := r.endpoint(t, "cql"), rows
	first := []time.Time{expires(at[0]), expires(at[1])}
	c.mustDcos(t, "secret", "set", "/key", "--file", c.file(t, "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret"))
	c.mustDcos(t, "backup", "set", "cassandra", "--to", "s3://backups", "--endpoint", store, "--secret", "/key", "--schedule", "never", "--no-wait")
	eventually(t, 6*time.Minute, "both nodes have new certificates", func() error {
		written++
		if err := r.put(t.Context(), written); err != nil {
			t.Fatal(err)
		}
		if written%20 != 0 || !expires(at[0]).After(first[0]) || !expires(at[1]).After(first[1]) {
			return errors.New("one has its old certificate")
		}
		return nil
	})
	t.Logf("%d rows were written during the renewal", written-rows)
	r.holds(t, written)
	r.untouched(t, pods["node-0"], pods["node-1"])

	prints := func(command string, patterns ...string) {
		t.Helper()
		eventually(t, 5*time.Minute, command, func() error {
			out, err := c.dcos(t, strings.Fields(command)...)
			return errors.Join(err, matchesAll(out, patterns...))
		})
	}
	prints("backup list cassandra", `^/cassandra +\d{8}T`)
	c.mustDcos(t, "backup", "set", "cassandra", "--schedule", "* * * * *", "--no-wait")
	prints("backup list cassandra", `^/cassandra +\d{8}T.*\n/cassandra +\d{8}T`)
	c.mustDcos(t, "backup", "set", "cassandra", "--schedule", "never", "--no-wait")
	options := c.file(t, `{"nodes": {"count": 1}, "security": {"certificate_lifetime": "2160h"}}`)
	if _, err := c.dcosWithin(t, 15*time.Minute, "backup", "restore", "cassandra", "--as", "copy", "--options", options); err != nil {
		t.Fatal(err)
	}
	restored := &ring{service: service{c, "copy"}}
	restored.unlock(t)
	restored.holds(t, written)
	restored.refuses(t, "admin", password)
	restored.refuses(t, "cassandra", "cassandra")
	restored.connect(t, "app", "word")
	restored.holds(t, rows)
	if err := restored.put(t.Context(), 1); !strings.Contains(fmt.Sprint(err), "no MODIFY permission") {
		t.Errorf("a role that may only read writes: %v", err)
	}
	prints("service figures cassandra", `Pending compactions +\d`, `Nodes seen as down +0`, `Write timeouts.* 0`, `Data on disk +[1-9]`)
}
