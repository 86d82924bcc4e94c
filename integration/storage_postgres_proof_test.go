//go:build proof

package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
)

// awkwardSchema has what a copy is likely to miss, and awkwardRows reads it as awkwardWant.
const (
	awkwardSchema = `CREATE ROLE readers; CREATE USER "o'dd" PASSWORD 'odd' IN ROLE readers; ALTER ROLE "o'dd" SET work_mem = '7MB';
		CREATE TABLE "It's *" (id serial PRIMARY KEY, at timestamptz DEFAULT now(), f float DEFAULT random(), twice int GENERATED ALWAYS AS (id * 2) STORED);
		INSERT INTO "It's *" SELECT FROM generate_series(1, 20000);
		CREATE TABLE keyless (id int REFERENCES "It's *", note text); GRANT SELECT ON keyless TO readers;
		INSERT INTO keyless VALUES (1, 'ä'), (1, 'ä'), (2, E'\\.\n');
		CREATE TABLE parted (n int PRIMARY KEY) PARTITION BY RANGE (n); CREATE TABLE part PARTITION OF parted DEFAULT; INSERT INTO parted VALUES (5);
		CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM keyless; CREATE MATERIALIZED VIEW again AS TABLE counted;
		SELECT lo_from_bytea(4711, convert_to(repeat('x', 1500000), 'UTF8'))`
	awkwardRows = `SELECT sum(twice), (SELECT last_value >= 20000 FROM "It's *_id_seq"), (SELECT count(*) FROM keyless), (TABLE parted), (TABLE again),
		length(lo_get(4711)), has_table_privilege('o''dd', 'keyless', 'SELECT') FROM "It's *"`
	awkwardWant = `^400020000\|t\|3\|5\|3\|1500000\|t$`
)

// psql runs a statement in a task, and fails the test unless its output or its error matches.
func (c *cluster) psql(t *testing.T, task, address, sql, want string) string {
	t.Helper()
	out, err := c.dcos(t, "task", "exec", task, "--", "psql", "-wqAt", "-d", address, "-c", sql)
	if out = strings.TrimSpace(out); err != nil {
		out = err.Error()
	}
	if matchesAll(out, want) != nil || err != nil && want == "" {
		t.Fatalf("%s: got %s, want %s", sql, out, want)
	}
	return out
}

// change waits for an update.
func (p *postgres) change(t *testing.T, options string, more ...string) error {
	t.Helper()
	_, err := p.c.dcosWithin(t, 15*time.Minute, append([]string{"package", "update", p.name, "--yes", "--options", p.c.file(t, options)}, more...)...)
	return err
}

// plan waits for a plan, and ends it if it fails.
func (p *postgres) plan(t *testing.T, name string, more ...string) error {
	t.Helper()
	_, err := p.c.dcosWithin(t, 5*time.Minute, append([]string{"service", "plan", "start", p.name, name, "--wait"}, more...)...)
	if err != nil {
		p.c.mustDcos(t, "service", "plan", "stop", p.name, name)
	}
	return err
}

// pauses returns for how long commits have paused at each change of the primary.
func (p *postgres) pauses() (all []time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, c := range p.commits[1:] {
		if c.timeline != p.commits[i].timeline {
			all = append(all, c.done.Sub(p.commits[i].done).Round(100*time.Millisecond))
		}
	}
	return all
}

func postgresRefuses(t *testing.T, err error, why string) {
	t.Helper()
	must(t, matchesAll(fmt.Sprint(err), why))
}

func majorChange(from, to int, rehearseOnly bool) string {
	return fmt.Sprintf(`{"service": {"image": "postgres:%d-trixie"}, "upgrade": {"from_image": "postgres:%d-trixie", "rehearse_only": %t}}`, to, from, rehearseOnly)
}

