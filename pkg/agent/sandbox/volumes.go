package sandbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

// Volumes manages the persistent volumes of a node. Each has a directory of its own
// with
//
//	volume.json  its record, including the epoch of its newest owner
//	data         what tasks see
//
// Only Destroy removes a volume. A register outside of the volumes' directory has a
// file for each, so that a volume that has vanished, perhaps with a whole disk, is
// not taken for a new one.
type Volumes struct {
	dir    string
	known  string    // the register
	quotas bool      // the kernel enforces project quotas on this file system
	disk   dcos.Disk // that dir is on; zero for the data disk
	disks  []*disk   // the further ones, if this is the data disk

	mu      sync.Mutex          // guards volume.json files and the choice of project ids
	leaving map[uint32]struct{} // guarded by mu: project ids of volumes that are being removed
}

// volumeRecord is volume.json.
type volumeRecord struct {
	ID      dcos.VolumeID `json:"id"`
	Epoch   dcos.Epoch    `json:"epoch"`
	Bytes   int64         `json:"bytes"`
	Project uint32        `json:"project,omitempty"` // project id of its quota; 0 if it has none
	Sealed  uint64        `json:"sealed,omitempty"`  // see Seal
	Moved   dcos.Epoch    `json:"moved,omitempty"`   // see NoteMoved
	// Instance and FreedAt are those of dcos.DiskVolume.
	Instance string    `json:"instance,omitempty"`
	FreedAt  dcos.Time `json:"freedAt,omitempty"`
}

const volumeRecordFile, volumeData = "volume.json", "data"

// OpenVolumes opens dir and the register beside it, creates them if necessary, and
// finishes interrupted removals.
func OpenVolumes(dir string) (*Volumes, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("volumes: %w", err)
	}
	v := &Volumes{dir: dir, known: dir + ".known"}
	if err := v.open(); err != nil {
		return nil, fmt.Errorf("volumes: %w", err)
	}
	return v, nil
}

func (v *Volumes) open() error {
	if err := Sweep(v.dir, 0o711); err != nil {
		return err
	}
	v.quotas, v.leaving = !v.disk.Whole && hasProjectQuota(v.dir), make(map[uint32]struct{})
	return v.registerAll()
}

