// Package meter counts and times what the leading master does, for /metrics.
//
// Scrapers see only the leader, so all counts begin at zero with each term: they would
// otherwise jump to another master's. No label takes its value from a request. Nothing here is
// stored, and no decision may depend on it.
package meter

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Meter is safe for concurrent use. The zero value is ready, and counts only during Follow.
type Meter struct{ term atomic.Pointer[counts] }

// counts are those of one term.
type counts struct {
	registry                       *prometheus.Registry
	requests, events               *prometheus.CounterVec
	answers                        *prometheus.HistogramVec
	commits, turns, places, starts prometheus.Histogram

	mu       sync.Mutex
	restarts map[dcos.AppID]uint64 // guarded by mu; of apps that exist
}

func newCounts() *counts {
	quick := []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10}
	slow := []float64{.005, .01, .025, .1, .25, 1, 2.5, 10, 30, 120, 600}
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
	}
	c := &counts{
		registry: prometheus.NewRegistry(), restarts: map[dcos.AppID]uint64{},
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "dcos_api_requests_total", Help: "Requests that the leader has answered, without streams.",
		}, []string{"api", "code"}),
		answers: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "dcos_api_request_duration_seconds", Help: "Time that the leader takes to answer a request.", Buckets: quick,
		}, []string{"api", "action"}),
		events: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "dcos_events_total", Help: "Events of the timeline, with each repetition.",
		}, []string{"kind", "failure"}),
		commits: histogram("dcos_commit_duration_seconds", "Time from a proposal until it is on a majority of the disks, and applied.", quick),
		turns:   histogram("dcos_scheduler_turn_duration_seconds", "Time that the scheduler takes for one round of decisions.", quick),
		places:  histogram("dcos_task_placement_duration_seconds", "Time that a task has waited for a node, without the delay after failures.", slow),
		starts:  histogram("dcos_task_start_duration_seconds", "Time from a task's placement until it runs.", slow),
	}
	c.registry.MustRegister(c.requests, c.answers, c.events, c.commits, c.turns, c.places, c.starts)
	for _, kind := range dcos.HappeningKinds() { // increase() misses the first event of a series that begins at 1
		c.events.WithLabelValues(string(kind), "false")
		c.events.WithLabelValues(string(kind), "true")
	}
	return c
}

// watchAgain is the pause before a feed that has left the meter behind is read again.
const watchAgain = 100 * time.Millisecond

// Follow counts until the term ends. It skips the changes that it is too slow for.
func (m *Meter) Follow(term context.Context, feed state.Feed) {
	c := newCounts()
	m.term.Store(c)
	defer m.term.Store(nil)
	for term.Err() == nil {
		c.watch(term, feed)
		sleep.For(term, watchAgain)
	}
}

func (c *counts) watch(ctx context.Context, feed state.Feed) {
	commits, err := feed.Watch(ctx, feed.View().Index())
	if err != nil {
		return
	}
	for commit, err := range commits {
		if err != nil {
			return
		}
		c.note(&commit)
	}
}

func (c *counts) note(commit *state.Commit) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range commit.Changes {
		ch := &commit.Changes[i]
		switch row := ch.New.(type) {
		case *dcos.Task:
			old, _ := ch.Old.(*dcos.Task)
			c.noteTask(commit.View, old, row)
		case *dcos.Happening:
			n := row.Count
			if old, ok := ch.Old.(*dcos.Happening); ok {
				n -= old.Count
			}
			c.events.WithLabelValues(string(row.Kind), strconv.FormatBool(row.Failure)).Add(float64(n))
		case nil:
			if ch.Table == state.TableApps {
				delete(c.restarts, dcos.AppID(ch.Key))
			}
		}
	}
}

func (c *counts) noteTask(v state.View, old, k *dcos.Task) {
	switch {
	case old == nil:
		if k.Attempt > 1 {
			c.restarts[k.App]++
		}
	case old.PlacedAt == 0 && k.PlacedAt != 0:
		from := k.CreatedAt
		if row, ok := v.App(k.App); ok {
			from = max(from, min(row.Backoff.Until, k.PlacedAt))
		}
		c.places.Observe(k.PlacedAt.Sub(from).Seconds())
	case old.StartedAt == 0 && k.StartedAt != 0:
		c.starts.Observe(k.StartedAt.Sub(k.PlacedAt).Seconds())
	}
}

// Answered counts a request to one of the APIs.
func (m *Meter) Answered(api string, acts bool, status int, took time.Duration) {
	c, action := m.term.Load(), "read"
	if c == nil {
		return
	}
	if acts {
		action = "write"
	}
	c.requests.WithLabelValues(api, strconv.Itoa(status/100)+"xx").Inc()
	c.answers.WithLabelValues(api, action).Observe(took.Seconds())
}

// Committed counts a proposal.
func (m *Meter) Committed(took time.Duration) {
	if c := m.term.Load(); c != nil {
		c.commits.Observe(took.Seconds())
	}
}

// Turned counts a turn of the scheduler.
func (m *Meter) Turned(took time.Duration) {
	if c := m.term.Load(); c != nil {
		c.turns.Observe(took.Seconds())
	}
}

// Restarts returns how many tasks of an app have followed an ended one.
func (m *Meter) Restarts(id dcos.AppID) uint64 {
	c := m.term.Load()
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.restarts[id]
}

// Gather returns the counts, and the figures of this process with the label master. With an
// error, it returns what it could read.
func (m *Meter) Gather(master string) ([]*dto.MetricFamily, error) {
	all, err := prometheus.DefaultGatherer.Gather()
	for _, f := range all {
		for _, sample := range f.GetMetric() {
			sample.Label = append([]*dto.LabelPair{{Name: new("master"), Value: &master}}, sample.GetLabel()...)
		}
	}
	c := m.term.Load()
	if c == nil {
		return all, err
	}
	own, ownErr := c.registry.Gather()
	return append(own, all...), errors.Join(err, ownErr)
}
