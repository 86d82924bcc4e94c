package sandbox

import (
	"cmp"
	"errors"
	"io/fs"
	"os"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/resource"
)

// sentSuffix ends the name of an empty file in the register, which outlives its volume.
const sentSuffix = "+sent"

// NoteSent durably records that a move takes the last changes of a volume, or gives up a copy. Once
// the volume is destroyed, it is never made again.
func (v *Volumes) NoteSent(id dcos.VolumeID) error {
	if v.sent(id) {
		return nil
	}
	return errors.Join(journal.WriteFile(v.entry(id)+sentSuffix, nil), journal.SyncDir(v.known))
}

// NoteUse records the instance that had a volume first, and when the task of an epoch ended, which
// is 0 while it runs. It does nothing if another task has the volume.
func (v *Volumes) NoteUse(id dcos.VolumeID, epoch dcos.Epoch, instance string, ended dcos.Time) error {
	return v.amend(id, func(rec *volumeRecord) {
		if rec.Epoch == epoch {
			rec.Instance, rec.FreedAt = cmp.Or(rec.Instance, instance), ended
		}
	})
}

// NoteMoved records, at either end of a move, that the volume has all that tasks up to an epoch
// write. None of them gets it again.
func (v *Volumes) NoteMoved(id dcos.VolumeID, epoch dcos.Epoch) error {
	return v.amend(id, func(rec *volumeRecord) { rec.Moved = max(rec.Moved, epoch) })
}

func (v *Volumes) amend(id dcos.VolumeID, change func(*volumeRecord)) error {
	on, err := v.holder(id)
	if err != nil {
		return err
	}
	on.mu.Lock()
	defer on.mu.Unlock()
	old, err := readVolume(on.path(id))
	rec := old
	if change(&rec); err != nil || rec == old {
		return err
	}
	return writeVolume(on.path(id), rec)
}

func (v *Volumes) sent(id dcos.VolumeID) bool {
	_, err := os.Lstat(v.entry(id) + sentSuffix)
	return err == nil
}

// Inventory describes the volumes on all disks, and says which of the expected ones are gone. One
// whose disk is merely not mounted is not.
func (v *Volumes) Inventory(expected []dcos.VolumeID) (in dcos.Inventory) {
	paths, there := []string{""}, map[dcos.VolumeID]bool{}
	for _, d := range v.disks {
		paths = append(paths, d.Path)
	}
	for _, path := range paths {
		var all []volumeRecord
		on, err := v.on(path)
		if err == nil {
			all, err = on.records()
		}
		in.Partial = in.Partial || err != nil
		for _, r := range all {
			there[r.ID] = true
			in.Volumes = append(in.Volumes, dcos.DiskVolume{
				ID: r.ID, Size: resource.Whole(max(r.Bytes>>20, 1)), Disk: path, Epoch: max(r.Epoch, r.Moved), Sealed: r.Sealed,
				Instance: r.Instance, Sent: v.sent(r.ID) || r.Moved > r.Epoch, FreedAt: r.FreedAt,
			})
		}
	}
	for _, id := range expected {
		if _, err := os.Lstat(v.entry(id)); errors.Is(err, fs.ErrNotExist) && !there[id] {
			in.Gone = append(in.Gone, id)
		}
	}
	return in
}
