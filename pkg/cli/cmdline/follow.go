package cmdline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// The pauses between looks grow from firstPause to pollPause, or to streamPause while the
	// change stream works.
	firstPause  = 50 * time.Millisecond
	pollPause   = time.Second
	streamPause = 5 * time.Second
	// looksBeforeStream spares the many waits that end at once a second connection.
	looksBeforeStream = 3
	// maxUnrelated is how many bytes about other apps a wait takes from the stream, which cannot
	// be narrowed to one app. Beyond that, polling costs less.
	maxUnrelated = 256 << 10
	// unreachableAfter is the usual Patience.
	unreachableAfter = time.Minute
)

// Follower follows work of the cluster to its end, so that all commands show progress, time out
// and take Ctrl-C alike. WaitOptions makes one; Repeat alone needs only E. It is not safe for
// concurrent use.
type Follower struct {
	Progress
	What  string // the work, as in "the drain of node n1"
	Why   string // what holds it up; "" means the last line of progress
	Check string // the command that shows how far it is
	// Patience is how long no master may answer; 0 means until the timeout.
	Patience time.Duration

	options     WaitOptions
	interrupted QuietExit
	limit       *time.Timer // nil without a timeout
	due         time.Time   // of a look that Lasted needs

	api  *client.Client
	apps []string
}

// Look reads how far the work is. After an error that is Transient, and no Explanation, it is
// called again.
type Look func(ctx context.Context) (done bool, err error)

// WakeOn makes each change of these apps or services cause a look.
func (f *Follower) WakeOn(api *client.Client, apps ...string) { f.api, f.apps = api, apps }

// Until is During for a wait that consists of one Repeat.
func (f *Follower) Until(ctx context.Context, look Look) error {
	return f.During(ctx, func(ctx context.Context) error { return f.Repeat(ctx, look) })
}

// During runs wait within the timeout. If that or Ctrl-C ends it, the user hears that the work
// goes on, unless wait returns an Explanation of its own.
func (f *Follower) During(ctx context.Context, wait func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if f.options.Timeout != 0 || f.options.timeoutGiven() {
		f.limit = time.AfterFunc(f.options.Timeout, func() { cancel(context.DeadlineExceeded) })
		defer f.limit.Stop()
	}
	err := wait(ctx)
	why := cmp.Or(f.Why, f.last)
	f.End()
	switch {
	case err == nil, ctx.Err() == nil, errors.As(err, new(Explanation)):
		return err
	case errors.Is(context.Cause(ctx), context.DeadlineExceeded):
		return Explanation{What: f.What + " has not ended in time; the cluster keeps working on it", Why: why, Next: f.Check, Err: context.DeadlineExceeded}
	}
	fmt.Fprintln(f.E.Err, Printable("Stopped waiting for "+f.What+"; the cluster keeps working on it. To check: "+f.Check))
	return f.interrupted
}

// extend restarts the timeout, unless the user set it.
func (f *Follower) extend() {
	if f.limit != nil && !f.options.timeoutGiven() {
		f.limit.Reset(f.options.Timeout)
	}
}

// Repeat looks until the work is done, a look fails for good, or ctx ends. The change stream
// only says when to look, so a wait ends in the same way without it.
func (f *Follower) Repeat(ctx context.Context, look Look) error {
	ctx, cancel := context.WithCancel(ctx)
	var listening sync.WaitGroup
	defer func() { cancel(); listening.Wait() }()
	news := changes{wake: make(chan struct{}, 1)}
	var lostSince time.Time
	for looks := 1; ; looks++ {
		f.due = time.Time{}
		switch done, err := look(ctx); {
		case err == nil && done:
			return nil
		case err == nil:
			lostSince = time.Time{}
		case ctx.Err() != nil, !Transient(err), errors.As(err, new(Explanation)), f.Patience > 0 && f.Lasted(&lostSince, true, f.Patience):
			return err
		default:
			f.Say("no master answers: %v", err)
		}
		if looks == looksBeforeStream && len(f.apps) > 0 {
			listening.Go(func() { news.listen(ctx, f.api, f.apps) })
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-news.wake:
		case <-time.After(f.pause(looks, news.flowing.Load() && lostSince.IsZero())):
		}
	}
}

func (f *Follower) pause(looks int, streaming bool) time.Duration {
	longest := pollPause
	if streaming {
		longest = streamPause
	}
	pause := backoff.Delay(firstPause, longest, looks/2)
	if f.due.IsZero() {
		return pause
	}
	return min(pause, time.Until(f.due))
}

// Lasted reports whether is has been true in every look for d, and sees to a look at the moment
// when it would be. since stores when that began.
func (f *Follower) Lasted(since *time.Time, is bool, d time.Duration) bool {
	if !is {
		*since = time.Time{}
		return false
	}
	if since.IsZero() {
		*since = time.Now()
	}
	due := since.Add(d)
	if !time.Now().Before(due) {
		return true
	}
	if f.due.IsZero() || due.Before(f.due) {
		f.due = due
	}
	return false
}

// changes wakes a wait when the change stream names one of its apps.
type changes struct {
	wake    chan struct{}
	flowing atomic.Bool
}

// listen returns when ctx ends, or the stream is refused or costs too much.
func (c *changes) listen(ctx context.Context, api *client.Client, apps []string) {
	defer func() { c.flowing.Store(false); c.signal() }()
	// A stream that starts at an index has no snapshot, except of a team's own apps.
	page, err := api.Services(ctx, client.Query{Limit: 1})
	if err != nil {
		return
	}
	c.signal() // for what has changed between the last look and that index
	unrelated := 0
	for ev, err := range api.Stream(ctx, client.Topics{Names: []string{"services"}, Since: page.Index, Optional: true}) {
		ours := slices.Contains(apps, ev.Key)
		if !ours {
			unrelated += len(ev.Data)
		}
		if err != nil || unrelated > maxUnrelated {
			return
		}
		c.flowing.Store(true)
		if ours || ev.Op == "reset" {
			c.signal()
		}
	}
}

func (c *changes) signal() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Transient reports whether a request that has failed may succeed if it is made again.
func Transient(err error) bool {
	return errors.Is(err, dcos.ErrUnavailable) || errors.Is(err, dcos.ErrUnknown) || errors.Is(err, dcos.ErrExhausted)
}
