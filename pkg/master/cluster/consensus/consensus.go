// Package consensus replicates the masters' proposals as one log and applies it
// to the state machine.
//
// It owns the raft core and the loop around it, the raft log and the snapshots
// on disk, the membership of the group, and the recent changes that watchers
// resume from.
//
// A proposal that is answered without an error is durable on a majority and
// applied here. A read sees everything acknowledged before it was requested,
// whatever the clocks say. If the outcome of a proposal is unknown, its answer
// says so. A member whose disk fails, stalls or is damaged neither votes nor
// leads.
//
// The package must not know what commands mean (state does) or decide who may
// become a member (auth and node do).
//
// Core makes the decisions: one goroutine passes events to Step and carries out
// the effects that it returns. Raft (shell*.go) does so in production, pkg/sim in
// the simulator.
package consensus

import (
	"errors"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Timeouts in ticks, and limits.
const (
	DefaultTick   = 100 * time.Millisecond
	heartbeatTick = 1
	electionTicks = 10

	// A member stops sending messages if an append takes stallTicks, and ends
	// after hangTicks.
	stallTicks = electionTicks
	hangTicks  = 600
	// holdTicks is how long a member that must prove itself waits for a leader
	// before it votes unproven.
	holdTicks = 2 * electionTicks

	maxSizePerMsg        = 1 << 20
	maxCommittedPerReady = 4 << 20
	maxUncommitted       = 64 << 20
	maxInflightMsgs      = 256
	maxInflightBytes     = 16 << 20

	// trailingEntries of the log stay in memory after a snapshot, so that a member
	// that is slightly behind does not need the whole snapshot.
	trailingEntries = 4096
	trailingBytes   = 8 << 20

	defaultSnapshotBytes = 32 << 20
	defaultReadTicks     = 50
	retryReadTicks       = 2

	// campaignStep separates the campaigns of members that lose the same leader.
	campaignStep = 25 * time.Millisecond
	// campaignAgain is the pause after a lost election. A member tries at most
	// maxCampaigns times.
	campaignAgain = 4 * campaignStep
	maxCampaigns  = 15
)

// Config configures a Core.
type Config struct {
	ID dcos.MasterID
	// Nonce differs at each start, so that late answers to requests of an earlier
	// start are ignored.
	Nonce uint64
	// Tick is the time between two Tick events.
	Tick time.Duration
	// SnapshotBytes is the size of the log at which a snapshot is taken; smaller
	// states are saved earlier.
	SnapshotBytes int64
	// ReadTicks is the timeout of a read.
	ReadTicks uint64
	// Prove makes a member of a larger group withhold its vote until Proven, or
	// until it has heard no leader for two election timeouts: an old copy of a data
	// directory does not know for whom it voted.
	Prove bool
}

func (c Config) withDefaults() Config {
	if c.Tick <= 0 {
		c.Tick = DefaultTick
	}
	if c.SnapshotBytes <= 0 {
		c.SnapshotBytes = defaultSnapshotBytes
	}
	if c.ReadTicks == 0 {
		c.ReadTicks = defaultReadTicks
	}
	return c
}

// ErrRemoved stops a member that has been removed from the group.
var ErrRemoved = errors.New("this master was removed from the cluster: to let it rejoin as a new one, run `dcos master wipe` and start it again; the tasks and volumes of an agent on this machine are kept")

// ErrRolledBack stops a member whose log ends before entries that it has
// acknowledged.
var ErrRolledBack = errors.New("an old copy of this master's data directory was restored, or the end of its log is lost")

// Unknown is the answer to a proposal whose outcome is unknown: it is in this
// member's log, but leadership was lost before it was committed here.
type Unknown struct {
	Index dcos.Index // its index in the log if it is committed; 0 if unknown
}

// Error returns what happened and the next step.
func (u Unknown) Error() string {
	if u.Index == 0 {
		return dcos.ErrUnknown.Error() + ": look before trying again"
	}
	return fmt.Sprintf("%v, index %d: look before trying again", dcos.ErrUnknown, u.Index)
}

// Unwrap makes it a dcos.ErrUnknown.
func (u Unknown) Unwrap() error { return dcos.ErrUnknown }

func unavailable(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{dcos.ErrUnavailable}, args...)...)
}
