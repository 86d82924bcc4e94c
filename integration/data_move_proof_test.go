//go:build proof

package integration

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestPowerCutDelaysAMoveThatCanBeCancelled(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 1, 2, forgetful)
	c.create(t, scribe("/db", 64, map[string]any{"size": 128}))
	task := c.running(t, time.Minute, "/db", 1)[0]
	c.scribeSum(t, task, "found")
	from, to := c.agents[0], c.agents[1]
	if c.nodes[task.Node] == to {
		from, to = to, from
	}
	const volumes = "/var/lib/dcos/agent/volumes"
	sumOfBig := func(h *hosts.Host) string { return mustRun(t, h, "sh", "-c", "cat "+volumes+"/*/data/big | sha256sum") }
	id, want := c.soleVolume(t).ID, sumOfBig(from)
	mustRun(t, from, "tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "2mbit", "burst", "64k", "latency", "50ms")
	cutPower := func(h *hosts.Host) {
		t.Helper()
		c.says(t, "volume moves", `copying +[1-9]`)
		if sumOfBig(to) == want {
			t.Fatal("the copy is complete already")
		}
		if err := errors.Join(h.PowerOff(), h.Boot(t.Context()), c.waitHealthy(t.Context())); err != nil {
			t.Fatal(err)
		}
	}

	c.mustDcos(t, "volume", "move", id)
	c.says(t, "volume moves", `copying +[1-9]`)
	c.mustDcos(t, "volume", "move", id, "--cancel")
	if v, left := c.soleVolume(t), mustRun(t, to, "ls", "-A", volumes); v.ID != id || left != "" {
		t.Fatalf("after cancelling, the volume is %+v, and the target has %q", v, left)
	}

	c.mustDcos(t, "volume", "move", id)
	c.says(t, "volume moves", `copying +[1-9]`)
	dir := strings.TrimSpace(mustRun(t, from, "sh", "-c", "echo "+volumes+"/*"))
	mustRun(t, from, "mv", dir, volumes+".away")
	c.says(t, "volume move --cancel --force --dry-run "+id, "only or newest data")
	c.refuses(t, "volume move --cancel "+id, "only or newest data", "--force")
	c.mustDcos(t, "volume", "move", id, "--cancel", "--force")
	mustRun(t, from, "mv", volumes+".away", dir)
	c.soleVolume(t)

	c.mustDcos(t, "volume", "move", id, "--to", to.Name())
	cutPower(c.masters[0])
	// A real disk may also tear a write.
	mustRun(t, to, "sh", "-c", "echo lost | dd conv=notrunc,fsync of=$(echo "+volumes+"/*/data/big)")
	cutPower(to)
	if now := c.running(t, time.Minute, "/db", 1)[0]; now.ID != task.ID {
		t.Errorf("%s was stopped before the copy was complete", task.ID)
	}
	cutPower(from) // which also ends the limit on its rate
	c.mustDcos(t, "volume", "move", id, "--wait")
	if v := c.soleVolume(t); v.Hostname != to.Name() || sumOfBig(to) != want {
		t.Fatalf("the volume is %+v with %s, want %s", v, sumOfBig(to), want)
	}

	// The way back, off a machine that is retired.
	task = c.running(t, time.Minute, "/db", 1)[0]
	c.scribeSum(t, task, "found")
	c.mustDcos(t, "node", "decommission", task.Node)
	c.says(t, "why /db", "dcos volume move")
	c.says(t, "node list", "dcos volume move")
	left := c.scribeSum(t, task, "left")
	c.mustDcos(t, "volume", "move", c.soleVolume(t).ID, "--wait")
	if found := c.scribeSum(t, c.replaced(t, time.Minute, "/db", task), "found"); found != left {
		t.Errorf("found %s, want %s", found, left)
	}
	eventually(t, time.Minute, "the node is removed", func() error {
		if out := c.mustDcos(t, "node", "list"); strings.Contains(out, task.Node) {
			return fmt.Errorf("the nodes are\n%s", out)
		}
		return nil
	})
	c.clear(t)
}

// TestDataMoveStopsItsAppBriefly logs how long the moves of a large volume take, and the gap that
// each leaves in what the app writes.
func TestDataMoveStopsItsAppBriefly(t *testing.T) {
	c := newCluster(t, 1, 2)
	app := scribe("/db", 0, map[string]any{"size": 3072})
	app["cmd"] = `cd data; [ -e big ] || head -c 2G /dev/urandom >big; trap exit TERM
		echo "stopped for $(($(date +%s%3N) - $(tail -n 1 rows || echo 0))) ms"; while :; do date +%s%3N >>rows; sleep 0.05; done`
	c.create(t, app)
	task := c.running(t, time.Minute, "/db", 1)[0]
	c.awaitOutput(t, "stopped for", "task", "log", task.ID)
	for range 3 {
		id, began := c.soleVolume(t).ID, time.Now()
		slowly(t, c, "volume", "move", id, "--wait")
		t.Log("the move took", time.Since(began).Round(100*time.Millisecond))
		task = c.replaced(t, time.Minute, "/db", task)
		c.says(t, "task log "+task.ID, `stopped for \d{1,9} ms`) // without the old rows, it counts from 1970
	}
	c.clear(t)
}

