package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// scribe returns an app that keeps changing its volume. It prints the checksum of all files when
// it starts and when it is stopped.
func scribe(id string, mib int, persistent map[string]any) map[string]any {
	return map[string]any{
		"id": id, "cpus": 0.5, "mem": 128, "backoffSeconds": 0.1, "maxLaunchDelaySeconds": 1, "taskKillGracePeriodSeconds": 60,
		"cmd": fmt.Sprintf(`cd data; sum() { { cat *; stat -c '%%n %%u %%a %%h %%y' *; } | sha256sum; }
			[ -e big ] || { head -c %dM /dev/urandom >big; date >rows; ln rows twin; ln -s rows link; }
			trap 'echo "left $(sum)"; exit' TERM; echo "found $(sum)"; while :; do date >>rows; sleep 0.2; done`, mib),
		"container": map[string]any{"type": "MESOS", "volumes": []any{map[string]any{"containerPath": "data", "mode": "RW", "persistent": persistent}}},
	}
}

// scribeSum waits for the checksum that a task prints after a word.
func (c *cluster) scribeSum(t *testing.T, k client.Task, word string) (sum string) {
	t.Helper()
	eventually(t, time.Minute, k.ID+" says what it "+word, func() error {
		out, err := c.dcos(t, "task", "log", "--all", k.ID)
		if _, sum, _ = strings.Cut(out, word+" "); len(sum) < 64 {
			return fmt.Errorf("its log is %q, %w", out, err)
		}
		return nil
	})
	return sum[:64]
}

// scribeFollows checks that the next task runs on a host, and finds what the old one has left.
func (c *cluster) scribeFollows(t *testing.T, old client.Task, on *hosts.Host) client.Task {
	t.Helper()
	next := c.replaced(t, 2*time.Minute, old.App, old)
	if left, found := c.scribeSum(t, old, "left"), c.scribeSum(t, next, "found"); left != found || c.nodes[next.Node] != on {
		t.Fatalf("%s left %s; the next task found %s on %s", old.ID, left, found, c.nodes[next.Node].Name())
	}
	return next
}

// soleVolume waits until the cluster lists one volume.
func (c *cluster) soleVolume(t *testing.T) (v client.Volume) {
	t.Helper()
	eventually(t, time.Minute, "there is one volume", func() error {
		return c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
			all, err := client.All(ctx, api.Volumes, client.Query{})
			if len(all) != 1 {
				return fmt.Errorf("%+v, %w", all, err)
			}
			v = all[0]
			return nil
		})
	})
	return v
}

func TestDataVolumeMovesBetweenDisksThatMustBeMounted(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	from, to := c.agents[0], c.agents[1]
	for h, size := range map[*hosts.Host]string{from: "32m", to: "48m"} {
		mustRun(t, h, "sh", "-ec", `mkdir /mnt/a /mnt/device; mount -t tmpfs -o size=`+size+` disk /mnt/device; mount --bind /mnt/device /mnt/a
			echo 'disks: ["mount:/mnt/a:fast", "path:/mnt/absent"]' >>/etc/dcos/config.yaml; systemctl restart dcos`)
	}
	c.says(t, "volume disks", `/mnt/a +mount +fast +32 MiB +32 MiB`, `48 MiB`, `/mnt/absent +path .*not offered`)
	app := scribe("/db", 4, map[string]any{"size": 16, "profileName": "fast", "maxSize": 40})
	c.create(t, app)
	task := c.running(t, time.Minute, "/db", 1)[0]
	c.scribeSum(t, task, "found")
	old := c.soleVolume(t)
	if _, err := c.dcos(t, "volume", "move", old.ID, "--to", to.Name()); err == nil || !strings.Contains(err.Error(), to.Name()+": has no free 16 MiB on a mount disk of at most 40") {
		t.Fatalf("a move to a node without such a disk: %v", err)
	}
	c.says(t, "task exec "+task.ID+" find /mnt/a", `\A/mnt/a\s*\z`)

	mustRun(t, from, "umount", "/mnt/a")
	c.create(t, scribe("/db", 4, map[string]any{"size": 16, "profileName": "fast"}))
	c.says(t, "why /db", "disk /mnt/a is not mounted")
	if out := mustRun(t, from, "ls", "-A", "/mnt/a", "/mnt/absent"); strings.Contains(out, "dcos") {
		t.Errorf("written below a mount point: %s", out)
	}
	mustRun(t, from, "mount", "--bind", "/mnt/device", "/mnt/a")
	task = c.scribeFollows(t, task, from)

	c.says(t, "volume move --dry-run "+old.ID, "to /mnt/a of "+to.Name(), "stop task")
	t.Log(c.mustDcos(t, "volume", "move", old.ID, "--wait"))
	c.scribeFollows(t, task, to)
	if v := c.soleVolume(t); v.Hostname != to.Name() || v.Disk != "/mnt/a" || v.SizeMiB != 48 {
		t.Errorf("the volume is %+v", v)
	}
	if out := mustRun(t, from, "ls", "-A", "/mnt/a/dcos-volumes"); out != "" {
		t.Errorf("left on the source: %s", out)
	}
	c.says(t, "volume move "+old.ID, "Moved to "+to.Name())
	c.clear(t)
}
