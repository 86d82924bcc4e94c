package mirror

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// Target is the end of a connection that writes. Nothing else may change its directory. It
// must not be used after an error.
type Target struct {
	peer   *stream
	dir    string
	size   int64
	copied *atomic.Int64
	sums   summer
	data   []byte
	// blocks are those of all files. Each was read from its file, after it was last written.
	blocks map[inode][]block

	// Of the pass under way:
	top  int
	room budget
}

// NewTarget returns a target that copies into dir, which may hold size bytes, from the Serve at the
// other end of c. It adds to copied the bytes that it finds in dir, and those that it receives.
func NewTarget(c io.ReadWriter, dir string, size int64, copied *atomic.Int64) *Target {
	return &Target{peer: newStream(c), dir: dir, size: size, copied: copied, data: make([]byte, blockSize)}
}

// Pass fetches what has changed, verifies the whole copy and makes it durable. last spares the
// source what only speeds up further passes. The caller must close the connection when ctx ends.
func (t *Target) Pass(ctx context.Context, last bool) error {
	f, err := os.Open(t.dir)
	if err != nil {
		return err
	}
	defer f.Close()
	t.top, t.room = int(f.Fd()), budgetFor(t.size)
	if t.blocks == nil {
		if err := t.greet(ctx); err != nil {
			return err
		}
	}
	ask := message{Op: opPass}
	if last {
		ask.N = 1
	}
	t.peer.send(ask)
	if err := t.peer.flush(); err != nil {
		return err
	}
	if err := t.directory(t.top, "."); err != nil {
		return err
	}
	end, err := t.peer.read()
	if err != nil || end.Op != opEnd {
		return cmp.Or(err, errProtocol)
	}
	synced := make(chan error, 1)
	go func() { synced <- os.NewSyscallError("sync", unix.Syncfs(t.top)) }()
	s := survey{t, newDigest(), firstNames{}, func(message) {}}
	if err := cmp.Or(s.entry(ctx, t.top, ".", "."), <-synced); err != nil {
		return err
	}
	if !bytes.Equal(s.digest.Sum(nil), end.data) {
		return fmt.Errorf("the copy in %s differs from what was sent: check that disk, and that its file system keeps owners, attributes and times in nanoseconds", t.dir)
	}
	return nil
}

// greet tells the source what an earlier connection has left.
func (t *Target) greet(ctx context.Context) (err error) {
	key := make([]byte, 16)
	_, _ = rand.Read(key) // it never fails
	if t.sums, err = newSummer(key); err != nil {
		return err
	}
	t.blocks = map[inode][]block{}
	t.peer.send(message{Op: opKey, data: key})
	return survey{t, newDigest(), firstNames{}, t.peer.send}.entry(ctx, t.top, ".", ".")
}

// survey walks what is really in the target's directory.
type survey struct {
	t      *Target
	digest *digest
	first  firstNames
	list   func(message)
}

func (s survey) entry(ctx context.Context, dir int, name, path string) error {
	e, err := pin(dir, name)
	if err != nil {
		return err
	}
	defer release(e.fd)
	m := s.first.link(&e.st, path)
	if m == nil {
		if m, err = e.meta(s.t.data); err != nil {
			return err
		}
	}
	var blocks []block
	if m.kind() == unix.S_IFDIR {
		if path != "." {
			s.list(message{Op: opEnter, Name: []byte(name)})
		}
		err = s.entries(ctx, &e, path)
		if err == nil {
			s.list(message{Op: opLeave, Meta: m})
		}
	} else if s.list(message{Op: opCreate, Name: []byte(name), Meta: m}); m.kind() == unix.S_IFREG {
		blocks, err = s.contents(ctx, &e)
	}
	s.digest.add(path, m.key(), blocks)
	return cmp.Or(err, s.t.peer.err, ctx.Err())
}

func (s survey) entries(ctx context.Context, e *entry, path string) error {
	names, err := e.names(s.t.data)
	for _, name := range names {
		if err := s.entry(ctx, e.fd, name, below(path, name)); err != nil {
			return located(below(path, name), err)
		}
	}
	return err
}

