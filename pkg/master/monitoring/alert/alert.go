// Package alert tells receivers outside the cluster about its problems, and about their end.
//
// A problem is told once, messages are bounded in size and rate, and no receiver waits for
// another. The package does not decide what is a problem. No error or log line contains the
// path of a receiver's URL, its password, or the body of its answer.
package alert

import (
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// ripeAfter is how long a problem must last. What fails together is then told together.
	ripeAfter = 1500 * time.Millisecond
	// firstCalm is how long a problem must be gone to be over. That grows by calmFactor, up
	// to maxCalm, each time that it returns within maxCalm.
	firstCalm  = 15 * time.Second
	calmFactor = 4
	maxCalm    = time.Hour
)

// These keep a book within one entry of the log.
const (
	maxOfKind = 30
	maxAlerts = 100
	maxCases  = 20_000
)

// Problem is a row of the cluster's status with all its ids.
type Problem struct {
	client.Attention
	// Topic and an id make a case, which stays the same while rows merge and split. Rows
	// without ids have one case, with the id "".
	Topic string
	// Silenced holds the ids that must not cause a message.
	Silenced map[string]bool
	// Names are those of the first few things, for people.
	Names string
}

// A follower decides what one receiver is told, and when. Only its book outlives a leader.
type follower struct {
	pace
	to      *dcos.Receiver
	book    dcos.AlertBook
	changed bool              // the book differs from the recorded one
	mailed  map[string]uint64 // see message

	recorded dcos.Time
	looked   dcos.Time
	since    map[uint64]dcos.Time // the cases of the last look
	gone     map[uint64]dcos.Time // cases in the book that the last look lacked
	ends     map[uint64]lastEnd
}

// lastEnd is when a case was last over, and how long it must be gone the next time.
type lastEnd struct {
	at   dcos.Time
	calm time.Duration
}

func follow(to *dcos.Receiver, book *dcos.AlertBook) *follower {
	return &follower{to: to, book: cloneBook(book), mailed: map[string]uint64{}, gone: map[uint64]dcos.Time{}, ends: map[uint64]lastEnd{}}
}

func cloneBook(b *dcos.AlertBook) dcos.AlertBook {
	out := *b
	out.Alerts = slices.Clone(b.Alerts)
	for i := range out.Alerts {
		out.Alerts[i].Cases = slices.Clone(out.Alerts[i].Cases)
	}
	return out
}

// look brings the book up to date with the present problems, which come worst first.
func (f *follower) look(problems []Problem, now dcos.Time) {
	if now < f.looked { // the clock was set back
		f.pace, f.since = pace{}, nil
		clear(f.gone)
	}
	alertOf := map[uint64]int{}
	for i := range f.book.Alerts {
		for _, c := range f.book.Alerts[i].Cases {
			alertOf[c] = i
		}
	}
	before := f.since
	f.looked, f.since = now, make(map[uint64]dcos.Time, len(before))
	for i := range problems {
		f.note(&problems[i], before, alertOf)
	}
	maps.DeleteFunc(f.ends, func(c uint64, e lastEnd) bool {
		_, open := alertOf[c]
		return !open && now.Sub(e.at) > maxCalm
	})
	for i := range f.book.Alerts {
		f.settle(&f.book.Alerts[i])
	}
	repeats := f.to.Kind == dcos.ReceiverHeartbeat || f.to.Kind == dcos.ReceiverAlertmanager
	if f.book.Failure != "" && !repeats && !slices.ContainsFunc(f.book.Alerts, hasNews) { // no attempt would ever clear it
		f.book.Failure, f.book.FailingSince, f.changed = "", 0, true
	}
}

