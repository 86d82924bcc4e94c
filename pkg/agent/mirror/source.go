package mirror

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// copied is what the target has of an entry.
type copied struct {
	kind    uint32
	key     string
	blocks  []block
	entries map[string]*copied
	// seen is the file that it was read from, if every later change of that shows in its ctime.
	seen stamp
}

type stamp struct {
	inode
	ctime unix.Timespec
	// A write sets the ctime when it begins, and these as it goes on.
	size, blocks int64
}

func (e *entry) stamp() stamp { return stamp{inodeOf(&e.st), e.st.Ctim, e.st.Size, e.st.Blocks} }

type source struct {
	*stream
	sums summer
	data []byte

	// Of the pass under way:
	digest  *digest
	first   firstNames
	settled time.Time // files that last changed before it get a stamp
}

// Serve answers the Target at the other end of c until that fails or is closed. size is how many
// bytes dir may hold. The caller must close c when ctx ends.
func Serve(ctx context.Context, c io.ReadWriter, dir string, size int64) error {
	s := &source{stream: newStream(c), data: make([]byte, blockSize)}
	err := s.serve(ctx, dir, budgetFor(size))
	if ctx.Err() == nil && !errors.Is(err, ErrBroken) {
		s.send(message{Op: opFail, data: []byte(err.Error())})
		_ = s.flush() // the first error says more
	}
	return err
}

func (s *source) serve(ctx context.Context, dir string, room budget) error {
	m, err := s.read()
	if err != nil || m.Op != opKey {
		return cmp.Or(err, errProtocol)
	}
	if s.sums, err = newSummer(m.data); err != nil {
		return err
	}
	has, err := s.readList(&room, 0)
	for err == nil {
		if m, err = s.read(); err != nil || m.Op != opPass {
			return cmp.Or(err, errProtocol)
		}
		err = s.pass(ctx, dir, has, m.N == 1)
	}
	return err
}

// readList reads what the target has in a directory.
func (s *source) readList(room *budget, depth int) (*copied, error) {
	dir, last := &copied{kind: unix.S_IFDIR, entries: map[string]*copied{}}, &copied{}
	for {
		m, err := s.read()
		switch {
		case err != nil:
		case m.Op == opLeave:
			return dir, nil
		case m.Op == opEnter && depth < maxDepth:
			dir.entries[string(m.Name)], err = s.readList(room, depth+1)
		case m.Op == opCreate:
			last = &copied{kind: m.Meta.kind(), key: m.Meta.key()}
			dir.entries[string(m.Name)], err = last, room.spend(len(last.key))
		case m.Op == opBlock && len(m.data) == len(checksum{}):
			last.blocks = append(last.blocks, block{m.N, checksum(m.data)})
		default:
			err = errProtocol
		}
		if err := cmp.Or(err, room.spend(entryCost)); err != nil {
			return nil, err
		}
	}
}

// settle returns a time such that any further change of a file with an earlier ctime gives it
// a new one, or zero if the file system does not promise that. A write to a mapped page sets the
// ctime only if the page was clean, so all pages are written back.
func settle(fd int) (time.Time, error) {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(fd, &fs); err != nil || fs.Type != unix.EXT4_SUPER_MAGIC && fs.Type != unix.XFS_SUPER_MAGIC {
		return time.Time{}, err
	}
	var now unix.Timespec // no ctime lags behind this clock, except by being cut to seconds
	if err := unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &now); err != nil {
		return time.Time{}, err
	}
	return time.Unix(now.Sec, 0), unix.Syncfs(fd)
}

func (s *source) pass(ctx context.Context, dir string, has *copied, last bool) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	s.digest, s.first, s.settled = newDigest(), firstNames{}, time.Time{}
	top := entry{fd: int(f.Fd())}
	if !last {
		s.settled, err = settle(top.fd)
	}
	if err := cmp.Or(err, unix.Fstat(top.fd, &top.st)); err != nil {
		return err
	}
	if err := s.directory(ctx, &top, ".", has); err != nil {
		return err
	}
	s.send(message{Op: opEnd, data: s.digest.Sum(nil)})
	return s.flush()
}

