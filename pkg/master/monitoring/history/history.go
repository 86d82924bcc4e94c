// Package history keeps earlier states of the cluster in files of bounded size, so
// that a master can show the state as it was at a given time.
//
// It owns the files of one directory. What it returns for a time is exactly the state
// of that time, bit for bit, or an error that tells which times are kept. It never
// delays a commit: the state machine only appends to a bounded queue. The files stay
// within their limits of size and age. A crash loses at most the last entries, which
// the raft log supplies again after the restart. Nothing may depend on the history for
// data that must survive: an entry that cannot be written leaves a gap, which is
// logged.
//
// The files are organised in chapters. A chapter is a snapshot of the state
// (INDEX.state, in the format of package state) and all log entries applied after it
// (INDEX.log). To read the state at a time, At restores the snapshot and applies the
// entries up to that time again. Apply is deterministic, so the result is the same.
package history

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config configures a History.
type Config struct {
	Dir string
	// Bytes and Age limit what is kept.
	Bytes int64
	Age   time.Duration
	// View returns the present state. Each chapter begins with a snapshot of it.
	View func() state.View
	// Room reports whether the disk has room for n more bytes; nil means always.
	Room func(n int64) bool
	Log  *slog.Logger
	// Now is the clock; nil means time.Now.
	Now func() time.Time

	chapterBytes int64         // in tests
	chapterAge   time.Duration // in tests
	queueBytes   int64         // in tests
}

// The limits.
const (
	queueBytes   = 64 << 20      // of entries waiting to be written
	chapterBytes = 32 << 20      // of entries in a chapter, unless its snapshot is larger
	chapterAge   = 6 * time.Hour // after which the next chapter begins
	entryCost    = 128           // memory counted for each queued entry, besides its data
	syncEvery    = 5 * time.Second
	retryAfter   = time.Minute     // between attempts to begin a chapter after a failure
	readWait     = 5 * time.Second // for entries that are still in the queue
	keepView     = time.Minute     // for more reads of the same state
)

func (c Config) withDefaults() Config {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Room == nil {
		c.Room = func(int64) bool { return true }
	}
	if c.chapterBytes == 0 {
		c.chapterBytes = chapterBytes
	}
	if c.chapterAge == 0 {
		c.chapterAge = chapterAge
	}
	if c.queueBytes == 0 {
		c.queueBytes = queueBytes
	}
	return c
}

// entry is one applied log entry.
type entry struct {
	index dcos.Index
	time  dcos.Time // of the state after the entry
	data  []byte
}

// History is an open directory. One goroutine may call Applied, any number At. Run
// writes the files.
type History struct {
	cfg Config

	mu       sync.Mutex
	queue    []entry       // guarded by mu, like everything below
	queued   int64         // size of queue
	missed   bool          // an entry did not fit into the queue
	news     chan struct{} // of size 1; signals that the queue is not empty
	written  dcos.Index    // everything up to here is in the files or in a gap
	moved    chan struct{} // closed and replaced when written changes
	chapters []chapter     // oldest first; the last one is being written

	out *writer // used by Run only

	replaying chan struct{} // of size 1; held during a replay
	last      struct {      // the last replayed state; guarded by replaying
		view  state.View
		index dcos.Index
		until time.Time // when to drop the view
	}
}

// Open finds the chapters in the directory. It logs files that it cannot read, and
// removes them only once they are older than Config.Age.
func Open(cfg Config) (*History, error) {
	cfg = cfg.withDefaults()
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("history: make directory: %w", err)
	}
	h := &History{cfg: cfg, news: make(chan struct{}, 1), moved: make(chan struct{}), replaying: make(chan struct{}, 1)}
	var err error
	if h.chapters, err = readChapters(cfg.Dir, cfg.Age, cfg.Now(), cfg.Log); err != nil {
		return nil, err
	}
	return h, nil
}

// Applied queues an applied entry, with the time of the state after it. It never
// blocks: an entry that does not fit into the queue leaves a gap.
func (h *History) Applied(index dcos.Index, at dcos.Time, data []byte) {
	h.mu.Lock()
	cost := int64(len(data)) + entryCost
	if h.queued+cost > h.cfg.queueBytes {
		h.missed = true
	} else {
		h.queue = append(h.queue, entry{index, at, data})
		h.queued += cost
	}
	h.mu.Unlock()
	select {
	case h.news <- struct{}{}:
	default:
	}
}

// Kept is a span of time without gaps.
type Kept struct {
	From, To              dcos.Time
	FirstIndex, LastIndex dcos.Index
}

func spans(chapters []chapter) []Kept {
	var out []Kept
	for _, c := range chapters {
		if n := len(out); n > 0 && out[n-1].LastIndex+1 >= c.base {
			out[n-1].To, out[n-1].LastIndex = max(out[n-1].To, c.lastTime), max(out[n-1].LastIndex, c.last)
			continue
		}
		out = append(out, Kept{c.baseTime, c.lastTime, c.base, c.last})
	}
	return out
}

// errGap returns the error for a time that is not kept.
func errGap(at dcos.Time, kept []Kept) error {
	text := "it has no history yet"
	for i, k := range kept {
		if i == 0 {
			text = "its history goes "
		} else {
			text += ", and "
		}
		from := k.From.String()
		if k.From == 0 { // the chapter begins with the empty state
			from = "the beginning"
		}
		text += "from " + from + " to " + k.To.String()
	}
	return fmt.Errorf("%w: this master does not have the state at %s: %s", dcos.ErrNotFound, at, text)
}

// At returns the state as it was at a time, that is, after the last entry that is not
// later. It returns dcos.ErrNotFound, with the times that are kept, if this one is not;
// dcos.ErrInvalid if the time is in the future; and dcos.ErrUnavailable if ctx ends
// first, for example because other reads take too long.
func (h *History) At(ctx context.Context, at dcos.Time) (state.View, error) {
	newest, _ := h.Newest()
	now := h.cfg.View()
	if limit := max(dcos.TimeOf(h.cfg.Now()), now.Time()); at > limit {
		return state.View{}, fmt.Errorf("%w: %s is in the future: it is now %s", dcos.ErrInvalid, at, limit)
	}
	if at >= now.Time() && newest <= now.Index() { // after a restart, the files may be ahead of the state
		return now, nil
	}
	if err := h.awaitWritten(ctx, now.Index()); err != nil {
		return state.View{}, err
	}
	select {
	case h.replaying <- struct{}{}:
		defer func() { <-h.replaying }()
	case <-ctx.Done():
		return state.View{}, fmt.Errorf("%w: this master is busy with other reads of the past, try again: %w", dcos.ErrUnavailable, ctx.Err())
	}
	return h.replay(ctx, at, now.Index())
}

// awaitWritten waits, for at most readWait, until the entries up to an index are in the
// files.
func (h *History) awaitWritten(ctx context.Context, index dcos.Index) error {
	ctx, cancel := context.WithTimeout(ctx, readWait)
	defer cancel()
	for {
		h.mu.Lock()
		done, moved := h.written >= index, h.moved
		h.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return nil // the caller uses what the files have
			}
			return ctx.Err()
		}
	}
}
