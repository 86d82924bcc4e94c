package rebalance

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// Every is how often Steward.Step is to be called.
	Every = 5 * time.Second
	// ReliefEvery is the time between two plans for nodes that need relief.
	ReliefEvery = time.Minute
	// TidyEvery is the time between two plans that spread and pack.
	TidyEvery = 10 * time.Minute
	// Rest is how long the policy starts nothing after a plan was cancelled, or after one of its own
	// has skipped moves.
	Rest = 10 * time.Minute
	// PolicyMoves is how many moves a plan of the policy has at most. Relief waits for its end.
	PolicyMoves = 100
)

// Steward starts the plans that the policy asks for. Its zero value is that of a new leader, which
// waits for TidyEvery before it spreads or packs. It must not be used by several goroutines at once.
type Steward struct {
	relieved, tidied dcos.Time // when it last planned for that
}

// Step returns the command that starts a plan, or none. use is the result of Heat.Use.
func (s *Steward) Step(v state.View, now dcos.Time, use map[dcos.NodeID]Use) []state.Command {
	last := v.Rebalance()
	if s.tidied == 0 || last.Running() {
		s.tidied = now
	}
	failed := last.Cancelled || last.By == "" && last.Skipped > 0
	if v.MayRebalance() != nil || failed && within(now, last.EndedAt, Rest) {
		return nil
	}
	o := Options{Cautious: true, MaxMoves: PolicyMoves, Use: use}
	if !within(now, s.relieved, ReliefEvery) {
		for range v.OvercommittedNodes() {
			o.Relieve = !last.Policy.NoRelief
		}
		for _, u := range use {
			o.Hot = o.Hot || u.Hot && last.Policy.Hot
		}
	}
	switch {
	case o.Relieve || o.Hot:
		s.relieved = now
	case (last.Policy.Spread || last.Policy.Pack) && !within(now, s.tidied, TidyEvery):
		o.Spread, o.Pack, s.tidied = last.Policy.Spread, last.Policy.Pack, now
	default:
		return nil
	}
	if p := Make(v, now, o); !p.Idle() {
		return []state.Command{p.Start()}
	}
	return nil
}

// within is true for a time in the near future too, so that a clock that is set back stops nothing
// for long.
func within(now, at dcos.Time, d time.Duration) bool { return at != 0 && now.Sub(at).Abs() < d }