// registerAll registers the volumes that exist, which an earlier release may have made.
func (v *Volumes) registerAll() error {
	if err := os.MkdirAll(v.known, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(v.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if rec, err := readVolume(filepath.Join(v.dir, e.Name())); err == nil {
			if err := v.register(rec.ID); err != nil {
				return err
			}
		}
	}
	return journal.SyncDir(filepath.Dir(v.known))
}

func (v *Volumes) entry(id dcos.VolumeID) string {
	return filepath.Join(v.known, DirName(dcos.TaskID(id)))
}

// register records that a volume exists. It must be on the disk already.
func (v *Volumes) register(id dcos.VolumeID) error {
	if _, err := os.Lstat(v.entry(id)); err == nil {
		return nil
	}
	if err := journal.WriteFile(v.entry(id), []byte(v.disk.Path)); err != nil {
		return err
	}
	return journal.SyncDir(v.known)
}

// unregister makes the removal of a volume durable, and then forgets it.
func (v *Volumes) unregister(id dcos.VolumeID) error {
	if err := journal.SyncDir(v.dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(os.RemoveAll(v.entry(id)), journal.SyncDir(v.known))
}

// checkVanished returns an error if a volume was made on this node and is not there.
func (v *Volumes) checkVanished(id dcos.VolumeID) error {
	data := filepath.Join(v.path(id), volumeData)
	if _, err := os.Stat(data); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	switch _, err := os.Lstat(v.entry(id)); {
	case errors.Is(err, fs.ErrNotExist) && v.sent(id):
		return fmt.Errorf("%w: it was moved away, which restored masters may not know: see docs/ops/restore.md", dcos.ErrNotFound)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%w: its directory %s is missing: mount its disk or put the directory back; "+
		"to start empty instead, run dcos volume destroy, or for a service dcos service pod replace", dcos.ErrNotFound, data)
}

// Enforced reports whether the kernel limits the size of volumes. If not, the caller
// must use Measure.
func (v *Volumes) Enforced() bool {
	for _, d := range v.disks {
		if on, err := v.on(d.Path); !d.Whole && (err != nil || !on.quotas) {
			return false
		}
	}
	return v.quotas
}

func (v *Volumes) path(id dcos.VolumeID) string {
	return filepath.Join(v.dir, DirName(dcos.TaskID(id)))
}

// Attach gives a volume to the task of an epoch and returns its directory, which it
// creates the first time; if that is missing later, it returns dcos.ErrNotFound. The
// directory then belongs to the user (as in Create), unless the task had the volume
// already, or the user is dcos.KeepOwner. Attach returns dcos.ErrConflict if a task of a higher epoch had it: then this
// task was replaced. The caller must make sure that the previous task does not run.
func (v *Volumes) Attach(id dcos.VolumeID, epoch dcos.Epoch, size int64, userName string) (string, error) {
	data, err := v.attach(id, epoch, size, userName)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		err = fmt.Errorf("%w: the disk of %s is full: free space on it, or enlarge it: %w", dcos.ErrExhausted, v.dir, err)
	}
	if err != nil {
		return "", fmt.Errorf("volume %s: %w", id, err)
	}
	return data, nil
}

func (v *Volumes) attach(id dcos.VolumeID, epoch dcos.Epoch, size int64, userName string) (string, error) {
	if id == "" || size <= 0 {
		return "", fmt.Errorf("%w: a volume needs an id and a size", dcos.ErrInvalid)
	}
	data, project, err := v.enter(id, epoch, size, userName)
	if err != nil {
		return "", err
	}
	if v.quotas { // without the lock, because it takes long for a volume with many files
		if err := setProject(data, project, size); err != nil {
			return "", fmt.Errorf("quota: %w", err)
		}
	}
	if err := journal.SyncDir(v.dir); err != nil {
		return "", err
	}
	return data, v.register(id)
}

// enter creates a volume's directory, gives it to the user of a new task, and then
// records the task.
func (v *Volumes) enter(id dcos.VolumeID, epoch dcos.Epoch, size int64, userName string) (data string, project uint32, err error) {
	userName, keep := strings.CutPrefix(userName, dcos.KeepOwner)
	uid, gid, err := owner(userName)
	if err != nil {
		return "", 0, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	dir := v.path(id)
	data = filepath.Join(dir, volumeData)
	if err := v.checkVanished(id); err != nil {
		return "", 0, err
	}
	rec, err := readVolume(dir)
	again := err == nil && rec.Epoch == epoch
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := v.roomFor(size); err != nil {
			return "", 0, err
		}
		rec = volumeRecord{ID: id}
	case err != nil:
		return "", 0, err
	case rec.ID != id:
		return "", 0, fmt.Errorf("%w: %s belongs to volume %s", dcos.ErrConflict, dir, rec.ID)
	case epoch != 0 && epoch <= rec.Moved:
		return "", 0, fmt.Errorf("%w: a move has ended this task, which restored masters may not know", dcos.ErrConflict)
	case rec.Epoch > epoch:
		return "", 0, fmt.Errorf("%w: it belongs to a newer task (epoch %d, this one has %d)", dcos.ErrConflict, rec.Epoch, epoch)
	}
	if err := os.Mkdir(dir, 0o711); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", 0, err
	}
	if v.quotas && rec.Project == 0 {
		if rec.Project, err = v.freeProject(); err != nil {
			return "", 0, err
		}
	}
	err = os.Mkdir(data, 0o755)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return "", 0, err
	}
	if !again && !keep || err == nil { // a task that has the volume may have changed its owner
		if err := giveTo(data, uid, gid); err != nil {
			return "", 0, fmt.Errorf("change its owner to %s (needs root): %w", userName, err)
		}
	}
	rec.Epoch, rec.Bytes, rec.FreedAt = epoch, size, 0
	if err := writeVolume(dir, rec); err != nil {
		return "", 0, err
	}
	return data, rec.Project, journal.SyncDir(dir)
}

// Find returns the directory of a volume, whichever task has it. It returns
// dcos.ErrNotFound if the volume is not on this node.
func (v *Volumes) Find(id dcos.VolumeID) (string, error) {
	on, err := v.holder(id)
	if err != nil {
		return "", fmt.Errorf("volume %s: %w", id, err)
	}
	return on.find(id)
}

