package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// storeTimeout limits one request to the store of backups.
const storeTimeout = 2 * time.Minute

// markTime writes a commit. A restore can stop only before one, however idle the database was.
const markTime = "BEGIN; SELECT pg_current_xact_id(); COMMIT"

// archiver copies the committed segments of one term's primary to the store. It goes on where
// the store ends, so what a lost primary had not copied comes from its successor.
type archiver struct {
	*config
	series   *backup.Series
	sql      *session
	term     uint32
	next     wal.LSN // 0 until the store has been read
	switched time.Time
}

// archive runs until ctx ends.
func (b *board) archive(ctx context.Context, series *backup.Series) {
	a := archiver{config: b.config, series: series, sql: b.session()}
	defer a.sql.close()
	for sleep.For(ctx, 2*tick) {
		me := b.status()
		if me.Role != quorum.Primary || me.Committed == 0 {
			continue
		}
		if me.Term != a.term {
			a.term, a.next = me.Term, 0
			a.sql.close()
		}
		err := a.catchUp(ctx, &me)
		if b.setTrouble(err); err != nil {
			b.log.Warn("the log does not reach the backups", "why", err)
			sleep.For(ctx, b.patience())
		}
	}
}

func (a *archiver) catchUp(ctx context.Context, me *quorum.Status) error {
	// The slot keeps the log while the store is away, up to max_slot_wal_keep_size. It ends with the session.
	if a.sql.conn == nil {
		if _, err := a.sql.query(ctx, "SELECT pg_create_physical_replication_slot('dcos_archive', true, true)"); err != nil {
			return err
		}
	}
	if a.next == 0 {
		if err := claim(ctx, a.series, me.Database); err != nil {
			return err
		}
		stored, err := listLogs(ctx, a.series)
		if err != nil {
			return err
		}
		if err := a.put(ctx, wal.HistoryName(me.Term), []byte(me.Lineage.History())); err != nil {
			return err
		}
		a.next = max(stored.End(me.Lineage), me.Oldest)
	}
	for ; a.next+wal.SegmentSize <= me.Committed; a.next += wal.SegmentSize {
		if err := a.copySegment(ctx, me.Lineage.Segment(a.next)); err != nil {
			return err
		}
	}
	if time.Since(a.switched) < time.Duration(a.ArchiveEvery)*time.Second {
		return nil
	}
	a.switched = time.Now()
	_, err := a.sql.query(ctx, markTime+"; SELECT pg_switch_wal()")
	return err
}

// copySegment passes over one that is gone, since later backups need those after it. checkArchive reports the gap.
func (a *archiver) copySegment(ctx context.Context, name string) error {
	data, err := a.root.ReadFile(walPath(name))
	if _, after := a.root.Stat(walPath(name)); errors.Is(after, fs.ErrNotExist) { // perhaps recycled while it was read
		return nil
	} else if err = cmp.Or(err, after); err != nil {
		return err
	}
	if err := a.put(ctx, name, data); err != nil {
		return err
	}
	_, err = a.sql.query(ctx, fmt.Sprintf(`SELECT pg_replication_slot_advance(slot_name, '%s') FROM pg_replication_slots
		WHERE slot_name = 'dcos_archive' AND restart_lsn < '%[1]s'`, a.next))
	return err
}

func (a *archiver) put(ctx context.Context, name string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return a.series.PutLog(ctx, name, data)
}

// claim ties a series to one database. The replacement of a single node begins an empty one, whose
// backups would push out those that are needed then.
func claim(ctx context.Context, series *backup.Series, database string) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	err := series.PutLog(ctx, "database", []byte(database))
	if errors.Is(err, dcos.ErrConflict) {
		return errors.New("the backups are of an earlier database of this service: restore them, or set another target")
	}
	return err
}

func listLogs(ctx context.Context, series *backup.Series) (wal.Archive, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return series.Logs(ctx)
}
