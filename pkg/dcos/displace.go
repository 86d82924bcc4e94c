package dcos

import (
	"encoding/binary"

	"github.com/dcos-go/dcos/pkg/resource"
)

// Claim keeps room on a node for a waiting task, while the tasks that give way to it end.
type Claim struct {
	Node NodeID `cbor:"1,keyasint"`
	// Need is what the task will book, with the host ports that it names. Gap is that of its Allocation.
	Need resource.Set    `cbor:"2,keyasint"`
	Gap  resource.Scalar `cbor:"3,keyasint,omitempty"`
}

// Claim returns the room that is kept for a waiting task, or nil. t may be nil.
func (t *Task) Claim() *Claim {
	if t == nil || t.Hold == nil || t.State != TaskWaiting {
		return nil
	}
	return t.Hold.Claim
}

// Preempts reports whether the reason is an eviction, a displacement, a suspension, the end of a rented
// machine or an outgrown guess.
func (r Reason) Preempts() bool {
	return r == ReasonEvicted || r == ReasonDisplaced || r == ReasonReclaimed || r == ReasonSuspended || r == ReasonOutgrown
}

// Preempted reports whether the task has ended because its room was taken from it. That is no
// failure of its own.
func (t *Task) Preempted() bool { return t.State > TaskFinished && t.Reason.Preempts() }

// EvictionPauseMillis is the time between an eviction and the next task of the instance. The
// masters may not know yet that the node lends nothing any more, and would choose it again.
const EvictionPauseMillis = 1000

// ResumeAt returns when the instance of a task that was Preempted gets its next task.
func (t *Task) ResumeAt() Time {
	if t.Reason == ReasonEvicted {
		return t.EndedAt + EvictionPauseMillis
	}
	return t.EndedAt
}

// appendHash appends all fields of the claim, which may be nil.
func (c *Claim) appendHash(b []byte) []byte {
	if c == nil {
		return b
	}
	b = AppendText(append(b, 255), string(c.Node))
	for _, n := range [...]int64{int64(c.Need.CPUs), int64(c.Need.Mem), int64(c.Need.Disk), c.Need.GPUs, int64(c.Gap), int64(len(c.Need.Ports))} {
		b = binary.LittleEndian.AppendUint64(b, uint64(n))
	}
	for _, r := range c.Need.Ports {
		b = binary.LittleEndian.AppendUint32(b, uint32(r.First)<<16|uint32(r.Last))
	}
	return appendShares(b, c.Need)
}
