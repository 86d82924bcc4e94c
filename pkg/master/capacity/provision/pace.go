package provision

import (
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// rationed reports whether a provider allows only a few calls a minute. Azure does, for each scale set.
// Such a pool ends its machines in waves.
func rationed(p *dcos.Pool) bool { return p.Provider.Azure != nil }

// After a burst of rationBurst calls of a kind, a rationed pool keeps these times between them.
const (
	rationBurst    = 6
	rationedList   = 10 * time.Second
	rationedChange = 15 * time.Second
)

// shortHold is the longest wait that a provider may ask for before the next pool is tried.
const shortHold = 10 * time.Second

// pace keeps one kind of call within the limits of a provider.
type pace struct {
	held  instant // until when the provider has asked for none
	spent instant // until when the calls so far have used up the ration
}

// paceOf returns the pace of a call, and its ration. All that asks for machines is of one kind.
func (a *account) paceOf(op Op) (*pace, time.Duration) {
	switch op {
	case OpList:
		return &a.lists, rationedList
	case OpStop:
		return &a.stops, rationedChange
	default:
		return &a.starts, rationedChange
	}
}

// mayCall reports whether the provider's limits allow a call now, and otherwise asks for a turn then.
// Other calls read what a list reads, so they wait with it.
func (t *turn) mayCall(a *account, op Op) bool {
	p, ration := a.paceOf(op)
	return t.due(max(p.held, a.lists.held, p.spent.add(-(rationBurst-1)*ration)))
}

// spend counts a call.
func (t *turn) spend(a *account, op Op) {
	if p, ration := a.paceOf(op); rationed(a.pool) {
		p.spent = max(p.spent, t.clock).add(ration)
	}
}

// heed holds calls back for as long as a refusal asks, which may be nil.
func (t *turn) heed(f flight, refusal *cloud.Error) {
	if p, _ := f.account.paceOf(f.Op); refusal != nil {
		p.held = max(p.held, t.clock.add(min(refusal.RetryAfter, cloud.LongestRetryAfter)))
	}
}

// longHold returns how long a call is still held back, if that is a reason to rent elsewhere, or 0.
func (t *turn) longHold(a *account, op Op) time.Duration {
	if p, _ := a.paceOf(op); p.held.sub(t.clock) > shortHold {
		return p.held.sub(t.clock)
	}
	return 0
}
