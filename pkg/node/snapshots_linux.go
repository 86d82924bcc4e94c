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

const (
	snapshotLook    = 2 * time.Second
	snapshotTimeout = 10 * time.Minute
)

// savingSnapshots makes the scheduled snapshots of one term.
func (m *master) savingSnapshots(term context.Context) steering {
	var last state.ScheduleSnapshots
	var hung string // the target of the attempt that is still to end
	var ended chan snapshots.Outcome
	decide := func(v state.View, now dcos.Time) []state.Command {
		s, ok := v.SnapshotSchedule()
		if !ok || !snapshots.Due(s, now) {
			return nil
		}
		// While changes are refused, new snapshots would push out all old ones.
		if last.Schedule.Revision == s.Revision {
			return []state.Command{last}
		}
		ctx, cancel := context.WithTimeout(term, snapshotTimeout)
		defer cancel()
		if hung != s.Target.URL || len(ended) > 0 {
			ended = make(chan snapshots.Outcome, 1)
			go func(to chan<- snapshots.Outcome) { to <- m.saveSnapshot(ctx, v, s, now) }(ended) // a dead mount keeps it past ctx
		}
		var o snapshots.Outcome
		select {
		case o = <-ended:
			hung = ""
		case <-ctx.Done():
			hung, o.Err = s.Target.URL, errors.New("the target does not answer")
		}
		if o.Err != nil {
			o.Err = fmt.Errorf("master %s: %w", m.hostname, o.Err)
		}
		last = snapshots.Record(*s, dcos.TimeOf(time.Now()), o)
		return []state.Command{last}
	}
	return steering{name: "record a snapshot", every: snapshotLook, decide: decide}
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
