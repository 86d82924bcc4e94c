package history

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	stateSuffix = ".state"
	logSuffix   = ".log"
	tmpSuffix   = ".tmp"

	// A log begins with magic and the snapshot's index:64 time:64 crc:32. Frames
	// follow: length:32 crc:32 index:64 time:64 data. All numbers are little endian.
	// The first crc covers everything before it, that of a frame all of the frame
	// except itself.
	magic     = "dcos history 1\n\x00"
	headSize  = len(magic) + 20
	frameHead = 24
	maxData   = 1 << 20 // entries of the raft log have at most 512 KiB
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// chapter is a snapshot and the entries after it.
type chapter struct {
	base     dcos.Index
	baseTime dcos.Time
	last     dcos.Index // of the entries; base if there is none
	lastTime dcos.Time
	state    int64  // size of the snapshot
	log      int64  // size of the intact part of the log
	damage   string // why the rest of the log cannot be read
	// guessed means that the log has not been read yet. It is assumed to reach the
	// next chapter.
	guessed bool
}

func (c chapter) bytes() int64 { return c.state + c.log }

func chapterName(base dcos.Index, suffix string) string {
	return fmt.Sprintf("%016x%s", uint64(base), suffix)
}

// readChapters finds the chapters in a directory, oldest first. It removes files that a
// crash left incomplete, and unreadable chapters that are older than age. It reads only
// the log of the last chapter completely, because all of them may be gigabytes.
func readChapters(dir string, age time.Duration, now time.Time, log *slog.Logger) ([]chapter, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("history: list: %w", err)
	}
	var chapters []chapter
	for _, f := range files {
		name := f.Name()
		if strings.HasSuffix(name, tmpSuffix) || lacksLog(dir, name) {
			if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
				return nil, fmt.Errorf("history: %w", err)
			}
			continue
		}
		base, ok := baseOf(name, logSuffix)
		if !ok {
			continue
		}
		c, err := readChapter(dir, base, false)
		if err != nil {
			log.Warn("history: a chapter cannot be read, there is a gap", "file", name, "err", err)
			if st, serr := f.Info(); serr == nil && now.Sub(st.ModTime()) > age {
				if err := removeChapter(dir, base); err != nil {
					return nil, fmt.Errorf("history: %w", err)
				}
			}
			continue
		}
		chapters = append(chapters, c)
	}
	slices.SortFunc(chapters, func(a, b chapter) int { return cmp.Compare(a.base, b.base) })
	for i := range chapters {
		c := &chapters[i]
		if i < len(chapters)-1 {
			c.guessed, c.last, c.lastTime = true, chapters[i+1].base, chapters[i+1].baseTime
			continue
		}
		if *c, err = readChapter(dir, c.base, true); err != nil {
			return nil, fmt.Errorf("history: %w", err)
		}
		if c.damage != "" {
			log.Warn("history: the end of the last chapter cannot be read, there is a gap", "file", chapterName(c.base, logSuffix), "why", c.damage)
		}
	}
	return chapters, nil
}

// baseOf returns the index in a file's name.
func baseOf(name, suffix string) (dcos.Index, bool) {
	hex, ok := strings.CutSuffix(name, suffix)
	base, err := strconv.ParseUint(hex, 16, 64)
	return dcos.Index(base), ok && err == nil && chapterName(dcos.Index(base), suffix) == name
}

// lacksLog reports whether a file is a snapshot without a log. The snapshot is written
// first and removed last, so this is left of a crash.
func lacksLog(dir, name string) bool {
	base, ok := baseOf(name, stateSuffix)
	if !ok {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, chapterName(base, logSuffix)))
	return errors.Is(err, os.ErrNotExist)
}

