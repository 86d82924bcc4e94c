package image

import (
	"archive/tar"
	"os"
	"path/filepath"

	"github.com/containerd/containerd/v2/pkg/archive"
	"golang.org/x/sys/unix"
)

// The extended attributes that mark the files of layers.
var opaqueMark, impliedMark, linkMark = markNames(os.Geteuid())

// markNames returns names that a user may set and that no image can bring. Without root,
// overlayfs must be mounted with userxattr.
func markNames(uid int) (opaque, implied, link string) {
	if uid == 0 {
		return "trusted.overlay.opaque", "trusted.dcos.implied", "trusted.dcos.link"
	}
	return "user.overlay.opaque", "user.overlay.dcos.implied", "user.overlay.dcos.link"
}

// convertWhiteout is archive.OverlayConvertWhiteout with opaqueMark.
func convertWhiteout(h *tar.Header, path string) (write bool, err error) {
	if dir, name := filepath.Split(path); name == ".wh..wh..opq" {
		return false, unix.Setxattr(dir, opaqueMark, []byte("y"), 0)
	}
	return archive.OverlayConvertWhiteout(h, path)
}

// ownWithoutRoot gives an entry to this process's user, unless that is root. The user must
// be able to fill, read and delete all of a layer.
func ownWithoutRoot(h *tar.Header) {
	if os.Geteuid() == 0 {
		return
	}
	h.Uid, h.Gid = os.Geteuid(), os.Getegid()
	h.Mode = h.Mode&^(unix.S_ISUID|unix.S_ISGID) | 0o600
	if h.Typeflag == tar.TypeDir {
		h.Mode |= 0o100
	}
	delete(h.PAXRecords, "SCHILY.xattr.security.capability")
}
