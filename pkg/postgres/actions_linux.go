package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
)

// do carries out an action of the member with a status.
func (s *server) do(ctx context.Context, a quorum.Action, me *quorum.Status) (r quorum.Result, err error) {
	switch a.Verb {
	case quorum.Detach:
		if s.detach(ctx); me.Data != quorum.None {
			r.End, err = s.end(ctx, me.Floor)
			if err == nil {
				r.Layout, err = s.layout(ctx)
			}
		}
	case quorum.Clone:
		err = s.clone(ctx, &a.Primary)
	case quorum.Swap:
		err = s.swap(ctx, &a.Primary)
	case quorum.Yield:
		s.yield()
	case quorum.Rewind:
		err = s.rewind(ctx, &a.Primary)
	case quorum.Follow:
		err = s.follow(ctx, &a.Primary)
	case quorum.Promote:
		if r.Lineage, err = s.promote(ctx, me); err == nil {
			r.Layout, err = s.layout(ctx)
		}
	case quorum.Require:
		err = s.require(ctx, me.Voters)
	case quorum.Wait:
	}
	r.Failed, r.Spoiled = err != nil, errors.Is(err, errSpoiled)
	return r, err
}

// detach keeps a standby running if it can, which saves it the replay since its last checkpoint.
// In the wait that is looked for, it has no receiver, and reads its settings before it starts one.
func (s *server) detach(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.patience()/2)
	defer cancel()
	const idle = `current_setting('primary_conninfo') = '' AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver)
		AND EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup' AND wait_event = 'RecoveryRetrieveRetryInterval')`
	if s.writes || !s.running() || s.configure(mode{}) != nil || s.await(ctx, idle) != nil {
		s.kill()
	}
}

// yield ends the server in good order: a primary sends its whole log first.
func (s *server) yield() { s.stop(syscall.SIGINT, s.patience()) }

// source returns the connection string for a primary. It holds no secret, since servers log it.
func (c *config) source(primary *quorum.Status) (string, error) {
	file := filepath.Join(c.Memory, "pgpass")
	text := fmt.Sprintf("host=%s port=%d user=%s dbname=postgres passfile=%s connect_timeout=%d keepalives_idle=10 keepalives_interval=5 keepalives_count=4",
		c.Hosts[primary.Self.Instance()], c.Port, supervisorRole, file, c.Patience)
	if c.TLS != nil {
		text += " sslmode=verify-full sslrootcert=" + c.inMemory(c.TLS.CA)
	}
	return text, journal.WriteFile(file, []byte("*:*:*:*:"+c.termPassword(primary.Term)))
}

func (s *server) clone(ctx context.Context, primary *quorum.Status) error {
	s.kill()
	if err := s.makeRoom(); err != nil {
		return err
	}
	if err := s.copyPrimary(ctx, primary, newDir); err != nil {
		return err
	}
	return s.adopt()
}

func (c *config) copyPrimary(ctx context.Context, primary *quorum.Status, dir string) error {
	source, err := c.source(primary)
	if err == nil {
		_, err = run(ctx, c.program(primary.Layout.Major, "pg_basebackup"), "-d", source, "-D", c.path(dir), "--checkpoint=fast", "--no-manifest", "--no-clean", "--no-password")
	}
	return err
}

// swap gets a consistent copy of the primary's data before it gives up its own.
func (s *server) swap(ctx context.Context, primary *quorum.Status) error {
	s.kill()
	return s.beside(newDir, func(next *server) error {
		if err := next.copyPrimary(ctx, primary, dataDir); err != nil {
			return err
		}
		if err := errors.Join(next.setLineage(dataDir, primary.Lineage, primary.Term), next.configure(mode{})); err != nil {
			return err
		}
		if err := next.startStandby(ctx); err != nil {
			return err
		}
		if err := next.await(ctx, "true"); err != nil {
			return err
		}
		return s.takeData(next)
	})
}

func (s *server) rewind(ctx context.Context, primary *quorum.Status) error {
	s.kill()
	source, err := s.source(primary)
	args, unprepared := s.prepare(dataDir)
	if err := errors.Join(err, unprepared, s.configure(mode{})); err != nil {
		return err
	}
	for _, step := range [][]string{
		// pg_rewind needs a clean shutdown that has kept the log, and the new timeline in the primary's control file.
		append(append([]string{s.tool("postgres"), "--single"}, args...), "--wal_keep_size=1TB", "template1"),
		{"psql", "-Xw", "-d", source, "-c", "CHECKPOINT"},
		{s.tool("pg_rewind"), "-D", s.path(dataDir), "--source-server", source},
	} {
		if _, err := run(ctx, step[0], step[1:]...); err != nil {
			return err
		}
	}
	if !s.has(filepath.Join(dataDir, "backup_label")) {
		return errors.New("pg_rewind has found nothing to undo")
	}
	return nil
}