func (s survey) contents(ctx context.Context, e *entry) (blocks []block, err error) {
	blocks, known := s.t.blocks[inodeOf(&e.st)]
	if !known {
		blocks, err = e.read(s.t.sums, s.t.data, func(b block, data []byte) error {
			s.t.copied.Add(int64(len(data)))
			s.list(message{Op: opBlock, N: b.n, data: b.sum[:]})
			return ctx.Err()
		})
		s.t.blocks[inodeOf(&e.st)] = blocks
	}
	return blocks, err
}

// directory carries out the messages for a directory, up to its opLeave.
func (t *Target) directory(dir int, path string) error {
	if err := cmp.Or(checkDepth(path), unlock(dir)); err != nil {
		return err
	}
	m, err := t.peer.read()
	for err == nil {
		name := string(m.Name)
		switch err = t.room.spend(entryCost); {
		case err != nil:
		case m.Op == opLeave:
			return t.setMeta(dir, m.Meta)
		case m.Op == opEnter:
			err = t.enter(dir, name, below(path, name))
		case m.Op == opRemove:
			err = t.remove(dir, name)
		case m.Op != opCreate && m.Op != opUpdate:
			err = errProtocol
		case m.Meta.kind() == unix.S_IFREG:
			if m, err = t.file(dir, m); err == nil {
				continue
			}
		case m.Meta.Mode == 0:
			err = t.link(dir, name, string(m.Meta.Link))
		default:
			err = t.special(dir, name, m.Meta)
		}
		if err != nil {
			return located(below(path, name), err)
		}
		m, err = t.peer.read()
	}
	return err
}

// unlock lets an agent without root change a directory or file that is read-only.
func unlock(fd int) error {
	if os.Geteuid() == 0 {
		return nil
	}
	return unix.Chmod(pathOf(fd), 0o700)
}

func (t *Target) enter(dir int, name, path string) error {
	if err := unix.Mkdirat(dir, name, 0o700); err != nil && !errors.Is(err, unix.EEXIST) {
		return err
	}
	fd, err := openIn(dir, name, unix.O_PATH|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer release(fd)
	return t.directory(fd, path)
}

func (t *Target) remove(dir int, name string) error {
	e, err := pin(dir, name)
	if err != nil {
		return err
	}
	defer release(e.fd)
	if e.kind() != unix.S_IFDIR {
		if e.st.Nlink == 1 {
			delete(t.blocks, inodeOf(&e.st))
		}
		return unix.Unlinkat(dir, name, 0)
	}
	if err := unlock(e.fd); err != nil {
		return err
	}
	names, err := e.names(t.data)
	for _, name := range names {
		err = cmp.Or(err, t.remove(e.fd, name))
	}
	return cmp.Or(err, unix.Unlinkat(dir, name, unix.AT_REMOVEDIR))
}

// link gives the file at a path another name. The path may be longer than the kernel takes.
func (t *Target) link(dir int, name, first string) error {
	from, parts := t.top, strings.Split(first, "/")
	last := len(parts) - 1
	if !validName(parts[last]) || last > maxDepth+1 {
		return errProtocol
	}
	for _, part := range parts[:last] {
		next, err := openIn(from, part, unix.O_PATH|unix.O_DIRECTORY)
		if err != nil {
			return err
		}
		defer release(next)
		from = next
	}
	return unix.Linkat(from, parts[last], dir, name, 0)
}

func (t *Target) special(dir int, name string, m *meta) (err error) {
	if m.kind() == unix.S_IFLNK {
		err = unix.Symlinkat(string(m.Link), dir, name)
	} else {
		err = unix.Mknodat(dir, name, m.kind(), int(m.Device))
	}
	if err != nil {
		return err
	}
	fd, err := openIn(dir, name, unix.O_PATH)
	if err != nil {
		return err
	}
	defer release(fd)
	return t.setMeta(fd, m)
}
