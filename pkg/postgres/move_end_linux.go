package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/sleep"
)

// finish closes the source's database, brings the rest, compares, and opens the one here.
// At no time are both open.
func (m *move) finish(ctx context.Context) error {
	if m.done {
		return m.dropSlot(ctx)
	}
	if m.schema == "" || !m.here.has(m.subscription()) {
		return fmt.Errorf("%s does not follow the source: start the plan move-in first", m.database)
	}
	if err := m.reopen(ctx); err != nil { // after an attempt that was killed
		return err
	}
	from, to := m.sessions(ctx)
	if err := m.sameSchema(ctx); err != nil {
		return err
	}
	checks := from.value(`format('ALTER TABLE %s ADD CONSTRAINT %I %s; COMMENT ON CONSTRAINT %2$I ON %1$s IS %4$L;',
		conrelid::regclass, conname, pg_get_constraintdef(k.oid), obj_description(k.oid, 'pg_constraint'))` + unvalidated)
	if err := m.catchUp(ctx, from, to); err != nil {
		return err
	}
	began := time.Now()
	if err := m.pause(ctx, from, to); err != nil {
		if m.reopen(ctx) != nil {
			return fmt.Errorf("the source may be closed until you try again or start cancel-move-in: %w", err)
		}
		return fmt.Errorf("the source is open again: %w", err)
	}
	to.query("BEGIN", checks, m.unsubscribe(), m.alter()+" CONNECTION LIMIT -1", m.mark(movedMark), "COMMIT")
	if to.err != nil {
		return fmt.Errorf("the move may be complete, so the source stays closed; try again: %w", to.err)
	}
	fmt.Fprintf(os.Stdout, "%s is here with all rows, after a pause of %s. At the source it stays closed.\n", m.database, time.Since(began).Round(tick/5))
	from.query("DROP PUBLICATION " + m.name)
	return m.dropSlot(ctx)
}

func (m *move) sameSchema(ctx context.Context) error {
	_, digest, err := m.dumpSchema(ctx)
	if err == nil && digest != m.schema {
		return errors.New("the schema has changed at the source: start cancel-move-in, and then move-in again")
	}
	return err
}

// pause makes both databases equal. pg_dump needs a new session, so at first the source is closed
// in a way that superusers can get round. The comparison comes after it is closed to all.
func (m *move) pause(ctx context.Context, from, to *remote) error {
	m.there.query(m.alter()+" CONNECTION LIMIT 0", m.alter()+" SET default_transaction_read_only = on")
	if err := m.endSessions(ctx, m.there); err != nil {
		return err
	}
	if err := m.copyRest(ctx, to); err != nil {
		return err
	}
	if err := m.sameSchema(ctx); err != nil {
		return err
	}
	m.there.query(m.admit(false))
	if err := m.endSessions(ctx, m.there); err != nil {
		return err
	}
	if from.has("pg_prepared_xacts WHERE database = current_database()") {
		return errors.New("it has prepared transactions: end them, and try again")
	}
	if err := m.catchUp(ctx, from, to); err != nil {
		return err
	}
	filled := from.value("coalesce(array_agg(oid::regclass), '{}') FROM pg_class WHERE relkind = 'm' AND relispopulated")
	sql, original := digests(fmt.Sprintf("%t OR NOT (%s)", m.contents, keyed)), make(chan []string)
	go func() { original <- from.query(sql) }()
	to.query("DO " + literal(strings.Replace(refreshViews, "$1", literal(filled), 1)))
	copied := to.query(sql)
	differ := sameRows(<-original, copied)
	return cmp.Or(from.err, to.err, differ)
}

// refreshViews fills a list of materialized views, each after those that it reads.
const refreshViews = `DECLARE todo regclass[] := $1; v regclass; before int; BEGIN
	SET LOCAL row_security = on;
	FOREACH v IN ARRAY todo LOOP EXECUTE format('REFRESH MATERIALIZED VIEW %s WITH NO DATA', v); END LOOP;
	WHILE todo <> '{}' LOOP
		before := cardinality(todo);
		FOREACH v IN ARRAY todo LOOP BEGIN
			EXECUTE format('REFRESH MATERIALIZED VIEW %s', v);
			todo := array_remove(todo, v);
		EXCEPTION WHEN object_not_in_prerequisite_state THEN END; END LOOP;
		IF cardinality(todo) = before THEN RAISE 'cannot fill the materialized views %', todo; END IF;
	END LOOP; END`

