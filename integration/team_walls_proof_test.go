//go:build proof

package integration

import (
	"testing"
	"time"
)

func TestTeamMemberRunsDatabasesAndBacksUpInsideTheWalls(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 3)
	c.allowSrv(t)
	c.offer(t, postgresImage)
	c.logPostgres(t)
	shop := c.teamMember(t, "shop", "--cpus", "8", "--grant", "/walls/paths/srv/shop=write")
	sql := func(t *testing.T, query, want string) {
		t.Helper()
		eventually(t, time.Minute, query, func() error {
			out, err := shop.dcos(t, "run", "--image", postgresImage, "--cpus", "0.1", "--secret", "PGPASSWORD=/shop/postgres.app", "--",
				"psql", "-At", "-c", query, "connect_timeout=5 user=app host=primary.postgres.shop.dcos")
			if err != nil {
				return err
			}
			return matchesAll(out, want)
		})
	}
	t.Run("volumes", func(t *testing.T) {
		shop.create(t, wallApp(t, "/shop/notes", `"cmd": "echo start >>data/log; exec sleep 1000",
			"container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 16}}]}`, c.agents[0]))
		c.running(t, time.Minute, "/shop/notes", 1)
		shop.mustDcos(t, "backup", "set", "/shop/notes", "--to", "/srv/shop")
		shop.mustDcos(t, "backup", "restore", "/shop/notes", "--as", "/shop/copy")
		c.running(t, time.Minute, "/shop/copy", 1)
		mustContain(t, "the copy", shop.mustDcos(t, "task", "exec", "/shop/copy", "cat", "data/log"), "start\nstart")
	})
	t.Run("redis with a volume", func(t *testing.T) {
		shop.mustDcos(t, "package", "install", "redis", "--options", c.file(t, `{"persistence": {"enabled": true, "disk": 64}}`))
		mustContain(t, "redis", shop.mustDcos(t, "run", "--image", "redis:7.2", "--", "redis-cli", "-h", "redis.shop.dcos", "ping"), "PONG")
	})
	t.Run("postgres mounts only its own target", func(t *testing.T) {
		shop.mustDcos(t, "package", "install", "postgres", "--app-id", "one", "--options", c.file(t, `{"nodes": {"count": 1, "cpus": 0.9, "mem": 384, "disk": 1024}}`))
		shop.mustDcos(t, "backup", "set", "/shop/one", "--to", "/srv/shop")
		mustContain(t, "the mount", shop.mustDcos(t, "task", "exec", "/shop/one/node-0", "ls", "/opt/dcos/backup"), "shop_one-")
		shop.mustDcos(t, "package", "uninstall", "postgres", "--yes")
	})
	t.Run("postgres outlasts a restart of its primary", func(t *testing.T) {
		shop.mustDcos(t, "package", "install", "postgres", "--options", c.file(t, "{"+postgresNodes+"}"))
		sql(t, "CREATE TABLE orders AS SELECT 41 n", "SELECT 1")
		first := c.running(t, time.Minute, "/shop/postgres/node-0", 1)[0]
		shop.mustDcos(t, "service", "pod", "restart", "/shop/postgres", "node-0")
		sql(t, "UPDATE orders SET n = 42 RETURNING n", "^42")
		if again := c.running(t, time.Minute, "/shop/postgres/node-0", 1)[0]; again.OwnIP == first.OwnIP {
			t.Errorf("node-0 has kept the address %q, so its peers had none to follow", again.OwnIP)
		}
	})
}

func TestTeamIsManagedOnThePage(t *testing.T) {
	startDev(t).browse(t, "teams")
}
