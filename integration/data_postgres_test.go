package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/integration/hosts"
)

const (
	postgresImage    = "postgres:18-trixie"
	postgresPassword = `it's a \ "päss": $1`
	postgresNodes    = `"nodes": {"cpus": 0.9, "mem": 384, "disk": 1024}`
)

// postgres is a service with a writer for each agent, which tries all the time to commit there.
type postgres struct {
	*service
	tls  string // for a connection string
	stop func()

	mu      sync.Mutex
	commits []postgresCommit // guarded by mu; in the order of their acknowledgement
	broken  int              // guarded by mu; how many statements have failed
}

type postgresCommit struct {
	id, timeline string
	host         *hosts.Host
	sent, done   time.Time
}

// logPostgres has the logs of services printed if the test fails.
func (c *cluster) logPostgres(t *testing.T) {
	t.Helper()
	t.Cleanup(func() {
		for _, h := range c.agents {
			if t.Failed() && h.PID1() != 0 {
				out, err := h.Enter("sh", "-c", `find /var/lib/dcos/agent/sandboxes -type f -name 'std*' -size +0 | xargs -r tail -vn 50`)
				t.Logf("%s: %v\n%s", h.Name(), err, out)
			}
		}
	})
}

func installPostgres(t *testing.T, c *cluster, options string) *postgres {
	t.Helper()
	c.logPostgres(t)
	p := &postgres{service: &service{c, "postgres"}, tls: "sslmode=disable"}
	c.mustDcos(t, "secret", "set", "/postgres.app", "--file", c.file(t, postgresPassword))
	p.install(t, options, 3*time.Minute, 3)
	return p
}

// connect succeeds only at a server that takes itself for a primary.
func (p *postgres) connect(ctx context.Context, h *hosts.Host) (*pgconn.PgConn, error) {
	config, err := pgconn.ParseConfig("user=app connect_timeout=5 target_session_attrs=read-write host=" + h.IP() + " " + p.tls)
	if err != nil {
		return nil, err
	}
	config.Password = postgresPassword
	return pgconn.ConnectConfig(ctx, config)
}

func firstColumn(ctx context.Context, conn *pgconn.PgConn, sql string) (values []string, err error) {
	results, err := conn.Exec(ctx, sql).ReadAll()
	for _, r := range results {
		for _, row := range r.Rows {
			values = append(values, string(row[0]))
		}
	}
	return values, err
}

func (p *postgres) query(t *testing.T, h *hosts.Host, sql string) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patient(time.Minute))
	defer cancel()
	conn, err := p.connect(ctx, h)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	values, err := firstColumn(ctx, conn, sql)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return values
}

// write starts the writers, and on each agent a task that writes by the primary's name. It returns the primary.
func (p *postgres) write(t *testing.T) *hosts.Host {
	t.Helper()
	p.query(t, p.host(t, p.ready(t, time.Minute, 3)["node-0"]), "CREATE TABLE commits (id text); CREATE TABLE beats (at timestamptz)")
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	p.stop = func() { cancel(); writers.Wait() }
	t.Cleanup(p.stop)
	for _, h := range p.c.agents {
		writers.Go(func() {
			for pause(ctx, time.Second) == nil {
				p.writeAt(ctx, h)
			}
		})
	}
	ca, verify := "/postgres.app", ""
	if p.tls != "sslmode=disable" {
		ca, verify = "/postgres.ca", `echo \"$CA\" >/tmp/ca; export PGSSLMODE=verify-full PGSSLROOTCERT=/tmp/ca; `
	}
	p.c.mustDcos(t, "marathon", "app", "add", p.c.file(t, fmt.Sprintf(`{"id": "/beat", "instances": %d, "constraints": [["hostname", "UNIQUE"]],
		"cmd": "%swhile sleep 2; do timeout 8 psql -qc 'INSERT INTO beats VALUES (now())'; done", "cpus": 0.1, "mem": 64,
		"container": {"docker": {"image": %q}}, "secrets": {"db": {"source": "/postgres.app"}, "ca": {"source": %q}},
		"env": {"PGHOST": "primary.postgres.dcos", "PGUSER": "app", "PGPASSWORD": {"secret": "db"}, "CA": {"secret": "ca"}}}`,
		len(p.c.agents), verify, postgresImage, ca)))
	return p.resumes(t, "the start", nil)
}

// writeAt never gives up on a statement, so it sees even a late acknowledgement of a former primary.
func (p *postgres) writeAt(ctx context.Context, h *hosts.Host) {
	conn, err := p.connect(ctx, h)
	if err != nil {
		return
	}
	defer conn.Close(ctx)
	for err == nil && pause(ctx, 20*time.Millisecond) == nil {
		sent := time.Now()
		id := h.Name() + "-" + strconv.FormatInt(sent.UnixNano(), 10)
		var timeline []string
		timeline, err = firstColumn(ctx, conn, "INSERT INTO commits VALUES ('"+id+"') RETURNING left(pg_walfile_name(pg_current_wal_lsn()), 8)")
		p.mu.Lock()
		if err == nil {
			p.commits = append(p.commits, postgresCommit{id, timeline[0], h, sent, time.Now()})
		} else {
			p.broken++
		}
		p.mu.Unlock()
	}
}

