// Package quorum decides which PostgreSQL server of a service is the primary.
//
// It is Raft's election with PostgreSQL's log: a term is a timeline, and a commit waits for a
// majority of the voters. A voter stops taking the old primary's log before it votes, so at
// most one primary can commit, and it has every earlier commit. Clocks decide only when an
// election begins.
//
// There are no messages: each supervisor publishes a Status and reads those of the others, which
// may be of any age. The package has no effects. docs/design/data.md#postgresqls-failover gives the reasons.
package quorum

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/postgres/wal"
)

// Member names an instance and its volume, as in "node-1_k3x9". A replacement has forgotten
// what its predecessor promised, and so is another member.
type Member string

// Instance returns the name of the instance.
func (m Member) Instance() string {
	name, _, _ := strings.Cut(string(m), "_")
	return name
}

// Voters are the members that elect the primary and confirm its commits. A primary changes
// them by one member at a time.
type Voters struct {
	Members []Member `json:"members"`
	Term    uint32   `json:"term"` // of the primary that last confirmed them
	Version uint64   `json:"version"`
}

// Has reports whether a member votes.
func (v Voters) Has(m Member) bool { return slices.Contains(v.Members, m) }

// Most reports whether something holds for a majority.
func (v Voters) Most(holds func(Member) bool) bool {
	n := 0
	for _, m := range v.Members {
		if holds(m) {
			n++
		}
	}
	return 2*n > len(v.Members)
}

// Without returns the members other than m.
func (v Voters) Without(m Member) []Member {
	return slices.DeleteFunc(slices.Clone(v.Members), func(o Member) bool { return o == m })
}

func (v Voters) compare(o Voters) int {
	return cmp.Or(cmp.Compare(v.Term, o.Term), cmp.Compare(v.Version, o.Version))
}

// Data says what a member's data directory is good for.
type Data string

// The states of a data directory.
const (
	None   Data = ""       // missing, or being rewritten
	Copied Data = "copied" // needs more of its source's log to be consistent
	Whole  Data = "whole"
)

// State is what a member must not forget.
type State struct {
	Self     Member `json:"self"`
	Database string `json:"database"` // identifies the database; empty until the member has met one
	Term     uint32 `json:"term"`
	Vote     Member `json:"vote"` // in Term
	Voters   Voters `json:"voters"`
	Data     Data   `json:"data"`
	CopiedIn uint32 `json:"copiedIn"` // the term of the last copy
	// Floor covers the commits that the member had confirmed when it last began to follow.
	// It stands in for the log while that is being rewritten.
	Floor wal.Position `json:"floor"`
}

// Layout tells which servers can share a log. A member that has won an election may convert its data
// to another layout, and that is the first entry of its term: it counts once most voters have it.
// Earlier releases publish the zero value.
type Layout struct {
	Major  int    `json:"major"`
	System string `json:"system"` // PostgreSQL's identifier, which is new after each conversion
}

// Wish asks the primary of one term to make way for a member, which may be itself. It decides only
// when an election begins and who stands first.
type Wish struct {
	Term uint32 `json:"term"`
	For  Member `json:"for"`
}

// Role is what a member does.
type Role string

// The roles.
const (
	Detaching Role = "detaching" // its log may still grow
	Detached  Role = "detached"  // it neither writes nor receives, and knows where its log ends
	Copying   Role = "copying"
	Standby   Role = "standby"
	Candidate Role = "candidate"
	Promoting Role = "promoting"
	Primary   Role = "primary"
)

// Status is what a member tells the others.
type Status struct {
	State
	Role      Role         `json:"role"`
	End       wal.Position `json:"end"`       // of its log, when it last detached
	Lost      bool         `json:"lost"`      // it wants an election
	Reluctant bool         `json:"reluctant"` // it has failed as the primary, so others go first
	Leaving   bool         `json:"leaving"`
	Ready     bool         `json:"ready"` // it votes, and serves or streams
	Layout    Layout       `json:"layout,omitzero"`
	Wish      Wish         `json:"wish,omitzero"`

	// Of a primary:
	Lineage   wal.Lineage `json:"lineage,omitempty"`
	Oldest    wal.LSN     `json:"oldest"`            // where the log begins that it still has
	Settled   bool        `json:"settled"`           // no earlier set of voters matters any more
	Committed wal.LSN     `json:"committed"`         // no later primary lacks the log up to here
	Trouble   string      `json:"trouble,omitempty"` // why the log does not reach the backups
}

// known returns a position at or above every commit that a detached member has confirmed.
func (s *Status) known() wal.Position {
	if s.Floor.Compare(s.End) > 0 {
		return s.Floor
	}
	return s.End
}

func (s *Status) eligible() bool {
	return s.Data == Whole && s.Voters.Has(s.Self) && s.End == s.known()
}

// accepts reports whether a detached member may vote for another.
func (s *Status) accepts(c *Status) bool {
	return c.End.Compare(s.known()) >= 0 && c.Voters.compare(s.Voters) >= 0
}

// Peer is the last status of another member.
type Peer struct {
	Status
	Reachable bool // its server takes connections from here
}

// Server is what a supervisor sees of its own server.
type Server struct {
	Running   bool
	Answers   bool // to SQL
	Streaming bool // from a primary
	Stuck     bool // a standby that will get no further as it is

	// Of a primary:
	Flushed, Oldest wal.LSN
	Standbys        map[Member]wal.LSN // what those that have caught up have flushed
}

// Verb is something that a supervisor does to its server.
type Verb string

// The verbs. Those with a primary must fail unless it is still that of its term.
const (
	Wait    Verb = ""
	Detach  Verb = "detach"  // stop writing and receiving, and find the end of the log
	Clone   Verb = "clone"   // copy the primary's data
	Swap    Verb = "swap"    // the same, but the data stays whole: it changes at once or not at all
	Rewind  Verb = "rewind"  // undo what the primary does not have
	Follow  Verb = "follow"  // stream from the primary
	Promote Verb = "promote" // begin the timeline Term, with commits that wait for Voters
	Require Verb = "require" // make commits wait for Voters
	Yield   Verb = "yield"   // stop writing, and send the standbys the rest of the log
)

// Action is the next thing to do.
type Action struct {
	Verb    Verb
	Primary Status
	Why     string
}

// Result is the outcome of an action.
type Result struct {
	Failed  bool
	Spoiled bool         // the data must not be used again
	End     wal.Position // after Detach
	Lineage wal.Lineage  // after Promote
	Layout  Layout       // after both
}
