// Package journaltest provides a journal.FS in memory that simulates failures
// of disks and machines.
//
// It is deterministic: the same seed and calls give the same result, including
// crashes. Synced data survives every crash unless the test damages it.
// Otherwise it must not be more reliable than a real disk: a crash loses any
// subset of the unsynced writes, or tears them at sectors; each file name is
// afterwards as it was at the last SyncDir, or as it was at the crash; and a
// failed fsync loses its writes, although later ones succeed.
package journaltest

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/journal"
)

// Op names a kind of call for FailNth and Calls.
type Op string

// The calls that can be made to fail.
const (
	OpCreate   Op = "create"
	OpOpen     Op = "open"
	OpRename   Op = "rename"
	OpRemove   Op = "remove"
	OpSyncDir  Op = "syncdir"
	OpList     Op = "list"
	OpRead     Op = "read"
	OpWrite    Op = "write"
	OpTruncate Op = "truncate"
	OpSync     Op = "sync"
)

const sector = 512

// The errors of an FS.
var (
	// ErrCrashed is returned by files that were opened before a crash, and by all
	// calls after the limit of CrashAfter.
	ErrCrashed = errors.New("journaltest: the machine has crashed")
	// ErrFull is returned by a write that exceeds SetCapacity.
	ErrFull = errors.New("journaltest: no space left on device")
	// ErrNoFile is returned if a file does not exist.
	ErrNoFile = errors.New("journaltest: file does not exist")
	// ErrClosed is returned by closed files.
	ErrClosed = errors.New("journaltest: file already closed")
)

// FS is the simulated directory. It is not safe for concurrent use.
type FS struct {
	rng      uint64
	epoch    int // incremented by a crash; files of earlier epochs cannot be used
	names    map[string]*inode
	durable  map[string]*inode
	capacity int64 // 0 for no limit
	calls    map[Op]int
	fail     map[Op]failure
	total    int
	crashAt  int // total number of calls after which all fail; 0 for never
}

type failure struct {
	at  int
	err error
}

type inode struct {
	cur     []byte // as readers see it
	durable []byte // survives a crash
	pending []change
	// diverged is set after a failed fsync has lost changes: then cur is not
	// durable plus pending. Until then both share their memory.
	diverged bool
}

// change makes an unsynced change.
func (i *inode) change(c change) {
	if !i.diverged && min(c.off, int64(len(i.cur))) < int64(len(i.durable)) {
		i.cur = slices.Clone(i.cur) // do not change durable
	}
	i.cur = c.apply(i.cur)
	i.pending = append(i.pending, c)
}

// sync makes the pending changes durable. A failed fsync loses them, since the
// kernel marks their pages as clean.
func (i *inode) sync(failed bool) {
	switch {
	case failed && len(i.pending) > 0 && !i.diverged:
		i.durable, i.diverged = slices.Clone(i.durable), true
	case failed:
	case !i.diverged:
		i.durable = i.cur
	default:
		for _, c := range i.pending {
			i.durable = c.apply(i.durable)
		}
	}
	i.pending = nil
}

// settled returns a file whose durable content is b.
func settled(b []byte) inode { return inode{cur: b, durable: b} }

// change is one unsynced write, or a truncation when data is nil.
type change struct {
	off  int64
	data []byte
}

var (
	_ journal.FS    = (*FS)(nil)
	_ journal.Space = (*FS)(nil)
	_ journal.File  = (*file)(nil)
)

// New returns an empty directory. The seed determines the effects of crashes.
func New(seed uint64) *FS {
	return &FS{rng: seed, names: map[string]*inode{}, durable: map[string]*inode{}, calls: map[Op]int{}, fail: map[Op]failure{}}
}