func TestStoragePostgresGoesUpAMajorVersionAndBackWithAllRows(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 1, 3, forgetful)
	c.offerPostgres(t, "17")
	c.offerPostgres(t, "18")
	p := installPostgres(t, c, `{"service": {"image": "postgres:17-trixie"}, "databases": [{"name": "app", "owner": "app", "extensions": ["vector"]}], `+postgresNodes+"}")
	first := p.write(t)
	c.psql(t, "postgres/node-0", "app", awkwardSchema+`; CREATE TABLE near AS SELECT n, ARRAY[n, 1]::vector(2) v FROM generate_series(1, 99) n;
		CREATE INDEX ON near USING hnsw (v vector_l2_ops); CREATE TABLE obstacle (p regproc)`, "")
	runs := func(major string) {
		t.Helper()
		p.inStep(t)
		p.resumes(t, "version "+major, nil)
		for _, node := range []string{"postgres/node-0", "postgres/node-1", "postgres/node-2"} {
			c.psql(t, node, "app", awkwardRows, awkwardWant)
			c.psql(t, node, "app", "SELECT n, version() FROM near ORDER BY v <-> '[7,1]' LIMIT 1", `^7\|PostgreSQL `+major)
		}
	}
	p.update(t, `{"service": {"image": "postgres:18-trixie"}}`)
	c.awaitOutput(t, "the data is of PostgreSQL 17, and the image has 18", "task", "log", "postgres/node-1", "stderr", "--completed")
	p.resumes(t, "a plain change of the image", nil)

	postgresRefuses(t, p.change(t, majorChange(17, 18, false)), "rehearsal has failed.*public.obstacle")
	runs("17")
	must(t, p.plan(t, "switchover", "-p", "to=node-0"))
	c.psql(t, "postgres/node-0", "app", "DROP TABLE obstacle", "")
	must(t, p.change(t, majorChange(17, 18, true)))

	p.update(t, majorChange(17, 18, false))
	c.awaitOutput(t, "the data is converted", "logs", "postgres", "--grep", "converted")
	must(t, first.PowerOff())
	if got := p.query(t, p.resumes(t, "a power cut in the conversion", first), "SHOW server_version"); !strings.HasPrefix(got[0], "17") {
		t.Fatalf("the others run %s", got)
	}
	must(t, first.Boot(t.Context()))
	p.ready(t, 8*time.Minute, 3)
	runs("18")

	must(t, p.change(t, majorChange(18, 17, false)))
	runs("17")
	must(t, p.change(t, `{"upgrade": {"from_image": ""}}`))
	if left := c.mustDcos(t, "task", "exec", "postgres/node-0", "ls", "/var/lib/postgresql"); left != "data\nkeeper.json\nrun\n" {
		t.Errorf("the volume has %q", left)
	}
	p.verify(t)
	t.Log("pauses:", p.pauses())
}

// The earlier version is Debian's here, whose directories are those of the official image.
func TestStoragePostgresOfTheFirstReleaseIsUpgradedAndKeepsItsBackups(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.logPostgres(t)
	c.offerPostgres(t, "18")
	old, err := images.Get(t.Context(), postgresImage)
	must(t, err)
	c.pushPostgres(t, "15", old)
	target, p := c.postgresTarget(t), &postgres{service: &service{c, "postgres"}}
	options := c.file(t, `{"service": {"image": "postgres:15-trixie", "archive_seconds": 20}, "nodes": {"cpus": 0.5}}`)
	c.mustDcos(t, "package", "install", "postgres", "--package-version", "18", "--yes", "--options", options)
	c.mustDcos(t, "backup", "set", "postgres", "--to", target)
	c.psql(t, "postgres/node-0", "app", awkwardSchema, "")
	c.psql(t, "postgres/node-0", "postgres", "CREATE DATABASE shared TEMPLATE app", "")
	c.psql(t, "postgres/node-0", "shared", "UPDATE pg_attribute SET attoptions = NULL WHERE attrelid >= 16384; ALTER DATABASE shared SET role = readers", "")
	// Debian's minor release may be later than conda-forge's, and give columns options that this does not know.
	c.psql(t, "postgres/node-0", "app", "UPDATE pg_attribute SET attoptions = NULL WHERE attrelid >= 16384", "")
	before := time.Now().Add(time.Millisecond).Format(time.RFC3339Nano)
	must(t, p.change(t, "{}", "--package-version", "18-1"))

	w := c.walkThrough(t, readRunbook(t, "reference/services.md#postgresql-upgrades"))
	w.run(t, strings.ReplaceAll(w.book.take(t, ""), ":17", ":15"))
	w.run(t, "dcos logs postgres --grep rehearsal", "The rehearsal has brought all rows")
	c.psql(t, "postgres/node-0", "app", "CREATE TABLE since AS SELECT version(); TABLE since", "PostgreSQL 18")
	c.mustDcos(t, "task", "exec", "postgres/node-0", "/opt/dcos/bin/dcos", "keeper", "check-archive")
	c.awaitOutput(t, `(?s)(\d{8}T\d{6}Z.*good.*){2}`, "backup", "check", target)
	for as, more := range map[string][]string{"15": {"--at", before, "--options", options}, "18": nil} {
		_, err := c.dcosWithin(t, 5*time.Minute, append([]string{"backup", "restore", "postgres", "--as", "v" + as}, more...)...)
		must(t, err)
		c.psql(t, "v"+as+"/node-0", "app", awkwardRows, awkwardWant)
		c.psql(t, "v"+as+"/node-0", "app", "SHOW server_version", "^"+as)
		c.mustDcos(t, "package", "uninstall", "postgres", "--app-id", "v"+as, "--yes")
	}

	w.run(t, strings.ReplaceAll(w.book.take(t, ""), ":17", ":15"))
	c.psql(t, "postgres/node-0", "app", awkwardRows, awkwardWant)
	c.psql(t, "postgres/node-0", "app", "SELECT *, version() FROM since", "PostgreSQL 18.*PostgreSQL 15")
}

