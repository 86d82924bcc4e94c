//go:build proof

package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// signing adds its task's id to a ledger until it is killed.
const signing = `trap '' TERM; while echo $MESOS_TASK_ID >>$MESOS_SANDBOX/data/ledger; do sleep 0.05; done`

func externalVolume(id string, shared bool) map[string]any {
	driver, name, _ := strings.Cut(id, "/")
	return map[string]any{"name": name, "provider": "dvdi", "shared": shared, "options": map[string]string{"dvdi/driver": driver}}
}

func signerOn(id, volume string, shared bool) map[string]any {
	app := sleeper(id, 1)
	app["cmd"], app["user"], app["taskKillGracePeriodSeconds"] = signing, "nobody", 1
	app["container"] = map[string]any{"type": "MESOS", "volumes": []any{map[string]any{"containerPath": "data", "mode": "RW", "external": externalVolume(volume, shared)}}}
	return app
}

func (c *cluster) jsonFile(t *testing.T, doc any) string {
	t.Helper()
	text, err := json.Marshal(doc)
	if err != nil {
		t.Fatal(err)
	}
	return c.file(t, string(text))
}

func setDrivers(t *testing.T, h *hosts.Host, entries string) {
	t.Helper()
	mustRun(t, h, "sh", "-c", "echo 'volume_drivers: ["+entries+"]' >>/etc/dcos/config.yaml && systemctl restart dcos")
}

func TestStorageNetworkVolumeMovesAndNeverHasTwoWriters(t *testing.T) {
	parallel(t)
	share := t.TempDir()
	c := newCluster(t, 1, 2)
	c.create(t, signerOn("/db", "shared/rows", false))
	c.says(t, "why /db", "has no driver for the network volume shared/rows", "volume_drivers")
	for _, h := range c.agents {
		if err := errors.Join(os.Chmod(share, 0o700), h.Share(share)); err != nil {
			t.Fatal(err)
		}
		setDrivers(t, h, `"directory:shared:`+share+`"`)
	}
	var turns []string
	signs := func(k client.Task) client.Task {
		t.Helper()
		turns = append(turns, k.ID)
		eventually(t, 30*time.Second, "the ledger has one turn of each task", func() error {
			text, err := os.ReadFile(share + "/rows/ledger")
			if got := slices.Compact(strings.Fields(string(text))); !slices.Equal(got, turns) {
				return fmt.Errorf("%d turns, beginning with %v, want %v: %w", len(got), got[:min(len(got), 9)], turns, err)
			}
			return nil
		})
		return k
	}
	k := signs(c.running(t, time.Minute, "/db", 1)[0])
	c.says(t, "marathon app update /db instances=2", "shared")

	cut := c.nodes[k.Node] // it still reaches the storage
	if err := cut.Partition(); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	c.says(t, "volume network", `shared/rows +/db +one +away`)
	k = signs(c.replaced(t, 2*time.Minute, "/db", k))
	t.Logf("it writes on another machine %v after the cut", time.Since(began).Round(time.Second))
	if err := cut.Heal(); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "the node is back", func() error { return c.nodeIs(t.Context(), cut, "active") })

	c.mustDcos(t, "node", "drain", k.Node, "--wait")
	c.mustDcos(t, "node", "drain", k.Node, "--undo")
	k = signs(c.replaced(t, time.Minute, "/db", k))

	// Its successor would run beside it, if the old task's volume allowed that.
	shared := signerOn("/db", "shared/rows", true)
	shared["upgradeStrategy"] = map[string]int{"minimumHealthCapacity": 1, "maximumOverCapacity": 1}
	c.mustDcos(t, "apply", c.jsonFile(t, shared))
	signs(c.replaced(t, time.Minute, "/db", k))

	c.create(t, signerOn("/rival", "shared/rows", false))
	c.says(t, "why /rival", "shared/rows is in use by a task of /db")
	shop := c.teamMember(t, "shop", "--grant", "/walls/volumes/shared/shop=write")
	shop.says(t, "marathon app add "+c.jsonFile(t, signerOn("/shop/db", "shared/rows", true)), "/walls/volumes/shared/rows")
	shop.mustDcos(t, "marathon", "app", "add", c.jsonFile(t, signerOn("/shop/db", "shared/shop/rows", false)))
	shop.says(t, "volume network", `\AID.*\nshared/shop/rows +/shop/db +one +attached.*\n\z`)
	c.mustDcos(t, "marathon", "app", "remove", "/db", "--force")
	signs(c.running(t, time.Minute, "/rival", 1)[0])
}

