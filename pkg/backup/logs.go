package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/backup/restic"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
)

const (
	logsFolder = "logs"
	maxLog     = maxObject / 2
)

// PutLog stores a log of up to 32 MiB. If one of that name exists, it succeeds if the content is
// the same, and returns dcos.ErrConflict otherwise. Two writers at the same moment are not noticed.
func (s *Series) PutLog(ctx context.Context, name string, data []byte) error {
	switch old, err := s.GetLog(ctx, name); {
	case len(data) > maxLog:
		return fmt.Errorf("%w: log %s has %d bytes, expected at most %d", dcos.ErrInvalid, name, len(data), maxLog)
	case err == nil && !bytes.Equal(old, data):
		return fmt.Errorf("%w: log %s is stored already, with other content", dcos.ErrConflict, name)
	case !errors.Is(err, dcos.ErrNotFound):
		return err
	}
	if err := s.claim(ctx); err != nil {
		return err
	}
	head := checksum(data)
	if s.sealed != nil { // earlier releases read plain logs
		head += " " + time.Now().UTC().Format(time.RFC3339)
	}
	out := bytes.NewBufferString(head + "\n")
	if err := compress(out, func(w io.Writer) error { _, err := w.Write(data); return err }); err != nil {
		return err
	}
	return s.objects.put(ctx, logsFolder+"/"+name, out.Bytes())
}

// GetLog returns a log. The error is dcos.ErrNotFound only if the store answers that there is none.
func (s *Series) GetLog(ctx context.Context, name string) ([]byte, error) {
	if err := checkName("log", name); err != nil {
		return nil, err
	}
	stored, err := s.objects.get(ctx, logsFolder+"/"+name)
	if err != nil && !errors.Is(err, restic.ErrDamaged) {
		return nil, fmt.Errorf("log %s: %w", name, err)
	}
	sum, _, packed := splitLog(stored)
	var data []byte
	err = expand(bytes.NewReader(packed), func(r io.Reader) (err error) { data, err = io.ReadAll(io.LimitReader(r, maxLog)); return err })
	if err != nil || checksum(data) != sum {
		return nil, cmp.Or(s.checkKey(ctx), fmt.Errorf("%w: log %s is damaged: restore to an earlier time, or from a later backup", dcos.ErrInvalid, name))
	}
	return data, nil
}

// splitLog returns a stored log's checksum, the time when it was stored or zero, and its content.
func splitLog(stored []byte) (sum string, at time.Time, packed []byte) {
	head, packed, _ := bytes.Cut(stored, []byte("\n"))
	sum, when, _ := strings.Cut(string(head), " ")
	at, _ = time.Parse(time.RFC3339, when)
	return sum, at, packed
}

// LoggedUntil returns when the last log after the backup was stored, or zero if that is unknown.
func (r *Restore) LoggedUntil(ctx context.Context) (at time.Time) {
	for _, p := range r.Parts {
		last, _ := r.Series.lastLog(ctx, p.LogsFrom)
		if from, ok := wal.SegmentOf(p.LogsFrom); ok {
			own, l, _ := r.Series.archive(ctx, from.LSN, false) // after an error, no log has that name
			last = l.Segment(own.End(l) - 1)
		}
		if last != "" {
			stored, _ := r.Series.objects.get(ctx, logsFolder+"/"+last)
			_, at, _ = splitLog(stored)
		}
	}
	return at
}

// Logs returns the names of the logs, sorted.
func (s *Series) Logs(ctx context.Context) ([]string, error) {
	names, err := list(ctx, s.objects, logsFolder)
	return slices.DeleteFunc(names, unfinished), err
}

// sequenceOf returns the place of a log among those like first, or "" if it is of another kind. Names
// of one kind have the same length, and NAME.ENDING goes with NAME.
func sequenceOf(log, first string) string {
	if stem, _, _ := strings.Cut(log, "."); len(stem) == len(first) {
		return stem
	}
	return ""
}

// lastLog returns the last log of the same kind as first, which may be "".
func (s *Series) lastLog(ctx context.Context, first string) (last string, _ error) {
	if first == "" {
		return "", nil
	}
	names, err := s.Logs(ctx)
	for _, name := range names {
		if sequenceOf(name, first) == name {
			last = name
		}
	}
	return last, err
}

// needs reports whether a part needs a log: any from its first to its last, and all of other kinds.
func (p Part) needs(log string) bool {
	at := sequenceOf(log, p.LogsFrom)
	return p.LogsFrom != "" && (at == "" || at >= p.LogsFrom && (p.LogsTo == "" || at <= p.LogsTo))
}

// Alone reports whether Prune has left the backup only its own logs, so that it restores no later time.
func (r *Restore) Alone(ctx context.Context) (bool, error) {
	_, err := r.Series.objects.get(ctx, keyOf(r.Name, aloneFile))
	if errors.Is(err, dcos.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// verifyLogs checks that a log exists, unless first is "", and that neither it nor a later one is
// damaged. CheckGaps finds those that are missing in between.
func (s *Series) verifyLogs(ctx context.Context, first string) error {
	if first == "" {
		return nil
	}
	names, err := s.Logs(ctx)
	if err != nil {
		return err
	}
	at, found := slices.BinarySearch(names, first)
	if !found {
		return restic.Damaged(logsFolder+"/"+first, "is missing")
	}
	for _, name := range names[at:] {
		if _, done := s.verified.Load(name); done {
			continue
		}
		if _, err := s.GetLog(ctx, name); err != nil {
			return err
		}
		s.verified.Store(name, true)
	}
	return nil
}

// CheckGaps returns an error if a segment of PostgreSQL's log is missing between the backup and the
// end of the newest timeline, or of its own logs if it is Alone. The names of other logs do not tell.
func (r *Restore) CheckGaps(ctx context.Context) error {
	for _, p := range r.Parts {
		from, ok := wal.SegmentOf(p.LogsFrom)
		if !ok {
			continue
		}
		alone, err := r.Alone(ctx)
		if err != nil {
			return err
		}
		stored, l, err := r.Series.archive(ctx, from.LSN, alone)
		if err != nil {
			return err
		}
		if gap := stored.Gap(l, from.LSN); gap != "" && (!alone || p.needs(gap)) {
			return fmt.Errorf("%w: the backups lack the log %s, so backup %s restores nothing after that gap: use a later backup, or make one", dcos.ErrInvalid, gap, r.Name)
		}
	}
	return nil
}

// archive returns PostgreSQL's logs: all of them, or those up to a change of the major version after an offset.
func (s *Series) archive(ctx context.Context, from wal.LSN, all bool) (stored wal.Archive, l wal.Lineage, err error) {
	if stored, err = s.Logs(ctx); err == nil {
		l, err = s.lineage(ctx, stored)
	}
	if err == nil && !all {
		stored, err = stored.UpToConversion(l, from, func(name string) ([]byte, error) { return s.GetLog(ctx, name) })
	}
	if err != nil {
		return nil, nil, err
	}
	return stored, l, nil
}

// lineage reads the history of the newest timeline that has a file. The first one needs none.
func (s *Series) lineage(ctx context.Context, stored wal.Archive) (_ wal.Lineage, err error) {
	tip := stored.Tip()
	for _, name := range stored {
		if p, ok := wal.SegmentOf(name); ok {
			tip = max(tip, p.Timeline)
		}
	}
	var text []byte
	if tip > 1 {
		if text, err = s.GetLog(ctx, wal.HistoryName(tip)); err != nil {
			return nil, err
		}
	}
	return wal.ParseHistory(tip, string(text))
}
