package dispatch

import (
	"fmt"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestNodesThatComeTogetherShareProposals(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.hold = true
	for i := range 300 {
		r.open(uint64(i+1), hello(fmt.Sprint("n", i)))
	}
	if len(r.held) > maxNodeProposals {
		t.Fatalf("%d proposals are in flight for 300 nodes", len(r.held))
	}
	rounds := 0
	for ; len(r.held) > 0; rounds++ {
		r.settle()
	}
	if rounds > 4 {
		t.Errorf("300 nodes took %d rounds of proposals", rounds)
	}
	for i := range 300 {
		r.wantNode(fmt.Sprint("n", i), dcos.NodeActive)
		if len(sent[wire.Welcome](r, uint64(i+1))) != 1 {
			t.Fatalf("node %d got no welcome", i)
		}
	}
}

func TestOneNodeThatCannotBeProposedRefusesNoOther(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.hold = true
	for i := range 6 {
		r.open(uint64(i+1), hello(fmt.Sprint("n", i)))
	}
	r.settle() // the first ones, which were not queued
	// Fail every proposal that contains n4, as if it could not be encoded.
	for range 20 {
		held := r.held
		r.held = nil
		for _, p := range held {
			bad := false
			for _, cmd := range p.Commands {
				put, ok := cmd.(state.PutNode)
				bad = bad || ok && put.Node.ID == "n4"
			}
			if bad {
				r.step(Done{ID: p.ID, Err: fmt.Errorf("%w: too large", dcos.ErrInvalid)})
				continue
			}
			res, commit := r.commit(p.Commands...)
			r.step(Done{ID: p.ID, Result: res})
			r.changed(commit)
		}
		r.now = r.now.Add(retryAfter)
		r.step(Fired{})
	}
	for _, i := range []int{0, 1, 2, 3, 5} {
		r.wantNode(fmt.Sprint("n", i), dcos.NodeActive)
		if len(sent[wire.Refused](r, uint64(i+1))) != 0 {
			t.Errorf("node %d is refused because of another node", i)
		}
	}
	if len(sent[wire.Refused](r, 5)) != 1 {
		t.Error("the node that cannot be proposed is not refused")
	}
}

func TestANodeThatLeavesWhileItWaitsIsNotRegistered(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.hold = true
	for i := range 4 {
		r.open(uint64(i+1), hello(fmt.Sprint("n", i)))
	}
	r.step(Closed{Sess: 4})
	r.settle()
	for len(r.held) > 0 {
		for _, p := range r.held {
			for _, cmd := range p.Commands {
				if put, ok := cmd.(state.PutNode); ok && put.Node.ID == "n3" {
					t.Error("a node without a session is registered")
				}
			}
		}
		r.settle()
	}
}

// The node's row is created after its session has ended.
func TestANodeThatLeavesWhileItIsRegisteredIsLost(t *testing.T) {
	t.Parallel()
	for _, known := range []bool{false, true} {
		r := newRig(t)
		if known {
			r.open(1, hello("n"))
			r.step(Closed{Sess: 1})
			r.later(absenceLimit)
			r.wantNode("n", dcos.NodeLost)
		}
		r.hold = true
		r.open(2, hello("n"))
		r.step(Closed{Sess: 2})
		r.hold = false
		r.settle()
		r.later(absenceLimit + time.Second)
		r.wantNode("n", dcos.NodeLost)
		if len(r.core.nodes) != 0 {
			t.Errorf("known before: %t: the core still remembers %d nodes", known, len(r.core.nodes))
		}
	}
}