// resumes waits until a host other than old commits, and the name leads there.
func (p *postgres) resumes(t *testing.T, after string, old *hosts.Host) (primary *hosts.Host) {
	t.Helper()
	began := time.Now()
	eventually(t, 2*time.Minute, after+": commits are acknowledged", func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if n := len(p.commits) - 1; n >= 0 && p.commits[n].sent.After(began) && p.commits[n].host != old {
			primary = p.commits[n].host
			return nil
		}
		return errors.New("none is")
	})
	since := p.query(t, primary, "SELECT now()")[0]
	eventually(t, time.Minute, after+": a task has written by the name", func() error {
		if p.query(t, primary, "SELECT at FROM beats WHERE at > '"+since+"'") == nil {
			return errors.Join(errors.New("none has"), pause(t.Context(), time.Second/2))
		}
		return nil
	})
	return primary
}

// inStep waits until the primary has two standbys that vote.
func (p *postgres) inStep(t *testing.T) {
	t.Helper()
	eventually(t, 3*time.Minute, "all nodes are in step", func() error {
		out, err := p.c.dcos(t, "task", "exec", "postgres/node-0", "/opt/dcos/bin/dcos", "keeper", "status")
		if strings.Count(strings.Join(strings.Fields(out), " "), "true 3") != 3 {
			return errors.Join(errors.New(out), err, pause(t.Context(), 2*time.Second))
		}
		return nil
	})
}

// verify ends the writers, and checks what they were told.
func (p *postgres) verify(t *testing.T) {
	t.Helper()
	primary := p.resumes(t, "the end", nil)
	p.stop()
	stored := map[string]bool{}
	for _, id := range p.query(t, primary, "TABLE commits") {
		stored[id] = true
	}
	first := map[string]postgresCommit{} // by timeline
	for _, c := range p.commits {
		if !stored[c.id] {
			t.Fatalf("the acknowledged commit %s is missing", c.id)
		}
		if _, ok := first[c.timeline]; !ok {
			first[c.timeline] = c
		}
		for _, f := range first {
			if f.timeline == c.timeline && f.host != c.host || f.timeline > c.timeline && f.done.Before(c.sent) {
				t.Fatalf("two primaries: %s was acknowledged on timeline %s, after %s on %s", c.id, c.timeline, f.id, f.timeline)
			}
		}
	}
	t.Logf("all %d commits of %d primaries are there; %d statements failed", len(p.commits), len(first), p.broken)
}

// forgetful prepares a host to lose at a power cut what was not synced.
func forgetful(ctx context.Context, h *hosts.Host) error { return h.ForgetUnsynced(ctx) }

func TestDataPostgresFailsOverWhenItsPrimaryLosesPower(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 1, 3, forgetful)
	c.offer(t, postgresImage)
	p := installPostgres(t, c, "{"+postgresNodes+"}")
	old := p.write(t)
	if err := old.PowerOff(); err != nil {
		t.Fatal(err)
	}
	next := p.resumes(t, "a power cut", old)
	if err := old.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.inStep(t)
	shutDown(t, next)
	p.resumes(t, "a plain reboot", next)
	must(t, next.Boot(t.Context()))
	p.inStep(t)
	p.verify(t)
}

// postgresTarget returns a directory for backups that all agents share.
func (c *cluster) postgresTarget(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Chown(dir, 999, 999); err != nil {
		t.Fatal(err)
	}
	for _, h := range c.all() {
		if err := h.Share(dir); err != nil {
			t.Fatal(err)
		}
		mustRun(t, h, "sh", "-c", "echo 'host_paths: ["+dir+"]' >>/etc/dcos/config.yaml && systemctl restart dcos")
	}
	c.mustBeHealthy(t)
	return dir
}

func TestDataPostgresBringsADroppedTableBackAsTheManualSays(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.logPostgres(t)
	c.offer(t, postgresImage, "postgres:15")
	target := c.postgresTarget(t)
	c.mustDcos(t, "package", "install", "postgresql", "--yes", "--no-wait")
	w := c.walkThrough(t, readRunbook(t, "reference/services.md#postgresql"))
	w.run(t, `sed -i 's/^{/{"service": {"archive_seconds": 5}, /' options.json`)
	w.next(t, `^host=primary.postgres.dcos$`, `^node-0 +primary`)
	w.next(t, `^SELECT 1`)
	w.run(t, strings.ReplaceAll(w.book.take(t, ""), "/mnt/nfs/backups", target), `^ book\n lamp\n\(2 rows`)
	const list = `dcos task exec postgres/node-0 -- psql -c "SELECT pg_ls_dir('/opt/dcos/backup')"`
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION); errno == 0 {
		w.run(t, list+" 2>&1 || true", `could not open directory.*Permission denied`)
	} else {
		w.run(t, list, `\(\d+ rows?\)`)
		w.run(t, "dcos logs /postgres --grep Landlock", `this kernel has no Landlock`)
	}
	w.run(t, `dcos task exec /postgresql -- sh -c 'cd "$MESOS_SANDBOX"; PGPASSWORD=$(cat password) psql -h "$PWD" -p "$PORT0" \
		-c "CREATE DATABASE shop" -c "\\c shop" -c "CREATE TABLE old AS SELECT generate_series(1, 7)"'`)
	w.next(t, `^COPY 7`)
	w.run(t, "dcos service figures postgres", `(?i)connections.* [1-9]`, `(?i)replication.lag.* 0`)
}
