package postgres

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// beside calls do with a server whose volume is a new directory in this one's, and removes both afterwards.
func (s *server) beside(dir string, do func(*server) error) (err error) {
	if err := errors.Join(s.root.RemoveAll(dir), s.root.MkdirAll(filepath.Join(dir, runDir), 0o700)); err != nil {
		return err
	}
	c := *s.config
	if c.root, err = s.root.OpenRoot(dir); err != nil {
		return err
	}
	defer c.root.Close()
	c.Volume, c.aside = s.path(dir), true
	other := &server{config: &c, sql: c.session(), limits: s.limits}
	err = do(other)
	other.kill()
	return cmp.Or(err, s.root.RemoveAll(dir))
}

// takeData exchanges the data of two servers in one step.
func (s *server) takeData(other *server) error {
	s.kill()
	other.finish()
	return s.inDir(".", func(here *os.File) error {
		return other.inDir(".", func(there *os.File) error {
			if err := unix.Renameat2(int(here.Fd()), dataDir, int(there.Fd()), dataDir, unix.RENAME_EXCHANGE); err != nil {
				return fmt.Errorf("exchange the data directories: %w", err)
			}
			return errors.Join(here.Sync(), there.Sync())
		})
	})
}

// startAs starts a server that goes on with its timeline.
func (s *server) startAs(ctx context.Context, m mode) error {
	if err := s.configure(m); err != nil {
		return err
	}
	if err := s.start(ctx, dataDir, ""); err != nil {
		return err
	}
	return s.await(ctx, "true")
}

// finish stops the server with a checkpoint.
func (s *server) finish() { s.stop(syscall.SIGINT, time.Hour) }

// local returns the connection string for the server's socket.
func (s *server) local() string {
	return fmt.Sprintf("host=%s port=%d user=postgres dbname=postgres", s.path(runDir), s.Port)
}

// convert gives next this server's data, in the image's version. Both are stopped before and after.
// The old data stays usable, except in a rehearsal.
func (s *server) convert(ctx context.Context, next *server, rehearsal bool) error {
	defer s.kill()
	if err := next.initdb(ctx, dataDir); err != nil {
		return err
	}
	up := next.major(dataDir) > s.major(dataDir)
	if up && !rehearsal { // pg_upgrade copies files as they are, and clients wait
		return s.pgUpgrade(ctx, next)
	}
	if err := s.startAs(ctx, mode{alone: true}); err != nil {
		return err
	}
	before, err := inEachDatabase(ctx, s.local(), digests("true"))
	if err == nil && up {
		s.finish()
		err = s.pgUpgrade(ctx, next, "--link")
	}
	if err == nil {
		err = next.startAs(ctx, mode{alone: true})
	}
	if err == nil && !up {
		err = s.dumpInto(ctx, next)
	}
	if err != nil {
		return err
	}
	after, err := inEachDatabase(ctx, next.local(), digests("true"))
	next.finish()
	return cmp.Or(err, sameRows(before, after))
}

func (s *server) pgUpgrade(ctx context.Context, next *server, more ...string) error {
	if err := errors.Join(s.configure(mode{alone: true}), next.configure(mode{alone: true})); err != nil {
		return err
	}
	cmd := command(ctx, "pg_upgrade", append(more, "--username=postgres", "--old-bindir", filepath.Dir(s.tool("postgres")),
		"-d", s.path(dataDir), "-o", "--config_file="+s.path(configFile), "-D", next.path(dataDir), "-O", "--config_file="+next.path(configFile))...)
	cmd.Dir, cmd.WaitDelay = next.path(runDir), time.Second
	out, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}
	// Its output ends with the check that has failed, and names files that are about to be removed.
	fmt.Fprintf(os.Stdout, "%s\n", out)
	why := string(out[bytes.LastIndex(out, []byte(" ok\n"))+1:])
	why, _, _ = strings.Cut(strings.TrimSpace(strings.TrimPrefix(why, "ok")), "\n")
	for _, pattern := range []string{"*.txt", "log/*.log"} {
		files, _ := fs.Glob(next.root.FS(), dataDir+"/pg_upgrade_output.d/*/"+pattern)
		for _, name := range files {
			text, _ := next.root.ReadFile(name)
			for line := range strings.Lines(string(text)) { // other lines of the logs have hashes of passwords
				if strings.HasSuffix(name, ".txt") || strings.Contains(line, "ERROR: ") || strings.Contains(line, "FATAL: ") {
					fmt.Fprint(os.Stdout, line)
					why = fmt.Sprintf("%.1000s %s", why, line)
				}
			}
		}
	}
	return fmt.Errorf("pg_upgrade: %w: %.300s; dcos logs --all has more", err, strings.Join(strings.Fields(why), " "))
}

// dumpInto converts to an earlier version, which pg_upgrade cannot do.
func (s *server) dumpInto(ctx context.Context, next *server) error {
	if !s.sql.holds(ctx, `NOT EXISTS (SELECT FROM pg_prepared_xacts) AND NOT EXISTS (SELECT FROM pg_database WHERE NOT datallowconn AND datname <> 'template0')`) {
		return errors.New("a dump would lack prepared transactions, and databases that allow no connections: end the former, and open or drop the latter")
	}
	return feed(func(w io.Writer) error {
		return feed(func(w io.Writer) error { return pipe(ctx, nil, w, s.tool("pg_dumpall"), "-d", s.local()+plainSession) },
			func(r io.Reader) error { return forEarlier(w, r, next.major(dataDir)) })
	}, func(r io.Reader) error { return psql(ctx, s.tool("psql"), next.local(), r, nil) })
}

// forEarlier copies a dump without the boilerplate that a new server of an earlier version refuses.
func forEarlier(to io.Writer, dump io.Reader, major int) error {
	in, out := bufio.NewReader(dump), bufio.NewWriter(to)
	for roles, previous := true, ""; ; {
		piece, err := in.ReadSlice('\n')
		line := string(piece)
		roles = roles && !strings.HasPrefix(line, `\connect `)
		switch {
		case roles && line == "CREATE ROLE postgres;\n",
			major < 17 && line == "SET transaction_timeout = 0;\n" && previous == "SET idle_in_transaction_session_timeout = 0;\n":
			line = ""
		case roles && major < 16 && strings.HasPrefix(line, "GRANT "):
			line = strings.NewReplacer(" WITH INHERIT TRUE GRANTED", " GRANTED", ", INHERIT TRUE GRANTED", " GRANTED").Replace(line)
		}
		previous = line
		if _, failed := out.WriteString(line); failed != nil || errors.Is(err, io.EOF) {
			return out.Flush()
		} else if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}
