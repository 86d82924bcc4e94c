package history

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/state"
)

// writer writes the log of the last chapter.
type writer struct {
	file  *os.File
	begun time.Time
	dirty bool // there are writes to sync
	buf   []byte
}

// Run writes queued entries until ctx ends, and then returns nil. If the disk fails, it
// ends the chapter and later tries to begin another one.
func (h *History) Run(ctx context.Context) error {
	defer h.endChapter()
	tick := time.NewTicker(syncEvery)
	defer tick.Stop()
	var retryAt time.Time // after a failure
	h.resume()
	for {
		select {
		case <-ctx.Done():
			if h.out != nil {
				if err := h.write(h.takeQueue()); err != nil {
					h.cfg.Log.Warn("history: the last entries were not written", "err", err)
				}
			}
			return nil
		case <-tick.C:
			tick.Reset(coarse.Round(syncEvery))
			h.sync()
			h.trim()
			h.dropView()
		case <-h.news:
		}
		if h.out == nil || h.hasGap() {
			if h.cfg.Now().Before(retryAt) {
				h.dropQueue()
				continue
			}
			err := h.beginChapter()
			if errors.Is(err, errBehind) { // after a restart, until the raft log has caught up with the files
				h.dropQueue()
				continue
			}
			retryAt = h.cfg.Now().Add(retryAfter)
			if err != nil {
				h.cfg.Log.Warn("history: cannot begin a chapter, there is a gap", "err", err)
				h.dropQueue()
				continue
			}
		} else if h.isFull() {
			if err := h.beginChapter(); err != nil {
				h.cfg.Log.Warn("history: cannot begin a new chapter, the old one goes on", "err", err)
				h.out.begun = h.cfg.Now() // delays the next attempt for its age
			}
		}
		if err := h.write(h.takeQueue()); err != nil {
			h.cfg.Log.Warn("history: entries were not written, there is a gap", "err", err)
			h.endChapter()
			continue
		}
	}
}

// resume continues the last chapter. It removes an incomplete entry that a crash left at
// its end.
func (h *History) resume() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.chapters) == 0 {
		return
	}
	c := &h.chapters[len(h.chapters)-1]
	path := filepath.Join(h.cfg.Dir, chapterName(c.base, logSuffix))
	st, err := os.Stat(path)
	if err != nil || st.Size()-c.log > maxData+frameHead {
		return // more than an incomplete entry is damaged: keep the file, and begin a new chapter
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0o600)
	if err == nil {
		err = f.Truncate(c.log)
	}
	if err == nil {
		_, err = f.Seek(c.log, 0)
	}
	if err != nil {
		h.cfg.Log.Warn("history: cannot continue the last chapter", "err", err)
		return
	}
	c.damage = ""
	h.out = &writer{file: f, begun: h.cfg.Now()}
	h.setWrittenLocked(c.last) // a read may be waiting already
}

// takeQueue empties the queue and returns its entries.
func (h *History) takeQueue() []entry {
	h.mu.Lock()
	defer h.mu.Unlock()
	q := h.queue
	h.queue, h.queued = nil, 0
	return q
}

// dropQueue drops entries that cannot be written now.
func (h *History) dropQueue() {
	h.takeQueue()
	h.setWritten(h.cfg.View().Index())
}

// hasGap reports whether entries are missing between the chapter and the queue.
func (h *History) hasGap() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	last := h.chapters[len(h.chapters)-1].last
	if len(h.queue) == 0 {
		return h.missed
	}
	return h.queue[0].index > last+1 // after a restart, the queue repeats older entries
}

// write appends entries to the chapter. It skips those that the chapter has, and returns
// an error if some are missing in between.
func (h *History) write(es []entry) error {
	if len(es) == 0 {
		return nil
	}
	h.mu.Lock()
	c := h.chapters[len(h.chapters)-1]
	h.mu.Unlock()
	w := h.out
	w.buf = w.buf[:0]
	for i := range es {
		e := &es[i]
		if e.index <= c.last {
			continue
		}
		if e.index != c.last+1 {
			return fmt.Errorf("index %d follows %d", e.index, c.last)
		}
		before := len(w.buf)
		w.buf = appendFrame(w.buf, *e)
		c.last, c.lastTime, c.log = e.index, e.time, c.log+int64(len(w.buf)-before)
		if len(w.buf) >= 1<<20 || i == len(es)-1 {
			if err := h.flush(c); err != nil {
				return err
			}
		}
	}
	return h.flush(c)
}

// flush writes the buffer, after which the chapter is c.
func (h *History) flush(c chapter) error {
	w := h.out
	if len(w.buf) > 0 {
		if !h.cfg.Room(int64(len(w.buf))) {
			return errors.New("too little space on the disk")
		}
		if _, err := w.file.Write(w.buf); err != nil {
			return err
		}
		w.buf, w.dirty = w.buf[:0], true
	}
	h.mu.Lock()
	h.chapters[len(h.chapters)-1] = c
	h.mu.Unlock()
	h.setWritten(c.last)
	return nil
}

func (h *History) setWritten(to dcos.Index) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.setWrittenLocked(to)
}

// setWrittenLocked advances h.written and wakes awaitWritten. The caller holds mu.
func (h *History) setWrittenLocked(to dcos.Index) {
	h.written = max(h.written, to)
	close(h.moved)
	h.moved = make(chan struct{})
}

