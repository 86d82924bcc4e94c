package alert

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	lookEvery = time.Second
	// recordEvery is the least time between two writes of a book without a message.
	recordEvery  = 10 * time.Second
	stateTimeout = 3 * time.Second
)

// Find returns a function that gives the problems in a group, or all of them for "".
type Find func(state.View) func(group dcos.AppID) []Problem

// Send tells a receiver the news among its alerts. It may change mailed; see message.
type Send func(ctx context.Context, v state.View, to *dcos.Receiver, alerts []dcos.Alert, mailed map[string]uint64) error

// notifier keeps a follower for each receiver. Unless it leads, books are in memory only.
type notifier struct {
	find      Find
	send      Send
	leads     bool
	followers map[string]*follower // each belongs to its order while one is under way
}

// Controller returns the controller of alerts. A crash between sending a message and recording
// that repeats it.
func Controller(find Find, send Send) control.Controller {
	return control.Controller{Name: "alerts", Every: lookEvery, Begin: func(dcos.Time) control.Step {
		return (&notifier{find: find, send: send, leads: true, followers: map[string]*follower{}}).step
	}}
}

func (n *notifier) step(t *control.Turn) {
	for name, f := range n.followers { // the order does not matter
		if to, ok := t.View.Receiver(name); !ok || to.Added != f.to.Added {
			t.Cancel(f)
			delete(n.followers, name)
		}
	}
	found := sync.OnceValue(func() func(dcos.AppID) []Problem { return n.find(t.View) })
	for to := range t.View.Receivers() {
		beats := to.Kind == dcos.ReceiverHeartbeat
		if !n.leads && (beats || to.Group != "") {
			continue
		}
		var problems []Problem
		if !beats {
			problems = found()(to.Group)
		}
		if f := n.follower(t.View, to); !t.Busy(f) {
			f.look(problems, t.Now)
			n.attend(t, f)
		}
	}
}

func (n *notifier) follower(v state.View, to *dcos.Receiver) *follower {
	if n.followers[to.Name] == nil {
		book := &dcos.AlertBook{}
		if n.leads {
			book = v.AlertBook(to.Name)
		}
		n.followers[to.Name] = follow(to, book)
	}
	return n.followers[to.Name]
}

func (n *notifier) attend(t *control.Turn, f *follower) {
	switch due := f.due(t.Now); {
	case due && slices.ContainsFunc(f.book.Alerts, func(a dcos.Alert) bool { return a.Untold == dcos.AlertNew }):
		// The next leader can end only the alerts that it knows. They leave even if changes are refused.
		n.record(t, f, lookEvery, func(t *control.Turn) { n.tell(t, f) })
	case due:
		n.tell(t, f)
	case t.Now.Sub(f.recorded).Abs() >= recordEvery:
		n.record(t, f, stateTimeout, func(*control.Turn) {})
	}
}

// record writes a book that has changed, and calls then whatever comes of it.
func (n *notifier) record(t *control.Turn, f *follower, within time.Duration, then control.Step) {
	if !n.leads || !f.changed {
		then(t)
		return
	}
	// The command itself fails only if the receiver is gone.
	cmd := state.RecordAlerts{Book: cloneBook(&f.book), Added: f.to.Added}
	t.Submit(control.Proposal{Commands: []state.Command{cmd}, Within: within, Then: func(t *control.Turn, _ state.Result, err error) {
		f.changed, f.recorded = err != nil, t.Now
		then(t)
	}})
}

func (n *notifier) tell(t *control.Turn, f *follower) {
	t.Order(control.Order{Key: f, Confirm: n.leads, Do: func(ctx context.Context, v state.View) control.Step {
		to, ok := v.Receiver(f.to.Name) // it may have been sealed with a newer key
		if !ok || to.Added != f.to.Added {
			return nil
		}
		err := n.send(ctx, v, to, f.book.Alerts, f.mailed)
		if ctx.Err() != nil {
			return nil
		}
		return func(t *control.Turn) { n.told(t, f, err) }
	}})
}

func (n *notifier) told(t *control.Turn, f *follower, err error) {
	switch {
	case err == nil:
		f.sent(t.Now)
	case errors.As(err, new(partly)):
		f.sent(t.Now)
		t.Warn("an alert has not reached all recipients", "receiver", f.to.Name, "err", err)
	default:
		if f.failed(err.Error(), t.Now); f.failures == 1 {
			t.Warn("cannot reach a receiver of alerts", "receiver", f.to.Name, "err", err)
		}
	}
	n.record(t, f, stateTimeout, func(*control.Turn) {})
}
