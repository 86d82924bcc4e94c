package history

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// replay returns the state at a time from the files. applied is the last index that had
// been applied when the read began. The caller holds h.replaying.
func (h *History) replay(ctx context.Context, at dcos.Time, applied dcos.Index) (state.View, error) {
	h.mu.Lock()
	chapters := slices.Clone(h.chapters)
	h.mu.Unlock()
	i := len(chapters) - 1
	for i >= 0 && chapters[i].baseTime > at {
		i--
	}
	if i < 0 {
		return state.View{}, errGap(at, spans(chapters))
	}
	if chapters[i].guessed {
		c, err := readChapter(h.cfg.Dir, chapters[i].base, true)
		if err != nil {
			return state.View{}, fmt.Errorf("%w: history: %w", dcos.ErrUnavailable, err)
		}
		chapters[i] = c
		h.replaceGuess(c)
	}
	// A time after the chapter's last entry lies in a gap, unless the next entry is
	// the first one after the next chapter's snapshot, or has not been applied yet.
	c, next := chapters[i], applied+1
	if i < len(chapters)-1 {
		next = chapters[i+1].base
	}
	if at > c.lastTime && next > c.last+1 {
		return state.View{}, errGap(at, spans(chapters))
	}
	v, err := h.replayChapter(ctx, c, at)
	if err == nil && v.Time() == 0 { // before the cluster's first entry
		if first := h.firstTime(c); first > 0 {
			return state.View{}, fmt.Errorf("%w: the cluster has no state at %s: its history begins at %s", dcos.ErrNotFound, at, first)
		}
		return state.View{}, errGap(at, spans(chapters))
	}
	return v, err
}

// firstTime returns the time of a chapter's first entry, or 0 if it cannot be read.
func (h *History) firstTime(c chapter) dcos.Time {
	f, err := os.Open(filepath.Join(h.cfg.Dir, chapterName(c.base, logSuffix)))
	if err != nil {
		return 0
	}
	defer f.Close()
	var first dcos.Time
	if _, err := scanLog(f, func(e entry) bool { first = e.time; return first == 0 }); err != nil {
		return 0
	}
	return first
}

// replaceGuess replaces a guessed chapter by what was read of it.
func (h *History) replaceGuess(c chapter) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.chapters {
		if h.chapters[i].base == c.base && h.chapters[i].guessed {
			h.chapters[i] = c
		}
	}
}

func (h *History) replayChapter(ctx context.Context, c chapter, at dcos.Time) (state.View, error) {
	name := chapterName(c.base, logSuffix)
	f, err := os.Open(filepath.Join(h.cfg.Dir, name))
	if err != nil {
		return state.View{}, fmt.Errorf("%w: history: %w", dcos.ErrUnavailable, err)
	}
	defer f.Close()
	// Find the last entry first, because many reads are for the same state.
	end := c.base
	seen, err := scanLog(f, func(e entry) bool {
		if e.time > at || ctx.Err() != nil {
			return false
		}
		end = e.index
		return true
	})
	switch {
	case ctx.Err() != nil:
		return state.View{}, errTimeout(ctx)
	case err != nil || seen.damage != "" && seen.last < c.last:
		return state.View{}, fmt.Errorf("%w: history: %s is damaged: %s (%w)", dcos.ErrNotFound, name, seen.damage, firstOf(err))
	}
	if v := h.last.view; h.cfg.Now().Before(h.last.until) && h.last.index == end {
		return v, nil
	}
	h.last.view, h.last.until = state.View{}, time.Time{}
	store, err := loadState(h.cfg.Dir, c.base)
	if err != nil {
		return state.View{}, fmt.Errorf("%w: history: %w", dcos.ErrNotFound, err)
	}
	if _, err := f.Seek(0, 0); err != nil {
		return state.View{}, fmt.Errorf("%w: history: %s: %w", dcos.ErrUnavailable, name, err)
	}
	var fault error
	_, err = scanLog(f, func(e entry) bool {
		if e.index > end || ctx.Err() != nil {
			return false
		}
		_, _, fault = store.Apply(e.index, e.data)
		return fault == nil
	})
	v := store.View()
	switch {
	case ctx.Err() != nil:
		return state.View{}, errTimeout(ctx)
	case err != nil || fault != nil || v.Index() != end:
		return state.View{}, fmt.Errorf("%w: history: %s is damaged: reached index %d of %d (%w)", dcos.ErrNotFound, name, v.Index(), end, firstOf(err, fault))
	}
	h.last.view, h.last.index, h.last.until = v, end, h.cfg.Now().Add(keepView)
	return v, nil
}

func errTimeout(ctx context.Context) error {
	return fmt.Errorf("%w: the past could not be read in time, try again: %w", dcos.ErrUnavailable, ctx.Err())
}

// dropView drops the last replayed state after its time.
func (h *History) dropView() {
	select {
	case h.replaying <- struct{}{}:
		if h.cfg.Now().After(h.last.until) {
			h.last.view, h.last.until = state.View{}, time.Time{}
		}
		<-h.replaying
	default: // a replay is running
	}
}

// firstOf returns the first error that is not nil, or dcos.ErrInvalid.
func firstOf(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return dcos.ErrInvalid
}
