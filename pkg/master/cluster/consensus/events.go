package consensus

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Event is an input of Core.Step.
type Event interface{ isEvent() }

// Effect is an output of Core.Step that its caller must carry out.
type Effect interface{ isEffect() }

// Ticket identifies a request of the Core's owner. Each is answered exactly once,
// by Resolved or ReadOK.
type Ticket uint64

// The events.
type (
	// Tick reports that one Config.Tick has passed. Missed ticks are dropped.
	Tick struct{}
	// Received is a message from an authenticated member.
	Received struct {
		From dcos.MasterID
		Msg  []byte
	}
	// SnapshotReceived reports that the snapshot file announced by Msg is checked
	// and durable.
	SnapshotReceived struct {
		From dcos.MasterID
		Msg  []byte
	}
	// Appended answers Append: everything up to Seq is durable. If Err is set, the
	// log cannot be used any more.
	Appended struct {
		Seq uint64
		Err error
	}
	// Applied answers Apply.
	Applied struct {
		Index   dcos.Index       // of the last entry
		Time    dcos.Time        // of the state machine afterwards
		Results [][]state.Result // per entry of Apply, per proposal
		Err     error            // the state machine has failed
	}
	// Proposed asks for a proposal (state.EncodeProposal) to be committed. A large
	// one comes in several parts (state.SplitProposal) and gets the answer of its
	// last part.
	Proposed struct {
		Ticket Ticket
		Parts  [][]byte
		// FreesSpace allows it to use the disks' reserve; see state.View.FreesSpace.
		FreesSpace bool
	}
	// ReadAsked asks for an index that includes everything acknowledged so far.
	ReadAsked struct{ Ticket Ticket }
	// PeerLost reports that the connection to a member broke (EOF, RST): its process
	// may be dead.
	PeerLost struct{ ID dcos.MasterID }
	// Woken answers Wake.
	Woken struct{}
	// SnapshotSaved answers SaveSnapshot.
	SnapshotSaved struct {
		Index dcos.Index
		Size  int64 // of the state, in bytes
		Err   error
	}
	// SnapshotSent answers SendSnapshot, whether it succeeded or not.
	SnapshotSent struct {
		To  dcos.MasterID
		Err error
	}
	// Space reports the free space on a member's disk.
	Space struct {
		ID   dcos.MasterID
		Low  bool // less than the reserve is free
		Full bool // most of the reserve is used too
	}
	// AddLearner adds a member that does not vote. Only one change of members can be
	// in progress at a time.
	AddLearner struct {
		Ticket Ticket
		ID     dcos.MasterID
	}
	// Promote makes a learner that has caught up a voter.
	Promote struct {
		Ticket Ticket
		ID     dcos.MasterID
	}
	// Demote makes a voter a learner. A leader that is asked to demote itself hands
	// over leadership and answers dcos.NotLeader.
	Demote struct {
		Ticket Ticket
		ID     dcos.MasterID
	}
	// Remove removes a member. A leader that is asked to remove itself hands over
	// leadership and answers dcos.NotLeader.
	Remove struct {
		Ticket Ticket
		ID     dcos.MasterID
	}
	// Proven reports that the cluster knows of no later start of this member; see
	// Config.Prove.
	Proven struct{}
	// Transfer hands leadership to a voter. If To is 0, the core chooses one.
	Transfer struct {
		Ticket Ticket
		To     dcos.MasterID
	}
)

// The effects. They are carried out in the order given, except that slow ones of
// different kinds (append, apply, send, snapshots) need not wait for each other.
type (
	// Append writes to the log, in the order of Seq; see Log.Write. It is answered
	// by Appended once it is durable, or once it is written if Sync is false. One
	// answer may cover several Appends.
	Append struct {
		Seq      uint64
		Entries  []*pb.Entry
		Hard     *pb.HardState // nil if unchanged
		Snapshot *pb.Snapshot  // if set, it replaces the log
		Sync     bool
	}
	// Apply applies committed entries to the state machine, one batch at a time.
	Apply struct{ Entries []Entry }
	// Install replaces the state machine by a snapshot, in order with Apply.
	Install struct{ Snapshot *pb.Snapshot }
	// Send sends a message to a member. It may be lost.
	Send struct {
		To  dcos.MasterID
		Msg []byte
	}
	// SendSnapshot streams a snapshot file, then Msg.
	SendSnapshot struct {
		To    dcos.MasterID
		Index dcos.Index
		Msg   []byte
	}
	// SaveSnapshot writes the state as of the last Apply to a file, in the
	// background.
	SaveSnapshot struct{ Snapshot *pb.Snapshot }
	// CompactLog drops the entries that a durable snapshot replaces; see
	// Log.Compact. It is carried out in order with Append and answered only if it
	// fails, by Appended.
	CompactLog struct{ Snapshot *pb.Snapshot }
	// ReadOK answers ReadAsked: Index is applied, or part of a snapshot whose
	// Install was emitted before. In that case the reader must wait for the
	// installation.
	ReadOK struct {
		Ticket Ticket
		Index  dcos.Index
	}
	// Resolved answers all other requests with a Ticket, and reads that failed.
	Resolved struct {
		Ticket Ticket
		Result state.Result
		Err    error
	}
	// Lead reports a change of leadership.
	Lead struct {
		Term   dcos.Term
		Leader dcos.MasterID // 0 if none is known
		Ready  bool          // this member leads and has applied an entry of its term
	}
	// Wake asks for Woken after some time.
	Wake struct{ After time.Duration }
	// Stop ends the member. It is the last effect.
	Stop struct{ Why error }
)

// Entry is a committed log entry.
type Entry struct {
	Index dcos.Index
	Term  dcos.Term
	Data  []byte // for state.Store.Apply; nil if there is nothing to apply
}

func (Tick) isEvent()             {}
func (Received) isEvent()         {}
func (SnapshotReceived) isEvent() {}
func (Appended) isEvent()         {}
func (Applied) isEvent()          {}
func (Proposed) isEvent()         {}
func (ReadAsked) isEvent()        {}
func (PeerLost) isEvent()         {}
func (Woken) isEvent()            {}
func (SnapshotSaved) isEvent()    {}
func (SnapshotSent) isEvent()     {}
func (Space) isEvent()            {}
func (AddLearner) isEvent()       {}
func (Promote) isEvent()          {}
func (Demote) isEvent()           {}
func (Remove) isEvent()           {}
func (Proven) isEvent()           {}
func (Transfer) isEvent()         {}

func (Append) isEffect()       {}
func (Apply) isEffect()        {}
func (Install) isEffect()      {}
func (Send) isEffect()         {}
func (SendSnapshot) isEffect() {}
func (SaveSnapshot) isEffect() {}
func (CompactLog) isEffect()   {}
func (ReadOK) isEffect()       {}
func (Resolved) isEffect()     {}
func (Lead) isEffect()         {}
func (Wake) isEffect()         {}
func (Stop) isEffect()         {}
