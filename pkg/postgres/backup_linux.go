package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// basePart is the only part of a backup: the data directory as a tar archive, without the log.
const basePart = "base.tar"

var errNoStore = errors.New("the service has no target for backups: see dcos backup set")

// saver is a command that works with the primary and the store.
type saver struct {
	*config
	series  *backup.Series
	primary *quorum.Status
	address string // the primary's connection string
}

func (c *config) saver(ctx context.Context) (*saver, error) {
	series, err := backup.Saving()
	if series == nil {
		return nil, cmp.Or(err, errNoStore)
	}
	s := &saver{config: c, series: series, primary: primaryOf(c.askAll(ctx))}
	if s.primary == nil {
		return nil, errNoPrimary
	}
	s.address, err = c.source(s.primary)
	return s, cmp.Or(err, claim(ctx, series, s.primary.Database))
}

// position runs statements on the primary, the last of which returns an offset in the log.
func (s *saver) position(ctx context.Context, sql string) (wal.LSN, error) {
	out, err := run(ctx, "psql", "-XwqAt", "-d", s.address, "-c", sql)
	if err != nil {
		return 0, err
	}
	out = strings.TrimSpace(out)
	return wal.ParseLSN(out[strings.LastIndexByte(out, '\n')+1:])
}

// flush waits until the store has the log up to now, and returns what it has.
func (s *saver) flush(ctx context.Context) (wal.Archive, error) {
	end, err := s.position(ctx, markTime+"; SELECT pg_switch_wal()")
	if err != nil {
		return nil, err
	}
	for sleep.For(ctx, 4*tick) {
		if stored, err := listLogs(ctx, s.series); err != nil || stored.Has(s.primary.Lineage.Segment(end-1)) {
			return stored, err
		}
		switch now, err := s.ask(ctx, s.Hosts[s.primary.Self.Instance()]); {
		case err != nil || now.Term != s.primary.Term:
			return nil, cmp.Or(err, errors.New("the primary has changed meanwhile"))
		case now.Trouble != "":
			return nil, errors.New(now.Trouble)
		}
	}
	return nil, ctx.Err()
}

// save adds the primary's data to the backup under way. It succeeds once the store has the log
// that makes that consistent, which also proves that no failover can undo it.
func save(ctx context.Context, c *config) error {
	s, err := c.saver(ctx)
	if err != nil {
		return err
	}
	from, err := s.position(ctx, "SELECT pg_current_wal_lsn()")
	if err != nil {
		return err
	}
	first := s.primary.Lineage.Segment(from)
	err = s.series.PutFrom(ctx, backup.Name(), basePart, first, func(w io.Writer) error {
		return pipe(ctx, nil, w, c.program(s.primary.Layout.Major, "pg_basebackup"), "-d", s.address, "-D", "-", "--format=tar", "--wal-method=none", "--checkpoint=fast", "--no-manifest", "--no-password")
	})
	if err != nil {
		return err
	}
	stored, err := s.flush(ctx)
	if err != nil {
		return fmt.Errorf("the log does not reach the backups: %w", err)
	}
	if gap := stored.Gap(s.primary.Lineage, from); gap != "" {
		return fmt.Errorf("the log %s was recycled before the target could take it: raise nodes.disk, or use a faster target", gap)
	}
	for end := stored.End(s.primary.Lineage); from < end; from += wal.SegmentSize { // the engine reads back only the part
		if _, err := s.series.GetLog(ctx, s.primary.Lineage.Segment(from)); err != nil {
			return err
		}
	}
	return s.series.PutLog(ctx, first+wal.BaseSuffix, []byte(backup.Name()))
}

// checkArchive succeeds if the newest backup can be restored up to this moment. If that is from
// before a conversion, it asks for a new one instead.
func checkArchive(ctx context.Context, c *config) error {
	s, err := c.saver(ctx)
	if err != nil {
		return err
	}
	stored, err := s.flush(ctx)
	if err != nil {
		return fmt.Errorf("the log does not reach the backups: %w", err)
	}
	from, ok := stored.Base()
	if !ok {
		return nil
	}
	gap, converted, err := findGap(ctx, s.series, stored, s.primary.Lineage, from)
	if converted {
		fmt.Fprintln(os.Stderr, dcos.BackupWanted)
	} else if gap != "" {
		return fmt.Errorf("the backups lack the log %s, so nothing later can be restored: run dcos backup now", gap)
	}
	return err
}

// findGap returns the first segment that is missing after an offset, or reports that a conversion ends the log.
func findGap(ctx context.Context, series *backup.Series, stored wal.Archive, l wal.Lineage, from wal.LSN) (gap string, converted bool, _ error) {
	own, err := stored.UpToConversion(l, from, func(name string) ([]byte, error) { return series.GetLog(ctx, name) })
	if err != nil {
		return "", false, err
	}
	return own.Gap(l, from), len(own) < len(stored), nil
}

func (c *config) awaitsData() bool { return c.First && !c.has(stateFile) && !c.has(dataDir) }

