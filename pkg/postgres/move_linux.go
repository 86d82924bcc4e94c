package postgres

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// oldestSource is the first major version from which a database can move in.
const oldestSource = 12

// outside is a server from which databases move in.
type outside struct {
	Host, User, Password, SSLMode, CA string
	Port                              int
}

// sourceLogin is the file with that server's password, which thus stays out of the catalog and the
// backups. A restored service has another name for it, and so takes no changes away from this one.
func (c *config) sourceLogin() string { return c.inMemory("source-" + c.sign("source")[:16]) }

func (c *config) writeSourceLogin() error {
	if c.Source == nil {
		return nil
	}
	password := strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(c.Source.Password)
	err := journal.WriteFile(c.sourceLogin(), []byte("*:*:*:*:"+password))
	if c.Source.CA != "" {
		err = errors.Join(err, journal.WriteFile(c.sourceLogin()+".crt", []byte(c.Source.CA)))
	}
	return err
}

func (c *config) sourceAddress() string {
	s := c.Source
	return fmt.Sprintf("port=%d dbname=postgres passfile=%s sslrootcert=%[2]s.crt connect_timeout=10 keepalives_idle=10 keepalives_interval=5", s.Port, c.sourceLogin()) +
		keyword("host", s.Host) + keyword("user", s.User) + keyword("sslmode", s.SSLMode)
}

// The comment on the database here is all that a move remembers, so that it changes together with the
// data and survives a failover. While it is movingMark, only superusers can connect.
const (
	movingMark = "dcos is moving this database in: schema %s limit %d"
	movedMark  = "dcos has moved this database in"
)

// move brings one database here by logical replication. Each of its commands can be repeated.
type move struct {
	*config
	database string
	contents bool    // of streamed tables are compared, and not only their counts
	name     string  // of the publication, the slot and the subscription
	from, to string  // the connection strings of the database
	there    *remote // the source, by its database postgres
	here     *remote // the primary, likewise

	done   bool
	schema string // its digest at the beginning; "" unless the move is under way
	limit  int    // of connections, at the source
}

// moving returns a command whose arguments are a database and perhaps what to compare.
func moving(step func(*move, context.Context) error) func(context.Context, *config, []string) error {
	return func(ctx context.Context, c *config, args []string) error {
		switch {
		case c.Source == nil:
			return errors.New("no server is named: set the options of the section source")
		case len(args) == 0 || c.Databases[args[0]] == "":
			return errors.New("the database is not in the option databases: add it there, under the name that it has at the source")
		case len(args) > 1 && args[1] != "contents" && args[1] != "counts":
			return fmt.Errorf("compare is %.20q, expected contents or counts", args[1])
		}
		address, err := c.primaryAddress(ctx)
		if err = cmp.Or(err, c.writeSourceLogin()); err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(ctx) // ends all sessions
		defer cancel()
		m := &move{
			config: c, database: args[0], contents: !slices.Contains(args[1:], "counts"), name: "dcos_" + c.sign("move", args[0])[:16],
			from: c.sourceAddress() + keyword("dbname", args[0]), to: address + keyword("dbname", args[0]),
			there: connect(ctx, c.sourceAddress()), here: connect(ctx, address),
		}
		defer m.here.close() // its lock lasts until then
		if m.there.err != nil {
			return fmt.Errorf("reach the source; check the options of that section: %w", m.there.err)
		}
		alone := m.here.value("pg_try_advisory_lock(hashtext('"+m.name+"'))") == "t"
		mark := m.here.value("shobj_description(oid, 'pg_database') FROM " + m.row())
		if m.here.err != nil || !alone {
			return cmp.Or(m.here.err, errors.New("another plan moves this database: wait for it, or stop it"))
		}
		m.done = mark == movedMark
		_, _ = fmt.Sscanf(mark, movingMark, &m.schema, &m.limit) // any other comment means no move
		return step(m, ctx)
	}
}

func (m *move) row() string   { return "pg_database WHERE datname = " + literal(m.database) }
func (m *move) slot() string  { return "pg_replication_slots WHERE slot_name = '" + m.name + "'" }
func (m *move) alter() string { return "ALTER DATABASE " + identifier(m.database) }

func (m *move) subscription() string { return "pg_subscription WHERE subname = '" + m.name + "'" }

func (m *move) mark(text string) string {
	return "COMMENT ON DATABASE " + identifier(m.database) + " IS " + literal(text)
}

// keyed holds for the tables that can be streamed. Publishing another would make the source refuse its updates.
const keyed = `relkind = 'r' AND relpersistence = 'p' AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate AND indisvalid
	AND (relreplident IN ('d', 'f') AND indisprimary OR relreplident = 'i' AND indisreplident)
	AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND (attnum = ANY (indkey) OR relreplident = 'f') AND attgenerated <> ''))`

