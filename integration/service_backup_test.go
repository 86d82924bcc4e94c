//go:build proof

package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// objectStore starts an S3 server with the bucket "backups" and returns its URL.
func (c *cluster) objectStore(t *testing.T) string {
	t.Helper()
	c.offer(t, "rclone/rclone:1.75.2")
	store := imageApp("/store", "rclone/rclone:1.75.2")
	store["cmd"] = "mkdir -p objects/backups && exec rclone serve s3 --addr :$PORT0 objects"
	store["mem"] = 256
	delete(store, "portDefinitions")
	c.create(t, store)
	k := c.running(t, 2*time.Minute, "/store", 1)[0]
	return fmt.Sprintf("http://%s:%d", c.nodes[k.Node].IP(), k.Ports[0])
}

func TestServiceCassandraIsRestoredFromItsBackup(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 4)
	store := c.objectStore(t)
	r := installRing(t, c)
	const rows = 2000
	r.fill(t, rows)
	r.update(t, fmt.Sprintf(`{"backup": {"endpoint": %q, "access_key": "id", "secret_key": "secret"}}`, store))
	r.ready(t, 10*time.Minute, 3)

	r.plan(t, 10*time.Minute, "backup", "-p", "bucket=backups", "-p", "name=one")
	r.exec(t, "TRUNCATE k.rows")
	if err := r.put(t.Context(), rows+1); err != nil { // must not be there after the restore
		t.Fatal(err)
	}
	r.plan(t, 10*time.Minute, "restore", "-p", "bucket=backups", "-p", "name=one")
	r.holds(t, rows)
	var n int
	if err := r.db.Query("SELECT count(*) FROM k.rows").Scan(&n); err != nil || n != rows {
		t.Errorf("%d rows after the restore, want %d: %v", n, rows, err)
	}
}

// plan starts a plan and waits until it is complete.
func (s *service) plan(t *testing.T, limit time.Duration, name string, params ...string) {
	t.Helper()
	s.c.mustDcos(t, append([]string{"service", "plan", "start", s.name, name}, params...)...)
	eventually(t, limit, "plan "+name+" is complete", func() error {
		return s.c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
			p, err := api.ServicePlan(ctx, s.name, name)
			if err == nil && p.Status != "COMPLETE" {
				err = fmt.Errorf("it is %s: %s, %+v", p.Status, p.Message, p.Phases)
			}
			return err
		})
	})
}