// restore gives the first instance of a new service its data. The others copy it from there.
func restore(ctx context.Context, c *config) error {
	if !c.awaitsData() {
		return nil
	}
	r, err := backup.Restoring(ctx)
	if r == nil {
		return cmp.Or(err, errors.New("the service is not being restored"))
	}
	// The log of a moment ago is still on its way.
	due := time.Duration(c.ArchiveEvery)*time.Second + c.patience()
	sleep.For(ctx, min(due, time.Until(r.At.Add(due))))
	l, err := restorable(ctx, r)
	if err != nil {
		return err
	}
	if err := errors.Join(c.root.RemoveAll(newDir), c.root.Mkdir(newDir, 0o700), c.root.MkdirAll(runDir, 0o700)); err != nil {
		return err
	}
	in, out := io.Pipe()
	unpacked := make(chan error, 1)
	go func() { // until the pipe is closed
		err := pipe(ctx, in, nil, "tar", "-xf", "-", "-C", c.path(newDir))
		if err == nil {
			_, err = io.Copy(io.Discard, in) // padding
		}
		in.CloseWithError(err)
		unpacked <- err
	}()
	if err := cmp.Or(r.Read(ctx, basePart, out), out.Close(), <-unpacked); err != nil {
		return err
	}
	if own, err := imageMajor(ctx); err != nil || c.Borrows && own != c.major(newDir) {
		return err // resumeRestore runs next, in the other image
	}
	return c.finishRestore(ctx, r, l)
}

// resumeRestore takes over a backup that restore has unpacked, but could not run.
func (c *config) resumeRestore(ctx context.Context) error {
	if !c.awaitsData() {
		return nil
	}
	r, err := backup.Restoring(ctx)
	if r == nil {
		return err
	}
	l, err := restorable(ctx, r)
	if err != nil {
		return err
	}
	return c.finishRestore(ctx, r, l)
}

// finishRestore turns the backup in newDir into the data.
func (c *config) finishRestore(ctx context.Context, r *backup.Restore, l wal.Lineage) error {
	if own, err := imageMajor(ctx); err != nil || own != c.major(newDir) {
		return cmp.Or(err, fmt.Errorf("backup %s needs an image of PostgreSQL %d: name one as service.image, or as upgrade.from_image to convert the data, with dcos package update", r.Name, c.major(newDir)))
	}
	s := &server{config: c, sql: c.session()}
	defer s.kill()
	if err := s.replay(ctx, l, recoveryTarget(r)); err != nil {
		return err
	}
	return c.adopt()
}

// restorable returns the lineage of the stored log. PostgreSQL would take a gap for its end, and
// notices only if it is to reach a time.
func restorable(ctx context.Context, r *backup.Restore) (wal.Lineage, error) {
	stored, err := listLogs(ctx, r.Series)
	if err != nil {
		return nil, err
	}
	text, err := r.Series.GetLog(ctx, wal.HistoryName(stored.Tip()))
	if err != nil {
		return nil, err
	}
	l, err := wal.ParseHistory(stored.Tip(), string(text))
	if err != nil || !r.At.IsZero() {
		return l, err
	}
	for _, part := range r.Parts {
		from, _ := wal.SegmentOf(part.LogsFrom)
		switch gap, converted, err := findGap(ctx, r.Series, stored, l, from.LSN); {
		case err != nil:
			return nil, err
		case gap != "":
			return nil, fmt.Errorf("the backups lack the log %s: restore to an earlier time with --at", gap)
		case converted:
			fmt.Fprintf(os.Stdout, "warning: the major version changed after backup %s, so the restore ends at that change\n", r.Name)
		}
	}
	return l, nil
}

// recoveryTarget returns the argument that says where a restore stops. The time in a backup's name
// stands for that backup itself, which needs no later log.
func recoveryTarget(r *backup.Restore) string {
	switch at := r.At.UTC(); {
	case at.IsZero():
		return "--recovery_target="
	case at.Format("20060102T150405Z") <= r.Name:
		return "--recovery_target=immediate"
	default:
		return "--recovery_target_time=" + at.Format("2006-01-02 15:04:05.999999+00")
	}
}

// replay applies the stored log to newDir.
func (s *server) replay(ctx context.Context, l wal.Lineage, target string) error {
	program, err := os.Executable()
	err = errors.Join(err, s.root.RemoveAll(fetchFile), s.setLineage(newDir, l, l.Tip()), s.configure(mode{}))
	if err != nil {
		return err
	}
	// Any exit code up to 125 would mean that the log ends here, even that of a crash.
	args := []string{
		"--hot_standby=off", "--listen_addresses=", "--recovery_target_action=promote", fmt.Sprint("--recovery_target_timeline=", l.Tip()),
		"--restore_command=" + program + " keeper fetch %f %p || exit 200; test -e %p", target,
	}
	if err := s.start(ctx, newDir, recoverySignal, args...); err != nil {
		return err
	}
	if err := s.await(ctx, "NOT pg_is_in_recovery()"); err != nil {
		why, _ := s.root.ReadFile(fetchFile)
		return fmt.Errorf("replay the log: %s", cmp.Or(string(why), err.Error()))
	}
	s.finish()
	if l, err = s.lineage(newDir); err != nil {
		return err
	}
	return s.setLineage(newDir, l.Reached(), l.Tip())
}

// fetch copies a segment from the store, if it is there. Otherwise it leaves the reason for replay.
func fetch(ctx context.Context, c *config, args []string) error {
	series, err := backup.Source()
	if series == nil || len(args) != 2 {
		return cmp.Or(err, errors.New("only a server that is being restored can fetch its log"))
	}
	if _, ok := wal.SegmentOf(args[0]); !ok { // the histories are in place, and the source may have gone on since
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	switch data, err := series.GetLog(ctx, args[0]); {
	case errors.Is(err, dcos.ErrNotFound):
		return c.root.WriteFile(fetchFile, []byte("the backups end before the wanted time, at "+args[0]+": choose an earlier one, or none"), 0o600)
	case err != nil:
		return errors.Join(err, c.root.WriteFile(fetchFile, []byte(err.Error()), 0o600))
	default:
		return errors.Join(os.WriteFile(args[1], data, 0o600), c.root.RemoveAll(fetchFile))
	}
}
