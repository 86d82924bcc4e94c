//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

func (c *cluster) volumes(t *testing.T) []client.Volume {
	t.Helper()
	all, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) ([]client.Volume, error) {
		return client.All(ctx, api.Volumes, client.Query{})
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// keeper returns an app whose instances append their task id to a file in their
// persistent volume.
func keeper(id string, instances int, more map[string]any) map[string]any {
	app := map[string]any{
		"id": id, "instances": instances, "cpus": 0.1, "mem": 32, "cmd": `echo $MESOS_TASK_ID >>data/lines; sync; exec sleep 100000`,
		"backoffSeconds": 0.1, "maxLaunchDelaySeconds": 1,
		"container": map[string]any{"type": "MESOS", "volumes": []any{
			map[string]any{"containerPath": "data", "mode": "RW", "persistent": map[string]any{"size": 16}},
		}},
	}
	maps.Copy(app, more)
	return app
}

// follows waits until a new task has replaced the old one, and checks that it uses
// the same volume.
func (c *cluster) follows(t *testing.T, app string, old client.Task, volume string) client.Task {
	t.Helper()
	next := c.replaced(t, 2*time.Minute, app, old)
	if next.Node != old.Node {
		t.Errorf("%s is running on %s, but its volume is on %s", next.ID, next.Node, old.Node)
	}
	all := c.volumes(t)
	if len(all) != 1 || all[0].ID != volume || all[0].Task != next.ID || all[0].State != "attached" {
		t.Errorf("volumes are %+v, want %s attached to %s", all, volume, next.ID)
	}
	return next
}

// A persistent volume must survive its task, the agent, a reboot and the app,
// until it is destroyed. While its node is lost, the task must not start
// elsewhere.
func TestAgentPersistentVolumeOutlivesTaskAgentMachineAndApp(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.create(t, keeper("/db", 1, nil))
	first := c.running(t, 2*time.Minute, "/db", 1)[0]
	volume := c.volumes(t)[0].ID
	h := c.nodes[first.Node]

	// The task is killed.
	eventually(t, 30*time.Second, "the task's sleep is killed", func() error {
		groups, err := taskProcesses(h)
		for _, p := range groups[first.ID] {
			if p.Name == "sleep" {
				return h.Kill(p.PID, syscall.SIGKILL)
			}
		}
		return fmt.Errorf("its processes are %+v, want sleep among them, %w", groups[first.ID], err)
	})
	second := c.follows(t, "/db", first, volume)

	// The agent is killed. The task keeps running and keeps the volume.
	main, err := mainPid(h)
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Kill(main, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := c.waitHealthy(t.Context()); err != nil {
		t.Fatal(err)
	}
	if now := c.running(t, time.Minute, "/db", 1)[0]; now.ID != second.ID {
		t.Errorf("after the agent was killed %s is running, want %s", now.ID, second.ID)
	}

	// In a new version the old task ends before the new one starts.
	c.create(t, keeper("/db", 1, map[string]any{"env": map[string]any{"A": "1"}}))
	third := c.follows(t, "/db", second, volume)

	// The node is off. Nothing starts elsewhere, and `dcos why` gives the reason.
	if err := h.PowerOff(); err != nil {
		t.Fatal(err)
	}
	eventually(t, 2*time.Minute, "the node is lost", func() error {
		out, err := c.dcos(t, "why", "/db")
		if err != nil || !strings.Contains(out, "lost") {
			return fmt.Errorf("dcos why printed %q, %w", out, err)
		}
		return nil
	})
	if live, err := c.live(t.Context(), "/db"); err != nil || len(live) != 1 || live[0].ID != third.ID {
		t.Errorf("live tasks while the node is off: %+v, %v; want only %s", live, err, third.ID)
	}
	if err := h.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	fourth := c.follows(t, "/db", third, volume)
	want := []string{first.ID, second.ID, third.ID, fourth.ID}
	eventually(t, 30*time.Second, "the volume has the lines of all tasks", func() error {
		if got := linesOf(t, h); !slices.Equal(got, want) {
			return fmt.Errorf("the volume contains %v, want %v", got, want)
		}
		return nil
	})
	if out, err := c.dcos(t, "task", "ls", fourth.ID, "data"); err != nil || out != "lines\n" {
		t.Errorf("dcos task ls printed %q, %v; want lines", out, err)
	}

	// The volume cannot be left behind. The error names the field.
	err = c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
		_, err := api.PutApp(ctx, "/db", []byte(`{"container": {"type": "MESOS", "volumes": []}}`), client.Write{})
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "/container/volumes") {
		t.Errorf("remove the volume: %v, want an error that names /container/volumes", err)
	}

	// The app is removed and created again. Its lines are still there.
	if _, err := c.dcos(t, "volume", "destroy", volume); err == nil || !strings.Contains(err.Error(), "in use by task "+fourth.ID) {
		t.Errorf("destroy a volume that is in use: %v", err)
	}
	c.clear(t)
	if all := c.volumes(t); len(all) != 1 || all[0].State != "free" || all[0].ID != volume {
		t.Errorf("volumes after removing the app: %+v, want %s free", all, volume)
	}
	c.create(t, keeper("/db", 1, nil))
	fifth := c.running(t, time.Minute, "/db", 1)[0]
	if fifth.Node != fourth.Node {
		t.Errorf("the new app is on %s, its volume on %s", fifth.Node, fourth.Node)
	}
	eventually(t, 30*time.Second, "the new app has the old lines", func() error {
		if got := linesOf(t, h); !slices.Equal(got, append(want, fifth.ID)) {
			return fmt.Errorf("the volume contains %v", got)
		}
		return nil
	})

	// Destroying the volume removes it from the list and the disk, and frees its
	// reservation.
	c.clear(t)
	if out, err := c.dcos(t, "volume", "destroy", volume); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	eventually(t, time.Minute, "the volume is removed", func() error {
		if all := c.volumes(t); len(all) > 0 {
			return fmt.Errorf("volumes %+v", all)
		}
		return nil
	})
	if files := mustRun(t, h, "ls", "-A", "/var/lib/dcos/agent/volumes"); files != "" {
		t.Errorf("volumes on disk: %q, want none", files)
	}
	n, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.Node, error) { return api.Node(ctx, fifth.Node) })
	if err != nil || n.Allocated.CPUs != 0 || n.Allocated.Disk != 0 {
		t.Errorf("the node still has %+v allocated, %v", n.Allocated, err)
	}
	c.mustBeHealthy(t)
}

