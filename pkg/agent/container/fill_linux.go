package container

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The image's files reach a persistent volume through these directories in it, so that no task starts
// with half of them. After a crash, the first is discarded and the second moved into place.
const copyingDir, copiedDir = ".dcos-copying", ".dcos-copied"

// usedAttribute marks a volume that is never filled again. If it is emptied, its backups must show that.
const usedAttribute = "user.dcos.used"

// fillVolumes gives the persistent volumes that ask for it the files of the image at root, if they are
// new and empty. Tasks that share a volume take turns.
func fillVolumes(root string, binds []dcos.Bind, who identity) error {
	for _, b := range binds {
		if b.FromImage && !imageOwn(b) {
			if err := fillVolume(root, b, who); err != nil {
				return fmt.Errorf("copy the image's files to the volume at %s, which must be large enough for them: %w", b.Target, err)
			}
		}
	}
	return nil
}

func fillVolume(root string, b dcos.Bind, who identity) error {
	turn, err := os.Open(filepath.Dir(b.Dir)) // which no task can lock
	if err != nil {
		return err
	}
	defer turn.Close()
	if err := unix.Flock(int(turn.Fd()), unix.LOCK_EX); err != nil {
		return err
	}
	from, err := openInImage(root, b.Target+"/")
	if err != nil {
		return nil // the image has no directory there
	}
	defer from.Close()
	model, err := from.Stat()
	if err != nil {
		return err
	}
	uid, gid, owned := ownerOf(model)
	if b.Joint && uid == 0 && gid == 0 && model.Mode().Perm() == 0o755 && isEmptyDir(handlePath(from)) {
		return nil // a mere mount point: the image of another sharer may have more to say
	}
	volume, err := openInSandbox(b.Dir, cmp.Or(b.SandboxPath, "."))
	if err != nil {
		return err
	}
	defer volume.Close()
	dir := handlePath(volume)
	if err := os.RemoveAll(filepath.Join(dir, copyingDir)); err != nil {
		return err
	}
	if _, unused := unix.Getxattr(dir, usedAttribute, nil); unused != nil && isEmptyDir(dir) {
		if b.Joint && owned && (uid != 0 || gid != 0) {
			err = os.Chown(dir, uid, gid)
		}
		if err = cmp.Or(err, os.Chmod(dir, model.Mode())); err == nil && !isEmptyDir(handlePath(from)) {
			err = copyAside(root, b.Target, dir)
		}
	}
	if err == nil && owned && !b.Joint && who.uid == 0 {
		err = os.Chown(dir, uid, gid) // a program that starts as root may become that user
	}
	if err = cmp.Or(err, moveUp(volume)); err == nil {
		_ = unix.Setxattr(dir, usedAttribute, []byte("1"), 0) // the file system may have no attributes
	}
	return err
}

func isEmptyDir(name string) bool {
	dir, err := os.OpenFile(name, unix.O_DIRECTORY, 0)
	if err != nil {
		return false
	}
	defer dir.Close()
	_, err = dir.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// copyAside makes the copiedDir of a directory. Its files are on the disk before it has that name.
func copyAside(root, target, dir string) error {
	disk, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer disk.Close()
	copying := filepath.Join(dir, copyingDir)
	if err := cmp.Or(copyOut(root, target, copying), unix.Syncfs(int(disk.Fd()))); err != nil {
		return errors.Join(err, os.RemoveAll(copying))
	}
	return os.Rename(copying, filepath.Join(dir, copiedDir))
}

// moveUp dissolves the copiedDir of a volume. A task may have made that, so it follows no link and replaces nothing.
func moveUp(volume *os.File) error {
	name := filepath.Join(handlePath(volume), copiedDir)
	copied, err := os.OpenFile(name, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return nil
	} else if err != nil {
		return err
	}
	defer copied.Close()
	entries, err := copied.Readdirnames(0)
	for _, entry := range entries {
		if _, absent := os.Lstat(filepath.Join(handlePath(volume), entry)); errors.Is(absent, fs.ErrNotExist) && err == nil {
			err = unix.Renameat(int(copied.Fd()), entry, int(volume.Fd()), entry)
		}
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(name)
}
