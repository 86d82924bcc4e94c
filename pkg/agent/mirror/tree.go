package mirror

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// meta is all that is kept of an entry besides its name and contents.
type meta struct {
	_ struct{} `cbor:",toarray"`
	// Mode is 0 for a further name of a file. Link is then the path of its first name.
	Mode, UID, GID uint32
	Size           int64
	Device         uint64
	Mtime, Atime   [2]int64
	Link           []byte
	Attrs          [][2][]byte // names and values, sorted
}

func (m *meta) kind() uint32 { return m.Mode & unix.S_IFMT }

// key returns what must be equal on both sides. Reading changes Atime, so that is left out.
func (m *meta) key() string {
	b := make([]byte, 0, 64)
	for _, n := range [...]int64{int64(m.Mode), int64(m.UID), int64(m.GID), m.Size, int64(m.Device), m.Mtime[0], m.Mtime[1]} {
		b = binary.AppendVarint(b, n)
	}
	b = appendSized(b, m.Link)
	for _, a := range m.Attrs {
		b = appendSized(appendSized(b, a[0]), a[1])
	}
	return string(b)
}

func appendSized[T string | []byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// block is a part of a file that is not all zeros.
type block struct {
	n   int64
	sum checksum
}

func findBlock(all []block, n int64) (int, bool) {
	return slices.BinarySearchFunc(all, n, func(b block, n int64) int { return cmp.Compare(b.n, n) })
}

func blocksIn(size int64) int64 { return int64((uint64(size) + blockSize - 1) / blockSize) }

func isZero(data []byte) bool { return bytes.Equal(data, zeros[:len(data)]) }

// digest sums up a tree. Each directory follows its entries, which are sorted.
type digest struct {
	hash.Hash
	buf []byte
}

func newDigest() *digest { return &digest{Hash: sha256.New()} }

func (d *digest) add(path, key string, blocks []block) {
	d.buf = binary.AppendUvarint(appendSized(appendSized(d.buf[:0], path), key), uint64(len(blocks)))
	for _, b := range blocks {
		d.buf = append(binary.AppendVarint(d.buf, b.n), b.sum[:]...)
	}
	_, _ = d.Write(d.buf) // a hash does not fail
}

type inode struct{ device, number uint64 }

func inodeOf(st *unix.Stat_t) inode { return inode{st.Dev, st.Ino} }

// firstNames holds the paths under which files with several names were met first.
type firstNames map[inode]string

// link returns the meta of a further name, or nil if this is the first one.
func (f firstNames) link(st *unix.Stat_t, path string) *meta {
	if st.Nlink < 2 || st.Mode&unix.S_IFMT == unix.S_IFDIR {
		return nil
	}
	if first, ok := f[inodeOf(st)]; ok {
		return &meta{Link: []byte(first)}
	}
	f[inodeOf(st)] = path
	return nil
}

// openIn opens an entry of a directory, and never what it points to or what is mounted on it.
func openIn(dir int, name string, flags uint64) (int, error) {
	how := unix.OpenHow{Flags: flags | unix.O_CLOEXEC | unix.O_NOFOLLOW, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_XDEV}
	if flags&unix.O_CREAT != 0 {
		how.Mode = 0o600
	}
	fd, err := unix.Openat2(dir, name, &how)
	if errors.Is(err, unix.EXDEV) {
		err = errors.New("something is mounted on it: unmount that")
	}
	return fd, err
}

// release closes a descriptor. Errors of writing are found by the sync that ends a pass.
func release(fd int) { _ = unix.Close(fd) }

func pathOf(fd int) string { return "/proc/self/fd/" + strconv.Itoa(fd) }

// entry is an entry of a directory, pinned so that it cannot be swapped for another.
type entry struct {
	fd int // opened with O_PATH, which has no effect on devices and pipes
	st unix.Stat_t
}

func pin(dir int, name string) (e entry, err error) {
	if e.fd, err = openIn(dir, name, unix.O_PATH); err != nil {
		return e, err
	}
	if err = unix.Fstat(e.fd, &e.st); err != nil {
		release(e.fd)
	}
	return e, err
}

func (e *entry) kind() uint32 { return e.st.Mode & unix.S_IFMT }

// open opens a file or a directory for reading.
func (e *entry) open() (int, error) {
	fd, err := unix.Open(pathOf(e.fd), unix.O_RDONLY|unix.O_CLOEXEC|unix.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) { // only for its owner and root
		return unix.Open(pathOf(e.fd), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	}
	return fd, err
}

// names returns the sorted entries of a directory.
func (e *entry) names(buf []byte) (all []string, err error) {
	fd, err := e.open()
	if err != nil {
		return nil, err
	}
	defer release(fd)
	for {
		n, err := unix.ReadDirent(fd, buf)
		if n == 0 || errors.Is(err, unix.ENOENT) { // it has just been removed
			slices.Sort(all)
			return slices.Compact(all), nil // a recreated name may be listed twice
		}
		if err != nil {
			return nil, err
		}
		_, _, all = unix.ParseDirent(buf[:n], -1, all)
	}
}

func (e *entry) meta(buf []byte) (*meta, error) {
	st := &e.st
	m := &meta{Mode: st.Mode, UID: st.Uid, GID: st.Gid, Mtime: [2]int64{st.Mtim.Sec, st.Mtim.Nsec}, Atime: [2]int64{st.Atim.Sec, st.Atim.Nsec}}
	switch e.kind() {
	case unix.S_IFREG:
		m.Size = st.Size
	case unix.S_IFCHR, unix.S_IFBLK:
		m.Device = st.Rdev
	case unix.S_IFLNK:
		n, err := unix.Readlinkat(e.fd, "", buf)
		if err != nil {
			return nil, err
		}
		m.Link = bytes.Clone(buf[:n])
	}
	names, err := attrNames(e.fd, buf)
	for _, name := range names {
		n, err := unix.Getxattr(pathOf(e.fd), name, buf)
		if errors.Is(err, unix.ENODATA) {
			continue
		}
		if err != nil {
			return nil, err
		}
		m.Attrs = append(m.Attrs, [2][]byte{[]byte(name), bytes.Clone(buf[:n])})
	}
	return m, err
}

// attrNames returns the sorted names of extended attributes, except SELinux's label, which each
// machine gives by its own policy, and the second names that xfs has for ACLs.
func attrNames(fd int, buf []byte) ([]string, error) {
	n, err := unix.Flistxattr(fd, nil)
	if errors.Is(err, unix.EBADF) { // it is only pinned
		n, err = unix.Listxattr(pathOf(fd), nil)
	}
	if n > 0 {
		n, err = unix.Listxattr(pathOf(fd), buf)
	}
	if n == 0 || errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	names := strings.Split(string(buf[:n-1]), "\x00")
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		return name == "security.selinux" || strings.HasPrefix(name, "trusted.SGI_ACL_")
	}), nil
}

