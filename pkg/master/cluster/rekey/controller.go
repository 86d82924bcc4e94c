package rekey

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	maxAsking = 64              // machines at a time
	askAgain  = 2 * time.Second // after a failure
	lookAgain = 500 * time.Millisecond
)

// Holder is the leader as a holder of keys.
type Holder interface {
	// Keys returns the keys that it has stored.
	Keys() *auth.ClusterKeys
	// FollowKeys makes them those of a view, if it can. It writes to the disk.
	FollowKeys(state.View) error
	// AskStep has a machine take the step of a rotation, and returns why it has not, or "".
	AskStep(ctx context.Context, who Machine, r dcos.Rotation) string
	// NewGossipKey returns the first step of a change of the gossip key.
	NewGossipKey(state.View) (state.Command, error)
}

// rotator takes the steps of rotations during one term.
type rotator struct {
	Holder
	random io.Reader
	round  *round
}

// round holds the answers to one step. A new leader asks again.
type round struct {
	rotation dcos.Rotation
	answers  Answers
	answered map[Machine]dcos.Time
	waiting  []Machine // to be asked; first those whose last answer is oldest
	open     int
}

// Controller returns the controller of rotations.
func Controller(h Holder, random io.Reader) control.Controller {
	return control.Controller{Name: "keys", Every: time.Second, Begin: func(dcos.Time) control.Step {
		return (&rotator{Holder: h, random: random, round: &round{}}).step
	}}
}

func (r *rotator) step(t *control.Turn) {
	if !Needed(t.View, r.Keys()) {
		return
	}
	t.WakeIn(lookAgain)
	t.Order(control.Order{Do: func(_ context.Context, v state.View) control.Step {
		err, keys := r.FollowKeys(v), r.Keys()
		return func(t *control.Turn) {
			if t.Report(err); t.View.Rotation().Serial == v.Rotation().Serial {
				r.decide(t, keys)
			}
		}
	}})
}

func (r *rotator) decide(t *control.Turn, keys *auth.ClusterKeys) {
	now := t.View.Rotation()
	if was := r.round.rotation; r.round.answers == nil || now.Step != was.Step || now.CA != was.CA {
		r.round = &round{rotation: now, answers: Answers{}, answered: map[Machine]dcos.Time{}}
		t.Info("rotating the keys", "rotation", now.Generation, "step", now.Step.String())
	}
	next := Next(t.View, keys, r.round.answers, t.Now, r.random)
	r.round.waiting = next.Ask
	slices.SortStableFunc(next.Ask, func(a, b Machine) int { return cmp.Compare(r.round.answered[a], r.round.answered[b]) })
	r.ask(t, r.round)
	if next.Gossip {
		c, err := r.NewGossipKey(t.View)
		if t.Report(err); err == nil {
			t.Propose(c)
		}
	}
	if len(next.Commands) > 0 {
		t.Submit(control.Proposal{Commands: next.Commands, Then: func(t *control.Turn, res state.Result, _ error) {
			if t.Report(res.Err()); t.View.Rotation().Serial != now.Serial {
				t.Again()
			}
		}})
	}
}

// ask asks the machines that wait. It bounds these orders itself, since silent machines must not
// hold up the order of step.
func (r *rotator) ask(t *control.Turn, of *round) {
	type key struct {
		of  *round
		who Machine
	}
	for ; of == r.round && of.open < maxAsking && len(of.waiting) > 0; of.waiting = of.waiting[1:] {
		who := of.waiting[0]
		if t.Busy(key{of, who}) || t.Now.Sub(of.answered[who]).Abs() < askAgain {
			continue
		}
		of.open++
		t.Order(control.Order{Key: key{of, who}, Do: func(ctx context.Context, _ state.View) control.Step {
			why := r.AskStep(ctx, who, of.rotation)
			return func(t *control.Turn) {
				of.open--
				of.answers[who], of.answered[who] = why, t.Now
				r.ask(t, of)
			}
		}})
	}
}
