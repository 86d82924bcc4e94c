// Package readers simulates the readers that watch a master's changes from its
// start: the agent in the same process, and the streams of the API.
//
// It owns a real consensus.Ring, which keeps changes for seconds instead of
// minutes, and runs the readers as coroutines: when one waits, the simulated
// world continues. It checks that no reader misses a change without being told.
// It must not write to the state or use the random numbers of the world.
package readers

import (
	"context"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/state"
)

// Readers are the readers of one master process.
type Readers struct {
	*consensus.Ring
	chance *rand.Rand
	after  func(time.Duration, func())
	fail   func(format string, args ...any)
	ends   []func()
}

// Start starts the readers of a master process with state v. after must not
// call its function if the process has ended by then. fail must not return.
func Start(v state.View, seed uint64, after func(time.Duration, func()), fail func(format string, args ...any)) *Readers {
	r := &Readers{chance: rand.New(rand.NewPCG(seed, 0)), after: after, fail: fail}
	r.Ring = consensus.NewRing(v, 1000, r.upTo(30*time.Second))
	r.run(r.agent)
	r.run(r.stream)
	return r
}

func (r *Readers) upTo(most time.Duration) time.Duration {
	return time.Duration(r.chance.Int64N(int64(most)))
}

// End ends the readers after the process has ended.
func (r *Readers) End() {
	if r == nil {
		return
	}
	for _, end := range r.ends {
		end()
	}
	r.ends = nil
}

// run runs f as a coroutine with a feed.
func (r *Readers) run(f func(context.Context, state.Feed)) {
	ctx, cancel := context.WithCancel(context.Background())
	next, stop := iter.Pull(func(yield func(time.Duration) bool) { f(ctx, &feed{r: r, wait: yield}) })
	r.ends = append(r.ends, cancel, stop)
	var step func()
	step = func() {
		if d, ok := next(); ok {
			r.after(d, step)
		}
	}
	step()
}

// feed is the feed of a reader that is sometimes slow.
type feed struct {
	state.Feed // nil: the readers do not call Read
	r          *Readers
	wait       func(time.Duration) bool
}

// View implements state.Feed.
func (f *feed) View() state.View { return f.r.View() }

// Watch implements state.Feed.
func (f *feed) Watch(_ context.Context, from dcos.Index) (iter.Seq2[state.Commit, error], error) {
	if _, _, err := f.r.After(from); err != nil {
		return nil, err
	}
	return func(yield func(state.Commit, error) bool) {
		for f.wait(f.r.upTo(1 + f.r.upTo(5*time.Second))) {
			got, _, err := f.r.After(from)
			if err != nil {
				yield(state.Commit{}, err)
				return
			}
			for _, c := range got {
				from = c.Index
				if !yield(c, nil) {
					return
				}
			}
		}
	}, nil
}

// agent simulates the agent in the same process, which starts once there is a
// cluster.
func (r *Readers) agent(ctx context.Context, f state.Feed) {
	v, err := consensus.Await(ctx, f, func(v state.View) bool { _, made := v.Cluster(); return made })
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		r.fail("the agent of a master does not wait for the cluster: %v", err)
	}
	if _, made := v.Cluster(); !made {
		r.fail("the agent of a master starts at index %d, where there is no cluster", v.Index())
	}
}

// row identifies a row of the state.
type row struct {
	table state.Table
	key   string
}

// stream simulates a stream of the API, which watches all changes. The old
// value of each change must be the new value of the last change of the same
// row; otherwise some are missing.
func (r *Readers) stream(ctx context.Context, f state.Feed) {
	for ctx.Err() == nil {
		at := f.View().Index()
		changes, err := f.Watch(ctx, at)
		if err != nil {
			r.fail("the view of a master is of index %d, but cannot be watched from there: %v", at, err)
		}
		rows := map[row]any{}
		for c, err := range changes {
			if err != nil {
				break // read the state again
			}
			for _, ch := range c.Changes {
				if ch.Table == state.TableCluster {
					continue // its row is copied for each change
				}
				if last, known := rows[row{ch.Table, ch.Key}]; known && last != ch.Old {
					r.fail("a reader has missed a change of %s %s before index %d", ch.Table, ch.Key, c.Index)
				}
				rows[row{ch.Table, ch.Key}] = ch.New
			}
		}
	}
}