// read passes the blocks of a file to see, and returns their checksums. It reads as much as the
// file had when it was pinned; what has been cut off since counts as zeros.
func (e *entry) read(sums summer, buf []byte, see func(block, []byte) error) (all []block, err error) {
	fd, err := e.open()
	if err != nil {
		return nil, err
	}
	defer release(fd)
	for n := int64(0); n < blocksIn(e.st.Size); n++ {
		at, err := unix.Seek(fd, n*blockSize, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) || at >= e.st.Size {
			break
		}
		if err != nil {
			return nil, err
		}
		n = at / blockSize
		data := buf[:min(blockSize, e.st.Size-n*blockSize)]
		if err := readAt(fd, data, n*blockSize); err != nil {
			return nil, err
		}
		if isZero(data) {
			continue
		}
		all = append(all, block{n, sums.of(data)})
		if err := see(all[len(all)-1], data); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func readAt(fd int, data []byte, at int64) error {
	for len(data) > 0 {
		n, err := unix.Pread(fd, data, at)
		if n <= 0 {
			clear(data)
			return err
		}
		data, at = data[n:], at+int64(n)
	}
	return nil
}

func writeAt(fd int, data []byte, at int64) error {
	for len(data) > 0 {
		n, err := unix.Pwrite(fd, data, at)
		if n <= 0 {
			return cmp.Or(err, io.ErrShortWrite)
		}
		data, at = data[n:], at+int64(n)
	}
	return nil
}

// below returns the path of an entry; that of the top is ".".
func below(dir, name string) string { return dir + "/" + name }

func checkDepth(path string) error {
	if strings.Count(path, "/") > maxDepth {
		return fmt.Errorf("it is nested deeper than %d directories: move it up", maxDepth)
	}
	return nil
}

// located adds a path to an error that has none.
func located(path string, err error) error {
	if err == nil || errors.Is(err, ErrBroken) || errors.As(err, new(*os.PathError)) {
		return err
	}
	return &os.PathError{Op: "copy", Path: fmt.Sprintf("%.200q", path), Err: err}
}
