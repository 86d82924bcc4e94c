package scheduler

import (
	"fmt"
	"math"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/placement"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// quotaLeft is how many more tasks a role may have, and the limit that decides
// it.
type quotaLeft struct {
	more  int
	role  dcos.RoleID // whose limit it is
	kind  resource.Kind
	limit resource.Scalar
	used  resource.Scalar
	need  resource.Scalar // of one task
}

// quotaOf returns how many more tasks with the given need the limits of a role
// and its parents allow. taken is what the batch has given to roles since the
// view. The state checks the limits again when it applies the batch.
func quotaOf(v state.View, role dcos.RoleID, need resource.Set, taken map[dcos.RoleID]resource.Set) quotaLeft {
	least := quotaLeft{more: math.MaxInt}
	for r := role; r != ""; r = r.Parent() {
		info, ok := v.Role(r)
		if !ok || info.Quota.Limit.IsZero() {
			continue
		}
		open, reserved := v.Consumed(r)
		used := open.Plus(reserved).Plus(taken[r]).Amounts()
		bound := func(kind resource.Kind, limit *resource.Scalar, used, each resource.Scalar) {
			more := math.MaxInt
			switch {
			case limit == nil:
			case used > *limit && !need.IsZero(): // no task fits, whatever it needs
				more = 0
			case each > 0:
				more = int(max(0, *limit-used) / each)
			}
			if more < least.more {
				least = quotaLeft{more, r, kind, *limit, used, each}
			}
		}
		l := info.Quota.Limit
		bound(resource.CPUs, l.CPUs, used.CPUs, need.CPUs)
		bound(resource.Mem, l.Mem, used.Mem, need.Mem)
		bound(resource.Disk, l.Disk, used.Disk, need.Disk)
		if l.GPUs != nil {
			whole := resource.Whole(*l.GPUs)
			bound(resource.GPUs, &whole, resource.Whole(used.GPUs), resource.Whole(need.GPUs))
		}
	}
	return least
}

// refusal explains why the role may have no more tasks. It returns nil if it may.
func (q quotaLeft) refusal() *placement.Refusal {
	if q.more > 0 {
		return nil
	}
	return &placement.Refusal{
		Words: fmt.Sprintf("role %s uses %s %s and its limit is %s", q.role, q.used, q.kind, q.limit),
		Help:  fmt.Sprintf("raise the limit of role %s to %s %s", q.role, q.used+q.need, q.kind),
	}
}

// take records that the batch gives n tasks to a role.
func (b *batch) take(role dcos.RoleID, need resource.Set, n int) {
	if n == 0 {
		return
	}
	if b.taken == nil {
		b.taken = make(map[dcos.RoleID]resource.Set)
	}
	charge(b.taken, role, need, n)
}

// charge adds the need of n tasks to what a role and its parents have taken.
func charge(taken map[dcos.RoleID]resource.Set, role dcos.RoleID, need resource.Set, n int) {
	k := resource.Scalar(n)
	for r := role; r != ""; r = r.Parent() {
		s := taken[r]
		s.CPUs, s.Mem, s.Disk, s.GPUs = s.CPUs+k*need.CPUs, s.Mem+k*need.Mem, s.Disk+k*need.Disk, s.GPUs+int64(n)*need.GPUs
		taken[r] = s
	}
}
