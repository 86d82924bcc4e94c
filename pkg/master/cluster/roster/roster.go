// Package roster decides, for the leading master, which machines belong to the cluster:
// what the masters' rows say, which learners get a vote, and which masters and agents are
// removed because they are dead or were replaced.
//
// It never removes a master whose loss would cost the cluster its tolerance of a failure,
// nor an agent with tasks or data. It is pure: a master and the simulator both carry out
// what it returns.
package roster

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Policy says after how much silence machines are removed. 0 means never.
type Policy struct {
	DeadMaster, DeadAgent time.Duration
}

// Term holds what a master has seen since it began to lead. It measures with time.Time,
// whose differences are monotonic, so that a clock that is set forward removes nobody.
type Term struct {
	policy Policy
	began  time.Time
	silent map[dcos.MasterID]time.Time // since when members have not answered
}

// Begin returns the Term of a master that leads from now on.
func Begin(p Policy, now time.Time) *Term {
	return &Term{policy: p, began: now, silent: map[dcos.MasterID]time.Time{}}
}