func TestStoragePostgresComesBackFromADisasterJustAfterAnUpgrade(t *testing.T) {
	parallel(t)
	c, target := bareCluster(t, "old"), t.TempDir()
	old := newPremises(t, c, target, c.agents)
	old.list(t)
	old.desk.must("install", "--hosts", "cluster.yaml", "--accept-new")
	old.enter(t)
	old.offerPostgres(t, "17")
	old.offerPostgres(t, "18")
	old.desk.must("package", "install", "postgres", "--yes", "--options", c.file(t, `{"service": {"image": "postgres:17-trixie"}}`))
	p, key := &postgres{service: &service{old.cluster, "postgres"}}, filepath.Join(old.desk.home, "recovery.key")
	must(t, p.change(t, majorChange(17, 18, true)))
	old.desk.must("backup", "cluster", "set", "--to", target, "--schedule", "never", "--save-key", key)
	old.psql(t, "postgres/node-0", "app", awkwardSchema, "") // only the log has it
	must(t, p.change(t, majorChange(17, 18, false)))
	old.awaitOutput(t, `(?s)(\d{8}T\d{6}Z.*){2}`, "backup", "list", "postgres")
	old.desk.must("backup", "cluster", "now")
	old.burnDown(t)
	all, _ := filepath.Glob(target + "/*/postgres-*/backups/*")
	for _, later := range all[1:] {
		must(t, os.RemoveAll(later))
	}

	next := newPremises(t, c, target, c.more(t, "new"))
	next.list(t)
	t.Log(next.desk.must("install", "--hosts", "cluster.yaml", "--accept-new", "--restore", target, "--recovery-key", key))
	next.enter(t)
	next.psql(t, "postgres/node-0", "app", awkwardRows, awkwardWant)
	next.psql(t, "postgres/node-0", "app", "SHOW server_version", "^18")
}

