package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
)

// control returns the fields of the data's control file.
func (c *config) control(ctx context.Context) (map[string]string, error) {
	out, err := run(ctx, c.tool("pg_controldata"), "-D", c.path(dataDir))
	fields := map[string]string{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(line, ":")
		fields[name] = strings.TrimSpace(value)
	}
	return fields, err
}

func (c *config) layout(ctx context.Context) (quorum.Layout, error) {
	fields, err := c.control(ctx)
	return quorum.Layout{Major: c.major(dataDir), System: fields["Database system identifier"]}, err
}

// initdb makes an empty data directory of the image's version.
func (c *config) initdb(ctx context.Context, dir string) error {
	_, err := run(ctx, "initdb", "-D", c.path(dir), "--username=postgres", "--auth=reject", "--encoding=UTF8", "--data-checksums")
	return err
}

// lineage returns that of the newest real timeline in a data directory.
func (c *config) lineage(dir string) (wal.Lineage, error) {
	files, err := fs.ReadDir(c.root.FS(), filepath.Join(dir, "pg_wal"))
	if err != nil {
		return nil, err
	}
	for _, f := range slices.Backward(files) {
		timeline, ok := wal.HistoryOf(f.Name())
		if !ok {
			continue
		}
		text, err := c.root.ReadFile(filepath.Join(dir, "pg_wal", f.Name()))
		if err != nil {
			return nil, err
		}
		if l, err := wal.ParseHistory(timeline, string(text)); err != nil || len(l) > 1 {
			return l, err
		}
	}
	return wal.Lineage{{Timeline: 1}}, nil
}

// setLineage gives every timeline up to last a history file, with placeholders for those outside
// the lineage. PostgreSQL counts up to the first one that is missing, both to find the timeline to
// follow and to number a new one. So they are written from the top.
func (c *config) setLineage(dir string, l wal.Lineage, last uint32) error {
	for timeline := last; timeline > 1; timeline-- {
		path, text := filepath.Join(dir, "pg_wal", wal.HistoryName(timeline)), []byte(l.UpTo(timeline).History())
		if old, _ := c.root.ReadFile(path); bytes.Equal(old, text) {
			continue
		}
		if err := c.replace(path, text); err != nil {
			return err
		}
	}
	return nil
}

// end returns where the log ends. floor is that of the member.
func (c *config) end(ctx context.Context, floor wal.Position) (wal.Position, error) {
	if c.has(filepath.Join(dataDir, "backup_label")) { // a copy that has never run
		return wal.Position{}, nil
	}
	l, err := c.lineage(dataDir)
	if err != nil {
		return wal.Position{}, err
	}
	// A standby that still runs may make a checkpoint meanwhile, and recycle what is being read.
	var from, end wal.LSN
	for {
		fields, err := c.control(ctx)
		if err != nil {
			return wal.Position{}, err
		}
		checkpoint, err := wal.ParseLSN(fields["Latest checkpoint location"])
		if err != nil {
			return wal.Position{}, err
		}
		if checkpoint == from {
			break
		}
		from = checkpoint
		if end, err = wal.End(l, from, func(name string) ([]byte, error) { return c.root.ReadFile(walPath(name)) }); err != nil {
			return wal.Position{}, err
		}
	}
	// Below the floor, the half-received first segment of a timeline may hide the checkpoint.
	if end == 0 && from > floor.LSN {
		return wal.Position{}, fmt.Errorf("the log is damaged at its checkpoint %s: give %s new data with dcos service pod replace", from, c.Instance)
	}
	return l.At(end), nil
}

// adopt makes the complete newDir the data.
func (c *config) adopt() error {
	if err := c.root.RemoveAll(dataDir); err != nil {
		return err
	}
	if err := c.root.Rename(newDir, dataDir); err != nil {
		return err
	}
	return journal.SyncDir(c.Volume)
}

// sizeMiB estimates the size of a directory.
func (c *config) sizeMiB(dir string) (size int64) {
	_ = fs.WalkDir(c.root.FS(), dir, func(path string, _ fs.DirEntry, _ error) error {
		if info, err := c.root.Lstat(path); err == nil {
			size += info.Size()
		}
		return nil
	})
	return size >> 20
}

// makeRoom prepares for a copy. The old data stays until that is complete, if both fit.
func (c *config) makeRoom() error {
	var err error
	if c.sizeMiB(dataDir) > c.VolumeMiB/3 || c.has(newDir) { // the last copy may have failed for lack of room
		err = c.root.RemoveAll(dataDir)
	}
	return errors.Join(err, c.root.RemoveAll(newDir))
}