// unvalidated are the checks that old rows may violate. The copy gets them last, as in a dump.
const unvalidated = ` FROM pg_constraint k WHERE contype = 'c' AND NOT convalidated AND coninhcount = 0 AND conrelid IN (SELECT oid FROM ` + ownRelations + `)`

// sessions opens both databases. Event triggers stay off, since what they write would make the two differ.
func (m *move) sessions(ctx context.Context) (from, to *remote) {
	const quiet = "set_config('session_replication_role', 'replica', false) WHERE current_setting('is_superuser')::bool"
	from, to = connect(ctx, m.from), connect(ctx, m.to)
	from.value(quiet)
	to.value(quiet)
	return from, to
}

// begin returns once the tables with keys are here and follow the source, which keeps serving.
func (m *move) begin(ctx context.Context) error {
	if m.done {
		return fmt.Errorf("%s has moved in already", m.database)
	}
	from, to := m.sessions(ctx)
	if m.schema == "" {
		if err := m.check(from, to); err != nil {
			return err
		}
		if err := m.copySchema(ctx, from, to); err != nil {
			return fmt.Errorf("copy the roles and the schema: %w", err)
		}
	}
	if err := m.endSessions(ctx, m.here); err != nil {
		return err
	}
	if !to.has(m.subscription()) && to.err == nil {
		tables := from.query("SELECT format('ALTER PUBLICATION " + m.name + " ADD TABLE ONLY %s', c.oid::regclass) FROM " + ownRelations + " AND " + keyed)
		from.query("SELECT pg_drop_replication_slot(slot_name) FROM "+m.slot(), "DROP PUBLICATION IF EXISTS "+m.name, "CREATE PUBLICATION "+m.name)
		from.query(tables...)
		if from.value("pg_create_logical_replication_slot('" + m.name + "', 'pgoutput')"); from.err != nil {
			return fmt.Errorf("prepare the source: %w", from.err)
		}
		to.query(from.query("SELECT format('ALTER TABLE %s DROP CONSTRAINT IF EXISTS %I', conrelid::regclass, conname)" + unvalidated)...)
		to.query("ALTER ROLE SESSION_USER SET role = none") // for the subscription's workers, if the database has a default role
		// From 16 on, changes are applied as each table's owner by default, whom row security may stop.
		asSuperuser := to.value("', run_as_owner = true' WHERE current_setting('server_version_num')::int >= 160000")
		// The source may forget a change only when most voters have it.
		to.query(fmt.Sprintf("CREATE SUBSCRIPTION %s CONNECTION %s PUBLICATION %[1]s WITH (create_slot = false, synchronous_commit = on%[3]s)",
			m.name, literal(m.from+keyword("options", "-cstatement_timeout=0 -crole=none")), asSuperuser))
	}
	if err := m.catchUp(ctx, from, to); err != nil {
		return err
	}
	to.query("ANALYZE")
	rest := from.value("pg_size_pretty(pg_table_size('pg_largeobject') + coalesce(sum(pg_table_size(c.oid)), 0)) FROM " + ownRelations + " AND relkind = 'r' AND NOT (" + keyed + ")")
	fmt.Fprintf(os.Stdout, "%s follows the source. The pause will copy %s of large objects and tables without keys.\n", m.database, rest)
	return cmp.Or(from.err, to.err)
}

// check finds what would stop a move, before anything is changed.
func (m *move) check(from, to *remote) error {
	const major = "current_setting('server_version_num')::int / 10000"
	own, why := to.value(major), ""
	switch {
	case from.value("current_setting('is_superuser')") != "on":
		why = "source.user is no superuser there: name one"
	case from.value(fmt.Sprintf("%s BETWEEN %d AND %s", major, oldestSource, cmp.Or(own, "0"))) != "t":
		why = fmt.Sprintf("the source must run PostgreSQL %d to %s: choose another service.image, or use pg_dump", oldestSource, own)
	case from.value("current_setting('wal_level')") != "logical":
		why = "the source does not allow logical replication: set its wal_level to logical, and restart it"
	case to.has(ownRelations+" AND relkind IN ('r', 'p', 'm', 'v', 'f')") || to.has("pg_largeobject_metadata"):
		why = "the database " + m.database + " is not empty here: move into a service where it is"
	}
	if err := cmp.Or(from.err, to.err); err != nil || why == "" {
		return err
	}
	return errors.New(why)
}