func TestDataVolumeOfAReleaseMovesToANewDisk(t *testing.T) {
	dir, disk := t.TempDir(), t.TempDir()
	if err := syscall.Mount("disk", disk, "tmpfs", 0, "size=64m"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH); noGroups(t, dir) })
	d := devOf(t, binaryOf(t, "level3", releases["level3"]), dir)
	d.define(t, keeper("/db", 1, nil))
	first := d.runningTasks(t, "/db", 1)[0]
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	d = startDev(t, "--data-dir", dir, "--disks", "path:"+disk)
	prints := func(want string, args ...string) {
		t.Helper()
		eventually(t, time.Minute, "dcos prints "+want, func() error {
			if out, stderr, _ := d.run(t, "", args...); !strings.Contains(out+stderr, want) {
				return errors.New(out + stderr)
			}
			return nil
		})
	}
	all, err := client.All(t.Context(), d.api.Volumes, client.Query{})
	if err != nil {
		t.Fatal(err)
	}
	move := []string{"volume", "move", all[0].ID, "--to", all[0].Node, "--wait"}
	prints("dcos upgrade finish", move...)
	d.must(t, "upgrade", "finish")
	prints(disk, "volume", "disks")
	d.must(t, "marathon", "app", "update", "/db", "--wait", `container={"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":16,"type":"path"}}]}`)
	d.must(t, move...)
	prints(disk, "volume", "list")
	prints(first.ID+"\n", "task", "log", d.runningTasks(t, "/db", 1)[0].ID, "data/lines")
	d.must(t, "marathon", "app", "remove", "/db")
	d.allEnded(t)
	must(t, d.stop(syscall.SIGTERM))
}

func TestDataServicesAndPodsShareAFurtherDisk(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	for _, h := range c.agents {
		mustRun(t, h, "sh", "-ec", `mkdir /mnt/a; mount -t tmpfs -o size=64m disk /mnt/a
			echo 'disks: ["path:/mnt/a:bulk"]' >>/etc/dcos/config.yaml; systemctl restart dcos`)
	}
	c.says(t, "volume disks", `(?s)bulk.*bulk`)
	c.mustDcos(t, "package", "install", "--yes", putPackage(t, t.TempDir(), "kept", map[string]string{"service.yaml": `
level: 4
pods:
  node:
    image: busybox:1
    user: "1234"
    count: 2
    cpus: 0.1
    command: echo rows >/data/f; exec sleep 100000
    ready: {command: [test, -s, /data/f], interval: 1s}
    volumes: {data: {path: /data, size: 40MiB, type: path, profile: bulk}}
    commands: {look: {run: [cp, /data/f, /data/seen]}}
plans: {look: {phases: [{command: look}]}}`}))
	c.mustDcos(t, "service", "plan", "start", "kept", "look")
	eventually(t, time.Minute, "a command has used its instance's volume", func() error {
		_, _, err := c.agents[0].Run(t.Context(), "sh", "-c", "grep rows /mnt/a/dcos-volumes/*/data/seen")
		return err
	})
	c.says(t, "volume move "+c.volumes(t)[0].ID, "dcos service pod replace")

	c.mustDcos(t, "marathon", "pod", "add", c.file(t, `{"id": "/both",
		"volumes": [{"name": "a", "persistent": {"size": 16, "type": "path"}}, {"name": "b", "persistent": {"size": 16}}],
		"containers": [{"name": "c", "resources": {"cpus": 0.1, "mem": 32},
			"exec": {"command": {"shell": "echo x | tee -a a/n >>b/n; echo lines $(cat a/n b/n | wc -l); exec sleep 100000"}},
			"volumeMounts": [{"name": "a", "mountPath": "a"}, {"name": "b", "mountPath": "b"}]}]}`))
	c.says(t, "task log /both", "lines 2")
	c.mustDcos(t, "volume", "move", c.volumes(t)[0].ID, "--wait")
	c.says(t, "task log /both", "lines 4")
	c.says(t, "volume disks", `64 MiB +8 MiB`, `64 MiB +24 MiB`)

	for _, h := range c.agents {
		mustRun(t, h, "mount", "-t", "tmpfs", "another", "/mnt/a")
	}
	c.mustDcos(t, "service", "pod", "restart", "kept", "node-0")
	c.says(t, "why /kept/node-0", "/mnt/a/dcos-volumes/.* is missing")
}
