//go:build proof

package integration

import (
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

func TestStorageRedisComesBackWithoutBackupCommands(t *testing.T) {
	parallel(t)
	c, target := bareCluster(t, "old-1", "old-2"), t.TempDir()
	old := newPremises(t, c, target, c.agents)
	old.masters = old.masters[:1]
	old.list(t)
	old.desk.must("install", "--hosts", "cluster.yaml", "--accept-new")
	old.enter(t)
	ask := func(p *premises, i int, words ...string) string {
		return p.mustDcos(t, append([]string{"task", "exec", "redis/server-" + strconv.Itoa(i), "sh", "/etc/redis/cli"}, words...)...)
	}
	(&service{old.cluster, "redis"}).install(t, `{"service": {"instances": 2}, "persistence": {"enabled": true, "disk": 64}}`, 3*time.Minute, 2)
	for i := range 2 {
		ask(old, i, "set", "word", marked+strconv.Itoa(i))
	}
	old.desk.must("backup", "cluster", "set", "--to", target, "--save-key", "recovery.key")
	old.desk.must("backup", "try", "redis")
	old.burnDown(t)
	sealedFiles(t, target)

	next := newPremises(t, c, target, c.more(t, "new-1", "new-2"))
	next.masters = next.masters[:1]
	next.list(t)
	out := next.desk.must("install", "--hosts", "cluster.yaml", "--accept-new", "--restore", target, "--recovery-key", filepath.Join(old.desk.home, "recovery.key"))
	must(t, matchesAll(out, `^/redis .* restored`))
	next.enter(t)
	(&service{next.cluster, "redis"}).ready(t, 3*time.Minute, 2)
	for i := range 2 {
		mustContain(t, "the restored value", ask(next, i, "get", "word"), marked+strconv.Itoa(i))
	}
}
