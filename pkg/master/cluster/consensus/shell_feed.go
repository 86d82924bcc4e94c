package consensus

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// The newest commits of a Ring keep their own View: at most ringViews, with at
// most ringViewChanges in total. An old View prevents the garbage collection of
// every row that was replaced since, and of the tree nodes above it, about 4 kB
// per change.
const (
	ringViews       = 1024
	ringViewChanges = 8192
)

// runWeight is how many changes that of a run counts as. Every run makes and drops an app
// with its definition and tasks. Thousands of those among the rows that stay would leave the
// heap in pieces that cannot be given back.
const runWeight = 16

// weight returns how many changes a commit counts as.
func weight(c *state.Commit) int {
	n := len(c.Changes)
	for i := range c.Changes {
		switch ch := &c.Changes[i]; ch.Table {
		case state.TableRuns:
			n += runWeight - 1
		case state.TableFrameworkTasks:
			n += addedBytes(ch) / bytesPerChange
		}
	}
	return n
}

// bytesPerChange is how many opaque bytes of a framework's task count as one more change.
const bytesPerChange = 1024

// addedBytes returns the size of what a change of a framework's task brings into the state.
func addedBytes(ch *state.Change) int {
	before, known := ch.Old.(*dcos.FrameworkTask)
	switch m, ok := ch.New.(*dcos.FrameworkTask); {
	case !ok:
		return 0
	case !known:
		return len(m.Info) + len(m.Sealed) + len(m.Data)
	case len(m.Updates) > 0 && m.Latest.ID != before.Latest.ID:
		return len(m.Updates[len(m.Updates)-1].Status)
	}
	return 0
}

// Ring holds the latest view of the state and the recent commits that changed
// it. A reader that takes the view and then watches from its index misses no
// change.
type Ring struct {
	limit int
	age   time.Duration
	view  atomic.Pointer[state.View]

	mu      sync.Mutex
	base    dcos.Index     // all commits after it are kept; guarded by mu, as all below
	commits []state.Commit // oldest first
	changes int
	exact   int // index of the first commit with its own View
	viewed  int // number of changes from there on
	closed  bool
	added   chan struct{} // closed and replaced when a commit is added
}

// NewRing returns a Ring that starts with a view. It keeps at most that many
// changes, and only commits that were made within age before the last one.
func NewRing(v state.View, changes int, age time.Duration) *Ring {
	g := &Ring{limit: changes, age: age, base: v.Index(), added: make(chan struct{})}
	g.view.Store(&v)
	return g
}

func (g *Ring) notify() {
	close(g.added)
	g.added = make(chan struct{})
}

// View implements state.Feed.
func (g *Ring) View() state.View { return *g.view.Load() }

// Push adds a commit and makes its view the latest. Commits without changes are
// not kept.
func (g *Ring) Push(c state.Commit) {
	g.mu.Lock()
	defer g.mu.Unlock()
	v := c.View
	g.view.Store(&v)
	if len(c.Changes) == 0 {
		return
	}
	g.commits = append(g.commits, c)
	n := weight(&c)
	g.changes += n
	for g.viewed += n; g.exact < len(g.commits)-1 && (len(g.commits)-g.exact > ringViews || g.viewed > ringViewChanges); g.exact++ {
		g.viewed -= weight(&g.commits[g.exact])
		g.commits[g.exact].View = state.View{}
	}
	drop := 0
	for drop < len(g.commits)-1 && (g.changes > g.limit || c.Time.Sub(g.commits[drop].Time) > g.age) {
		g.changes -= weight(&g.commits[drop])
		g.base = g.commits[drop].Index
		if drop >= g.exact {
			g.viewed -= weight(&g.commits[drop])
		}
		g.commits[drop] = state.Commit{}
		drop++
	}
	g.commits, g.exact = g.commits[drop:], max(g.exact-drop, 0)
	g.notify()
}

// Reset replaces the latest view by that of a snapshot, and drops all commits:
// those in between are unknown.
func (g *Ring) Reset(v state.View) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.view.Store(&v)
	g.base, g.commits, g.changes = v.Index(), nil, 0
	g.exact, g.viewed = 0, 0
	g.notify()
}

func (g *Ring) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	g.notify()
}

// After returns the first commits after an index, at most 256 at a time, and a
// channel that is closed when a commit is added. Commits that are too old to
// have their own View get the oldest one there is. After returns dcos.ErrReset
// if commits after that index were dropped.
func (g *Ring) After(from dcos.Index) (got []state.Commit, added <-chan struct{}, err error) {
	const most = 256
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.closed:
		return nil, nil, errDown
	case from < g.base:
		return nil, nil, fmt.Errorf("%w: changes are kept from index %d on, requested were those after %d", dcos.ErrReset, g.base+1, from)
	}
	lo, hi := 0, len(g.commits)
	for lo < hi {
		if mid := (lo + hi) / 2; g.commits[mid].Index <= from {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	got = append(got, g.commits[lo:min(lo+most, len(g.commits))]...)
	for i := range min(max(g.exact-lo, 0), len(got)) {
		got[i].View = g.commits[g.exact].View
	}
	return got, g.added, nil
}

// Watch implements state.Feed. For a reader that is more than ringViews commits
// behind, the View of a commit may be a later one.
func (r *Raft) Watch(ctx context.Context, from dcos.Index) (iter.Seq2[state.Commit, error], error) {
	if _, _, err := r.ring.After(from); err != nil {
		return nil, err
	}
	return func(yield func(state.Commit, error) bool) {
		at := from
		for ctx.Err() == nil {
			got, added, err := r.ring.After(at)
			if err != nil {
				yield(state.Commit{}, err)
				return
			}
			for _, c := range got {
				at = c.Index
				if !yield(c, nil) {
					return
				}
			}
			if len(got) > 0 {
				continue
			}
			select {
			case <-ctx.Done():
			case <-added:
			}
		}
	}, nil
}