// note adds the new cases of a problem to the alert that has its others, or to a new one.
func (f *follower) note(p *Problem, before map[uint64]dcos.Time, alertOf map[uint64]int) {
	ids, bad := p.IDs, p.Severity == "bad"
	if len(ids) == 0 {
		ids = []string{""}
	}
	var fresh []uint64
	home, ripe := -1, false
	for _, id := range ids {
		c := xxhash.Sum64String(p.Topic + "\x00" + id)
		if f.since[c] = before[c]; f.since[c] == 0 {
			f.since[c] = f.looked
		}
		switch i, known := alertOf[c]; {
		case p.Silenced[id] || f.to.BadOnly && !bad:
		case !known:
			fresh, ripe = append(fresh, c), ripe || f.looked.Sub(f.since[c]) >= ripeAfter
		default:
			if home = i; bad && !f.book.Alerts[i].Bad {
				f.update(&f.book.Alerts[i], p, dcos.AlertWorse)
			}
		}
	}
	if !ripe {
		return
	}
	if home < 0 {
		home = f.open(p, fresh[0])
	}
	a, room := &f.book.Alerts[home], maxCases-len(alertOf)
	if len(a.Cases) == 0 {
		room = max(room, 1) // a full book hides no other kind of problem
	}
	if room <= 0 {
		return
	}
	for _, c := range fresh[:min(room, len(fresh))] {
		a.Cases, alertOf[c] = append(a.Cases, c), home
	}
	f.update(a, p, dcos.AlertSpread)
}

// open returns the index of the alert for a new problem. Every leader would choose the same id.
func (f *follower) open(p *Problem, id uint64) int {
	alike, rest := 0, -1
	for i := range f.book.Alerts {
		if a := &f.book.Alerts[i]; a.Kind == p.Kind && a.Rest {
			rest = i
		} else if a.Kind == p.Kind {
			alike++
		}
	}
	full := alike >= maxOfKind || alike > 0 && len(f.book.Alerts) >= maxAlerts
	if full && rest >= 0 {
		return rest
	}
	for slices.ContainsFunc(f.book.Alerts, func(a dcos.Alert) bool { return a.ID == id }) {
		id++
	}
	a := dcos.Alert{ID: id, Kind: p.Kind, Rest: full, Began: f.looked, Untold: dcos.AlertNew}
	if len(p.IDs) == 1 && !full {
		a.Object = line(p.IDs[0], maxLine)
	}
	f.book.Alerts = append(f.book.Alerts, a)
	return len(f.book.Alerts) - 1
}

func (f *follower) update(a *dcos.Alert, p *Problem, news dcos.AlertNews) {
	a.Bad, a.Untold, f.changed = a.Bad || p.Severity == "bad", max(a.Untold, news), true
	describe(a, p)
}

// settle drops the cases of an alert that have been gone for long enough. The last ones end
// it, but stay until that is told: if one returns before, the alert goes on.
func (f *follower) settle(a *dcos.Alert) {
	var kept, over []uint64
	for _, c := range a.Cases {
		if f.since[c] != 0 {
			delete(f.gone, c)
		} else if f.gone[c] == 0 {
			f.gone[c] = f.looked
		}
		if f.since[c] != 0 || a.Ended == 0 && f.looked.Sub(f.gone[c]) < f.calm(c) {
			kept = append(kept, c)
		} else {
			over = append(over, c)
		}
	}
	switch {
	case len(kept) == 0 && a.Ended == 0:
		a.Ended, f.changed = a.Began, true
		for _, c := range over {
			a.Ended = max(a.Ended, f.gone[c])
		}
	case len(kept) > 0 && (a.Ended != 0 || len(over) > 0):
		a.Cases, a.Ended, f.changed = kept, 0, true
		f.forget(over)
	}
}

func (f *follower) calm(c uint64) time.Duration { return max(firstCalm, f.ends[c].calm) }

func (f *follower) forget(cases []uint64) {
	for _, c := range cases {
		delete(f.gone, c)
		f.ends[c] = lastEnd{at: f.looked, calm: min(calmFactor*f.calm(c), maxCalm)}
	}
}
