package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/resource"
)

// diskVolumes is the directory of volumes on a further disk.
const diskVolumes = "dcos-volumes"

// disk is a further disk. Its volumes are in the register of the data disk, with its path.
type disk struct {
	dcos.Disk

	mu      sync.Mutex
	device  uint64   // guarded by mu: that was mounted when volumes were opened
	volumes *Volumes // guarded by mu
}

// AddDisk adds a further disk, before the volumes are used, and returns its size. If it
// fails, the disk must not be offered, but its volumes are found once it is mounted.
func (v *Volumes) AddDisk(d dcos.Disk) (resource.Scalar, error) {
	added, others := &disk{Disk: d}, v.disks
	v.disks = append(v.disks, added)
	if _, err := v.on(d.Path); err != nil {
		return 0, err
	}
	var own unix.Stat_t
	var st unix.Statfs_t
	if err := errors.Join(unix.Stat(v.dir, &own), unix.Statfs(d.Path, &st)); err != nil {
		return 0, fmt.Errorf("disk %s: %w", d.Path, err)
	}
	if added.device == own.Dev || slices.ContainsFunc(others, func(o *disk) bool { return o.device == added.device }) {
		return 0, fmt.Errorf("%w: disk %s is the same file system as the data disk or another one, whose space is offered already", dcos.ErrInvalid, d.Path)
	}
	return resource.Whole(int64(st.Blocks-st.Bfree+st.Bavail) * st.Bsize >> 20), nil
}

var errNoSuchDisk = errors.New("is not in this agent's setting `disks`: add it again")

// on returns the volumes of a further disk, which must be mounted, or v itself for "".
func (v *Volumes) on(path string) (*Volumes, error) {
	if path == "" {
		return v, nil
	}
	i := slices.IndexFunc(v.disks, func(d *disk) bool { return d.Path == path })
	if i < 0 {
		return nil, fmt.Errorf("%w: disk %s %w", dcos.ErrUnavailable, path, errNoSuchDisk)
	}
	d := v.disks[i]
	d.mu.Lock()
	defer d.mu.Unlock()
	top, err := os.Open(path) // keeps it mounted while its directory of volumes is made
	if err != nil {
		return nil, fmt.Errorf("%w: disk %s is not mounted: %w", dcos.ErrUnavailable, path, err)
	}
	defer top.Close()
	var at, above unix.Stat_t
	if err := errors.Join(unix.Fstat(int(top.Fd()), &at), unix.Fstatat(int(top.Fd()), "..", &above, 0)); err != nil {
		return nil, fmt.Errorf("disk %s: %w", path, err)
	}
	if at.Dev == above.Dev {
		return nil, fmt.Errorf("%w: disk %s is not mounted: mount it", dcos.ErrUnavailable, path)
	}
	dir := filepath.Join(path, diskVolumes)
	if _, err := os.Lstat(dir); err == nil && d.device == at.Dev {
		return d.volumes, nil
	}
	opened := &Volumes{dir: dir, known: v.known, disk: d.Disk}
	if err := errors.Join(opened.open(), top.Sync()); err != nil {
		return nil, fmt.Errorf("disk %s: %w", path, err)
	}
	d.device, d.volumes = at.Dev, opened
	return opened, nil
}

// holder returns the volumes of the disk that the register names for a volume.
func (v *Volumes) holder(id dcos.VolumeID) (*Volumes, error) {
	path, err := os.ReadFile(v.entry(id))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return v.on(string(path))
}

// AttachOn is Attach for a volume on a further disk; "" means the data disk. It returns
// dcos.ErrUnavailable if the disk is not mounted.
func (v *Volumes) AttachOn(disk string, id dcos.VolumeID, epoch dcos.Epoch, size int64, userName string) (string, error) {
	on, err := v.on(disk)
	if err != nil {
		return "", fmt.Errorf("volume %s: %w", id, err)
	}
	return on.Attach(id, epoch, size, userName)
}

// Seal durably records in which round of a move the copy in a volume was complete, and whose it is.
// Round 0 takes that back.
func (v *Volumes) Seal(id dcos.VolumeID, round uint64, instance string) error {
	on, err := v.holder(id)
	if err != nil {
		return err
	}
	on.mu.Lock()
	defer on.mu.Unlock()
	rec, err := readVolume(on.path(id))
	if err != nil {
		return err
	}
	if rec.Sealed, rec.Instance = round, instance; round == 0 {
		rec.Moved = 0
	}
	return errors.Join(writeVolume(on.path(id), rec), journal.SyncDir(on.path(id)))
}

// Sealed returns the round of a volume's last Seal, or 0.
func (v *Volumes) Sealed(id dcos.VolumeID) (uint64, error) {
	on, err := v.holder(id)
	if err != nil {
		return 0, err
	}
	rec, err := readVolume(on.path(id))
	return rec.Sealed, err
}
