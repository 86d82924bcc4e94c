package consensus

import (
	"context"
	"fmt"
	"io"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Transport sends messages between members. Links implements it.
type Transport interface {
	// Run passes incoming messages to h until ctx ends.
	Run(ctx context.Context, h Handler) error
	// Send never blocks. Messages that cannot be sent are dropped.
	Send(to dcos.MasterID, msg []byte)
	// SendSnapshot streams a file and its message. It returns when the file is
	// durable at the other end.
	SendSnapshot(ctx context.Context, to dcos.MasterID, index dcos.Index, msg []byte, file io.Reader) error
	// SetSpace sends the space on this member's disk (see Space) to the others,
	// and to those that connect later.
	SetSpace(low, full bool)
}

// Handler receives what a Transport delivers. Its methods may be called
// concurrently, and own their arguments.
type Handler interface {
	Received(from dcos.MasterID, msg []byte)
	// Snapshot returns when the file is durable.
	Snapshot(from dcos.MasterID, index dcos.Index, msg []byte, file io.Reader) error
	// Lost reports that a connection to a member broke while in use.
	Lost(id dcos.MasterID)
	// Space reports what a member has sent with SetSpace.
	Space(id dcos.MasterID, low, full bool)
}

// handler turns deliveries into events.
type handler struct{ r *Raft }

// Received implements Handler. It drops messages if the loop cannot keep up;
// raft repeats those that matter.
func (h handler) Received(from dcos.MasterID, msg []byte) {
	size := int64(len(msg)) + eventOverhead
	if h.r.received.Add(size) > maxReceived {
		h.r.received.Add(-size)
		return
	}
	h.r.events.put(Received{From: from, Msg: msg})
}

// Snapshot implements Handler.
func (h handler) Snapshot(from dcos.MasterID, index dcos.Index, msg []byte, file io.Reader) error {
	if err := h.r.snaps.Receive(index, file); err != nil {
		return fmt.Errorf("from master %x: %w", uint64(from), err)
	}
	h.r.events.put(SnapshotReceived{From: from, Msg: msg})
	return nil
}

// Lost implements Handler.
func (h handler) Lost(id dcos.MasterID) { h.r.events.put(PeerLost{ID: id}) }

// Space implements Handler.
func (h handler) Space(id dcos.MasterID, low, full bool) {
	h.r.events.put(Space{ID: id, Low: low, Full: full})
}
