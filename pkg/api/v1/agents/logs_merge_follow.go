package agents

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// allRemoved is the last event id of a stream whose apps and tasks have all been
// removed. The client reconnects with it and gets errAllRemoved.
const allRemoved = "removed"

// caughtUp is the comment after the lines that existed when the stream began. The
// page shows by it that a log is empty.
const caughtUp = "caught up"

var errCrowded = errors.New("this log and further ones are left out, because too many are followed: name single tasks")

// arrived is a line of a followed log.
type arrived struct {
	key   string
	entry client.LogEntry
}

// merger follows several logs for one client.
type merger struct {
	s       *server
	m       *mergeQuery
	out     *api.Events
	cursors map[string]string // how far the client has read, by source

	lines   chan arrived
	readers sync.WaitGroup
	running map[string]*reader
	ended   chan string       // keys of readers that have ended
	failing map[string]string // the last error sent, by source
	crowded bool              // errCrowded has been sent
}

type reader struct {
	source
	stop    context.CancelFunc
	endedAt time.Time // when its task was first seen to have ended; zero while it lives
	failed  bool      // it could not read the log; valid when it has ended
	done    bool      // it has read the log of an ended task to its end
}

// followLogs sends what the tasks have written and then new lines, until the client
// disconnects or everything that it asked for has been removed. It also follows
// instances that start later.
func (s *server) followLogs(w http.ResponseWriter, r *http.Request, m *mergeQuery, sources []source) error {
	ctx, stop := context.WithCancel(r.Context())
	f := &merger{s: s, m: m, cursors: parseCursors(r.Header.Get("Last-Event-ID")), lines: make(chan arrived), running: map[string]*reader{}, ended: make(chan string), failing: map[string]string{}}
	var err error
	if f.out, err = api.StartEvents(w); err != nil {
		stop()
		return nil // the client is gone
	}
	if len(f.cursors) == 0 {
		cursors := map[string]string{}
		f.cursors = map[string]string{}
		for e := range s.history(ctx, m, sources, cursors) {
			if e.Cursor != "" {
				f.cursors[e.Fields["CONTAINER_ID"]+"/"+e.Fields["FILE"]] = e.Cursor
			}
			if f.send(e) != nil {
				stop()
				return nil
			}
		}
		maps.Copy(f.cursors, cursors)
	}
	if f.out.Comment(caughtUp) != nil {
		stop()
		return nil
	}
	defer f.readers.Wait()
	defer stop()
	f.run(ctx, sources)
	return nil
}

func (f *merger) send(e client.LogEntry) error { return f.out.Send(cursorsText(f.cursors), "", e) }

// run merges until ctx ends, the client is gone or nothing is left to follow.
func (f *merger) run(ctx context.Context, sources []source) {
	alive, look, flush := time.NewTicker(endpoint.PingEvery), time.NewTicker(renewEvery), time.NewTimer(mergeWait)
	defer alive.Stop()
	defer look.Stop()
	defer flush.Stop()
	f.keep(ctx, sources)
	var waiting []arrived
	for {
		select {
		case a := <-f.lines:
			if len(waiting) == 0 {
				flush.Reset(mergeWait)
			}
			if waiting = append(waiting, a); len(waiting) < mergeBuffer {
				continue
			}
			if !f.flush(&waiting) {
				return
			}
		case <-flush.C:
			if !f.flush(&waiting) {
				return
			}
		case key := <-f.ended:
			if r := f.running[key]; r.over && !r.failed {
				r.done = true // keep it, so that it is not started again
				continue
			}
			if !f.running[key].endedAt.IsZero() { // its task has ended and will not write again
				if !f.flush(&waiting) {
					return
				}
				delete(f.cursors, key)
				delete(f.failing, key)
			}
			delete(f.running, key)
		case <-look.C:
			// Send what is waiting first: a reader that is restarted continues after the
			// last line sent.
			if !f.flush(&waiting) {
				return
			}
			now, err := f.m.remaining(api.Cut(ctx, f.s.State.Feed.View()))
			if errors.Is(err, dcos.ErrNotFound) {
				f.finish(ctx)
				return
			}
			if err == nil {
				f.keep(ctx, now)
			}
		case <-alive.C:
			if f.out.Comment("alive") != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// flush sends the waiting lines, sorted by time. It returns false if the client is
// gone.
func (f *merger) flush(waiting *[]arrived) bool {
	slices.SortStableFunc(*waiting, func(a, b arrived) int { return cmp.Compare(a.entry.Realtime, b.entry.Realtime) })
	for _, a := range *waiting {
		// A log that cannot be read is retried all the time: report its error once.
		if a.entry.Error != "" && a.entry.Error == f.failing[a.key] {
			continue
		}
		f.failing[a.key] = a.entry.Error
		if a.entry.Cursor != "" {
			f.cursors[a.key] = a.entry.Cursor
		}
		if f.send(a.entry) != nil {
			return false
		}
	}
	*waiting = (*waiting)[:0]
	return true
}

// keep starts a reader for each source that has none. It stops the readers of ended
// tasks after a grace period, in which they read the last lines.
func (f *merger) keep(ctx context.Context, sources []source) {
	const grace = 10 * time.Second
	now := map[string]bool{}
	for _, src := range sources {
		key := src.key()
		now[key] = true
		if f.running[key] != nil {
			continue
		}
		if len(f.running) >= 2*maxMerged {
			if !f.crowded {
				f.crowded = f.send(failure(src, errCrowded)) == nil
			}
			continue
		}
		own, stop := context.WithCancel(ctx)
		r := &reader{source: src, stop: stop}
		f.running[key] = r
		l := f.m.choice
		l.Follow, l.From = !src.over, f.cursors[key]
		f.readers.Go(func() { // until ctx ends or the log cannot be read
			defer stop()
			r.failed = f.read(own, src, l)
			select {
			case f.ended <- key: // keep restarts it if its task still lives
			case <-ctx.Done():
			}
		})
	}
	for key, r := range f.running {
		switch {
		case now[key]:
		case r.done:
			delete(f.running, key)
			delete(f.cursors, key)
		case r.endedAt.IsZero():
			r.endedAt = time.Now()
		case time.Since(r.endedAt) > grace:
			r.stop()
		}
	}
}

// finish sends the last lines of all logs, whose tasks have ended. It reads them
// itself: lines that the readers still hold have not been sent.
func (f *merger) finish(ctx context.Context) {
	var waiting []arrived
	for key, r := range f.running {
		l := f.m.choice
		l.From = f.cursors[key]
		for e, err := range askLog(ctx, f.s.Server, r.source, l) {
			if err != nil {
				break // the node may be gone too
			}
			if waiting = append(waiting, arrived{key, e}); len(waiting) >= mergeBuffer && !f.flush(&waiting) {
				return
			}
		}
	}
	if f.flush(&waiting) {
		_ = f.out.Mark(allRemoved) // fails only if the client is gone
	}
}

// read passes on the lines of a log until it ends. It reports whether it could not be
// read to its end.
func (f *merger) read(ctx context.Context, src source, l client.Logs) (failed bool) {
	key := src.key()
	for e, err := range askLog(ctx, f.s.Server, src, l) {
		if errors.Is(err, dcos.ErrNotFound) || ctx.Err() != nil {
			break // nothing written yet: keep tries again
		}
		if err != nil {
			e, failed = failure(src, err), true
		}
		select {
		case f.lines <- arrived{key, e}:
		case <-ctx.Done():
		}
	}
	return failed
}
