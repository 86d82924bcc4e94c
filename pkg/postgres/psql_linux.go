package postgres

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// plainSession ends a connection string. It undoes settings that would stop the work, hide rows,
// or make two servers write a value differently.
const plainSession = " application_name=dcos client_encoding=UTF8 options='-cstatement_timeout=0 -clock_timeout=0 " +
	"-cidle_in_transaction_session_timeout=0 -cdefault_transaction_read_only=off -csynchronous_commit=on -csearch_path=pg_catalog " +
	"-crow_security=off -cclient_min_messages=error -ctimezone=UTC -cdatestyle=ISO -cintervalstyle=postgres -cextra_float_digits=3 " +
	"-cbytea_output=hex -clc_monetary=C -cstandard_conforming_strings=on -crole=none'"

// keyword returns one more part of a connection string. It replaces an earlier one of its name.
func keyword(name, value string) string {
	return " " + name + "='" + strings.NewReplacer(`\`, `\\`, "'", `\'`).Replace(value) + "'"
}

// psql runs a script up to its first error, which quotes neither statements nor rows.
func psql(ctx context.Context, program, address string, script io.Reader, out io.Writer) error {
	return pipe(ctx, script, out, program, "-XwqAt0", "-vON_ERROR_STOP=1", "-vVERBOSITY=terse", "-d", address+plainSession)
}

// feed passes what one function writes to another, and returns the error that came first.
func feed(write func(io.Writer) error, read func(io.Reader) error) error {
	r, w := io.Pipe()
	errs := make(chan error, 2)
	go func() { // until the pipe is closed
		errs <- write(w)
		w.Close()
	}()
	errs <- read(r)
	r.Close()
	return cmp.Or(<-errs, <-errs)
}

// remote is a session with any server. psql holds it, since it may need TLS and a login.
// After an error it does nothing more, so a series of statements needs one check.
type remote struct {
	in  *os.File
	out *bufio.Scanner
	err error
}

// connect returns a session that lasts until it is closed or ctx ends.
func connect(ctx context.Context, address string) *remote {
	script, in, err := os.Pipe()
	if err != nil {
		return &remote{err: err}
	}
	out, rows := io.Pipe()
	go func() { // until psql ends
		defer script.Close()
		rows.CloseWithError(psql(ctx, "psql", address, script, rows))
	}()
	r := &remote{in: in, out: bufio.NewScanner(out)}
	r.out.Buffer(nil, maxMessage)
	r.out.Split(func(data []byte, _ bool) (int, []byte, error) {
		if row, _, whole := bytes.Cut(data, []byte{0}); whole {
			return len(row) + 1, row, nil
		}
		return 0, nil, nil
	})
	r.query("SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('idle_session_timeout', 'transaction_timeout')")
	return r
}

func (r *remote) close() { r.in.Close() }

// query runs statements, each in a transaction of its own, and returns their rows.
func (r *remote) query(statements ...string) (rows []string) {
	if r.err != nil {
		return nil
	}
	end := rand.Text()
	go fmt.Fprintf(r.in, "%s\n;SELECT '%s';\n", strings.Join(statements, "\n;"), end) // until psql has read it, or ended
	for r.out.Scan() {
		if r.out.Text() == end {
			return rows
		}
		rows = append(rows, r.out.Text())
	}
	r.err = cmp.Or(r.out.Err(), io.ErrUnexpectedEOF)
	return nil
}

// value returns the value of an expression, or "".
func (r *remote) value(expression string) string {
	return strings.Join(r.query("SELECT "+expression), "")
}

// has reports whether a table, with an optional WHERE clause, has a row. It is false after an error.
func (r *remote) has(table string) bool { return r.value("EXISTS (SELECT FROM "+table+")") == "t" }

func queryOnce(ctx context.Context, address string, statements ...string) ([]string, error) {
	r := connect(ctx, address)
	defer r.close()
	rows := r.query(statements...)
	return rows, r.err
}

func inEachDatabase(ctx context.Context, address, sql string) (all []string, _ error) {
	names, err := queryOnce(ctx, address, "SELECT datname FROM pg_database WHERE datallowconn")
	for _, name := range names {
		rows, err := queryOnce(ctx, address+keyword("dbname", name), sql)
		if err != nil {
			return nil, fmt.Errorf("database %s: %w", name, err)
		}
		all = append(all, rows...)
	}
	return all, err
}

// ownRelations selects, as c, the relations that belong to users and not to PostgreSQL or an extension.
const ownRelations = `pg_class c WHERE c.oid >= 16384 AND relpersistence <> 't'
	AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')`

// digests returns statements that give a row for each table and sequence of a database, and one for
// its large objects. Tables for which the condition does not hold are only counted.
func digests(contents string) string {
	const sum = `sum(('x' || left(md5(convert_to(%s, 'UTF8')), 16))::bit(64)::bigint)`
	return `SELECT format(CASE WHEN relkind = 'S' THEN 'SELECT %L, last_value, is_called FROM %s'
			WHEN ` + contents + ` THEN $$SELECT %L, count(*) || ' rows', ` + fmt.Sprintf(sum, "ROW(%3$s)::text") + ` FROM ONLY %2$s$$
			ELSE $$SELECT %L, count(*) || ' rows' FROM ONLY %s$$ END,
		current_database() || '.' || c.oid::regclass, c.oid::regclass,
		(SELECT string_agg(quote_ident(attname), ',' ORDER BY convert_to(attname, 'UTF8')) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped))
	FROM ` + ownRelations + ` AND relkind IN ('r', 'S') \gexec
	WITH RECURSIVE piece(id, n, hash) AS (SELECT oid, 0::bigint, '' FROM pg_largeobject_metadata
		UNION ALL SELECT id, n + 1, md5(lo_get(id, n << 20, 1 << 20)) FROM piece WHERE hash <> md5(''))
	SELECT current_database(), count(DISTINCT id) || ' large objects', ` + fmt.Sprintf(sum, "piece::text") + ` FROM piece`
}

// sameRows compares the results of digests.
func sameRows(original, copied []string) error {
	original, copied = append(slices.Sorted(slices.Values(original)), "no more"), append(slices.Sorted(slices.Values(copied)), "no more")
	for i := range min(len(original), len(copied)) {
		if original[i] != copied[i] {
			return fmt.Errorf("the original has %q, and the copy %q", original[i], copied[i])
		}
	}
	return nil
}
