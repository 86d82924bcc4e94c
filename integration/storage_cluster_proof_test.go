//go:build proof

package integration

import (
	"slices"
	"testing"
	"time"
)

func TestStorageClusterKeepsItsIdentityThroughS3AndNewKeys(t *testing.T) {
	parallel(t)
	c := bareCluster(t, "old")
	old := newPremises(t, c, t.TempDir(), c.agents)
	d := old.desk
	old.list(t)
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	old.enter(t)
	store := old.seaweedOn(t, c.more(t, "store")[0])
	d.must("secret", "set", "/word", "--file", c.file(t, marked))
	d.must("marathon", "app", "add", c.file(t, logbook("/book")))
	old.awaitOutput(t, marked, "task", "log", "/book")
	d.must("backup", "cluster", "set", "--to", "s3://backups/all", "--endpoint", store.endpoint, "--secret", "/backup-key", "--save-key", "lost.key")
	d.must("key", "rotate", "--hosts", "cluster.yaml", "--grace", "0")
	d.must("backup", "key", "new", "--save-key", "new.key")
	d.refuses("find the right one", "backup", "key", "check", "lost.key")
	old.burnDown(t)

	next := c.more(t, "new")[0]
	output(t, d.home, "sed", "-i", "s/"+old.agents[0].IP()+"/"+next.IP()+"/", "cluster.yaml")
	restore := slices.Clip([]string{"install", "--hosts", "cluster.yaml", "--accept-new", "--restore", "s3://backups/all/", "--endpoint", store.endpoint, "--key-file", c.file(t, seaweedKey), "--recovery-key"})
	d.refuses("this recovery key was replaced", append(restore, "lost.key")...)
	must(t, matchesAll(d.must(append(restore, "new.key", "--dry-run")...), `^/book .* would be restored`))
	mustRun(t, next, "test", "!", "-e", "/var/lib/dcos")
	for range 2 { // the second time changes nothing
		must(t, matchesAll(d.must(append(restore, "new.key")...), `^/book .* restored`))
	}
	eventually(t, time.Minute, "the old login reads the restored data", func() error {
		out, errs, _ := d.run("task", "log", "/book")
		return matchesAll(out+errs, "^"+marked+" "+marked+"$")
	})
	d.must("backup", "cluster", "now")
	d.must("key", "rotate", "--hosts", "cluster.yaml", "--grace", "0")
}
