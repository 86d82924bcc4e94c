package integration

import (
	"path"
	"strings"
	"testing"
	"time"
)

func TestTeamScheduledSnapshotsAreKeptAndRestored(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	old := c.masters[0]
	const schedule = "master snapshot schedule --to /mnt/backups --keep 2"
	c.refuses(t, schedule, "snapshot_paths")
	mustRun(t, old, installer, "install", "--set", "snapshot_paths=[/mnt]")
	c.refuses(t, schedule, "master m1", "mounted")
	c.says(t, "status", "The snapshots of the masters fail", "dcos master snapshot schedule --now")

	mustRun(t, old, "mkdir", "/mnt/backups")
	now := func() []string { return strings.Fields(c.mustDcos(t, "master", "snapshot", "schedule", "--now")) }
	first := now()[0]
	mustRun(t, old, "touch", path.Dir(first)+"/notes")
	now()
	c.create(t, sleeper("/runs", 1))
	task := c.running(t, time.Minute, "/runs", 1)[0]
	kept := now()
	if there := strings.Fields(mustRun(t, old, "ls", path.Dir(first))); len(kept) != 2 || len(there) != 3 || there[0] != path.Base(kept[1]) || kept[1] == first {
		t.Fatalf("listed are %v, and the folder has %v", kept, there)
	}
	c.says(t, "status", "Nothing needs attention")

	page, fresh := readRunbook(t, "ops/restore.md"), c.more(t, "m2")[0]
	page.take(t, "anywhere")
	page.on(t, old, "on a master")
	for from, to := range map[string]string{kept[0]: "/root/backup.snap", "/root/secrets.pem": "/root/secrets.pem"} {
		data, err := old.ReadFile(from)
		must(t, err)
		must(t, fresh.WriteFile(to, data, 0o600))
	}
	must(t, old.PowerOff())
	page.on(t, fresh, "on the new master, with backup.snap and secrets.pem in /root")
	page.using(t, "10.0.0.9", fresh.IP()).on(t, c.agents[0], "on each agent")
	c.masters[0] = fresh
	c.mustBeHealthy(t)
	if got := c.running(t, time.Minute, "/runs", 1)[0]; got.ID != task.ID {
		t.Errorf("the task is %s, was %s", got.ID, task.ID)
	}
}
