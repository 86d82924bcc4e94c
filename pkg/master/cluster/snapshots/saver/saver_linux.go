// Package saver writes the masters' state to the targets of scheduled snapshots and of the cluster's
// backups. A target that hangs holds one goroutine, and never the caller beyond a limit.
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

	snapshots bounded[snapshots.Outcome]
	states    bounded[*dcos.SavedState]
}

const snapshotTimeout = 10 * time.Minute

// bounded does one piece of work at a time, and waits only so long for it.
type bounded[T any] struct {
	hung  string        // the target of the work that is still to end
	extra time.Duration // beyond snapshotTimeout
	ended chan func() (T, error)
}

func (b *bounded[T]) do(ctx context.Context, master, target string, work func(context.Context) (T, error)) (out T, err error) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout+b.extra)
	defer cancel()
	if b.hung != target || len(b.ended) > 0 {
		b.ended = make(chan func() (T, error), 1)
		go func(to chan<- func() (T, error)) { // a dead mount keeps it past ctx
			out, err := work(ctx)
			to <- func() (T, error) { return out, err }
		}(b.ended)
	}
	select {
	case result := <-b.ended:
		out, err = result()
		b.hung = ""
	case <-ctx.Done():
		b.hung, err = target, errors.New("the target does not answer")
	}
	if err != nil {
		err = fmt.Errorf("master %s: %w", master, err)
	}
	return out, err
}

// SaveSnapshot implements controllers.Outside.
func (w *Saver) SaveSnapshot(ctx context.Context, v state.View, s *state.SnapshotSchedule, now dcos.Time) snapshots.Outcome {
	o, err := w.snapshots.do(ctx, w.Member.Hostname, s.Target.URL, func(ctx context.Context) (snapshots.Outcome, error) {
		o := w.saveSnapshot(ctx, v, s, now)
		return o, o.Err
	})
	o.Err = err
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