// diskDriver is a program that mounts directories of /srv/disks, and notes which are attached.
const diskDriver = `#!/bin/sh
set -e
read -r request
field() { echo "$request" | sed "s/.*\"$1\":\"\([^\"]*\)\".*/\1/"; }
name=$(field name) dir=$(field dir)
case $1-$name in
mount-hangs*) sleep 900 ;;
mount-*) mkdir -p /srv/disks/$name; touch /srv/attached/$name; mount --bind /srv/disks/$name $dir ;;
*) if [ -e /srv/stuck ]; then echo the disk is stuck >&2; exit 1; fi
   if mountpoint -q $dir; then umount $dir; fi; rm -f /srv/attached/$name ;;
esac
`

// nfsHelper takes the place of mount.nfs, since the tests need no NFS of their kernel.
const nfsHelper = `#!/bin/sh
echo "$@" >/srv/nfs-arguments
exec mount --bind /srv/export "$2"
`

func TestStorageNetworkVolumeDriversReleaseTheirMounts(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	h := c.agents[0]
	mustRun(t, h, "mkdir", "-p", "/srv/attached", "/srv/export")
	if err := errors.Join(h.WriteFile("/srv/driver", []byte(diskDriver), 0o755), h.WriteFile("/usr/sbin/mount.nfs", []byte(nfsHelper), 0o755)); err != nil {
		t.Fatal(err)
	}
	setDrivers(t, h, `"program:disk:/srv/driver", "nfs:127.0.0.1:/export vers=4.1"`)
	holds := func(script string) {
		t.Helper()
		eventually(t, time.Minute, script, func() error { _, _, err := h.Run(t.Context(), "sh", "-c", script); return err })
	}
	hanging := signerOn("/hangs", "disk/hangs", true)
	hanging["instances"], hanging["cpus"], hanging["mem"] = 40, 0.001, 8
	c.create(t, hanging)
	c.says(t, "volume network", "disk/hangs +/hangs +many +attached")

	c.mustDcos(t, "marathon", "pod", "add", c.jsonFile(t, map[string]any{
		"id": "/pod", "volumes": []any{map[string]any{"name": "v", "external": externalVolume("nfs/127.0.0.1/export/shop", false)}},
		"containers": []any{map[string]any{
			"name": "a", "user": "1234", "image": map[string]string{"kind": "DOCKER", "id": "busybox:1"}, "resources": map[string]any{"cpus": 0.1, "mem": 32},
			"exec": map[string]any{"command": map[string]string{"shell": signing}}, "volumeMounts": []any{map[string]string{"name": "v", "mountPath": "data"}},
		}},
	}))
	c.create(t, signerOn("/db", "disk/rows", false))
	k := c.running(t, time.Minute, "/db", 1)[0]
	holds("test -s /srv/disks/rows/ledger -a -s /srv/export/shop/ledger && grep '^127.0.0.1:/export .*nosuid.*vers=4.1' /srv/nfs-arguments")
	c.mustDcos(t, "marathon", "app", "remove", "/hangs", "--force")
	holds("! grep -r hangs /var/lib/dcos/agent/mounts")

	c.holdDown(t, h)
	c.letUp(t, h)
	mustRun(t, h, "touch", "/srv/stuck")
	c.mustDcos(t, "marathon", "app", "kill", "/db")
	c.says(t, "volume network", "disk/rows .*it has ended.*the disk is stuck")
	c.says(t, "why /db", "the disk is stuck")
	mustRun(t, h, "rm", "/srv/stuck")
	c.replaced(t, 2*time.Minute, "/db", k)
	holds("test $(grep -c dcos-mounts /proc/mounts) = 2")

	if err := h.PowerOff(); err != nil {
		t.Fatal(err)
	}
	c.mustDcos(t, "marathon", "app", "remove", "/db", "--force")
	if err := h.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	holds("test ! -e /srv/attached/rows && grep dcos-mounts /proc/mounts")
	mustRun(t, h, "dcos", "uninstall", "--yes", "--force")
	holds("! ls -d /run/dcos-mounts* && test -s /srv/disks/rows/ledger -a -s /srv/export/shop/ledger")
}
