package postgres

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
)

// server is the PostgreSQL process of an instance. It is not safe for concurrent use.
type server struct {
	*config
	self quorum.Member
	sql  *session

	process *os.Process
	ended   chan struct{}
	writes  bool           // it is, or may become, a primary
	limits  map[string]int // the values of sharedLimits that the options ask for
	raised  bool           // it runs with higher ones

	replayed          string    // how far a standby has got
	progress, greeted time.Time // when it last got further, and last took a connection
}

// sharedLimits are the settings that a standby needs as high as its primary has them, with
// their names in the output of pg_controldata.
var sharedLimits = map[string]string{
	"max_connections": "max_connections", "max_worker_processes": "max_worker_processes", "max_wal_senders": "max_wal_senders",
	"max_prepared_transactions": "max_prepared_xacts", "max_locks_per_transaction": "max_locks_per_xact",
}

// command prepares one of PostgreSQL's programs. Its children end with it.
func command(ctx context.Context, name string, args ...string) *exec.Cmd {
	name, args = confined(name, args)
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), "LC_MESSAGES=C", "PGOPTIONS=-cstatement_timeout=0 -crole=none")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGQUIT}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// pipe runs a program. Its error has the program's last words, in one line.
func pipe(ctx context.Context, in io.Reader, out io.Writer, name string, args ...string) error {
	var said bytes.Buffer
	cmd := command(ctx, name, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = in, out, &said
	if err := cmd.Run(); err != nil {
		said.Next(max(0, said.Len()-600))
		return fmt.Errorf("%s: %w: %s", filepath.Base(name), err, strings.Join(strings.Fields(said.String()), " "))
	}
	return nil
}

// run returns the output of a program.
func run(ctx context.Context, name string, args ...string) (string, error) {
	var out strings.Builder
	err := pipe(ctx, nil, &out, name, args...)
	return out.String(), err
}

// mode is the part of the settings that follows from a server's role.
type mode struct {
	source string         // the primary's connection string
	voters *quorum.Voters // without them, no commit ever returns
	open   bool           // to standbys
	alone  bool           // it serves only the supervisor, and starts no work of its own
}

// configure writes the settings, and has a running server read them.
func (s *server) configure(m mode) error {
	own := map[string]string{
		"listen_addresses": "*", "port": strconv.Itoa(s.Port), "unix_socket_directories": s.path(runDir),
		"hba_file": s.path(accessFile), "ident_file": s.path(dataDir, "pg_ident.conf"),
		"wal_retrieve_retry_interval": "1s", "primary_conninfo": m.source, "synchronous_standby_names": "nobody",
		"restart_after_crash": "off", // every start of a primary is a new term
	}
	if m.voters != nil {
		own["synchronous_standby_names"] = standbyNames(*m.voters, s.self)
	}
	if m.alone || s.aside {
		own["listen_addresses"] = ""
	}
	if m.alone { // a subscription in a copy would take changes away from the original
		maps.Copy(own, map[string]string{
			"synchronous_standby_names": "", "max_worker_processes": "0", "max_logical_replication_workers": "0",
			"shared_buffers": "32MB", "default_transaction_read_only": "off", "statement_timeout": "0",
			"max_slot_wal_keep_size": "-1", // with any other, pg_upgrade cannot start early releases of 17
		})
	}
	if s.TLS != nil {
		own["ssl"], own["ssl_cert_file"], own["ssl_key_file"] = "on", s.inMemory(s.TLS.Certificate), s.inMemory(s.TLS.Key)
	}
	var text []byte
	for _, settings := range []map[string]string{s.Defaults, s.Settings, own} { // the last value counts
		for _, name := range slices.Sorted(maps.Keys(settings)) {
			text = fmt.Appendf(text, "%s = %s\n", name, quoted(settings[name]))
		}
	}
	if err := errors.Join(s.replace(configFile, text), s.replace(accessFile, s.access(m))); err != nil {
		return err
	}
	return s.reload()
}

// access returns pg_hba.conf. The first matching line applies, so the user's can neither lock the
// supervisors out, nor let in a standby of another term or a client without TLS.
func (c *config) access(m mode) []byte {
	lines, supervisors := []string{"local all,replication postgres trust"}, "reject"
	if m.open {
		supervisors = "scram-sha-256"
	}
	if c.TLS != nil {
		lines = append(lines, "hostnossl all,replication all all reject")
	}
	lines = append(lines, "host all,replication "+supervisorRole+" all "+supervisors,
		"host replication all all reject") // a stranger could confirm commits under a voter's name
	for _, user := range c.Pooled { // PgBouncer has applied the user's lines
		lines = append(lines, "host all "+identifier(user)+" 127.0.0.1/32 scram-sha-256")
	}
	return []byte(strings.Join(append(lines, c.Access...), "\n") + "\nhost all all all scram-sha-256\n")
}

// standbyNames returns the setting with which a commit needs a majority, counting the primary.
func standbyNames(v quorum.Voters, primary quorum.Member) string {
	var names []string
	for _, m := range v.Without(primary) {
		names = append(names, identifier(string(m)))
	}
	if names == nil {
		return ""
	}
	return fmt.Sprintf("ANY %d (%s)", len(v.Members)/2, strings.Join(names, ", "))
}

func (s *server) reload() error {
	if !s.running() {
		return nil
	}
	return s.process.Signal(syscall.SIGHUP)
}

// renew has the server take a new certificate. Open connections are not affected.
func (s *server) renew() {
	if s.copyTLS() {
		_ = s.reload() // fails if the server has ended
	}
}

// check has PostgreSQL read the settings, so that a wrong one stops an update at its first instance.
func (s *server) check(ctx context.Context) error {
	if err := s.configure(mode{}); err != nil {
		return err
	}
	s.limits = map[string]int{}
	for name := range sharedLimits {
		out, err := run(ctx, "postgres", "-C", name, "-D", s.path(runDir))
		if err == nil {
			s.limits[name], err = strconv.Atoi(strings.TrimSpace(out))
		}
		if err != nil {
			return fmt.Errorf("check the settings; correct them with dcos package update: %w", err)
		}
	}
	return s.checkPrograms(ctx)
}

func (s *server) running() bool {
	select {
	case <-s.ended:
		return false
	default:
		return s.process != nil
	}
}

// The files that make a server follow, or replay its log and begin a timeline.
const standbySignal, recoverySignal = "standby.signal", "recovery.signal"

// prepare removes what an earlier server has left, and returns the arguments of the next.
// Values of ALTER SYSTEM go too: they would win over the supervisor's.
func (s *server) prepare(dir string) ([]string, error) {
	errs := []error{
		s.root.RemoveAll(filepath.Join(runDir, filepath.Base(s.sql.socket)+".lock")),
		s.inDir(dir, func(d *os.File) error { return d.Chmod(0o700) }), // Root.Chmod can lose a race with a new link
	}
	for _, name := range []string{"postmaster.pid", standbySignal, recoverySignal} {
		errs = append(errs, s.root.RemoveAll(filepath.Join(dir, name)))
	}
	errs = append(errs, s.root.WriteFile(filepath.Join(dir, "postgresql.auto.conf"), nil, 0o600))
	return []string{"-D", s.path(dir), "--config_file=" + s.path(configFile)}, errors.Join(errs...)
}

// start starts the server in recovery. Only data that has never had a standby goes without a signal.
func (s *server) start(ctx context.Context, dir, signal string, more ...string) error {
	args, err := s.prepare(dir)
	if signal != "" {
		err = errors.Join(err, s.replace(filepath.Join(dir, signal), nil))
	}
	if err != nil {
		return err
	}
	cmd := command(context.WithoutCancel(ctx), s.program(s.major(dir), "postgres"), append(args, more...)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout // which `dcos service log` shows
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() { // until the server ends, which logs why
		_ = cmd.Wait()
		close(ended)
	}()
	s.process, s.ended, s.writes = cmd.Process, ended, signal != standbySignal
	return nil
}

// stop gives the server some time to obey a signal. When it returns, no process of the server
// will run again.
func (s *server) stop(signal syscall.Signal, limit time.Duration) {
	s.sql.close()
	if s.running() && s.process.Signal(signal) == nil {
		select {
		case <-s.ended:
		case <-time.After(limit):
			_ = s.process.Kill() // fails if it has ended
			<-s.ended
		}
	}
	// Its children have sessions of their own, and may outlive it.
	for again := true; again; {
		again = false
		all, _ := filepath.Glob("/proc/[0-9]*")
		for _, p := range all {
			dir, _ := os.Readlink(p + "/cwd")
			name, _ := os.ReadFile(p + "/comm")
			pid, _ := strconv.Atoi(filepath.Base(p))
			if dir == s.path(dataDir) && string(name) == "postgres\n" && syscall.Kill(pid, syscall.SIGKILL) == nil {
				_, _ = syscall.Wait4(pid, nil, 0, nil) // as the container's first process, the supervisor inherits it
				again = true
			}
		}
	}
}

// kill stops the server without a checkpoint. Commits that wait for standbys get no answer.
func (s *server) kill() { s.stop(syscall.SIGQUIT, 2*time.Second) }

// await waits until a condition holds in a new session, which has the newest settings.
func (s *server) await(ctx context.Context, condition string) error {
	for {
		s.sql.close()
		limited, cancel := context.WithTimeout(ctx, 3*s.patience()) // one that still recovers refuses at once
		holds := s.sql.holds(limited, condition)
		err := limited.Err()
		cancel()
		if holds {
			return nil
		}
		if err != nil {
			return fmt.Errorf("wait for the server: %w", err)
		}
		select {
		case <-s.ended:
			return errors.New("the server has ended; its log says why")
		case <-time.After(tick / 2):
		}
	}
}

func (s *server) observe(ctx context.Context, role quorum.Role) quorum.Server {
	ctx, cancel := context.WithTimeout(ctx, s.patience()/2)
	defer cancel()
	switch {
	case !s.running():
		return quorum.Server{}
	case role == quorum.Primary:
		return s.observePrimary(ctx)
	case role == quorum.Standby:
		return s.observeStandby(ctx)
	}
	return quorum.Server{Running: true}
}

func (s *server) observePrimary(ctx context.Context) quorum.Server {
	o := quorum.Server{Running: true, Standbys: map[quorum.Member]wal.LSN{}}
	rows, err := s.sql.query(ctx, `SELECT pg_current_wal_flush_lsn();
		SELECT application_name, flush_lsn FROM pg_stat_replication WHERE state = 'streaming' AND usename = '`+supervisorRole+`'`)
	if err != nil {
		return o
	}
	o.Flushed, err = wal.ParseLSN(rows[0][0])
	o.Answers = err == nil && reachable(ctx, address("127.0.0.1", s.Port)) // the session outlasts a hung listener
	for _, row := range rows[1:] {
		o.Standbys[quorum.Member(row[0])], _ = wal.ParseLSN(row[1]) // NULL until it reports
	}
	files, _ := fs.ReadDir(s.root.FS(), walPath("")) // without them, no standby is taken to be too far behind
	for _, f := range files {
		if p, ok := wal.SegmentOf(f.Name()); ok {
			o.Oldest = min(cmp.Or(o.Oldest, p.LSN), p.LSN)
		}
	}
	return o
}

func (s *server) observeStandby(ctx context.Context) quorum.Server {
	o, now := quorum.Server{Running: true}, time.Now()
	rows, err := s.sql.query(ctx, `SELECT (SELECT status FROM pg_stat_wal_receiver), pg_last_wal_replay_lsn(),
		CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END`)
	if o.Answers = err == nil; o.Answers {
		// Replay pauses when the primary has raised one of sharedLimits.
		o.Streaming, o.Stuck = rows[0][0] == "streaming", rows[0][2] != "f"
		if rows[0][1] != s.replayed {
			s.replayed, s.progress = rows[0][1], now
		}
	}
	if reachable(ctx, address("127.0.0.1", s.Port)) {
		s.greeted = now
	}
	limit := 3 * s.patience()
	if !o.Answers { // a server that starts does not say how far it is
		limit = time.Hour
	}
	if o.Stuck = o.Stuck || now.Sub(s.greeted) > 3*s.patience() || !o.Streaming && now.Sub(s.progress) > limit; o.Stuck {
		s.kill()
	} else if o.Streaming {
		s.progress = now
	}
	return o
}