func (v *Volumes) find(id dcos.VolumeID) (string, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	dir := v.path(id)
	rec, err := readVolume(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && rec.ID != id {
		return "", fmt.Errorf("%w: volume %s is not on this node", dcos.ErrNotFound, id)
	}
	if err != nil {
		return "", fmt.Errorf("volume %s: %w", id, err)
	}
	return filepath.Join(dir, volumeData), nil
}

// giveTo changes the owner of a directory, but not of its contents.
func giveTo(dir string, uid, gid int) error {
	var st unix.Stat_t
	if err := unix.Lstat(dir, &st); err != nil {
		return err
	}
	if int(st.Uid) == uid && int(st.Gid) == gid {
		return nil
	}
	return os.Lchown(dir, uid, gid)
}

// roomFor returns an error if the disk has less free space than the size of a new
// volume.
func (v *Volumes) roomFor(size int64) error {
	var st unix.Statfs_t
	if err := unix.Statfs(v.dir, &st); err != nil {
		return err
	}
	if free := int64(st.Bavail) * st.Bsize; free < size && !v.disk.Whole {
		return fmt.Errorf("%w: its size is %d MiB, but the disk of %s has only %d MiB left: free space on it, or enlarge it", dcos.ErrExhausted, size>>20, v.dir, free>>20)
	}
	return nil
}

// Destroy removes a volume and its contents. It succeeds if there is none.
// One on a disk that the agent no longer has is forgotten.
func (v *Volumes) Destroy(id dcos.VolumeID) error {
	on, err := v.holder(id)
	if errors.Is(err, errNoSuchDisk) {
		return v.unregister(id)
	}
	if err != nil {
		return fmt.Errorf("destroy volume %s: %w", id, err)
	}
	return on.destroy(id)
}

func (v *Volumes) destroy(id dcos.VolumeID) error {
	trash, project, err := v.detach(id)
	if err == nil {
		err = RemoveTree(trash) // without the lock, because it may take long
	}
	if err == nil && project != 0 {
		err = v.freed(project)
	}
	if err == nil {
		err = v.unregister(id)
	}
	if err != nil {
		return fmt.Errorf("destroy volume %s: %w", id, err)
	}
	return nil
}

// detach moves a volume's directory out of the way. Its project id stays reserved until
// freed is called.
func (v *Volumes) detach(id dcos.VolumeID) (trash string, project uint32, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	dir := v.path(id)
	rec, err := readVolume(dir)
	if err == nil && rec.ID != id {
		err = fmt.Errorf("%w: %s belongs to volume %s", dcos.ErrConflict, dir, rec.ID)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = checkMounts(dir)
	}
	if err != nil {
		return "", 0, err
	}
	if v.quotas && rec.Project != 0 {
		project = rec.Project
		v.leaving[project] = struct{}{}
	}
	trash, err = moveToTrash(dir)
	return trash, project, err
}

// freed releases a project id.
func (v *Volumes) freed(project uint32) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.leaving, project)
	return setLimit(v.dir, project, 0)
}

// List returns the volumes on the data disk, in no particular order.
func (v *Volumes) List() ([]dcos.VolumeID, error) {
	all, err := v.records()
	ids := make([]dcos.VolumeID, len(all))
	for i, r := range all {
		ids[i] = r.ID
	}
	return ids, err
}

func (v *Volumes) records() ([]volumeRecord, error) {
	entries, err := os.ReadDir(v.dir)
	if err != nil {
		return nil, fmt.Errorf("list volumes: %w", err)
	}
	var all []volumeRecord
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), trashPrefix) {
			continue
		}
		r, err := readVolume(filepath.Join(v.dir, e.Name()))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
			continue // it is being created or removed
		}
		if err != nil {
			return nil, fmt.Errorf("list volumes: %s: %w", e.Name(), err)
		}
		all = append(all, r)
	}
	return all, nil
}

// Measure returns the bytes on disk of a volume. If that exceeds limit, or if the
// volume has more files than one of that size may have, it stops and returns a higher
// number than limit.
func (v *Volumes) Measure(ctx context.Context, id dcos.VolumeID, limit int64) (int64, error) {
	on, err := v.holder(id)
	if err != nil {
		return 0, fmt.Errorf("measure volume %s: %w", id, err)
	}
	if on.disk.Whole { // it cannot hold too much
		var st unix.Statfs_t
		err := unix.Statfs(on.dir, &st)
		return min(limit, int64(st.Blocks-st.Bfree)*st.Bsize), err
	}
	total, deep, err := on.measure(ctx, id, limit)
	if deep { // there are files that were not measured
		total = limit + 1
	}
	return total, err
}

func (v *Volumes) measure(ctx context.Context, id dcos.VolumeID, limit int64) (total int64, deep bool, err error) {
	r, err := os.OpenRoot(filepath.Join(v.path(id), volumeData))
	if err != nil {
		return 0, false, fmt.Errorf("measure volume %s: %w", id, err)
	}
	defer r.Close()
	files := int64(0)
	deep, err = walk(ctx, r, func(info fs.FileInfo) error {
		total += allocatedToName(info)
		if files++; files > inodesFor(limit) {
			total = limit + 1
		}
		if total > limit {
			return fs.SkipAll
		}
		return nil
	})
	if err != nil {
		return 0, false, fmt.Errorf("measure volume %s: %w", id, err)
	}
	return total, deep, nil
}

// Usage returns the bytes of the volumes on the data disk, as far as they can be measured before
// ctx ends.
func (v *Volumes) Usage(ctx context.Context) (total int64) {
	ids, _ := v.List() // volumes that cannot be read are left out
	for _, id := range ids {
		n, _, _ := v.measure(ctx, id, math.MaxInt64) // as above
		total += n
	}
	return total
}

// inodesFor returns how many files and directories a volume of a size may have: one for
// each 4 KiB, and 4096 more.
func inodesFor(size int64) int64 { return size>>12 + 4096 }

func readVolume(dir string) (volumeRecord, error) {
	var r volumeRecord
	text, err := os.ReadFile(filepath.Join(dir, volumeRecordFile))
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("%w: %s is damaged: %w", dcos.ErrInvalid, filepath.Join(dir, volumeRecordFile), err)
	}
	return r, nil
}

// writeVolume writes a volume's record durably.
func writeVolume(dir string, r volumeRecord) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return journal.WriteFile(filepath.Join(dir, volumeRecordFile), text)
}