// isFull reports whether the chapter is large or old enough for the next one to begin.
func (h *History) isFull() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.chapters[len(h.chapters)-1]
	return c.log >= max(h.cfg.chapterBytes, c.state) || c.last > c.base && h.cfg.Now().Sub(h.out.begun) >= h.cfg.chapterAge
}

// errBehind means that the state is empty, or older than what the files have.
var errBehind = errors.New("the state is older than the history")

// beginChapter begins a chapter with a snapshot of the present state. Entries that were
// applied before it go to the old chapter, so that there is no gap in between. After an
// error, the old chapter is still open.
func (h *History) beginChapter() error {
	jumped := h.out != nil && h.hasGap()
	h.mu.Lock()
	jumped = jumped && !h.missed
	h.missed = false // entries queued from here on follow the view below
	h.mu.Unlock()
	v := h.cfg.View()
	h.mu.Lock()
	n := len(h.chapters)
	same := n > 0 && h.chapters[n-1].base == v.Index()
	behind := v.Index() == 0 || n > 0 && v.Index() < h.chapters[n-1].last
	if same && !behind && h.out == nil {
		h.chapters = h.chapters[:n-1] // it has no entries and cannot be continued: write it again
	}
	h.mu.Unlock()
	switch {
	case behind:
		return fmt.Errorf("%w: it is at index %d", errBehind, v.Index())
	case same && h.out != nil:
		return nil // nothing has changed since
	}
	size, err := h.saveState(v)
	if err != nil {
		return err
	}
	path := filepath.Join(h.cfg.Dir, chapterName(v.Index(), logSuffix))
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(head(v.Index(), v.Time())); err == nil {
		err = errors.Join(f.Sync(), journal.SyncDir(h.cfg.Dir))
	}
	if err != nil {
		return errors.Join(err, f.Close(), os.Remove(path))
	}
	es := h.takeQueue()
	rest := 0
	for rest < len(es) && es[rest].index <= v.Index() {
		rest++
	}
	// If the state has jumped to a snapshot of the leader, the entries in between were
	// never applied here.
	if h.out != nil && !jumped {
		if err := h.write(es[:rest]); err != nil {
			h.cfg.Log.Warn("history: the last entries of a chapter were not written, there is a gap", "err", err)
		}
	}
	h.endChapter()
	h.mu.Lock()
	h.chapters = append(h.chapters, chapter{base: v.Index(), baseTime: v.Time(), last: v.Index(), lastTime: v.Time(), state: size, log: int64(headSize)})
	h.queue = append(es[rest:], h.queue...)
	for _, e := range es[rest:] {
		h.queued += int64(len(e.data)) + entryCost
	}
	h.mu.Unlock()
	h.out = &writer{file: f, begun: h.cfg.Now()}
	h.setWritten(v.Index())
	h.trim()
	return nil
}

// saveState writes a chapter's snapshot and returns its size.
func (h *History) saveState(v state.View) (int64, error) {
	h.mu.Lock()
	expected := int64(1 << 20)
	if n := len(h.chapters); n > 0 {
		expected = h.chapters[n-1].state
	}
	h.mu.Unlock()
	if !h.cfg.Room(expected) {
		return 0, errors.New("too little space on the disk")
	}
	path := filepath.Join(h.cfg.Dir, chapterName(v.Index(), stateSuffix))
	f, err := os.OpenFile(path+tmpSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return 0, err
	}
	out := bufio.NewWriterSize(f, 256<<10)
	err = v.WriteSnapshot(out)
	if err == nil {
		err = errors.Join(out.Flush(), f.Sync())
	}
	size, serr := f.Seek(0, 1)
	if err = errors.Join(err, serr, f.Close()); err == nil {
		err = os.Rename(path+tmpSuffix, path)
	}
	if err != nil {
		return 0, errors.Join(err, os.Remove(path+tmpSuffix))
	}
	return size, nil
}

// trim removes the oldest chapters beyond the limits, but never the one being written.
func (h *History) trim() {
	h.mu.Lock()
	defer h.mu.Unlock()
	var total int64
	for _, c := range h.chapters {
		total += c.bytes()
	}
	oldest := dcos.TimeOf(h.cfg.Now().Add(-h.cfg.Age))
	for len(h.chapters) > 1 && (total > h.cfg.Bytes || h.chapters[0].lastTime < oldest && h.chapters[1].baseTime < oldest) {
		c := h.chapters[0]
		if err := removeChapter(h.cfg.Dir, c.base); err != nil {
			h.cfg.Log.Warn("history: cannot remove an old chapter", "err", err)
			return
		}
		total -= c.bytes()
		h.chapters = h.chapters[1:]
	}
}

func (h *History) sync() {
	if h.out == nil || !h.out.dirty {
		return
	}
	if err := h.out.file.Sync(); err != nil {
		h.cfg.Log.Warn("history: sync failed, a new chapter begins", "err", err)
		h.endChapter()
		return
	}
	h.out.dirty = false
}

// endChapter closes the chapter. Run begins another one for the next entry.
func (h *History) endChapter() {
	if h.out == nil {
		return
	}
	if err := errors.Join(h.out.file.Sync(), h.out.file.Close()); err != nil {
		h.cfg.Log.Warn("history: closing a chapter failed", "err", err)
	}
	h.out = nil
}
