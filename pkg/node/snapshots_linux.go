package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/cluster/snapshots"
	"github.com/dcos-go/dcos/pkg/state"
)

const snapshotTimeout = 10 * time.Minute

// SaveSnapshot implements controllers.Outside.
func (m *outside) SaveSnapshot(ctx context.Context, v state.View, s *state.SnapshotSchedule, now dcos.Time) (o snapshots.Outcome) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	if m.hung != s.Target.URL || len(m.saved) > 0 {
		m.saved = make(chan snapshots.Outcome, 1)
		go func(to chan<- snapshots.Outcome) { to <- m.saveSnapshot(ctx, v, s, now) }(m.saved) // a dead mount keeps it past ctx
	}
	select {
	case o = <-m.saved:
		m.hung = ""
	case <-ctx.Done():
		m.hung, o.Err = s.Target.URL, errors.New("the target does not answer")
	}
	if o.Err != nil {
		o.Err = fmt.Errorf("master %s: %w", m.hostname, o.Err)
	}
	return o
}

func (m *master) snapshotFolder(v state.View, to dcos.BackupPlace) (backup.Folder, error) {
	place := backup.Place{URL: snapshots.Folder(v, to), Endpoint: to.Endpoint, Region: to.Region, CA: to.CA}
	err := snapshots.CheckPath(to, m.c.SnapshotPaths)
	if err == nil && to.Secret != "" {
		place.Key, err = secret.Stored(v, m.files.secrets(), to.Secret)
	}
	if err != nil {
		return backup.Folder{}, err
	}
	return backup.OpenFolder(place)
}

func (m *master) saveSnapshot(ctx context.Context, v state.View, s *state.SnapshotSchedule, now dcos.Time) (o snapshots.Outcome) {
	var data bytes.Buffer
	var files, surplus []string
	folder, err := m.snapshotFolder(v, s.Target)
	if err == nil {
		files, err = folder.List(ctx)
	}
	if err == nil {
		err = m.raft.WriteSnapshot(ctx, false, func(dcos.Index) (io.Writer, error) { return &data, nil })
	}
	if err == nil {
		err = folder.Put(ctx, snapshots.Name(now), data.Bytes())
	}
	if err != nil {
		return snapshots.Outcome{Err: err}
	}
	o.Bytes = int64(data.Len())
	o.Files, surplus = snapshots.Retain(files, snapshots.Name(now), s.Keep)
	for _, name := range surplus {
		if latest, ok := m.raft.View().SnapshotSchedule(); !ok || latest.Revision != s.Revision {
			break // the operator may want to keep more
		}
		if err := folder.Remove(ctx, name); err != nil {
			o.Err = fmt.Errorf("remove the old snapshot %s: %w", name, err)
			break
		}
	}
	return o
}
