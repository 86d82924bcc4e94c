package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"
)

// file writes a file and its blocks, and returns the message that follows them.
func (t *Target) file(dir int, head message) (next message, err error) {
	fd, err := openFile(dir, head)
	if err != nil {
		return next, err
	}
	defer release(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return next, err
	}
	size, dense := head.Meta.Size, head.N == 1
	if next, err = t.peer.read(); err != nil {
		return next, err
	}
	if filled := dense && st.Size == 0 && size <= blockSize && next.Op == opBlock; !filled {
		if err := t.resize(fd, st.Size, size, dense); err != nil {
			return next, err
		}
	}
	blocks := t.blocks[inodeOf(&st)]
	kept, _ := findBlock(blocks, blocksIn(min(size, st.Size)))
	blocks = blocks[:kept]
	for ; err == nil && next.Op == opBlock; next, err = t.peer.read() {
		if blocks, err = t.block(fd, size, dense, blocks, next); err != nil {
			break
		}
	}
	if err != nil {
		return next, err
	}
	t.blocks[inodeOf(&st)] = blocks
	return next, t.setMeta(fd, head.Meta)
}

func openFile(dir int, head message) (int, error) {
	if head.Op == opCreate {
		return openIn(dir, string(head.Name), unix.O_RDWR|unix.O_CREAT|unix.O_EXCL|unix.O_NOATIME)
	}
	e, err := pin(dir, string(head.Name))
	if err != nil {
		return -1, err
	}
	defer release(e.fd)
	if e.kind() != unix.S_IFREG {
		return -1, errProtocol
	}
	if err := unlock(e.fd); err != nil {
		return -1, err
	}
	return unix.Open(pathOf(e.fd), unix.O_RDWR|unix.O_CLOEXEC|unix.O_NOATIME, 0)
}

// resize sets the size of a file. A large one without holes gets all its space, since blocks of
// zeros are not sent, and its owner may have written them to be sure of the room.
func (t *Target) resize(fd int, from, to int64, dense bool) error {
	if dense && to > max(from, blockSize) {
		if err := t.room.spend(int(to - from)); err != nil {
			return err
		}
		if err := unix.Fallocate(fd, 0, from, to-from); !errors.Is(err, unix.ENOTSUP) {
			return err
		}
	}
	return unix.Ftruncate(fd, to)
}

// writeBehind is the number of blocks after which the disk is set to work, so that the sync at
// the end finds little to do.
const writeBehind = 32

// block writes one block, reads it back, and returns the file's blocks with it.
func (t *Target) block(fd int, size int64, dense bool, blocks []block, m message) (_ []block, err error) {
	if m.N >= blocksIn(size) {
		return nil, errProtocol
	}
	at := m.N * blockSize
	back, data := t.data[:min(blockSize, size-at)], m.data
	if len(data) == 0 {
		data = zeros[:len(back)]
	}
	i, had := findBlock(blocks, m.N)
	if len(data) != len(back) {
		return nil, errProtocol
	}
	if !dense && had {
		dense = unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, at, blockSize) != nil
	}
	if err := cmp.Or(t.write(fd, data, at, dense), readAt(fd, back, at)); err != nil {
		return nil, err
	}
	if m.N%writeBehind == writeBehind-1 {
		_ = unix.SyncFileRange(fd, at-(writeBehind-1)*blockSize, writeBehind*blockSize, unix.SYNC_FILE_RANGE_WRITE) // only a hint
	}
	t.copied.Add(int64(len(m.data)))
	switch zero := isZero(back); {
	case zero && had:
		blocks = slices.Delete(blocks, i, i+1)
	case had:
		blocks[i].sum = t.sums.of(back)
	case !zero:
		blocks = slices.Insert(blocks, i, block{m.N, t.sums.of(back)})
	}
	return blocks, nil
}

// write writes data. Unless it is dense, it skips the pages of zeros.
func (t *Target) write(fd int, data []byte, at int64, dense bool) error {
	for from := 0; from < len(data); {
		to := from
		for to < len(data) && (dense || !isZero(data[to:min(to+pageSize, len(data))])) {
			to = min(to+pageSize, len(data))
		}
		if err := cmp.Or(t.room.spend(to-from), writeAt(fd, data[from:to], at+int64(from))); err != nil {
			return err
		}
		from = to + pageSize
	}
	return nil
}

// setMeta gives an entry its owner, attributes, mode and times, in that order: each may undo
// a part of those that follow it.
func (t *Target) setMeta(fd int, m *meta) error {
	if err := unix.Fchownat(fd, "", int(m.UID), int(m.GID), unix.AT_EMPTY_PATH); err != nil {
		return fmt.Errorf("set its owner: %w", err)
	}
	path := pathOf(fd)                // leads to the entry itself, even if that is a symbolic link
	old, err := attrNames(fd, t.data) // a new entry may have inherited some
	for _, name := range old {
		if e := unix.Removexattr(path, name); !errors.Is(e, unix.ENODATA) {
			err = cmp.Or(err, e)
		}
	}
	for _, a := range m.Attrs {
		err = cmp.Or(err, t.room.spend(len(a[1])), unix.Setxattr(path, string(a[0]), a[1], 0))
	}
	if err != nil {
		return fmt.Errorf("set its extended attributes: %w", err)
	}
	if m.kind() != unix.S_IFLNK {
		if err = unix.Fchmod(fd, m.Mode&^unix.S_IFMT); errors.Is(err, unix.EBADF) { // it is only pinned
			err = unix.Chmod(path, m.Mode&^unix.S_IFMT)
		}
	}
	times := []unix.Timespec{{Sec: m.Atime[0], Nsec: m.Atime[1]}, {Sec: m.Mtime[0], Nsec: m.Mtime[1]}}
	if err == nil && unix.UtimesNanoAt(fd, "", times, unix.AT_EMPTY_PATH) != nil { // it needs Linux 5.8
		err = unix.UtimesNano(path, times)
	}
	return err
}