// directory sends the changes in a directory, and notes them in has.
func (s *source) directory(ctx context.Context, e *entry, path string, has *copied) error {
	names, err := e.names(s.data)
	if err != nil {
		return err
	}
	for name := range has.entries { // first, to make room
		if _, ok := slices.BinarySearch(names, name); !ok {
			s.remove(has, name)
		}
	}
	for _, name := range names {
		at := below(path, name)
		if err := cmp.Or(s.entry(ctx, e.fd, name, at, has), s.err, ctx.Err()); err != nil {
			return located(at, err)
		}
	}
	m, err := e.meta(s.data)
	if err != nil {
		return err
	}
	s.send(message{Op: opLeave, Meta: m})
	s.digest.add(path, m.key(), nil)
	return nil
}

func (s *source) remove(dir *copied, name string) {
	if dir.entries[name] != nil {
		delete(dir.entries, name)
		s.send(message{Op: opRemove, Name: []byte(name)})
	}
}

func (s *source) entry(ctx context.Context, dir int, name, path string, in *copied) error {
	e, err := pin(dir, name)
	if errors.Is(err, unix.ENOENT) {
		s.remove(in, name)
		return nil
	}
	if err != nil {
		return err
	}
	defer release(e.fd)
	has := in.entries[name]
	if e.kind() == unix.S_IFDIR {
		if err := checkDepth(path); err != nil {
			return err
		}
		if has == nil || has.entries == nil {
			s.remove(in, name)
			has = &copied{kind: unix.S_IFDIR, entries: map[string]*copied{}}
			in.entries[name] = has
		}
		s.send(message{Op: opEnter, Name: []byte(name)})
		return s.directory(ctx, &e, path, has)
	}
	m := s.first.link(&e.st, path)
	if m != nil || has == nil || has.seen != e.stamp() {
		if has, err = s.changed(ctx, &e, m, name, in); err != nil {
			return err
		}
	}
	s.digest.add(path, has.key, has.blocks)
	return nil
}

// changed sends what differs in an entry that is no directory. m is set for a further name, which
// is always recreated: the first name may be another file by now.
func (s *source) changed(ctx context.Context, e *entry, m *meta, name string, in *copied) (now *copied, err error) {
	if m == nil {
		if m, err = e.meta(s.data); err != nil {
			return nil, err
		}
	}
	has, head := in.entries[name], message{Op: opUpdate, Name: []byte(name), Meta: m}
	if has == nil || has.kind != unix.S_IFREG || m.kind() != unix.S_IFREG {
		s.remove(in, name)
		has, head.Op = &copied{}, opCreate
	}
	if e.st.Blocks*512 >= e.st.Size {
		head.N = 1
	}
	now = &copied{kind: m.kind(), key: m.key()}
	in.entries[name] = now
	if m.Mode != 0 && time.Unix(e.st.Ctim.Unix()).Before(s.settled) {
		now.seen = e.stamp()
	}
	announce := func() {
		if head.Op != 0 {
			s.send(head)
			head.Op = 0
		}
	}
	if now.key != has.key {
		announce()
	}
	if m.kind() != unix.S_IFREG {
		return now, nil
	}
	now.blocks, err = e.read(s.sums, s.data, func(b block, data []byte) error {
		if i, ok := findBlock(has.blocks, b.n); !ok || has.blocks[i] != b {
			announce()
			s.send(message{Op: opBlock, N: b.n, data: data})
		}
		return cmp.Or(s.err, ctx.Err())
	})
	for _, b := range has.blocks {
		if _, ok := findBlock(now.blocks, b.n); err == nil && !ok && b.n < blocksIn(m.Size) {
			announce()
			s.send(message{Op: opBlock, N: b.n})
		}
	}
	return now, err
}
