//go:build proof

package integration

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// The apps of that release could not change what is reserved with their volumes.
func TestUpgradedAppGrowsWithItsData(t *testing.T) {
	dir := t.TempDir()
	t.Cleanup(func() { noGroups(t, dir) })
	d := devOf(t, binaryOf(t, "level3", releases["level3"]), dir)
	all := d.moveIn(t)
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	d = startDev(t, "--data-dir", dir)
	d.finds(t, all)

	const volume = `container={"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":32}}]}`
	grow := []string{"marathon", "app", "update", "/keeper", "--wait", "mem=64", "cpus=0.2", volume}
	if _, stderr, code := d.run(t, "", grow...); code == 0 || !strings.Contains(stderr, "dcos upgrade finish") {
		t.Fatalf("growing before the upgrade is finished: exit code %d, %s", code, stderr)
	}
	d.finds(t, all)
	d.must(t, "upgrade", "finish")
	d.must(t, grow...)
	d.hasGrown(t, &all, 64)

	d.must(t, "marathon", "app", "remove", "/keeper")
	d.allEnded(t)
	d.define(t, keeper("/keeper", 1, map[string]any{"mem": 96, "container": map[string]any{"type": "MESOS", "volumes": []any{
		map[string]any{"containerPath": "data", "mode": "RW", "persistent": map[string]any{"size": 32}},
	}}}))
	d.hasGrown(t, &all, 96)
	d.moveOut(t)
}

// hasGrown checks that a new task with so much memory has added its line to the same
// volume, which has 32 MiB now.
func (d *dev) hasGrown(t *testing.T, b *belongings, mem float64) {
	t.Helper()
	b.task = d.runningTasks(t, "/keeper", 1)[0]
	b.lines += b.task.ID + "\n"
	d.finds(t, *b)
	eventually(t, time.Minute, "task and volume have their new sizes", func() error {
		volumes, err := client.All(t.Context(), d.api.Volumes, client.Query{})
		if err == nil && (volumes[0].SizeMiB != 32 || b.task.Need.Mem != mem) {
			err = fmt.Errorf("the volume has %v MiB, the task %+v", volumes[0].SizeMiB, b.task.Need)
		}
		return err
	})
}
