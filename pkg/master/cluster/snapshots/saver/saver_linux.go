// Package saver writes scheduled snapshots to their target, and removes those that package snapshots
// does not keep. A target that hangs holds one goroutine, and never the caller beyond a limit.
package saver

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
	"github.com/dcos-go/dcos/pkg/master/cluster/member"
	"github.com/dcos-go/dcos/pkg/master/cluster/snapshots"
	"github.com/dcos-go/dcos/pkg/state"
)

// Saver saves the snapshots of one term, one at a time.
type Saver struct {
	Member *member.Member

	hung  string // the target of the snapshot that is still to end
	saved chan snapshots.Outcome
}

const snapshotTimeout = 10 * time.Minute

// SaveSnapshot implements controllers.Outside.
func (w *Saver) SaveSnapshot(ctx context.Context, v state.View, s *state.SnapshotSchedule, now dcos.Time) (o snapshots.Outcome) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	if w.hung != s.Target.URL || len(w.saved) > 0 {
		w.saved = make(chan snapshots.Outcome, 1)
		go func(to chan<- snapshots.Outcome) { to <- w.saveSnapshot(ctx, v, s, now) }(w.saved) // a dead mount keeps it past ctx
	}
	select {
	case o = <-w.saved:
		w.hung = ""
	case <-ctx.Done():
		w.hung, o.Err = s.Target.URL, errors.New("the target does not answer")
	}
	if o.Err != nil {
		o.Err = fmt.Errorf("master %s: %w", w.Member.Hostname, o.Err)
	}
	return o
}

func (w *Saver) snapshotFolder(v state.View, to dcos.BackupPlace) (backup.Folder, error) {
	place := backup.Place{URL: snapshots.Folder(v, to), Endpoint: to.Endpoint, Region: to.Region, CA: to.CA}
	err := snapshots.CheckPath(to, w.Member.Config.SnapshotPaths)
	if err == nil && to.Secret != "" {
		place.Key, err = secret.Stored(v, w.Member.Files.Keys(), to.Secret)
	}
	if err != nil {
		return backup.Folder{}, err
	}
	return backup.OpenFolder(place)
}

func (w *Saver) saveSnapshot(ctx context.Context, v state.View, s *state.SnapshotSchedule, now dcos.Time) (o snapshots.Outcome) {
	var data bytes.Buffer
	var files, surplus []string
	folder, err := w.snapshotFolder(v, s.Target)
	if err == nil {
		files, err = folder.List(ctx)
	}
	if err == nil {
		err = w.Member.Raft.WriteSnapshot(ctx, false, func(dcos.Index) (io.Writer, error) { return &data, nil })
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
		if latest, ok := w.Member.Raft.View().SnapshotSchedule(); !ok || latest.Revision != s.Revision {
			break // the operator may want to keep more
		}
		if err := folder.Remove(ctx, name); err != nil {
			o.Err = fmt.Errorf("remove the old snapshot %s: %w", name, err)
			break
		}
	}
	return o
}
