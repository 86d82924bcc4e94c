package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Log reads one stream of one task across its segments. Offsets count from the first
// byte that the task ever wrote. A Log is not safe for concurrent use.
type Log struct {
	root   *os.Root
	stream string
	plain  bool     // the stream is a file of the task's own, without segments
	file   *os.File // the current segment; nil if none is open
	number uint32   // of the current or last segment
	begun  bool     // a segment was found
	at     int64    // offset of the next byte
	times  marks
	ctx    context.Context
	follow bool
	hurry  bool     // look for new bytes often
	held   *os.File // the directory, for the locks of Resume; nil for other readers
}

// tailLimit is the highest number of bytes that Tail returns.
const tailLimit = 1 << 20

// Open opens a stream ("stdout" or "stderr") or a file that the task writes itself, at
// an offset. Reading ends with io.EOF at the current end, and can be continued when
// there is more. If the bytes at the offset no longer exist, reading begins at the
// oldest byte. A negative offset counts from the end. A file that the task truncates or
// replaces is read again from its beginning.
func (s *Sandboxes) Open(id dcos.TaskID, stream string, offset int64) (*Log, error) {
	plain := stream != Stdout && stream != Stderr
	name, volumes := stream, map[string]string(nil) // volumes hold no streams
	if plain {
		clean, err := inside(stream)
		if err != nil {
			return nil, fmt.Errorf("log of %s: %q: %w", id, stream, err)
		}
		name, volumes = clean, s.volumes(id)
	}
	r, at, err := s.rootOf(id, name, volumes)
	if err != nil {
		return nil, err
	}
	l := &Log{root: r, stream: at, plain: plain, at: offset}
	if plain {
		f, err := openFollowing(l.root, l.stream)
		if err != nil {
			r.Close()
			return nil, s.pathError(id, stream, err)
		}
		f.Close()
	}
	if offset < 0 {
		size, err := l.size()
		if err != nil {
			r.Close()
			return nil, fmt.Errorf("log of %s: %w", id, err)
		}
		l.at = max(0, size+offset)
	}
	return l, nil
}

// Follow is like Open, but at the end Read waits for more until ctx ends, and then
// returns io.EOF. The reading goroutine must call Close.
func (s *Sandboxes) Follow(ctx context.Context, id dcos.TaskID, stream string, offset int64) (*Log, error) {
	l, err := s.Open(id, stream, offset)
	if err != nil {
		return nil, err
	}
	l.ctx, l.follow = ctx, true
	return l, nil
}

// Watch is like Follow from the current end, for interactive use: new bytes are read
// within a few hundredths of a second.
func (s *Sandboxes) Watch(ctx context.Context, id dcos.TaskID, stream string) (*Log, error) {
	l, err := s.Open(id, stream, 0)
	if err != nil {
		return nil, err
	}
	if l.at, err = l.size(); err != nil {
		l.Close()
		return nil, fmt.Errorf("log of %s: %w", id, err)
	}
	l.ctx, l.follow, l.hurry = ctx, true, true
	return l, nil
}

// Tail returns the last n bytes of a stream, at most 1 MiB, and the offset of the first
// one.
func (s *Sandboxes) Tail(id dcos.TaskID, stream string, n int64) ([]byte, int64, error) {
	if n <= 0 {
		return nil, 0, fmt.Errorf("log of %s: %w: tail of %d bytes", id, dcos.ErrInvalid, n)
	}
	n = min(n, tailLimit)
	if s.unwritten(id, stream) {
		return []byte{}, 0, nil
	}
	l, err := s.Open(id, stream, -n)
	if err != nil {
		return nil, 0, err
	}
	defer l.Close()
	text, err := io.ReadAll(io.LimitReader(l, n))
	if err != nil {
		return nil, 0, fmt.Errorf("log of %s: %w", id, err)
	}
	return text, l.Offset() - int64(len(text)), nil
}

// unwritten reports whether a task's stream is one empty segment, which is common and
// much cheaper to find out than to read. The paths of containers are left to root.
func (s *Sandboxes) unwritten(id dcos.TaskID, stream string) bool {
	if id != id.Row() || stream != Stdout && stream != Stderr {
		return false
	}
	dir := s.Dir(id) + "/"
	missing := func(name string) bool {
		_, err := os.Lstat(dir + name)
		return errors.Is(err, fs.ErrNotExist)
	}
	info, err := os.Lstat(dir + stream)
	return err == nil && info.Mode().IsRegular() && info.Size() == 0 && missing(segmentName(stream, 0)) && missing(IndexName(stream))
}

// Offset returns the offset of the next byte that Read returns. It jumps if segments
// were removed before they were read.
func (l *Log) Offset() int64 { return l.at }

// Close closes the files that are open.
func (l *Log) Close() error {
	if l.file != nil {
		l.file.Close()
	}
	if l.held != nil {
		l.held.Close()
	}
	l.times.close()
	return l.root.Close()
}

