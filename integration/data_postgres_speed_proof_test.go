//go:build proof

package integration

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
)

// TestDataPostgresSpeedBesideServersByHand logs what pgbench reaches with the service, and with
// the same programs and settings on the same hosts without dcos. The two take turns, for
// PGBENCH_SECONDS each.
func TestDataPostgresSpeedBesideServersByHand(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.offer(t, postgresImage)
	p := installPostgres(t, c, `{"nodes": {"cpus": 1.9, "mem": 1024, "disk": 4096}}`)
	primary := p.host(t, p.ready(t, time.Minute, 3)["node-0"])

	image, err := images.Get(t.Context(), postgresImage)
	must(t, err)
	for _, h := range c.all() {
		files := mutate.Extract(image)
		_, _, err := h.RunInput(t.Context(), files, "sh", "-ec", "mkdir /srv/pg; tar -xC /srv/pg; mount --rbind /dev /srv/pg/dev")
		must(t, errors.Join(err, files.Close()))
	}
	byHand := func(h *hosts.Host, script string) string {
		t.Helper()
		out, _, err := h.Run(t.Context(), "chroot", "--userspec=999:999", "/srv/pg", "env", "-i", "PATH=/usr/bin:/usr/lib/postgresql/15/bin",
			"PGDATA=/var/lib/postgresql/hand", "PGHOST="+primary.IP(), "PGUSER=app", "PGPASSWORD="+postgresPassword, "sh", "-ec", script)
		must(t, err)
		return out
	}
	settings := c.mustDcos(t, "task", "exec", "postgres/node-0", "--", "grep", "-v", "/var/lib", "/var/lib/postgresql/run/postgresql.conf")
	settings += "port = 6543\nunix_socket_directories = '/tmp'\nsynchronous_standby_names = 'ANY 1 (*)'\n"
	must(t, primary.WriteFile("/srv/pg/settings", []byte(settings), 0o644))
	const start = "; pg_ctl start -l /tmp/log"
	byHand(primary, `initdb -U app -E UTF8 --data-checksums; cp /settings $PGDATA; mv $PGDATA/settings $PGDATA/postgresql.conf
		echo host all,replication all all trust >$PGDATA/pg_hba.conf`+start)
	for _, h := range c.agents {
		if h != primary {
			byHand(h, "pg_basebackup -p 6543 -R -c fast -D $PGDATA"+start)
		}
	}
	byHand(primary, "psql -p 6543 postgres -c 'CREATE DATABASE app'; pgbench -p 6543 -iqs 8; pgbench -p 5432 -iqs 8")
	must(t, exec.CommandContext(t.Context(), "sync").Run())

	const rounds = 5
	rate := regexp.MustCompile(`tps = ([\d.]+)`)
	for _, load := range []string{"tpcb-like", "select-only"} {
		rates, ports := map[int][]float64{}, []int{5432, 6543}
		for range rounds {
			slices.Reverse(ports)
			for _, port := range ports {
				out := byHand(c.masters[0], fmt.Sprintf("pgbench -p %d -b %s -c 8 -T %s", port, load, cmp.Or(os.Getenv("PGBENCH_SECONDS"), "10")))
				tps, err := strconv.ParseFloat(rate.FindStringSubmatch(out)[1], 64)
				must(t, err)
				rates[port] = append(rates[port], tps)
			}
		}
		median := func(port int) float64 { return slices.Sorted(slices.Values(rates[port]))[rounds/2] }
		t.Logf("%s: service %.0f, by hand %.0f a second; ratio of the medians %.2f", load, rates[5432], rates[6543], median(5432)/median(6543))
	}
}