// The steps are those of docs/ops/lost-tasks.md.
func TestAgentLostWithAVolumeIsRemovedOnceItsDataIsGivenUp(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.create(t, keeper("/db", 1, nil))
	lost := c.running(t, time.Minute, "/db", 1)[0].Node
	volume := c.volumes(t)[0].ID
	if err := c.nodes[lost].PowerOff(); err != nil {
		t.Fatal(err)
	}
	eventually(t, 2*time.Minute, "the removal is refused with the next step", func() error {
		if _, err := c.dcos(t, "node", "remove", lost, "--gone"); err == nil || !strings.Contains(err.Error(), "docs/ops/lost-tasks.md") {
			return fmt.Errorf("the answer is: %w", err)
		}
		return nil
	})
	for _, command := range []string{"marathon app stop /db", "volume destroy --gone " + volume, "node remove --gone " + lost, "marathon app start /db"} {
		if out, err := c.dcos(t, strings.Fields(command)...); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	if c.running(t, time.Minute, "/db", 1)[0].Node == lost {
		t.Error("the app is still on the lost node")
	}
	c.clear(t)
}

// Case 31: a task whose volume exceeds its size fails with a reason, and the node
// keeps working.
func TestAgentVolumeThatOutgrowsItsSizeEndsItsTask31(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.create(t, keeper("/big", 1, map[string]any{"cmd": `head -c 40000000 /dev/zero >data/big; exec sleep 100000`, "backoffSeconds": 3600, "maxLaunchDelaySeconds": 3600}))
	c.create(t, sleeper("/beside", 1))
	eventually(t, 3*time.Minute, "the task has failed because of its volume", func() error {
		all, err := c.tasks(t.Context(), "/big")
		for _, k := range all {
			if k.State == "failed" && strings.Contains(k.Message, "holds more than its 16 MiB") && strings.Contains(k.Reason, "DISK") {
				return err
			}
		}
		return fmt.Errorf("tasks %+v, %w", all, err)
	})
	c.running(t, time.Minute, "/beside", 1)
	c.clear(t)
}

// Case 31: a task that fills the node's disk, with bytes or with files, fails with
// a reason. The agent and other tasks keep running.
func TestAgentTaskThatFillsTheDiskIsEnded31(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 1, 1, giveOwnDisk)
	c.create(t, sleeper("/beside", 1))
	before := c.running(t, time.Minute, "/beside", 1)
	mustRun(t, c.agents[0], "mount", "-o", "remount,size=512m,nr_inodes=20000", "/var/lib/dcos")
	pid := mustPid(t, c.agents[0])
	for id, fill := range map[string]string{
		"/bytes": "cat /dev/zero >zeros",
		"/files": "mkdir d; seq 100000 | sed s,^,d/, | xargs touch",
	} {
		app := sleeper(id, 1)
		app["cmd"] = `cd "$MESOS_SANDBOX"; ` + fill + " 2>/dev/null; exec sleep 100000"
		app["mem"] = 1024 // the disk is a tmpfs, which counts as the task's memory
		app["backoffSeconds"], app["maxLaunchDelaySeconds"] = 3600, 3600
		c.create(t, app)
		eventually(t, 2*time.Minute, id+" has failed because of the disk", func() error {
			all, err := c.tasks(t.Context(), id)
			for _, k := range all {
				if k.State == "failed" && strings.Contains(k.Message, "used more of it than any other") && strings.Contains(k.Reason, "DISK") {
					return err
				}
			}
			return fmt.Errorf("tasks %+v, %w", all, err)
		})
		eventually(t, time.Minute, "the disk has free space again", func() error {
			out, err := c.agents[0].Enter("sh", "-c", "df -P /var/lib/dcos | awk 'NR==2 {print $5+0}'; df -Pi /var/lib/dcos | awk 'NR==2 {print $5+0}'")
			var bytes, files int
			if _, serr := fmt.Sscan(out, &bytes, &files); err != nil || serr != nil || bytes > 50 || files > 50 {
				return fmt.Errorf("%q, %w", out, errors.Join(err, serr))
			}
			return nil
		})
	}
	if after := c.running(t, time.Minute, "/beside", 1); after[0].ID != before[0].ID {
		t.Errorf("the other task was replaced: it is %s, was %s", after[0].ID, before[0].ID)
	}
	if now := mustPid(t, c.agents[0]); now != pid {
		t.Errorf("the agent was restarted: pid is %d, was %d", now, pid)
	}
	c.clear(t)
}

