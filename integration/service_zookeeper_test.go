package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
)

// dialZooKeeper returns a client of some nodes.
func dialZooKeeper(t *testing.T, addresses ...string) *zk.Conn {
	t.Helper()
	conn, _, err := zk.Connect(addresses, 20*time.Second, zk.WithLogInfo(false), zk.WithLogger(silent{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

type silent struct{}

func (silent) Printf(string, ...any) {}

func TestServiceZooKeeperKeepsEverythingWhenAHostDies(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 4)
	c.offer(t, "zookeeper:3.9")
	z := &service{c, "zookeeper"}
	pods := z.install(t, `{"service": {"replace_after": "10s"}, "nodes": {"cpus": 1, "mem": 256, "disk": 512}}`, 3*time.Minute, 3)
	conn := dialZooKeeper(t, z.endpoint(t, "client")...)
	const entries = 100
	for i := range entries {
		if _, err := conn.Create(fmt.Sprintf("/entry-%d", i), []byte(fmt.Sprint("value ", i)), 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
	}

	before := pods["node-0"] // the one that created the ensemble
	if err := z.host(t, before).Crash(); err != nil {
		t.Fatal(err)
	}
	z.moved(t, 3*time.Minute, before)
	after := z.ready(t, time.Minute, 3)["node-0"]
	other := dialZooKeeper(t, z.host(t, after).IP()+":2181")
	eventually(t, 30*time.Second, "the new node has everything", func() error {
		for i := range entries {
			v, _, err := other.Get(fmt.Sprintf("/entry-%d", i))
			if want := fmt.Sprint("value ", i); err != nil || string(v) != want {
				return fmt.Errorf("entry %d is %q, want %q: %w", i, v, want, err)
			}
		}
		return nil
	})
	if members := c.mustDcos(t, "task", "exec", "zookeeper/node-1", "sh", "/etc/zookeeper/client", "get", "/zookeeper/config"); strings.Count(members, "server.") != 3 {
		t.Errorf("the ensemble has other members than three:\n%s", members)
	}

	// One host is still dead.
	c.mustDcos(t, "package", "uninstall", "zookeeper", "--yes")
	z.gone(t, 2*time.Minute)
}
