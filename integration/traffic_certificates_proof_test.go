//go:build proof

package integration

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestTrafficPebbleIssuesForTwoEdgesAndRenewsAcrossAChangeOfLeader(t *testing.T) {
	parallel(t)
	s := newStorefront(t, 3)
	edges, visitor := s.agents[:2], s.agents[2]
	s.mustDcos(t, "edge", "set", "external", "--nodes", edges[0].Name()+","+edges[1].Name())
	for _, m := range s.masters {
		certPoint(t, m, certHost, edges...)
	}
	certPoint(t, visitor, certHost, edges[1])
	s.create(t, map[string]any{"id": "/shop", "cmd": "exec /usr/local/bin/webapp", "cpus": 0.1, "mem": 32, "routes": []map[string]any{{"host": certHost}}})
	s.settled(t, "/shop", 1)
	s.certPebble(t, visitor, patient(45*time.Second))
	for _, edge := range edges {
		certVerified(t, visitor, edge, certHost, "/root/pebble.pem", "")
	}
	mustContain(t, "why", s.certWhy(t, visitor, certHost), "nothing is in the way", "certificate  ok    acme:"+certHost+" is valid until")
	routes := s.mustDcos(t, "route", "list")
	t.Log(routes, s.mustDcos(t, "certificate", "list"))
	mustContain(t, "the routes", routes, "https://"+certHost, "1/1", "acme, until ")

	old := s.mustLeader(t)
	s.holdDown(t, old)
	// Whatever the old leader obtained is on the edges by the time that there is a new one.
	s.otherLeader(t, old)
	mustRun(t, visitor, "sh", "-c", `echo "$0 $1" > /etc/hosts`, edges[0].IP(), certHost) // the CA asks the other edge now
	last := certVerified(t, visitor, edges[0], certHost, "/root/pebble.pem", "")
	certVerified(t, visitor, edges[0], certHost, "/root/pebble.pem", last)
	for _, edge := range edges {
		certVerified(t, visitor, edge, certHost, "/root/pebble.pem", last)
		if status, _, err := certCurl(t, visitor, edge, certHost, "/root/pebble.pem"); err != nil || status != "200" {
			t.Errorf("%s: status %s, %v", edge.Name(), status, err)
		}
	}
}

func TestTrafficCertificatesComeBackFromABackup(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	old, edge := c.masters[0], c.agents[0]
	c.certRoutes(t, edge, certHost, "shop.internal")
	own := certVerified(t, edge, edge, "shop.internal", "/root/own.pem", "")
	cert, key := certSelfSigned(t, certHost)
	certCopy(t, edge, cert, "/root/uploaded.pem")
	c.mustDcos(t, "certificate", "add", "--cert", cert, "--key", key)

	page := readRunbook(t, "ops/restore.md")
	_, dir := page.anywhere(t, c)
	backup, err := os.ReadFile(filepath.Join(dir, "backup.snap"))
	if err != nil {
		t.Fatal(err)
	}
	c.mustDcos(t, "certificate", "remove", "uploaded:"+certHost, "--yes")
	certVerified(t, edge, edge, certHost, "/root/own.pem", "")
	page.on(t, old, "on a master")
	secrets, err := old.ReadFile("/root/secrets.pem")
	if err != nil {
		t.Fatal(err)
	}
	if err := old.PowerOff(); err != nil {
		t.Fatal(err)
	}
	fresh := c.more(t, "m2")[0]
	certWrite(t, fresh, "/root/backup.snap", backup)
	certWrite(t, fresh, "/root/secrets.pem", secrets)
	page.on(t, fresh, "on the new master, with backup.snap and secrets.pem in /root")
	page.using(t, "10.0.0.9", fresh.IP()).on(t, edge, "on each agent")
	c.masters[0] = fresh
	c.mustBeHealthy(t)

	certVerified(t, edge, edge, certHost, "/root/uploaded.pem", "")
	c.mustDcos(t, "certificate", "renew", "shop.internal")
	certVerified(t, edge, edge, "shop.internal", "/root/own.pem", own)
}