// removeChapter removes the log first, so that lacksLog finds what a crash leaves.
func removeChapter(dir string, base dcos.Index) error {
	for _, suffix := range []string{logSuffix, stateSuffix} {
		if err := os.Remove(filepath.Join(dir, chapterName(base, suffix))); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// readChapter reads the beginning of a chapter, or with whole all of its log.
func readChapter(dir string, base dcos.Index, whole bool) (chapter, error) {
	st, err := os.Stat(filepath.Join(dir, chapterName(base, stateSuffix)))
	if err != nil {
		return chapter{}, err
	}
	f, err := os.Open(filepath.Join(dir, chapterName(base, logSuffix)))
	if err != nil {
		return chapter{}, err
	}
	defer f.Close()
	c, err := scanLog(f, func(entry) bool { return whole })
	if err == nil && c.base != base {
		err = fmt.Errorf("its log begins at index %d", c.base)
	}
	if lt, serr := f.Stat(); !whole && err == nil {
		c.log, c.damage, err = lt.Size(), "", serr
	}
	c.state = st.Size()
	return c, err
}

func head(base dcos.Index, at dcos.Time) []byte {
	b := binary.LittleEndian.AppendUint64([]byte(magic), uint64(base))
	b = binary.LittleEndian.AppendUint64(b, uint64(at))
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func appendFrame(b []byte, e entry) []byte {
	at := len(b)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(e.data)))
	b = binary.LittleEndian.AppendUint32(b, 0)
	b = binary.LittleEndian.AppendUint64(b, uint64(e.index))
	b = binary.LittleEndian.AppendUint64(b, uint64(e.time))
	b = append(b, e.data...)
	binary.LittleEndian.PutUint32(b[at+4:], frameSum(b[at:]))
	return b
}

// frameSum returns the checksum of everything in a frame except the checksum itself.
func frameSum(frame []byte) uint32 {
	return crc32.Update(crc32.Checksum(frame[:4], castagnoli), castagnoli, frame[8:])
}

// scanLog reads a log until its end or until take returns false. It also stops at
// damaged data: the chapter's field damage then holds the reason, and log the size of
// the intact part.
func scanLog(r io.Reader, take func(entry) bool) (chapter, error) {
	in := bufio.NewReaderSize(r, 256<<10)
	b := make([]byte, headSize)
	if _, err := io.ReadFull(in, b); err != nil {
		return chapter{}, fmt.Errorf("%w: its header is incomplete", dcos.ErrInvalid)
	}
	le := binary.LittleEndian
	if string(b[:len(magic)]) != magic || le.Uint32(b[headSize-4:]) != crc32.Checksum(b[:headSize-4], castagnoli) {
		return chapter{}, fmt.Errorf("%w: its header is damaged or from a newer version", dcos.ErrInvalid)
	}
	c := chapter{base: dcos.Index(le.Uint64(b[len(magic):])), baseTime: dcos.Time(le.Uint64(b[len(magic)+8:])), log: int64(headSize)}
	c.last, c.lastTime = c.base, c.baseTime
	for {
		e, n, err := readFrame(in)
		switch {
		case errors.Is(err, io.EOF):
			return c, nil
		case err != nil:
			c.damage = fmt.Sprintf("byte %d: %v", c.log, err)
			return c, nil
		case e.index != c.last+1 || e.time < c.lastTime:
			c.damage = fmt.Sprintf("byte %d: index %d at %s follows %d at %s", c.log, e.index, e.time, c.last, c.lastTime)
			return c, nil
		}
		if !take(e) {
			return c, nil
		}
		c.last, c.lastTime, c.log = e.index, e.time, c.log+n
	}
}

// readFrame returns the next entry and the size of its frame. It returns io.EOF only at
// the end of the log.
func readFrame(in *bufio.Reader) (entry, int64, error) {
	h := make([]byte, frameHead)
	if n, err := io.ReadFull(in, h); err != nil {
		if n == 0 && errors.Is(err, io.EOF) {
			return entry{}, 0, io.EOF
		}
		return entry{}, 0, errors.New("truncated entry")
	}
	le := binary.LittleEndian
	size := le.Uint32(h)
	if size > maxData {
		return entry{}, 0, fmt.Errorf("entry of %d bytes, expected at most %d", size, maxData)
	}
	b := make([]byte, frameHead+int(size))
	copy(b, h)
	if _, err := io.ReadFull(in, b[frameHead:]); err != nil {
		return entry{}, 0, errors.New("truncated entry")
	}
	if frameSum(b) != le.Uint32(h[4:]) {
		return entry{}, 0, errors.New("wrong checksum of an entry")
	}
	return entry{dcos.Index(le.Uint64(h[8:])), dcos.Time(le.Uint64(h[16:])), b[frameHead:]}, int64(len(b)), nil
}

// loadState restores a chapter's snapshot.
func loadState(dir string, base dcos.Index) (*state.Store, error) {
	name := chapterName(base, stateSuffix)
	f, err := os.Open(filepath.Join(dir, name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	s, err := state.Restore(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if got := s.View().Index(); got != base {
		return nil, fmt.Errorf("%w: %s holds index %d", dcos.ErrInvalid, name, got)
	}
	return s, nil
}