func TestStoragePostgresSwitchesOverOnceAndServesSeveralAppsThroughAPooler(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 3)
	c.offer(t, postgresImage, "pgbouncer:1.18")
	c.mustDcos(t, "secret", "set", "/postgres.wiki", "--file", c.file(t, "wiki"))
	p := installPostgres(t, c, `{"security": {"enabled": true}, "pooler": {"image": "pgbouncer:1.18", "size": 1}, "users": ["app", "wiki"],
		"databases": [{"name": "app", "owner": "app", "users": []}, {"name": "wiki", "owner": "wiki"}],
		"pg_hba": ["host app,wiki app,wiki 0.0.0.0/0 scram-sha-256", "host all all 0.0.0.0/0 reject"], `+postgresNodes+"}")
	p.tls = "sslmode=verify-full sslrootcert=" + c.file(t, c.mustDcos(t, "service", "endpoints", "postgres", "ca.crt"))
	primary := p.write(t)
	wiki := func(address, sql, want string) string {
		t.Helper()
		return c.psql(t, "postgres/node-0", "user=wiki password=wiki sslmode=verify-full sslrootcert=/etc/keeper/ca.crt host=primary.postgres.dcos "+address, sql, want)
	}
	for _, port := range []string{"port=5432", "port=6432"} {
		wiki(port, "CREATE TABLE IF NOT EXISTS pages AS SELECT 42", "")
		wiki(port+" host=standby.postgres.dcos", "SELECT pg_is_in_recovery()", "^t$")
		wiki(port+" dbname=postgres", "SELECT", "reject")
		wiki(port+" password=wrong", "SELECT", "authentication failed")
		wiki(port+" sslmode=disable", "SELECT", "no encryption|SSL required")
	}
	wiki("dbname=app", "SELECT", "permission denied")
	wiki("port=6432", "SELECT pg_backend_pid()", "^"+wiki("port=6432", "SELECT pg_backend_pid()", "")+"$")
	pooled, err := (&postgres{tls: p.tls + " port=6432"}).connect(t.Context(), primary)
	must(t, err)
	defer pooled.Close(t.Context())

	changes := 0
	once := func(after string, err error) {
		t.Helper()
		must(t, err)
		primary = p.resumes(t, after, primary)
		if changes++; len(p.pauses()) != changes {
			t.Fatalf("after %s, the primary has changed %d times, want %d", after, len(p.pauses()), changes)
		}
	}
	postgresRefuses(t, p.plan(t, "switchover", "-p", "to=node-7"), "no standby in step")
	if once("a switchover", p.plan(t, "switchover", "-p", "to=node-2")); primary != p.host(t, p.ready(t, time.Minute, 3)["node-2"]) {
		t.Errorf("the primary is on %s", primary.Name())
	}
	if _, err := firstColumn(t.Context(), pooled, "SELECT 1"); err == nil {
		t.Error("a client of the pooler stays with the former primary")
	}
	p.inStep(t)
	once("a switchover to any standby", p.plan(t, "switchover"))
	once("an update", p.change(t, `{"users": ["app"], "databases": [{"name": "app", "owner": "app"}]}`))
	wiki("", "TABLE pages", "^42$")
	once("a restart", p.plan(t, "restart"))
	postgresRefuses(t, p.change(t, `{"databases": [{"name": "app", "owner": "app", "extensions": ["vector"]}]}`), `"vector" is not available`)
	_, err = c.dcos(t, "node", "drain", primary.Name())
	once("a drain", err)
	p.verify(t)
	t.Log("pauses:", p.pauses())
}

// insistOnWriting commits to the source as a superuser that ignores a default of reading only. The
// function that it returns ends that, and tells the ids that were acknowledged.
func insistOnWriting(t *testing.T, h *hosts.Host) func() string {
	t.Helper()
	config, err := pgconn.ParseConfig("user=postgres dbname=shop port=5999 sslmode=disable host=" + h.IP())
	must(t, err)
	config.Password = postgresPassword
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan []string, 1)
	go func() {
		var ids []string
		for n := 0; pause(ctx, 50*time.Millisecond) == nil; n++ {
			if conn, err := pgconn.ConnectConfig(ctx, config); err == nil {
				if id, err := firstColumn(ctx, conn, fmt.Sprintf("BEGIN READ WRITE; INSERT INTO orders VALUES (%d) RETURNING id; COMMIT", n)); err == nil {
					ids = append(ids, id...)
				}
				conn.Close(ctx)
			}
		}
		result <- ids
	}()
	return func() string { cancel(); return strings.Join(<-result, ",") }
}