// emptyRest removes what an earlier copyRest has brought, and switches triggers off for the next.
const emptyRest = `SET session_replication_role = replica;
	SELECT format('DELETE FROM ONLY %s', c.oid::regclass) FROM ` + ownRelations + ` AND relkind = 'r' AND c.oid NOT IN (SELECT srrelid FROM pg_subscription_rel)
	UNION ALL SELECT format('DELETE FROM ONLY %s %s', id::regclass, condition)
		FROM pg_extension, unnest(extconfig, extcondition) t(id, condition) JOIN pg_class c ON c.oid = id WHERE relkind = 'r'
	UNION ALL SELECT format('SELECT lo_unlink(%s)', oid) FROM pg_largeobject_metadata \gexec
`

// copyRest brings what is not streamed: the other tables, sequences and large objects. Its commits
// need not wait, since the one that opens the database does.
func (m *move) copyRest(ctx context.Context, to *remote) error {
	args := to.query("SELECT '--exclude-table-data=' || srrelid::regclass FROM pg_subscription_rel")
	if to.err != nil {
		return to.err
	}
	return feed(func(w io.Writer) error {
		return pipe(ctx, nil, w, "pg_dump", append(args, "-w", "--data-only", "-d", m.from+plainSession)...)
	}, func(r io.Reader) error {
		return psql(ctx, "psql", m.to, io.MultiReader(strings.NewReader("SET synchronous_commit = off;"+emptyRest), r), nil)
	})
}

// admit returns statements that open or close the source's database, and undo the rest of a pause.
func (m *move) admit(open bool) string {
	return fmt.Sprintf("BEGIN; %s ALLOW_CONNECTIONS %t CONNECTION LIMIT %d; %[1]s RESET default_transaction_read_only; COMMIT", m.alter(), open, m.limit)
}

// reopen ends a pause, even for a command that is being stopped.
func (m *move) reopen(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	there := connect(ctx, m.sourceAddress())
	if !there.has(m.row() + " AND (NOT datallowconn OR datconnlimit = 0)") {
		return there.err
	}
	there.query(m.admit(true))
	// The sessions that superusers have begun meanwhile could only read.
	there.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'client backend' AND datname = " + literal(m.database))
	return there.err
}

func (m *move) unsubscribe() string {
	return fmt.Sprintf("ALTER SUBSCRIPTION %s DISABLE; ALTER SUBSCRIPTION %[1]s SET (slot_name = NONE); DROP SUBSCRIPTION %[1]s", m.name)
}

// dropSlot lets the source remove its log again.
func (m *move) dropSlot(ctx context.Context) error {
	for m.there.has(m.slot()+" AND active") && sleep.For(ctx, tick) {
		m.there.value("pg_terminate_backend(active_pid) FROM " + m.slot())
	}
	m.there.value("pg_drop_replication_slot(slot_name) FROM " + m.slot())
	return m.there.err
}

// cancelMove takes a database and the option databases, whose users and extensions the empty one gets again.
func cancelMove(ctx context.Context, c *config, args []string) error {
	var all []database
	if len(args) != 2 || json.Unmarshal([]byte(args[1]), &all) != nil {
		return errors.New("expected a database, and all databases as JSON")
	}
	if err := moving((*move).cancel)(ctx, c, args[:1]); err != nil {
		return err
	}
	return c.setUp(ctx, all)
}

// cancel leaves the source as it was, and the database here empty. It needs the source's database,
// without which the copy may be all that is left.
func (m *move) cancel(ctx context.Context) error {
	if m.schema == "" && m.here.has(m.row()) {
		return fmt.Errorf("%s is not moving in, and stays as it is", m.database)
	}
	if m.schema != "" {
		if err := m.reopen(ctx); err != nil {
			return err
		}
		from, to := m.sessions(ctx)
		switch subscribed := to.has(m.subscription()); {
		case subscribed && !from.has("pg_publication WHERE pubname = '"+m.name+"'"):
			return cmp.Or(from.err, errors.New("the copy has come from another database, and stays: name that one's server as source"))
		case subscribed && from.has(m.slot()):
			to.query("DROP SUBSCRIPTION " + m.name) // with the slots of tables that are still being copied
		case subscribed && from.err == nil:
			to.query(m.unsubscribe())
		}
		if to.err != nil {
			return to.err
		}
		from.query("DROP PUBLICATION IF EXISTS " + m.name)
		if err := cmp.Or(from.err, m.dropSlot(ctx)); err != nil {
			return err
		}
		m.here.query("DROP DATABASE " + identifier(m.database) + " (FORCE)")
	}
	m.here.query(fmt.Sprintf(createDatabase, identifier(m.database), identifier(m.Databases[m.database])))
	return m.here.err
}
