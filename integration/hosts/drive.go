package hosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/integration/hosts/cache"
)

// The ioctl EXT4_IOC_SHUTDOWN, and its flag to write neither data nor the journal.
const (
	ext4Shutdown   = 0x8004587d
	ext4NoLogFlush = 2
)

// drive is an ext4 file system in a sparse file, on a loop device. Only top and the host's mount
// namespace keep it mounted, and only the mount keeps the device. So a killed run leaves neither.
type drive struct {
	image  string
	device string
	top    *os.File // its root directory; nil if it is not mounted
}

// ForgetUnsynced reboots the host onto disks that lose at PowerOff what was not synced. All that
// it has now is durable. Renew undoes it.
//
// /var/lib has a disk of its own, since on ext4 each fsync saves all earlier changes of
// directories on its disk. A sync(2) anywhere on the machine saves everything.
func (h *Host) ForgetUnsynced(ctx context.Context) error {
	if err := cmp.Or(cache.Need(ctx, cache.Tool{Program: "mkfs.ext4", Package: "e2fsprogs"}), h.stop(nil)); err != nil {
		return err
	}
	for _, dir := range []string{h.disk("lib"), h.disk("")} {
		d := &drive{image: filepath.Join(h.dir, filepath.Base(dir)+".img")}
		err := cache.Run(exec.CommandContext(ctx, "/usr/sbin/mkfs.ext4", "-q", "-m0", "-Jsize=128", "-Elazy_itable_init,lazy_journal_init", "-d", dir, d.image, "32G"))
		if err == nil {
			err = cmp.Or(emptyDir(dir), d.mount())
		}
		if err != nil {
			return errors.Join(fmt.Errorf("%s: make a disk that forgets: %w", h.opt.Name, err), d.unmount())
		}
		h.drives = append([]*drive{d}, h.drives...)
	}
	return h.Boot(ctx)
}

func (h *Host) eachDrive(do func(*drive) error) (err error) {
	for _, d := range h.drives {
		if failed := do(d); failed != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", d.image, failed))
		}
	}
	return err
}

// dropDrives frees the loop devices of a host that is off, and deletes their files.
func (h *Host) dropDrives() error {
	err := h.eachDrive(func(d *drive) error { return errors.Join(d.unmount(), os.Remove(d.image)) })
	h.drives = nil
	return err
}

// attach returns a new loop device for the image, which ends with its last user. Until then the
// image is locked.
func (d *drive) attach() (loop *os.File, err error) {
	image, err := cache.TryLock(d.image)
	if err != nil {
		return nil, err
	}
	defer image.Close()
	control, err := os.Open("/dev/loop-control")
	if err != nil {
		return nil, err
	}
	defer control.Close()
	n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return nil, fmt.Errorf("find a free loop device: %w", err)
	}
	if loop, err = os.OpenFile(fmt.Sprint("/dev/loop", n), os.O_RDWR, 0); err != nil {
		return nil, err
	}
	config := unix.LoopConfig{Fd: uint32(image.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
	if err := unix.IoctlLoopConfigure(int(loop.Fd()), &config); err != nil {
		return nil, errors.Join(fmt.Errorf("set up %s: %w", loop.Name(), err), loop.Close())
	}
	return loop, nil
}

// mount replays the journal and opens top.
func (d *drive) mount() error {
	var loop *os.File
	// Another process may take the free device first.
	if err := poll(10*time.Second, func() (err error) { loop, err = d.attach(); return err }); err != nil {
		return err
	}
	defer loop.Close()
	fs, err := unix.Fsopen("ext4", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return fmt.Errorf("open ext4: %w", err)
	}
	defer unix.Close(fs)
	err = cmp.Or(
		unix.FsconfigSetString(fs, "source", loop.Name()),
		unix.FsconfigSetString(fs, "commit", "600"), // seconds for which changes of directories stay in memory
		unix.FsconfigSetFlag(fs, "noauto_da_alloc"), // a rename does not save the file's content
		unix.FsconfigSetFlag(fs, "nobarrier"),       // the machine itself keeps its power
		unix.FsconfigSetFlag(fs, "noinit_itable"),
		unix.FsconfigCreate(fs),
	)
	if err != nil {
		return fmt.Errorf("read the file system: %w", err)
	}
	mounted, err := unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	defer unix.Close(mounted)
	d.device = loop.Name()
	d.top, err = os.Open(fmt.Sprint("/proc/self/fd/", mounted))
	return err
}

// unmount returns when the kernel has freed the loop device. The host must be off.
func (d *drive) unmount() error {
	if d.top == nil {
		return nil
	}
	err := cmp.Or(d.cut(), d.top.Close())
	d.top = nil
	return cmp.Or(err, poll(time.Minute, func() error {
		image, err := cache.TryLock(d.image)
		if err != nil {
			return fmt.Errorf("%s is still in use: %w", d.device, err)
		}
		return image.Close()
	}))
}

// cut ends all writing to the image.
func (d *drive) cut() error {
	return unix.IoctlSetPointerInt(int(d.top.Fd()), ext4Shutdown, ext4NoLogFlush)
}

func (d *drive) sync() error { return unix.Syncfs(int(d.top.Fd())) }

// path ends with a slash, so that it names the directory and not the link to it.
func (d *drive) path() string { return fmt.Sprintf("/proc/self/fd/%d/", d.top.Fd()) }
