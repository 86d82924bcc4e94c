package scheduler

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
)

// refusal explains why a role may have no further task with that need. It
// returns nil if it may.
func refusal(r *share.Role, need resource.Set) *placement.Refusal {
	n, bound := r.Fit(need)
	if n > 0 {
		return nil
	}
	return &placement.Refusal{Words: bound.Words(), Help: bound.Help()}
}

// allowed returns how many of n tasks with that need a role may have.
func allowed(r *share.Role, need resource.Set, n int) int {
	most, _ := r.Fit(need)
	return min(n, most)
}

// turnWords says who gets room before a role's tasks do. It returns "" if nobody
// does, or if it is not room that they lack.
func (x *Explainer) turnWords(role dcos.RoleID, p *placement.Explanation) string {
	if !slices.ContainsFunc(p.Reasons, func(r placement.Reason) bool {
		return r.Filter >= placement.FilterCPUs && r.Filter <= placement.FilterGPUs
	}) {
		return ""
	}
	if x.work == nil {
		x.work = share.WorkOf(x.view)
	}
	own := x.shares.Role(role)
	first := own
	for id := range x.work {
		if r := x.shares.Role(id); x.work.Wants(id) && share.Compare(r, first) < 0 {
			first = r
		}
	}
	if first == own {
		return ""
	}
	if x.shares.Hides(first.ID) {
		return "another team is first in line for what becomes free"
	}
	return fmt.Sprintf("role %s is first in line for what becomes free: %s", first.ID, share.Reason(first, own))
}