func TestAgentStartsOnAFullDiskAndKeepsItsTasks(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 1, 1, giveOwnDisk)
	h := c.agents[0]
	app := sleeper("/beside", 1)
	app["networks"] = []any{map[string]any{"mode": "container/bridge"}}
	c.create(t, app)
	before := c.running(t, time.Minute, "/beside", 1)
	mustRun(t, h, "mount", "-o", "remount,size=64m,nr_inodes=2000", "/var/lib/dcos")
	for _, fill := range []string{"cat /dev/zero >zeros", "seq 2000 | xargs touch"} {
		mustRun(t, h, "systemctl", "stop", "dcos")
		mustRun(t, h, "sh", "-c", "mkdir -p /var/lib/dcos/fill && cd /var/lib/dcos/fill && ! "+fill+" 2>/dev/null")
		mustRun(t, h, "systemctl", "start", "dcos")
		eventually(t, time.Minute, "the agent answers after "+fill, func() error {
			_, err := c.dcos(t, "task", "ls", "/beside")
			return err
		})
	}
	mustRun(t, h, "rm", "-r", "/var/lib/dcos/fill")
	c.create(t, sleeper("/later", 1))
	c.running(t, time.Minute, "/later", 1)
	if after := c.running(t, time.Minute, "/beside", 1); after[0].ID != before[0].ID {
		t.Errorf("the task was replaced: it is %s, was %s", after[0].ID, before[0].ID)
	}
	c.clear(t)
}

