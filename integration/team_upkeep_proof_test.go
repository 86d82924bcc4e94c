//go:build proof

package integration

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// floatingShop returns three masters and three agents, of which two are edges with a floating address.
func floatingShop(t *testing.T) (s *storefront, addr string) {
	t.Helper()
	s = newStorefront(t, 3)
	free := netip.MustParseAddr(s.net.OutsideIP()).As4()
	free[3] = 240
	addr = netip.AddrFrom4(free).String()
	s.web = &http.Client{Timeout: patient(time.Minute), Transport: &http.Transport{
		MaxIdleConnsPerHost: posters,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{Timeout: patient(20 * time.Second)}).DialContext(ctx, network, addr+":80")
		},
	}}
	t.Cleanup(s.web.CloseIdleConnections)
	s.mustDcos(t, "edge", "set", "external", "--nodes", "a1,a2", "--floating", addr)
	s.deploy(t, "shop", 2, 0, s.agents...)
	return s, addr
}

// brokers installs a service of two Redis servers.
func brokers(t *testing.T, c *cluster) *service {
	t.Helper()
	c.mustDcos(t, "package", "install", "--yes", putPackage(t, t.TempDir(), "queue", map[string]string{"service.yaml": `
level: 4
replace-after: 1m
pods:
  broker:
    count: 2
    image: redis:7.2
    cpus: 0.5
    mem: 64
    ports: {client: 6379}
    volumes: {data: {path: /data, size: 32}}
    command: [redis-server, --port, "{{ .port.client }}", --dir, /data, --appendonly, "yes", --protected-mode, "no"]
    ready: {tcp: client, interval: 1s}
    live: {command: [redis-cli, -p, "{{ .port.client }}", ping], interval: 3s, timeout: 5s, failures: 2}`}))
	return &service{c, "queue"}
}

func TestTeamRebootFailsNoRequestAndStopsAtADeadMachine(t *testing.T) {
	parallel(t)
	s, _ := floatingShop(t)
	queue := brokers(t, s.cluster)
	pods, load, last := queue.ready(t, time.Minute, 2), s.load(t), s.agents[2]

	s.refuses(t, "node reboot a3 m1 --timeout 40s", "the reboot is stopped", "it has not come back")
	s.says(t, "status", "The reboot has stopped at a3")
	s.mustDcos(t, "node", "reboot", "--cancel")
	if !last.ShutDown() || s.masters[0].ShutDown() {
		t.Fatal("another machine than a3 has shut down")
	}
	for _, h := range s.all() {
		h.FollowReboots(t)
	}
	s.mustBeHealthy(t)
	queue.ready(t, time.Minute, 2)

	s.mustDcos(t, "node", "reboot", "--all", "--yes", "--no-wait", "--parallel", "6")
	s.killUnit(t, s.mustLeader(t))
	eventually(t, 10*time.Minute, "all have rebooted", func() error {
		if now, err := queue.pods(t.Context()); err == nil && !now["broker-0"].Ready && !now["broker-1"].Ready {
			t.Errorf("no broker is ready: %+v", now)
		}
		out, err := s.dcos(t, "node", "reboot", "--status")
		if strings.Contains(out, "skipped") {
			t.Fatal(out)
		}
		return errors.Join(err, matchesAll(out, "is done: 6 of 6"), pause(t.Context(), 2*time.Second))
	})
	if failures := load.goesOn(t, 100); len(failures) > 0 {
		t.Errorf("requests failed:\n%s", strings.Join(failures, "\n"))
	}
	for name, p := range queue.ready(t, time.Minute, 2) {
		if p.Node != pods[name].Node {
			t.Errorf("%s has left its volume", name)
		}
	}
}

func TestTeamSnapshotsGoToS3OnTime(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	store := c.objectStore(t)
	fetches(t, c.masters[0], store)
	c.mustDcos(t, "secret", "set", "/key", "--file", c.file(t, "AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\n"))
	first := c.mustDcos(t, "master", "snapshot", "schedule", "--to", "s3://backups/dcos", "--endpoint", store, "--secret", "/key", "--schedule", "* * * * *", "--keep", "1")
	var second string
	eventually(t, 2*time.Minute, "the schedule makes the next one", func() error {
		if second = c.mustDcos(t, "master", "snapshot", "list"); second == first {
			return errors.Join(errors.New(first), pause(t.Context(), 3*time.Second))
		}
		return nil
	})
	at := strings.NewReplacer("s3:/", store, "\n", "").Replace
	mustRun(t, c.masters[0], "sh", "-c", "! curl -fs $0 && curl -fs -o /root/s $1 && dcos master snapshot inspect /root/s", at(first), at(second))
}

func TestTeamUpkeepPage(t *testing.T) {
	c := newCluster(t, 1, 1)
	mustInstall(t, c.masters[0], installer, "--set", "snapshot_paths=[/mnt]", "--set", "host_paths=[/mnt]")
	c.mustBeHealthy(t)
	c.agents[0].FollowReboots(t)
	c.browse(t, "upkeep", nil)
}
