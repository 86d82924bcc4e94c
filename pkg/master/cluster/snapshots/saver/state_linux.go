package saver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/master/cluster/snapshots"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
	"github.com/dcos-go/dcos/pkg/state"
)

// SaveState implements controllers.Outside.
func (w *Saver) SaveState(ctx context.Context, v state.View, p *dcos.BackupPlan, now dcos.Time) (*dcos.SavedState, error) {
	w.states.extra = recovery.ImageTime(v, p)
	return w.states.do(ctx, w.Member.Hostname, p.Target.URL, func(ctx context.Context) (*dcos.SavedState, error) {
		if err := snapshots.CheckPath(p.Target, w.Member.Config.SnapshotPaths); err != nil {
			return nil, err
		}
		if err := makeFolders(p.Target.URL, coverage.Folders(v, p), p.Saved != nil); err != nil {
			return nil, fmt.Errorf("the backup directory cannot be used: check that it is mounted, exists and is writable (%w)", err)
		}
		return recovery.Save(ctx, v, p, now, masterdir.Blobs(w.Member.Config.DataDir), w.Member.Files.Keys, func(to io.Writer) error {
			return w.Member.Raft.WriteSnapshot(ctx, false, func(dcos.Index) (io.Writer, error) { return to, nil })
		})
	})
}

// makeFolders prepares a target that is a directory. Tasks run as any user, so the folders for their
// series are like /tmp. One that was used and is empty now may be a bare mount point on the local disk.
func makeFolders(target string, forSeries []string, used bool) error {
	if !path.IsAbs(target) {
		return nil
	}
	root, err := os.OpenRoot(target)
	if err != nil {
		return err
	}
	defer root.Close()
	if _, err := root.Stat(coverage.StatesFolder); used && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the earlier backups are not in %s; to go on without them, create the directory %[1]s/%s", target, coverage.StatesFolder)
	}
	for _, name := range append([]string{coverage.StatesFolder}, forSeries...) {
		err := root.Mkdir(name, 0o700)
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		if name != coverage.StatesFolder {
			_ = root.Chmod(name, fs.ModeSticky|fs.ModePerm) // some file systems have no modes; a task reports a closed folder
		}
	}
	return nil
}
