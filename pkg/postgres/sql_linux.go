package postgres

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
)

// supervisorRole is the user as which supervisors and standbys reach the primary.
const supervisorRole = "dcos_keeper"

// sessionSettings keep the user's settings from affecting the supervisor, and passwords out of
// logs. Its commits wait for no standby: standbys cannot connect before the first of them.
const sessionSettings = "user postgres database postgres application_name keeper search_path pg_catalog client_encoding UTF8 " +
	"synchronous_commit local statement_timeout 0 lock_timeout 0 idle_session_timeout 0 default_transaction_read_only off " +
	"log_statement none log_min_error_statement panic log_min_duration_statement -1 log_min_duration_sample -1 " +
	"log_transaction_sample_rate 0 track_activities off pg_stat_statements.track none"

// maxMessage limits a message of the server, and a status of a peer.
const maxMessage = 1 << 20

// session runs statements on the instance's own server. Over its socket that takes no login, no
// TLS and no types, so a driver would only add to the binary.
type session struct {
	socket string
	more   []string // settings that not every version has
	conn   net.Conn
	in     *bufio.Reader
}

func (c *config) session() *session {
	s := &session{socket: c.path(runDir, fmt.Sprint(".s.PGSQL.", c.Port))}
	if c.Settings["transaction_timeout"] != "" {
		s.more = []string{"transaction_timeout", "0"}
	}
	return s
}

func (s *session) close() {
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}

// query returns the rows of statements as text, with NULL as "".
func (s *session) query(ctx context.Context, sql string) ([][]string, error) {
	if s.conn == nil {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", s.socket)
		if err != nil {
			return nil, err
		}
		s.conn, s.in = conn, bufio.NewReader(conn)
		const version3 = "\x00\x03\x00\x00"
		words := slices.Concat(strings.Fields(sessionSettings), s.more, []string{"default_transaction_isolation", "read committed", ""})
		if _, err := s.exchange(ctx, "", version3+strings.Join(words, "\x00")); err != nil {
			return nil, err
		}
	}
	return s.exchange(ctx, "Q", sql)
}

// holds reports whether a condition is known to be true.
func (s *session) holds(ctx context.Context, condition string) bool {
	rows, err := s.query(ctx, "SELECT WHERE "+condition)
	return err == nil && len(rows) == 1
}

func (s *session) exchange(ctx context.Context, kind, body string) (rows [][]string, err error) {
	conn := s.conn
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	message := binary.BigEndian.AppendUint32([]byte(kind), uint32(len(body)+5))
	if _, err = conn.Write(append(message, body+"\x00"...)); err == nil {
		rows, err = readRows(s.in)
	}
	if err != nil {
		s.close()
	}
	return rows, err
}

var errProtocol = errors.New("the server has sent a damaged message")

// readRows reads messages until the server waits for the next statement, or reports an error.
func readRows(in io.Reader) (rows [][]string, err error) {
	for {
		var head [5]byte
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return nil, err
		}
		size := binary.BigEndian.Uint32(head[1:]) - 4
		if size > maxMessage {
			return nil, errProtocol
		}
		body := make([]byte, size)
		if _, err := io.ReadFull(in, body); err != nil {
			return nil, err
		}
		switch head[0] {
		case 'Z':
			return rows, nil
		case 'E':
			_, text, _ := strings.Cut(string(body), "\x00M")
			text, _, _ = strings.Cut(text, "\x00")
			return nil, errors.New(text)
		case 'D':
			var row []string
			for body = body[min(2, len(body)):]; len(body) >= 4; {
				n := max(0, int(int32(binary.BigEndian.Uint32(body))))
				if n > len(body)-4 {
					return nil, errProtocol
				}
				row, body = append(row, string(body[4:4+n])), body[4+n:]
			}
			rows = append(rows, row)
		}
	}
}

// quoted writes a value of a setting.
func quoted(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, "'", "''", "\n", `\n`, "\x00", `\000`).Replace(text) + "'"
}

func literal(text string) string { return "E" + quoted(text) }

func identifier(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// setRole creates a user or changes it. One that an operator has locked out stays so, unless rights say otherwise.
func (s *session) setRole(ctx context.Context, name, rights, password string) error {
	verb := "CREATE"
	if s.holds(ctx, literal(name)+" IN (SELECT rolname FROM pg_roles)") {
		verb = "ALTER"
	}
	if _, err := s.query(ctx, fmt.Sprintf("%s USER %s %s PASSWORD %s", verb, identifier(name), rights, literal(password))); err != nil {
		return fmt.Errorf("set up the user %s: %w", name, err)
	}
	return nil
}

const createDatabase = "CREATE DATABASE %s OWNER %s TEMPLATE template0"

// provide creates the users and databases of the options. It drops none.
func (s *session) provide(ctx context.Context, c *config) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(c.Users)) {
		errs = append(errs, s.setRole(ctx, name, "", c.Users[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(c.Databases)) {
		form := createDatabase
		if s.holds(ctx, literal(name)+" IN (SELECT datname FROM pg_database)") {
			form = "ALTER DATABASE %s OWNER TO %s"
		}
		if _, err := s.query(ctx, fmt.Sprintf(form, identifier(name), identifier(c.Databases[name]))); err != nil {
			errs = append(errs, fmt.Errorf("set up the database %s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}