// rand is splitmix64.
func (s *FS) rand() uint64 {
	s.rng += 0x9e3779b97f4a7c15
	z := s.rng
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

func (s *FS) intn(n int) int { return int(s.rand() % uint64(n)) }

// FailNth makes the nth following call of a kind (1 for the next one) return
// err. A failed write may write a part of its data, and a failed fsync loses
// the unsynced changes.
func (s *FS) FailNth(op Op, n int, err error) { s.fail[op] = failure{at: s.calls[op] + n, err: err} }

// CrashAfter makes all calls fail with ErrCrashed after n more calls, until
// Crash. Tests use it to crash between any two calls.
func (s *FS) CrashAfter(n int) { s.crashAt = s.total + n }

// Calls returns the number of calls of a kind.
func (s *FS) Calls(op Op) int { return s.calls[op] }

// Total returns the number of all calls.
func (s *FS) Total() int { return s.total }

// SetCapacity limits the total size of all files. Writes beyond it fail with
// ErrFull. Zero removes the limit.
func (s *FS) SetCapacity(n int64) { s.capacity = n }

// Free implements journal.Space.
func (s *FS) Free() (uint64, error) {
	if s.capacity == 0 {
		return 1 << 40, nil
	}
	return uint64(max(0, s.capacity-s.used())), nil
}

func (s *FS) used() int64 {
	var n int64
	for _, i := range s.names {
		n += int64(len(i.cur))
	}
	return n
}

// call counts a call and returns the error to inject, if any.
func (s *FS) call(op Op) error {
	if s.crashAt > 0 && s.total >= s.crashAt {
		return ErrCrashed
	}
	s.total++
	s.calls[op]++
	if f, ok := s.fail[op]; ok && f.at == s.calls[op] {
		delete(s.fail, op)
		return f.err
	}
	return nil
}

// Crash simulates a power failure: open files cannot be used any more, and an
// arbitrary part of the unsynced changes is lost. It cancels injected failures.
func (s *FS) Crash() {
	s.epoch++
	s.crashAt = 0
	clear(s.fail)
	names := map[string]*inode{}
	for _, n := range s.allNames() {
		i := s.durable[n]
		if s.intn(2) == 0 {
			i = s.names[n]
		}
		if i != nil {
			names[n] = i
		}
	}
	seen := map[*inode]bool{}
	s.names, s.durable = names, map[string]*inode{}
	for _, n := range s.Names() {
		i := names[n]
		s.durable[n] = i
		if !seen[i] {
			seen[i] = true
			s.settle(i)
		}
	}
}

// Kill simulates the end of the process: open files cannot be used any more,
// but no write is lost. It cancels injected failures.
func (s *FS) Kill() {
	s.epoch++
	s.crashAt = 0
	clear(s.fail)
}

// settle decides which unsynced changes of a file have reached the disk.
func (s *FS) settle(i *inode) {
	b := i.durable
	if len(i.pending) > 0 {
		b = slices.Clone(b)
	}
	for _, c := range i.pending {
		switch s.intn(4) {
		case 0: // lost
		case 1: // torn: some sectors
			b = s.tear(b, c)
		default:
			b = c.apply(b)
		}
	}
	*i = settled(b)
}

func (s *FS) tear(b []byte, c change) []byte {
	if c.data == nil {
		return b
	}
	for at := 0; at < len(c.data); {
		n := min(len(c.data)-at, sector-int((c.off+int64(at))%sector))
		if s.intn(2) == 0 {
			b = change{off: c.off + int64(at), data: c.data[at : at+n]}.apply(b)
		}
		at += n
	}
	return b
}

func (c change) apply(b []byte) []byte {
	if c.data == nil {
		return resize(b, c.off)
	}
	if end := c.off + int64(len(c.data)); end > int64(len(b)) {
		b = resize(b, end)
	}
	copy(b[c.off:], c.data)
	return b
}

func resize(b []byte, n int64) []byte {
	if n <= int64(len(b)) {
		return b[:n]
	}
	if n > int64(cap(b)) {
		b = slices.Grow(b, int(n)) // append grows a large file by only a quarter
	}
	return append(b, make([]byte, n-int64(len(b)))...)
}

func (s *FS) allNames() []string {
	var all []string
	for n := range s.names {
		all = append(all, n)
	}
	for n := range s.durable {
		if s.names[n] == nil {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all
}

// Names returns the sorted names of all files. It does not count as a call.
func (s *FS) Names() []string {
	all := make([]string, 0, len(s.names))
	for n := range s.names {
		all = append(all, n)
	}
	slices.Sort(all)
	return all
}

// Bytes returns the content of a file, or nil if it does not exist.
func (s *FS) Bytes(name string) []byte {
	if i := s.names[name]; i != nil {
		return slices.Clone(i.cur)
	}
	return nil
}

// SetBytes replaces the content of a file durably. It creates the file if it
// does not exist.
func (s *FS) SetBytes(name string, b []byte) {
	i := s.names[name]
	if i == nil {
		i = &inode{}
		s.names[name] = i
		s.durable[name] = i
	}
	*i = settled(slices.Clone(b))
}

// FlipBit flips one bit of a file durably.
func (s *FS) FlipBit(name string, bit int64) {
	b := s.Bytes(name)
	b[bit/8] ^= 1 << (bit % 8)
	s.SetBytes(name, b)
}

// Create implements journal.FS.
func (s *FS) Create(name string) (journal.File, error) {
	if err := s.call(OpCreate); err != nil {
		return nil, err
	}
	i := &inode{}
	s.names[name] = i
	return &file{s: s, i: i, epoch: s.epoch}, nil
}

// Open implements journal.FS.
func (s *FS) Open(name string) (journal.File, error) {
	if err := s.call(OpOpen); err != nil {
		return nil, err
	}
	i := s.names[name]
	if i == nil {
		return nil, fmt.Errorf("open %s: %w", name, ErrNoFile)
	}
	return &file{s: s, i: i, epoch: s.epoch}, nil
}

// Rename implements journal.FS.
func (s *FS) Rename(from, to string) error {
	if err := s.call(OpRename); err != nil {
		return err
	}
	i := s.names[from]
	if i == nil {
		return fmt.Errorf("rename %s: %w", from, ErrNoFile)
	}
	delete(s.names, from)
	s.names[to] = i
	return nil
}

// Remove implements journal.FS.
func (s *FS) Remove(name string) error {
	if err := s.call(OpRemove); err != nil {
		return err
	}
	if s.names[name] == nil {
		return fmt.Errorf("remove %s: %w", name, ErrNoFile)
	}
	delete(s.names, name)
	return nil
}

// SyncDir implements journal.FS.
func (s *FS) SyncDir() error {
	if err := s.call(OpSyncDir); err != nil {
		return err
	}
	s.durable = map[string]*inode{}
	maps.Copy(s.durable, s.names)
	return nil
}

// List implements journal.FS.
func (s *FS) List() ([]string, error) {
	if err := s.call(OpList); err != nil {
		return nil, err
	}
	return s.Names(), nil
}

type file struct {
	s      *FS
	i      *inode
	epoch  int
	closed bool
}

func (f *file) call(op Op) error {
	switch {
	case f.closed:
		return ErrClosed
	case f.epoch != f.s.epoch:
		return ErrCrashed
	}
	return f.s.call(op)
}

// ReadAt implements io.ReaderAt.
func (f *file) ReadAt(p []byte, off int64) (int, error) {
	if err := f.call(OpRead); err != nil {
		return 0, err
	}
	if off >= int64(len(f.i.cur)) {
		return 0, io.EOF
	}
	n := copy(p, f.i.cur[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// WriteAt implements io.WriterAt.
func (f *file) WriteAt(p []byte, off int64) (int, error) {
	err := f.call(OpWrite)
	if errors.Is(err, ErrCrashed) || errors.Is(err, ErrClosed) {
		return 0, err
	}
	n := len(p)
	if err != nil {
		n = f.s.intn(len(p) + 1)
	} else if grow := off + int64(n) - int64(len(f.i.cur)); f.s.capacity > 0 && grow > 0 {
		if room := f.s.capacity - f.s.used(); grow > room {
			n = int(max(0, int64(n)-grow+max(0, room)))
			err = ErrFull
		}
	}
	if n > 0 {
		f.i.change(change{off: off, data: slices.Clone(p[:n])})
	}
	return n, err
}

// Truncate implements journal.File.
func (f *file) Truncate(size int64) error {
	if err := f.call(OpTruncate); err != nil {
		return err
	}
	f.i.change(change{off: size})
	return nil
}

// Sync implements journal.File.
func (f *file) Sync() error {
	err := f.call(OpSync)
	if errors.Is(err, ErrCrashed) || errors.Is(err, ErrClosed) {
		return err
	}
	f.i.sync(err != nil)
	return err
}

// Size implements journal.File.
func (f *file) Size() (int64, error) {
	if err := f.call(OpRead); err != nil {
		return 0, err
	}
	return int64(len(f.i.cur)), nil
}

// Close implements io.Closer.
func (f *file) Close() error {
	if f.closed {
		return ErrClosed
	}
	f.closed = true
	return nil
}

// Clone returns a directory with only the durable content of this one.
func (s *FS) Clone(seed uint64) *FS {
	c := New(seed)
	for _, n := range s.allNames() {
		if i := s.durable[n]; i != nil {
			c.SetBytes(n, i.durable)
		}
	}
	return c
}
