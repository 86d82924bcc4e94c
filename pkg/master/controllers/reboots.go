package controllers

import (
	"context"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/reboot"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

// rebooter drives the rolling reboot during one term.
type rebooter struct {
	out     Outside
	answers map[state.Member]reboot.Answer // to the last round of orders
}

func reboots(out Outside) control.Controller {
	return control.Controller{Name: "reboots", Every: reboot.Every, Begin: func(dcos.Time) control.Step { return (&rebooter{out: out}).step }}
}

func (r *rebooter) step(t *control.Turn) {
	switch round, ok := t.View.Reboot(); {
	case !t.Idle():
	case !ok || round.Left == 0:
		r.answers = nil
	default:
		t.Order(control.Order{Confirm: true, Do: func(context.Context, state.View) control.Step { return r.round }})
	}
}

// round gives the orders, and proposes the commands once all machines have answered.
func (r *rebooter) round(t *control.Turn) {
	cmds, orders := reboot.Step(t.View, t.Now, r.seen())
	finish := func(t *control.Turn) {
		if t.Idle() {
			t.Propose(cmds...)
		}
	}
	r.answers = make(map[state.Member]reboot.Answer, len(orders))
	for _, o := range orders {
		t.Order(control.Order{Key: o, Do: func(ctx context.Context, v state.View) control.Step {
			answer := r.out.Reboot(ctx, v, o)
			return func(t *control.Turn) {
				r.answers[o.To] = answer
				finish(t)
			}
		}})
	}
	finish(t)
}

func (r *rebooter) seen() reboot.Seen {
	raft := r.out.Raft()
	seen := reboot.Seen{Leader: raft.ID, Answers: r.answers, Following: map[dcos.MasterID]bool{raft.ID: !raft.Low}, Serving: map[dcos.NodeID]bool{}}
	for id, f := range raft.Followers {
		seen.Following[id] = f.Lag == 0 && !f.Low && slices.Contains(raft.Answering, id)
	}
	for id, s := range r.out.Standings() {
		seen.Serving[id] = s.Edge != nil && len(s.Edge.Deaf) == 0
	}
	return seen
}