// Delays between two looks at a log that does not grow.
const firstWait, longestWait = 20 * time.Millisecond, 500 * time.Millisecond

// Read implements io.Reader.
func (l *Log) Read(p []byte) (int, error) {
	longest := longestWait
	if l.hurry {
		longest = firstWait
	}
	for delays := backoff.New(firstWait, longest); ; {
		over := !l.follow || l.ctx.Err() != nil // before the read, which then finds all that was written until the end
		n, err := l.read(p)
		l.release()
		if n > 0 || len(p) == 0 || err != nil && !errors.Is(err, io.EOF) {
			return n, err
		}
		if over {
			return 0, io.EOF
		}
		sleep.For(l.ctx, delays.Next())
	}
}

func (l *Log) read(p []byte) (int, error) {
	for {
		if l.file == nil {
			if err := l.find(); err != nil {
				return 0, err
			}
		}
		n, err := l.file.Read(p)
		l.at += int64(n)
		if n > 0 || !errors.Is(err, io.EOF) {
			return n, err
		}
		if l.plain {
			if l.replaced() {
				continue
			}
			return 0, io.EOF
		}
		row, err := l.index()
		if err != nil || row[len(row)-1].number <= l.number {
			return 0, io.EOF
		}
		// There is a newer segment, so this one is complete. Bytes may have been
		// written between the read above and the look at the index.
		n, _ = l.file.Read(p)
		l.at += int64(n)
		if n > 0 {
			return n, nil
		}
		l.file.Close()
		l.file = nil
	}
}

// find opens the segment that contains the offset, or else the oldest one after it.
func (l *Log) find() error {
	for range 100 { // each repetition means that the task has filled a whole segment in the meantime
		row, err := l.index()
		if err != nil {
			return io.EOF // nothing was written yet, or the task has damaged the index
		}
		want := row[0]
		if i := slices.IndexFunc(row, func(s segment) bool { return s.number > l.number }); l.begun && i >= 0 {
			want = row[i]
		} else if l.begun {
			return io.EOF
		}
		for _, s := range row {
			if !l.begun && s.offset <= l.at {
				want = s
			}
		}
		f, err := l.open(want, row[len(row)-1].number)
		if l.plain && errors.Is(err, fs.ErrNotExist) {
			return io.EOF // the task may create it again
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		skip := max(0, l.at-want.offset)
		if info, err := f.Stat(); err == nil {
			skip = min(skip, info.Size())
		}
		if _, err := f.Seek(skip, io.SeekStart); err != nil {
			f.Close()
			return err
		}
		l.file, l.number, l.at, l.begun = f, want.number, want.offset+skip, true
		if !l.plain {
			l.times.open(l.root, l.stream, want, l.at)
		}
		return nil
	}
	return fmt.Errorf("%w: the log is rotated faster than it can be read: read it from a later offset", dcos.ErrUnavailable)
}

// open opens the file of a segment, which has a number in its name unless it is the
// newest. The shim renames a full segment before it creates the next one. So if the
// numbered name exists after the file without a number was opened, that file may be the
// next segment.
func (l *Log) open(s segment, newest uint32) (*os.File, error) {
	if l.plain {
		return openFollowing(l.root, l.stream)
	}
	numbered := segmentName(l.stream, s.number)
	f, err := openRegular(l.root, numbered)
	if err == nil || s.number != newest || !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	f, err = openRegular(l.root, l.stream)
	if err != nil {
		return nil, err
	}
	if _, err := l.root.Lstat(numbered); err == nil {
		f.Close()
		return openRegular(l.root, numbered)
	}
	return f, nil
}

func (l *Log) index() ([]segment, error) {
	if l.plain {
		return []segment{{}}, nil
	}
	f, err := openRegular(l.root, IndexName(l.stream))
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := l.root.Lstat(l.stream); err != nil {
			return nil, err // nothing was written yet
		}
		return []segment{{}}, nil // there is one segment so far
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readIndex(f)
}

// replaced reports whether the task has truncated its file or replaced it by another
// one. If so, reading starts from the beginning.
func (l *Log) replaced() bool {
	was, err := l.file.Stat()
	if err != nil {
		return false
	}
	is, err := l.root.Stat(l.stream)
	if err != nil || os.SameFile(was, is) && is.Size() >= l.at {
		return false
	}
	l.file.Close()
	l.file, l.begun, l.at = nil, false, 0
	return true
}

// size returns the offset of the end of the stream.
func (l *Log) size() (int64, error) {
	row, err := l.index()
	if err != nil {
		return 0, nil // nothing was written yet
	}
	last := row[len(row)-1]
	f, err := l.open(last, last.number)
	if err != nil {
		return last.offset, nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return last.offset + info.Size(), nil
}