func (s *server) follow(ctx context.Context, primary *quorum.Status) error {
	had, err := s.lineage(dataDir)
	if err != nil {
		return err
	}
	if primary.Lineage.UpTo(had.Tip()) == nil { // a running server follows only descendants of its timeline
		s.kill()
	}
	source, err := s.source(primary)
	if err = errors.Join(err, s.setLineage(dataDir, primary.Lineage, primary.Term)); err != nil {
		return err
	}
	s.progress, s.greeted = time.Now(), time.Now()
	if err := s.configure(mode{source: source + " application_name=" + string(s.self)}); err != nil || s.running() {
		return err
	}
	return s.startStandby(ctx)
}

func (s *server) startStandby(ctx context.Context) error {
	fields, err := s.control(ctx)
	if err != nil {
		return err
	}
	var raised []string
	for name, field := range sharedLimits {
		if n, _ := strconv.Atoi(fields[field+" setting"]); n > s.limits[name] {
			raised = append(raised, fmt.Sprintf("--%s=%d", name, n))
		}
	}
	s.raised = raised != nil
	return s.start(ctx, dataDir, standbySignal, raised...)
}

var errSpoiled = errors.New("the server has not recovered the log for which it was elected")

func (s *server) promote(ctx context.Context, me *quorum.Status) (wal.Lineage, error) {
	if err := s.endRecovery(ctx, me); err != nil {
		return nil, err
	}
	l, err := s.lineage(dataDir)
	if err != nil {
		return nil, err
	}
	if l.Tip() != me.Term || l.Clamp(me.End) != me.End {
		return nil, fmt.Errorf("%w: it has the timelines %v, expected %d after %v", errSpoiled, l, me.Term, me.End)
	}
	if err := s.convertIfOrdered(ctx, me, l); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 6*s.patience()) // the voters wait meanwhile
	defer cancel()
	if err := s.sql.setRole(ctx, supervisorRole, "LOGIN SUPERUSER REPLICATION", s.termPassword(me.Term)); err != nil {
		return nil, err
	}
	if err := s.sql.provide(ctx, s.config); err != nil {
		s.log.Error("the primary serves without a part of its options", "why", err)
	}
	return l, s.configure(mode{voters: &me.Voters, open: true})
}

// endRecovery makes the server begin the timeline of the term, at the end of its log.
func (s *server) endRecovery(ctx context.Context, me *quorum.Status) error {
	had, err := s.lineage(dataDir)
	if err != nil {
		return err
	}
	kept := had.UpTo(me.End.Timeline)
	if s.writes = true; s.raised || len(kept) < len(had) {
		s.kill()
	}
	// The first segment of a timeline that was never reached holds the end of its parent.
	for _, unreached := range had[len(kept):] {
		err := s.root.Rename(walPath(wal.SegmentName(unreached.Timeline, me.End.LSN-1)), walPath(wal.SegmentName(kept.Tip(), me.End.LSN-1)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := errors.Join(s.setLineage(dataDir, kept, me.Term-1), s.configure(mode{voters: &me.Voters})); err != nil {
		return err
	}
	if s.running() {
		limited, cancel := context.WithTimeout(ctx, s.patience())
		defer cancel()
		_, err = s.sql.query(limited, "SELECT pg_promote(false)")
	} else { // without readers, recovery does not insist on sharedLimits
		err = s.start(ctx, dataDir, recoverySignal, "--hot_standby=off", "--restore_command=exit 1", fmt.Sprint("--recovery_target_timeline=", kept.Tip()))
	}
	if err != nil {
		return err
	}
	return s.await(ctx, "NOT pg_is_in_recovery()")
}

func (s *server) require(ctx context.Context, v quorum.Voters) error {
	if err := s.configure(mode{voters: &v, open: true}); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	err := s.await(limited, "current_setting('synchronous_standby_names') = "+literal(standbyNames(v, s.self)))
	if err == nil && len(v.Members) == 2 { // it is the checkpointer that tells sessions to begin waiting
		_, err = s.sql.query(ctx, "CHECKPOINT")
	}
	return err
}