// Case 27: apps can mount only the host paths that the operator allows. Masters and
// agents check this, and agents resolve links first.
func TestAgentHostPathsAreRefusedUnlessAllowed27(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	master, agent := c.masters[0], c.agents[0]
	shared := func(path string) map[string]any {
		app := sleeper("/shared", 1)
		app["cmd"] = "cat shared/motd; exec sleep 100000"
		app["container"] = map[string]any{"type": "MESOS", "volumes": []any{map[string]any{"containerPath": "shared", "mode": "RO", "hostPath": path}}}
		return app
	}
	refused := func(path, want string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "app.json")
		doc := fmt.Sprintf(`{"id":"/shared","cmd":"sleep 100000","cpus":0.1,"mem":32,"container":{"type":"MESOS","volumes":[{"containerPath":"shared","mode":"RO","hostPath":%q}]}}`, path)
		if err := os.WriteFile(file, []byte(doc), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := c.dcos(t, "marathon", "app", "add", file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", path, err, want)
		}
	}
	refused("/srv/shared", "host_paths")
	refused("/srv/shared/../../etc", "without ..")
	allow := func(h *hosts.Host) {
		t.Helper()
		mustRun(t, h, "sh", "-c", "mkdir -p /srv/shared && echo welcome >/srv/shared/motd && ln -sfn /etc /srv/shared/out && echo 'host_paths: [/srv/shared]' >>/etc/dcos/config.yaml && systemctl restart dcos")
		if err := c.waitHealthy(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	// The master allows the path, the agent does not.
	allow(master)
	c.create(t, shared("/srv/shared"))
	c.failsWith(t, "/shared", "tasks may not use host path /srv/shared on this node")
	c.clear(t)
	allow(agent)
	c.create(t, shared("/srv/shared/out"))
	c.failsWith(t, "/shared", "which leads to /etc")
	c.clear(t)
	refused("/etc", "host_paths")
	c.create(t, shared("/srv/shared"))
	k := c.running(t, time.Minute, "/shared", 1)[0]
	eventually(t, 30*time.Second, "the task has read the host's file", func() error {
		out, err := c.dcos(t, "task", "log", k.ID)
		if err != nil || !strings.Contains(out, "welcome") {
			return fmt.Errorf("its log is %q, %w", out, err)
		}
		return nil
	})
	c.clear(t)
}

// failsWith waits until a task of an app has ended with a message that contains
// want.
func (c *cluster) failsWith(t *testing.T, app, want string) {
	t.Helper()
	eventually(t, time.Minute, "a task of "+app+" fails", func() error {
		all, err := c.tasks(t.Context(), app)
		for _, k := range all {
			if ended(k) && strings.Contains(k.Message, want) {
				return err
			}
		}
		return fmt.Errorf("tasks %+v, want one that ended with %q, %w", all, want, err)
	})
}

// A node must offer memory that is added to its machine, without affecting
// running tasks.
func TestAgentAddedMemoryShowsAsCapacity(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	h := c.agents[0]
	c.create(t, sleeper("/stays", 1))
	k := c.running(t, time.Minute, "/stays", 1)[0]
	pids := c.mustPids(t, []client.Task{k})
	for _, bytes := range []int64{3 << 30, 5 << 30} { // less, then more
		if err := h.SetMemory(bytes); err != nil {
			t.Fatal(err)
		}
		want := float64(bytes>>20 - 512) // reserve_mem_mb
		eventually(t, time.Minute, fmt.Sprintf("the node offers %v MiB", want), func() error {
			n, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.Node, error) { return api.Node(ctx, k.Node) })
			if err != nil || n.Total.Mem != want || n.State != "active" {
				return fmt.Errorf("the node is %s and offers %+v, %w", n.State, n.Total, err)
			}
			return nil
		})
	}
	if now := c.running(t, time.Minute, "/stays", 1)[0]; now.ID != k.ID || !slices.Equal(c.mustPids(t, []client.Task{now})[k.ID], pids[k.ID]) {
		t.Errorf("%s is running, want %s with the same processes", now.ID, k.ID)
	}
	c.clear(t)
}
