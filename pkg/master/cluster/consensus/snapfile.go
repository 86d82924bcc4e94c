package consensus

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/state"
)

// A snapshot file consists of magic[8], the length of the marker (32 bits, big
// endian), the marker (a raftpb.Snapshot without data), the state as written by
// package state, and the SHA-256 of all that.
const (
	snapMagic  = "dcossnp1"
	snapSuffix = ".snap"
	maxMarker  = 64 << 10
	// MaxSnapshot is the size of the largest snapshot that a member accepts.
	MaxSnapshot = 8 << 30
)

// Snapshots manages the snapshot files of one member. Its methods may be called
// concurrently for different indexes, and by several readers.
type Snapshots struct {
	fs journal.FS
	// Reserve is how many bytes a snapshot must leave free on the disk, which the
	// log shares; 0 means no limit.
	Reserve uint64

	both     state.Both    // for reading the state
	received atomic.Uint64 // number of files received from other members
}

// NewSnapshots returns the snapshots in fs, which must contain nothing else.
func NewSnapshots(fs journal.FS) *Snapshots { return &Snapshots{both: state.InTurn, fs: fs} }

func snapName(index dcos.Index) string { return fmt.Sprintf("%016x%s", uint64(index), snapSuffix) }

// Save writes a snapshot file of marker and the output of write. It is durable
// when Save returns.
func (s *Snapshots) Save(marker *pb.Snapshot, write func(io.Writer) error) error {
	index := dcos.Index(marker.GetMetadata().GetIndex())
	head, err := proto.Marshal(marker)
	if err != nil {
		return fmt.Errorf("snapshot %d: %w", index, err)
	}
	return s.create(index, ".save", func(w io.Writer) error { return writeSnapFile(w, head, write) })
}

// counter counts the bytes written to it.
type counter int64

func (c *counter) Write(p []byte) (int, error) {
	*c += counter(len(p))
	return len(p), nil
}

// writeSnapFile writes a complete snapshot file to w.
func writeSnapFile(w io.Writer, marker []byte, write func(io.Writer) error) error {
	h := sha256.New()
	out := bufio.NewWriterSize(io.MultiWriter(w, h), 1<<18)
	_, _ = out.WriteString(snapMagic)
	_, _ = out.Write(binary.BigEndian.AppendUint32(nil, uint32(len(marker))))
	_, _ = out.Write(marker)
	if err := write(out); err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return err
	}
	_, err := w.Write(h.Sum(nil))
	return err
}

// Receive stores a file that another member streams (see Raw). It returns an
// error if the hash is wrong or the file is of another index. The same snapshot
// may arrive again while the first is still being written, so each gets its own
// temporary file.
func (s *Snapshots) Receive(index dcos.Index, r io.Reader) error {
	return s.create(index, fmt.Sprintf(".%d.recv", s.received.Add(1)), func(w io.Writer) error {
		out := bufio.NewWriterSize(w, 1<<18)
		limited := &io.LimitedReader{R: r, N: MaxSnapshot + 1}
		body, err := newSnapReader(io.TeeReader(limited, out))
		if err != nil {
			return err
		}
		if got := body.marker.GetMetadata().GetIndex(); got != uint64(index) {
			return fmt.Errorf("the file is of index %d", got)
		}
		if err := body.Check(); err != nil {
			return err
		}
		if limited.N <= 0 {
			return fmt.Errorf("%w: larger than %d bytes", dcos.ErrExhausted, int64(MaxSnapshot))
		}
		return out.Flush()
	})
}

// create fills a temporary file, syncs it and renames it to the snapshot's name.
func (s *Snapshots) create(index dcos.Index, suffix string, fill func(io.Writer) error) error {
	tmp := fmt.Sprintf("%016x%s", uint64(index), suffix)
	f, err := s.fs.Create(tmp)
	if err != nil {
		return fmt.Errorf("snapshot %d: create: %w", index, err)
	}
	err = fill(&fileWriter{f: f, room: s.room})
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err == nil {
		err = s.fs.Rename(tmp, snapName(index))
	}
	if err == nil {
		err = s.fs.SyncDir()
	}
	if err != nil {
		_ = s.fs.Remove(tmp)
		return fmt.Errorf("snapshot %d: write: %w", index, err)
	}
	return nil
}

// Load calls read with the body of a snapshot. The hash is checked afterwards, so
// the result of read is valid only if Load returns nil.
func (s *Snapshots) Load(index dcos.Index, read func(io.Reader) error) error {
	raw, err := s.Raw(index)
	if err != nil {
		return damagedSnapshot(index, err)
	}
	defer raw.Close()
	body, err := newSnapReader(raw)
	if err != nil {
		return damagedSnapshot(index, err)
	}
	if got := body.marker.GetMetadata().GetIndex(); got != uint64(index) {
		return damagedSnapshot(index, fmt.Errorf("the file is of index %d", got))
	}
	rerr := read(body)
	if err := body.Check(); err != nil {
		return damagedSnapshot(index, err)
	}
	if rerr != nil {
		return damagedSnapshot(index, rerr)
	}
	return nil
}

