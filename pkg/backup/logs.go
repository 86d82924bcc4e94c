package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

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
	out := bytes.NewBufferString(checksum(data) + "\n")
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
	if err != nil {
		return nil, fmt.Errorf("log %s: %w", name, err)
	}
	sum, packed, _ := bytes.Cut(stored, []byte("\n"))
	var data []byte
	err = expand(bytes.NewReader(packed), func(r io.Reader) (err error) { data, err = io.ReadAll(io.LimitReader(r, maxLog)); return err })
	if err != nil || checksum(data) != string(sum) {
		return nil, fmt.Errorf("%w: log %s is damaged: restore to an earlier time, or from a later backup", dcos.ErrInvalid, name)
	}
	return data, nil
}

// Logs returns the names of the logs, sorted.
func (s *Series) Logs(ctx context.Context) ([]string, error) {
	names, err := s.objects.list(ctx, logsFolder)
	return slices.DeleteFunc(names, unfinished), err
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
		return damaged(logsFolder+"/"+first, "is missing")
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
// end of the newest timeline. The names of other logs do not tell.
func (r *Restore) CheckGaps(ctx context.Context) error {
	for _, p := range r.Parts {
		from, ok := wal.SegmentOf(p.LogsFrom)
		if !ok {
			continue
		}
		stored, err := r.Series.Logs(ctx)
		if err != nil {
			return err
		}
		l, err := r.Series.lineage(ctx, stored)
		if err != nil {
			return err
		}
		if gap := wal.Archive(stored).Gap(l, from.LSN); gap != "" {
			return fmt.Errorf("%w: the backups lack the log %s, so backup %s restores nothing after that gap: use a later backup, or make one", dcos.ErrInvalid, gap, r.Name)
		}
	}
	return nil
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