// copyRoles gives statements for the roles that are not in a list, and for the settings of the
// database. No role gets the powers of a superuser that way.
const copyRoles = `SELECT format('CREATE ROLE %I %sLOGIN %sINHERIT %sCREATEDB %sBYPASSRLS CONNECTION LIMIT %s PASSWORD %L VALID UNTIL %L', rolname,
		CASE WHEN NOT rolcanlogin THEN 'NO' END, CASE WHEN NOT rolinherit THEN 'NO' END, CASE WHEN NOT rolcreatedb THEN 'NO' END,
		CASE WHEN NOT rolbypassrls THEN 'NO' END, rolconnlimit, rolpassword, coalesce(rolvaliduntil, 'infinity'))
	FROM pg_authid WHERE rolname <> ALL ($1) AND rolname !~ '^pg_';
	SELECT format('GRANT %s TO %s %s', roleid::regrole, member::regrole, 'WITH ' || nullif(concat_ws(', ', CASE WHEN admin_option THEN 'ADMIN OPTION' END,
		'INHERIT ' || (to_json(m) ->> 'inherit_option'), 'SET ' || (to_json(m) ->> 'set_option')), ''))
	FROM pg_auth_members m WHERE member >= 16384 AND roleid::regrole::text !~ '^(postgres|` + supervisorRole + `|pg_.*_server_.*)$';
	SELECT format('INSERT INTO pg_db_role_setting SELECT oid, %L::regrole, %L FROM pg_database WHERE datname = current_database()
		AND NOT EXISTS (SELECT FROM pg_db_role_setting WHERE setdatabase = oid AND setrole = %1$L::regrole)', setrole::regrole, array_agg(setting))
	FROM (SELECT DISTINCT ON (setrole, split_part(setting, '=', 1)) setrole, setting FROM pg_db_role_setting, unnest(setconfig) setting
		WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
		ORDER BY setrole, split_part(setting, '=', 1), setdatabase DESC) s GROUP BY setrole`

// copySchema begins the move, in one transaction.
func (m *move) copySchema(ctx context.Context, from, to *remote) error {
	roles := from.query(strings.Replace(copyRoles, "$1", literal(to.value("array_agg(rolname) FROM pg_roles")), 1))
	limit, _ := strconv.Atoi(from.value("datconnlimit FROM " + m.row()))
	schema, digest, err := m.dumpSchema(ctx)
	if err = cmp.Or(to.err, from.err, err); err != nil {
		return err
	}
	_, err = queryOnce(ctx, m.to, slices.Concat([]string{"SET log_statement = none", "SET log_min_error_statement = panic", "SET log_min_duration_statement = -1", "BEGIN"},
		roles, []string{schema, m.alter() + " CONNECTION LIMIT 0", m.mark(fmt.Sprintf(movingMark, digest, limit)), "COMMIT"})...)
	return err
}

func (m *move) dumpSchema(ctx context.Context) (sql, digest string, err error) {
	sql, err = run(ctx, "pg_dump", "-w", "-d", m.from+plainSession, "--schema-only", "--no-publications", "--no-subscriptions", "--no-tablespaces")
	sum := sha256.New()
	for line := range strings.Lines(sql) {
		if !strings.HasPrefix(line, "--") && line[0] != '\\' { // those have versions and random keys
			sum.Write([]byte(line))
		}
	}
	return sql, hex.EncodeToString(sum.Sum(nil)), err
}

// endSessions returns once a server has no clients in the database but those of the move.
func (m *move) endSessions(ctx context.Context, server *remote) error {
	for sleep.For(ctx, tick/5) {
		if server.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'client backend' AND application_name <> 'dcos' AND datname = "+literal(m.database)) == nil {
			return server.err
		}
	}
	return ctx.Err()
}

// catchUp returns once the streamed tables have all that the source has committed so far.
func (m *move) catchUp(ctx context.Context, from, to *remote) error {
	failures := "apply_error_count + sync_error_count FROM pg_stat_subscription_stats WHERE subname = '" + m.name + "'"
	before, seen := to.value(failures), time.Now()
	at := from.value("pg_logical_emit_message(true, 'dcos', '')")
	for sleep.For(ctx, tick/2) {
		if from.has(m.slot() + " AND active") {
			seen = time.Now()
		}
		there := !to.has("pg_subscription_rel WHERE srsubstate <> 'r'") && from.has(m.slot()+" AND confirmed_flush_lsn >= "+literal(at))
		fails := to.value(failures) != before || time.Since(seen) > time.Minute
		if err := cmp.Or(from.err, to.err); err != nil || there {
			return err
		} else if fails {
			return errors.New("the changes of the source do not arrive: dcos service log says why; fix that and try again, or start cancel-move-in")
		}
	}
	return ctx.Err()
}
