// Package wire defines the protocol between masters and agents: the messages,
// their encoding and framing, version negotiation, and the limits on all of it.
//
// Decoding never panics and never allocates more than the limits allow, whatever
// the bytes. The package knows nothing of connections or sessions, or of how a
// message is acted on.
package wire

import (
	"net/netip"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Protocol is the ALPN name of the session between an agent and the leading master.
const Protocol = "dcos-agent/1"

// MaxFrame is the maximum size of a frame in bytes, without its length prefix.
const MaxFrame = 4 << 20

// Port is what a master knows about the reachability of an agent's port.
type Port uint8

// The states of a port.
const (
	PortUnknown Port = iota // not probed yet, or the master's version does not probe
	PortOpen                // the port answers
	PortClosed              // the port does not answer although the agent has a session
)

// Msg is a message of the protocol.
type Msg interface{ isMsg() }

type (
	// Hello opens a session. It is the agent's first message.
	Hello struct {
		Versions Versions  // of the protocol that the agent speaks
		Node     dcos.Node // with its boot nonce
		Cluster  string
		// Conn increases with each connection that the node makes during one Boot.
		// Of two hellos, the one with the lower Conn was delayed by the network.
		// 0 means unknown.
		Conn uint64
		// Term and Seq are those of the newest assignment that the agent has
		// accepted. It ignores older ones.
		Term dcos.Term
		Seq  uint64
		// Tasks are the tasks in the agent's checkpoint, except those whose end a
		// master has acknowledged.
		Tasks []TaskRef
		// Features is the feature version of the agent; see the constant Features.
		Features uint32
	}
	// TaskRef refers to one task of an agent.
	TaskRef struct {
		ID    dcos.TaskID
		Epoch dcos.Epoch
		State dcos.TaskState
		// Version is the version of the app whose size the task has. It is sent
		// only in Hello, and is 0 if the agent needs the launch again.
		Version dcos.Version
	}
	// Welcome accepts a Hello. The session is open.
	Welcome struct {
		Version    uint32 // of the protocol; see Negotiate
		Term       dcos.Term
		BeatMillis int64  // interval between the agent's beats
		Level      uint64 // the feature level of the cluster
		Names      bool   // the master answers Watch
		Tables     bool   // the master answers TableReport
	}
	// Redirect answers a Hello sent to a master that does not lead.
	Redirect struct {
		Leader string // host:port of the leader's session port; "" if unknown
	}
	// Refused rejects a Hello that cannot succeed unchanged. The agent waits
	// RetryMillis before it tries again.
	Refused struct {
		Why         string
		RetryMillis int64
		// Removed reports that the node was removed from the cluster. The agent
		// must stop all its tasks.
		Removed bool
	}
	// Assign sets or changes the set of tasks that the agent must run. The first
	// one of a connection is Full. (Term, Seq) always increases; unless the message
	// is Full, Seq increases by exactly one. An agent ignores all others.
	//
	// If Full, the new set is Keep and Run together, and the agent stops every
	// other task. Otherwise Run is added to the set and Stop is removed from it.
	// If the agent does not have a task in Keep, its launch follows in the Run of a
	// later message. If it does not have a task in Stop, the task was stopped before
	// its launch arrived; the agent reports its end, unless State is terminal. If it
	// has a task in Run already, it changes the size of that task, and those of its
	// files that change in place.
	Assign struct {
		Term dcos.Term
		Seq  uint64
		Full bool
		Run  []dcos.Launch
		Keep []TaskRef // only if Full; State is unused
		Stop []TaskRef // if Full, the tasks whose end has not been reported
		// Graces are the grace periods of the tasks in Stop whose app has changed
		// since their launch, or whose framework has named one with its kill.
		Graces []Grace
		// Hash is the SetHash of the whole set after this message.
		Hash uint64
		// Destroy lists all persistent volumes that the node must destroy, whether
		// the message is Full or not.
		Destroy []dcos.VolumeID
		// Executors are about custom executors that the agent has, or gets in Run.
		Executors []ExecutorTasks
		// Sized is as in BeatAck, for the tasks of Run.
		Sized []Sized
	}
	// Grace is the minimum grace period of a task between SIGTERM and SIGKILL, in
	// milliseconds. A pod has one for each container. The launch may allow more.
	Grace struct {
		Task   dcos.TaskID
		Millis []uint64
		// Exact means that Millis also counts where the launch allows more, and shortens a
		// grace period that has begun.
		Exact bool
	}
	// Report carries statuses from the agent's outbox. The agent sends them again
	// until they are acknowledged.
	Report struct {
		Statuses []dcos.Status
	}
	// Ack acknowledges statuses that are in the state, or are stale and never will
	// be. The agent forgets them.
	Ack struct {
		Seqs []uint64 // of Status.Seq
	}
	// Beat keeps the session alive.
	Beat struct {
		N     uint64
		Term  dcos.Term // Term and Seq are those of the newest accepted assignment
		Seq   uint64
		Hash  uint64 // SetHash of the tasks that the agent must run
		Usage Usage
		// Destroyed lists the volumes of the newest assignment's Destroy that no
		// longer exist.
		Destroyed []dcos.VolumeID
		// Apps is what the tasks of each app use on the node, if Measured is set. Not
		// every beat has it, and earlier agents never send it.
		Apps     []AppUse
		Measured bool
		Shutdown Shutdown
		// Sick are the tasks that the agent stops for their health or evicts, as soon as they are not Held.
		Sick []dcos.TaskID
		// Firewall replaces that of the hello's node.
		Firewall dcos.Firewall
		// So do these.
		NoOverlay, NoOverlayIn string
	}
	// BeatAck answers a Beat. If the beat's Hash differs from the master's for the
	// same Term and Seq, a full Assign follows.
	BeatAck struct {
		N          uint64
		BeatMillis int64
		// Lease is the N of a beat that arrived while this master was certainly the
		// leader; 0 for none. Fenced tasks may run for dcos.LeaseFor from the moment
		// the agent sent that beat.
		Lease uint64
		// Port is the state of the agent's own port as seen by the master.
		Port Port
		// Measure asks for fresh Apps in the next beat, because an app on the node
		// scales by them.
		Measure bool
		// InTurn are the tasks that the master stops one after the other, in a shutdown.
		InTurn []dcos.TaskID
		// Sized are the node's tasks for which less memory is reserved than they have asked for.
		// An answer with a Lease leaves them out.
		Sized []Sized
		// Held are the tasks that still have clients: of the beat's Sick, and in a shutdown of those
		// that the master stops. An answer with a Lease says nothing about them.
		Held []dcos.TaskID
	}
	// ProbeAsk asks an agent to probe another machine.
	ProbeAsk struct {
		ID     uint64
		Target string // host:port
	}
	// ProbeAnswer answers a ProbeAsk.
	ProbeAnswer struct {
		ID    uint64
		Alive bool // the connection was accepted or refused
	}
	// Watch asks for the answers to DNS names, and for every later change of them
	// while the session lasts. Only masters whose Welcome has Names know it. The
	// names are in lower case, without a dot at the end.
	Watch struct {
		Add  []string
		Drop []string // names that the agent no longer needs
	}
	// Answers carries the current answers to names that the agent watches.
	Answers struct {
		Answers []Answer
	}
	// Answer is everything that is known of a DNS name. The ports are 0 unless the
	// name is that of a service, such as _http._tcp.web.dcos.
	Answer struct {
		Name   string
		Exists bool
		Hosts  []netip.AddrPort
		// Only is set for the name of a team. The tasks of teams find it only from these networks.
		Only dcos.Networks
	}
	// Tables carries encoded updates of package table, once the agent has sent its first
	// TableReport. They take effect with the next message that has an Index, which is
	// that of the state they come from.
	Tables struct {
		Index   dcos.Index
		Updates [][]byte
	}
	// TableReport carries an encoded report of package table.
	TableReport struct {
		Body []byte
	}
	// Bye announces that the agent stops on purpose and will return, as for an
	// upgrade.
	Bye struct{}
)

// Usage is the current resource usage of a node. It is never stored.
type Usage struct {
	CPUMilli  int64 // cores in use, in thousandths
	MemBytes  int64
	DiskBytes int64
	Tasks     int64
	MemTotal  int64
	DiskTotal int64
	LoadMilli int64
	Net       NetUse
	Lend      Lend
	Cold      Cold
}

// Cold is the memory of a node's tasks that is compressed.
type Cold struct {
	On         bool  // the node is configured for it
	Bytes      int64 // at its original size
	SavedBytes int64
	Refused    string // why no more is compressed, or ""
}

// Lend is how much all best-effort tasks of a node may have together, including
// those that run there already.
type Lend struct {
	CPUMilli int64
	MemBytes int64
	Known    bool // the agent measures its tasks; zero then means that it lends nothing
}

// NetUse is the traffic of a node or an app, in bytes per second.
type NetUse struct {
	In, Out int64
	Known   bool // earlier agents do not measure it
}

// AppUse is what the tasks of an app use on one node. It is never stored.
type AppUse struct {
	App      dcos.AppID
	CPUMilli int64
	MemBytes int64
	Net      NetUse // of the tasks that have a network of their own
	// Tasks is the number of tasks in the sums. Tasks without a measurement are in
	// neither. Earlier agents send 0, and no peaks.
	Tasks int64
	// The most that any one task used at a sample since the last report.
	PeakCPUMilli int64
	PeakMemBytes int64
	// GPUMilli is how many GPUs they have kept busy, on average since their start, if GPUKnown.
	GPUMilli int64
	GPUKnown bool
}

func (Hello) isMsg()       {}
func (Welcome) isMsg()     {}
func (Redirect) isMsg()    {}
func (Refused) isMsg()     {}
func (Assign) isMsg()      {}
func (Report) isMsg()      {}
func (Ack) isMsg()         {}
func (Beat) isMsg()        {}
func (BeatAck) isMsg()     {}
func (ProbeAsk) isMsg()    {}
func (ProbeAnswer) isMsg() {}
func (Watch) isMsg()       {}
func (Answers) isMsg()     {}
func (Tables) isMsg()      {}
func (TableReport) isMsg() {}
func (Bye) isMsg()         {}

// Shutdown is what an agent asks of the masters while its machine shuts down.
type Shutdown uint32

// The stages of a shutdown.
const (
	ShutdownNone Shutdown = iota
	ShutdownMove          // move the tasks to other nodes
	ShutdownStop          // stop those that are left; the agent starts no more
)
