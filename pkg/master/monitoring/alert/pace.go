package alert

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// A receiver gets burst messages without delay, and earns another one in each spacing.
	burst   = 5
	spacing = 30 * time.Second
	// spreadAfter is the least time before a message that only tells that problems have spread.
	spreadAfter = time.Minute
	// Alertmanager forgets alerts when it restarts, and calls them resolved when they expire.
	// They must not expire while the masters are down for a while.
	repeatEvery = time.Minute
	expireAfter = time.Hour

	maxRetryWait = time.Minute
	// failingAfter is the number of failures in a row that make a receiver a problem itself.
	failingAfter = 3
)

// pace is what decides when the next message may leave.
type pace struct {
	sentAt   dcos.Time
	rested   dcos.Time // when the whole burst is available again
	failures int
	retryAt  dcos.Time
}

func hasNews(a dcos.Alert) bool { return a.Untold != 0 || a.Ended != 0 }

// due reports whether a message should leave now.
func (f *follower) due(now dcos.Time) bool {
	quiet := now.Sub(f.sentAt)
	switch {
	case now < f.retryAt:
		return false
	case f.to.Kind == dcos.ReceiverHeartbeat:
		return quiet.Milliseconds() >= f.to.EveryMillis
	case f.rested.Sub(now) > (burst-1)*spacing:
		return false
	case f.to.Kind == dcos.ReceiverAlertmanager && quiet >= repeatEvery:
		return len(f.book.Alerts) > 0
	}
	return slices.ContainsFunc(f.book.Alerts, func(a dcos.Alert) bool {
		return a.Ended != 0 || a.Untold > dcos.AlertSpread || a.Untold != 0 && quiet >= spreadAfter
	})
}

// sent notes that the receiver has accepted all news of the book.
func (f *follower) sent(now dcos.Time) {
	f.pace = pace{sentAt: now, rested: max(f.rested, now).Add(spacing)}
	f.changed = f.changed || f.book.Failure != "" || slices.ContainsFunc(f.book.Alerts, hasNews)
	clear(f.mailed)
	var open []dcos.Alert
	for _, a := range f.book.Alerts {
		if a.Ended != 0 {
			f.forget(a.Cases)
			continue
		}
		a.Untold, a.Warned = 0, a.Warned || !a.Bad
		open = append(open, a)
	}
	f.book = dcos.AlertBook{Receiver: f.book.Receiver, Alerts: open}
}

// failed notes that a message was not accepted.
func (f *follower) failed(why string, now dcos.Time) {
	f.failures++
	f.retryAt = now.Add(backoff.Delay(time.Second, maxRetryWait, f.failures))
	if why = line(why, maxLine); f.failures >= failingAfter && why != f.book.Failure {
		f.book.Failure, f.book.FailingSince, f.changed = why, cmp.Or(f.book.FailingSince, now), true
	}
}
