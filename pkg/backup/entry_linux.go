package backup

import (
	"cmp"
	"context"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/backup/restic"
)

// entry is what is known of a file, link or directory.
type entry struct {
	name string
	stamp
	pieces  []restic.Piece
	*extras // nil for most files
	// trusted means that all is saved, and that the stamp will show any change.
	trusted bool
}

type extras struct {
	listing
	target     string
	attributes []restic.Attribute
	device     uint64 // 0 for that of the volume
}

// stamp is from stat. It is zero for what has vanished or holds no data, as sockets, pipes and devices.
type stamp struct {
	inode              uint64
	size, ctime, mtime int64 // ctime in nanoseconds, mtime in seconds
	nanos, uid, gid    uint32
	mode, links        uint16
}

func stampOf(st *unix.Stat_t) stamp {
	s := stamp{inode: st.Ino, ctime: st.Ctim.Nano(), mtime: st.Mtim.Sec, nanos: uint32(st.Mtim.Nsec), uid: st.Uid, gid: st.Gid, mode: uint16(st.Mode)}
	switch s.kind() {
	case unix.S_IFREG:
		s.size, s.links = st.Size, uint16(min(st.Nlink, math.MaxUint16))
	case unix.S_IFDIR, unix.S_IFLNK:
	default:
		return stamp{}
	}
	return s
}

func (s stamp) kind() uint16 { return s.mode & unix.S_IFMT }

// gap is a stretch of a file that is not saved. It takes the place of pieces[from:to].
type gap struct {
	from, to     int
	offset, size int64
}

func (e *entry) gaps() (gaps []gap) {
	var open gap
	var at int64
	for i, p := range e.pieces {
		end := at + int64(p.Size)
		// The last piece of a file that has grown is cut again, so that logs do not fragment.
		if p.Blob != 0 && (end == e.size || end < e.size && i < len(e.pieces)-1) {
			if open.from < i {
				gaps = append(gaps, gap{open.from, i, open.offset, at - open.offset})
			}
			open = gap{from: i + 1, offset: end}
		}
		at = end
	}
	if open.from < len(e.pieces) || open.offset < e.size {
		gaps = append(gaps, gap{open.from, len(e.pieces), open.offset, e.size - open.offset})
	}
	return gaps
}

// fill saves the gaps from a file, and returns their size.
func (e *entry) fill(w *restic.Writer, f io.ReaderAt) (size int64, _ error) {
	var all []restic.Piece
	next := 0
	for _, g := range e.gaps() {
		pieces, err := w.SaveSection(io.NewSectionReader(f, g.offset, g.size), g.offset)
		if err != nil {
			return 0, err
		}
		all, next, size = append(append(all, e.pieces[next:g.from]...), pieces...), g.to, size+g.size
	}
	e.pieces = append(all, e.pieces[next:]...)
	return size, nil
}

// recall returns what an earlier backup knew of a node. After an error, it is right as far as it goes.
func recall(ctx context.Context, repo *restic.Repo, n *restic.Node, settled int64) (e entry, err error) {
	switch e.name = n.Name; n.Type {
	case restic.Dir:
		e.mode, e.extras = unix.S_IFDIR, &extras{}
		err = repo.Nodes(ctx, n.Subtree, func(n *restic.Node) error {
			below, err := recall(ctx, repo, n, settled)
			e.entries = append(e.entries, below)
			return err
		})
		e.fold()
	case restic.File:
		e.stamp = stamp{n.Inode, n.Size, n.ChangeTime.UnixNano(), n.ModTime.Unix(), uint32(n.ModTime.Nanosecond()), n.UID, n.GID, uint16(unix.S_IFREG | unixMode(n.Mode)), uint16(n.Links)}
		if e.pieces = repo.Pieces(n.Content); n.Attributes != nil {
			e.extras = &extras{attributes: n.Attributes}
		}
		e.trusted = e.ctime < settled && e.gaps() == nil
	}
	return e, err
}

// node saves the directories of an entry of a part, and returns its node if it has one. It frees the entry.
func (e *entry) node(w *restic.Writer, p *Part) (_ *restic.Node, err error) {
	more := cmp.Or(e.extras, &extras{})
	n := &restic.Node{
		Name: e.name, Mode: fs.FileMode(e.mode).Perm(), ModTime: time.Unix(e.mtime, int64(e.nanos)).UTC(), ChangeTime: time.Unix(0, e.ctime).UTC(),
		UID: e.uid, GID: e.gid, Inode: e.inode, Links: uint64(e.links), Target: more.target, Attributes: more.attributes,
	}
	for i, bit := range specialModes {
		if e.mode&(0o1000<<i) != 0 {
			n.Mode |= bit
		}
	}
	if e.links > 1 { // restic would link files of different parts that happen to have the same inode
		n.Device = uint64(crc32.ChecksumIEEE([]byte(p.Name)))<<32 ^ more.device
	}
	switch e.kind() {
	case unix.S_IFREG:
		n.Content, n.Size = w.Content(e.pieces)
		n.Type, p.Empty = restic.File, p.Empty && n.Size == 0
	case unix.S_IFLNK:
		n.Type, n.Mode, p.Empty = restic.Symlink, n.Mode|fs.ModeSymlink, false
	case unix.S_IFDIR:
		n.Type, n.Mode = restic.Dir, n.Mode|fs.ModeDir
		n.Subtree, err = w.SaveTree(len(more.unfold()), func(i int) (*restic.Node, error) { return more.entries[i].node(w, p) })
	default:
		n = nil
	}
	*e = entry{}
	return n, err
}