// damagedSnapshot returns a journal.ErrDamaged with the repair for a file whose
// content is wrong. Files of newer versions are not damaged, nor are those that
// could not be read: the next start may succeed.
func damagedSnapshot(index dcos.Index, err error) error {
	if errors.Is(err, state.ErrNewer) {
		return fmt.Errorf("snapshot file %s: %w", snapName(index), err)
	}
	if failed := (*fs.PathError)(nil); errors.As(err, &failed) && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("snapshot file %s: %w", snapName(index), err)
	}
	return fmt.Errorf("snapshot file %s: %w: %w; %s", snapName(index), err, journal.ErrDamaged, Repair)
}

// Raw opens a snapshot file. It does not check the content.
func (s *Snapshots) Raw(index dcos.Index) (io.ReadCloser, error) {
	f, err := s.fs.Open(snapName(index))
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(f, 0, size), f}, nil
}

// Prune removes all files that are older than the snapshot at keep.
func (s *Snapshots) Prune(keep dcos.Index) error {
	return s.remove(func(index dcos.Index, name string) bool {
		return index < keep || index == keep && strings.HasSuffix(name, ".save")
	})
}

// Sweep removes all files except the snapshot at keep. It must not be called
// while one is being written. Each crash between writing a snapshot and its
// record in the log leaves a file behind.
func (s *Snapshots) Sweep(keep dcos.Index) error {
	return s.remove(func(_ dcos.Index, name string) bool { return name != snapName(keep) })
}

func (s *Snapshots) remove(obsolete func(index dcos.Index, name string) bool) error {
	names, err := s.fs.List()
	if err != nil {
		return fmt.Errorf("snapshots: list: %w", err)
	}
	slices.Sort(names)
	for _, n := range names {
		base, _, _ := strings.Cut(n, ".")
		index, err := strconv.ParseUint(base, 16, 64)
		if err != nil || len(base) != 16 || !obsolete(dcos.Index(index), n) {
			continue
		}
		if err := s.fs.Remove(n); err != nil {
			return fmt.Errorf("snapshots: remove %s: %w", n, err)
		}
	}
	return nil
}

// roomEvery is how many bytes are written between two checks of the free space.
const roomEvery = 4 << 20

// room returns an error if writing roomEvery more bytes would use the reserve.
func (s *Snapshots) room() error {
	if s.Reserve == 0 {
		return nil
	}
	ok, err := journal.HasRoom(s.fs, roomEvery, s.Reserve)
	if err != nil || ok {
		return nil //nolint:nilerr // the free space may be unknown
	}
	return fmt.Errorf("%w: less than %d MiB would be left free on the disk", dcos.ErrExhausted, s.Reserve>>20)
}

// fileWriter is an io.Writer for a new file.
type fileWriter struct {
	f    journal.File
	off  int64
	room func() error
	next int64 // offset at which to call room again
}

func (w *fileWriter) Write(p []byte) (int, error) {
	if w.off+int64(len(p)) > w.next {
		if err := w.room(); err != nil {
			return 0, err
		}
		w.next = w.off + int64(len(p)) + roomEvery
	}
	n, err := w.f.WriteAt(p, w.off)
	w.off += int64(n)
	return n, err
}

// snapReader reads the body of a snapshot file without the hash at its end.
type snapReader struct {
	r      io.Reader
	h      hash.Hash
	marker *pb.Snapshot
	chunk  []byte
	buf    []byte // unread part of chunk; its last 32 bytes may be the hash
	err    error  // of r
}

const readSize = 64 << 10

var errSnapHash = errors.New("the hash does not match the content")

func newSnapReader(r io.Reader) (*snapReader, error) {
	s := &snapReader{r: r, h: sha256.New(), marker: &pb.Snapshot{}, chunk: make([]byte, sha256.Size+readSize)}
	head := make([]byte, len(snapMagic)+4)
	// The cause must stay in the error: a disk that cannot be read does not mean
	// that the file is damaged.
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, fmt.Errorf("read its head: %w", err)
	}
	if string(head[:len(snapMagic)]) != snapMagic {
		return nil, errors.New("not a snapshot file of this program")
	}
	n := binary.BigEndian.Uint32(head[len(snapMagic):])
	if n > maxMarker {
		return nil, errors.New("its marker is too long")
	}
	marker := make([]byte, n)
	if _, err := io.ReadFull(r, marker); err != nil {
		return nil, fmt.Errorf("read its marker: %w", err)
	}
	if err := decode(marker, s.marker); err != nil {
		return nil, fmt.Errorf("its marker: %w", err)
	}
	s.h.Write(head)
	s.h.Write(marker)
	return s, nil
}

// Read implements io.Reader for the body.
func (s *snapReader) Read(p []byte) (int, error) {
	for len(s.buf) <= sha256.Size && s.err == nil {
		kept := copy(s.chunk, s.buf)
		n, err := s.r.Read(s.chunk[kept : kept+readSize])
		s.buf, s.err = s.chunk[:kept+n], err
	}
	n := copy(p, s.buf[:max(0, len(s.buf)-sha256.Size)])
	if n == 0 && len(p) > 0 {
		if errors.Is(s.err, io.EOF) && len(s.buf) < sha256.Size {
			return 0, io.ErrUnexpectedEOF
		}
		return 0, s.err
	}
	s.h.Write(p[:n])
	s.buf = s.buf[n:]
	return n, nil
}

// Check reads the rest of the file and returns an error if the hash does not
// match.
func (s *snapReader) Check() error {
	if _, err := io.Copy(io.Discard, s); err != nil {
		return err
	}
	if !slices.Equal(s.h.Sum(nil), s.buf) {
		return errSnapHash
	}
	return nil
}