func TestStoragePostgresMovesInFromARunningServer(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 3)
	c.logPostgres(t)
	c.offerPostgres(t, "17")
	c.offerPostgres(t, "18")
	c.mustDcos(t, "secret", "set", "/old-password", "--file", c.file(t, postgresPassword))
	c.mustDcos(t, "marathon", "app", "add", c.file(t, `{"id": "/old", "cpus": 0.5, "mem": 256, "container": {"docker": {"image": "postgres:17-trixie"}},
		"args": ["postgres", "--wal_level=logical", "--timezone=Asia/Tokyo"], "constraints": [["hostname", "IS", "`+c.agents[0].Name()+`"]], "secrets": {"p": {"source": "/old-password"}},
		"env": {"POSTGRES_DB": "shop", "POSTGRES_PASSWORD": {"secret": "p"}, "PGPORT": "5999", "PGHOST": "/tmp", "PGUSER": "postgres"}}`))
	c.awaitOutput(t, "accepting", "task", "exec", "/old", "pg_isready")
	c.psql(t, "/old", "shop", awkwardSchema+`; CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (-1);
		ALTER TABLE orders ADD CHECK (id >= 0) NOT VALID, REPLICA IDENTITY FULL, OWNER TO readers, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
		CREATE TABLE audit (id serial PRIMARY KEY);
		CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.audit DEFAULT VALUES; END';
		CREATE EVENT TRIGGER note ON ddl_command_end EXECUTE FUNCTION note()`, "")
	acknowledged := insistOnWriting(t, c.agents[0])
	p, w := &postgres{service: &service{c, "postgres"}}, c.walkThrough(t, readRunbook(t, "reference/services.md#moving-into-postgresql"))
	w.run(t, strings.NewReplacer(`"old.example.com"`, `"old.dcos", "port": 5999`, `{"users"`, "{"+postgresNodes+`, "users"`).Replace(w.book.take(t, "")))
	const shop, odd = "--param=database=shop", `host=primary.postgres.dcos dbname=shop user=o\'dd password=odd`
	c.psql(t, "postgres/node-0", odd, "SELECT", "too many connections")
	c.psql(t, "postgres/node-0", "shop", "SELECT subconninfo ~ 'päss' FROM pg_subscription", "^f$")
	c.psql(t, "postgres/node-0", "shop", "SELECT min(id) FROM orders", "^-1$")

	c.psql(t, "/old", "shop", "UPDATE keyless SET note = note; CREATE TABLE late ()", "")
	postgresRefuses(t, p.plan(t, "finish-move-in", shop), "the schema has changed")
	must(t, p.change(t, `{"databases": [{"name": "shop", "owner": "shop", "users": []}]}`))
	must(t, p.plan(t, "cancel-move-in", shop))
	c.psql(t, "postgres/node-0", odd, "SELECT", "permission denied")
	c.psql(t, "postgres/node-0", "shop", "GRANT CONNECT ON DATABASE shop TO readers", "")
	c.psql(t, "/old", "shop", "SELECT (SELECT count(*) FROM pg_replication_slots), count(*) FROM pg_publication", `^0\|0$`)
	must(t, p.plan(t, "move-in", shop))

	c.psql(t, "postgres/node-0", "shop", "UPDATE parted SET n = 6", "")
	postgresRefuses(t, p.plan(t, "finish-move-in", shop), `the source is open again.*public\.part`)
	c.psql(t, "/old", "shop", "UPDATE keyless SET note = note", "")
	c.psql(t, "postgres/node-0", "shop", "UPDATE parted SET n = 5", "")

	// A command is killed in the pause, and the primary changes.
	c.mustDcos(t, "task", "exec", "postgres/node-0", "--", "sh", "-c", `/opt/dcos/bin/dcos keeper finish-move-in shop &
		for i in $(seq 2000); do grep -qa -e '--data-onl[y]' /proc/[0-9]*/cmdline && break; sleep 0.01; done; kill -9 $!`)
	c.psql(t, "/old", "postgres", "SELECT datconnlimit = 0 OR NOT datallowconn FROM pg_database WHERE datname = 'shop'", "^t$")
	must(t, p.plan(t, "switchover", "-p", "to=node-1"))

	w.next(t)
	w.run(t, "dcos logs postgres --grep pause", "is here with all rows")
	c.psql(t, "/old", "shop", "SELECT", "not currently accepting connections")
	c.psql(t, "/old", "postgres", "SELECT count(*) FROM pg_replication_slots", "^0$")
	postgresRefuses(t, p.plan(t, "cancel-move-in", shop), "is not moving in")
	c.psql(t, "postgres/node-1", "shop", "SELECT array_agg(id) @> ARRAY["+acknowledged()+"] FROM orders", "^t$")
	c.psql(t, "postgres/node-1", "shop", awkwardRows, awkwardWant)
	c.psql(t, "postgres/node-1", "shop", "INSERT INTO orders VALUES (-2)", "violates check")
	c.psql(t, "postgres/node-1", odd, "SHOW work_mem", "^7MB$")
}
