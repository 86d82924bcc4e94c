package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// SetShutdown drains a node whose machine shuts down, or ends that drain when its agent works
// again. It leaves any other drain as it is, and fails if Boot is not the node's current one.
type SetShutdown struct {
	Node dcos.NodeID `cbor:"1,keyasint"`
	Boot string      `cbor:"2,keyasint"`
	On   bool        `cbor:"3,keyasint,omitempty"`
}

func (SetShutdown) isCommand() {}

func (x *txn) setShutdown(c SetShutdown) error {
	old, err := x.memberNode(c.Node)
	switch {
	case err != nil:
		return err
	case old.Boot != c.Boot:
		return fmt.Errorf("%w: node %s has rebooted since then", dcos.ErrConflict, c.Node)
	case old.LastingDrain() != nil || old.ShutsDown() == c.On:
		return nil
	}
	n := *old
	if n.Drain = nil; c.On {
		n.Drain = &dcos.Drain{Since: x.t.time, Why: "its machine shuts down", Shutdown: true}
	}
	x.putDrained(&n)
	return nil
}
