//go:build proof

package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
)

func TestServiceZooKeeperGrowsAndShrinksWithAllItHas(t *testing.T) {
	c := newCluster(t, 1, 5)
	c.offer(t, "zookeeper:3.9")
	z := &service{c, "zookeeper"}
	z.install(t, `{"nodes": {"count": 1, "cpus": 1, "mem": 256, "disk": 512}}`, 3*time.Minute, 1)
	conn := dialZooKeeper(t, z.endpoint(t, "client")...)
	if _, err := conn.Create("/kept", []byte("value"), 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	first := z.ready(t, time.Minute, 1)["node-0"].Tasks[0].ID
	for _, count := range []int{3, 5, 3, 1} {
		z.update(t, fmt.Sprintf(`{"nodes": {"count": %d}}`, count))
		pods := z.ready(t, 5*time.Minute, count)
		if pods["node-0"].Tasks[0].ID != first {
			t.Errorf("node-0 was restarted for %d nodes", count)
		}
		last := z.host(t, pods[fmt.Sprintf("node-%d", count-1)])
		if v, _, err := dialZooKeeper(t, last.IP()+":2181").Get("/kept"); err != nil || string(v) != "value" {
			t.Errorf("the last of %d nodes has %q, %v", count, v, err)
		}
		if members := c.mustDcos(t, "task", "exec", "zookeeper/node-0", "sh", "/etc/zookeeper/client", "get", "/zookeeper/config"); strings.Count(members, "server.") != count {
			t.Errorf("want %d members:\n%s", count, members)
		}
	}
}

func TestServiceZooKeeperUpdatesFromItsFirstReleaseAndWaitsForAHungNode(t *testing.T) {
	for _, zones := range []string{"a a a", "a b a", "a b c"} {
		t.Run(zones, func(t *testing.T) {
			c := clusterAcross(t, strings.Fields(zones)...)
			c.offer(t, "zookeeper:3.9.5", "zookeeper:3.9")
			z := &service{c, "zookeeper"}
			options := c.file(t, `{"nodes": {"cpus": 1, "mem": 256, "disk": 512}}`)
			c.mustDcos(t, "package", "install", "zookeeper", "--package-version", "3.9.5", "--yes", "--no-wait", "--options", options)
			z.ready(t, 6*time.Minute, 3)
			if _, err := dialZooKeeper(t, z.endpoint(t, "client")...).Create("/kept", []byte("value"), 0, zk.WorldACL(zk.PermAll)); err != nil {
				t.Fatal(err)
			}
			c.mustDcos(t, "package", "update", "zookeeper", "--package-version", "3.9", "--yes", "--no-wait")
			before := z.ready(t, 6*time.Minute, 3)

			z.hangJava(t, before["node-1"], "QuorumPeerMain")
			c.mustDcos(t, "service", "pod", "restart", "zookeeper", "node-0")
			z.waitsFor(t, 5*time.Minute, before, "node-1")
			if after := z.ready(t, 6*time.Minute, 3); after["node-0"].Tasks[0].ID == before["node-0"].Tasks[0].ID {
				t.Error("node-0 was not restarted in the end")
			}
			for _, address := range z.endpoint(t, "client") {
				if v, _, err := dialZooKeeper(t, address).Get("/kept"); err != nil || string(v) != "value" {
					t.Errorf("%s has %q, %v", address, v, err)
				}
			}
		})
	}
}
