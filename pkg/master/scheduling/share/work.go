package share

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Work says who wants resources in each role. With a role it has all roles above
// it.
type Work map[dcos.RoleID]*Wants

// Wants is who wants resources in one role.
type Wants struct {
	Frameworks []*dcos.Framework // of exactly this role
	Apps       []dcos.AppID      // of exactly this role, with waiting tasks; those of runs too
	// Tasks wait in the role and the roles below it, and need Need together.
	Tasks int
	Need  resource.Set
}

// WorkOf returns the frameworks and the waiting tasks of a view.
func WorkOf(v state.View) Work {
	w := Work{}
	for id, n := range v.WaitingApps() {
		row, ok := v.App(id)
		if !ok || row.Deleting {
			continue
		}
		role := row.App.EffectiveRole()
		own := w.of(role)
		own.Apps = append(own.Apps, id)
		for need := amountsOf(Allocated(row)).times(n).set(); role != ""; role = role.Parent() {
			w[role].Tasks, w[role].Need = w[role].Tasks+n, w[role].Need.Plus(need)
		}
	}
	for f := range v.Frameworks() {
		if f.Removed() {
			continue
		}
		for _, role := range f.Roles {
			own := w.of(role)
			own.Frameworks = append(own.Frameworks, f)
		}
	}
	return w
}

// Allocated returns what one more instance of an app adds to what its role consumes.
func Allocated(row *state.AppRow) resource.Set {
	if row.App.Resident() {
		return row.App.ReservedResources()
	}
	return row.Allocation(row.App).Need
}

// of returns the entry of a role, and makes those that are missing.
func (w Work) of(role dcos.RoleID) *Wants {
	for r := role; r != "" && w[r] == nil; r = r.Parent() {
		w[r] = &Wants{}
	}
	return w[role]
}

// Wants reports whether exactly this role has a framework or a waiting task.
func (w Work) Wants(role dcos.RoleID) bool {
	own := w[role]
	return own != nil && len(own.Frameworks)+len(own.Apps) > 0
}

// Standing is how one role stands among the others.
type Standing struct {
	ID dcos.RoleID
	// Info is nil for a role that work names but that has no settings.
	Info   *dcos.RoleInfo
	Weight float64
	// Share is its dominant share. Fair is the share that the weights give it
	// among the roles that consume or want anything; 0 if it is none of them.
	Share, Fair float64
	// Consumed includes Reserved. Kept is what is kept free for its guarantee
	// and those of the roles below it.
	Consumed, Reserved, Kept resource.Set
	Wants
}

// Standings returns every role that has settings, consumes anything or is named
// by work, in the order of their names.
func Standings(v state.View) []Standing {
	t, work := New(v), WorkOf(v)
	for id := range v.ConsumingRoles("") {
		work.of(id)
	}
	weights := map[dcos.RoleID]float64{} // of the roles with work below each role
	ids := slices.Sorted(maps.Keys(work))
	for _, id := range ids {
		weights[id.Parent()] += t.Role(id).weight
		if work.Wants(id) || t.Role(id).directRank().weighted > 0 {
			weights[id]++
		}
	}
	fair := map[dcos.RoleID]float64{"": 1}
	for _, id := range ids { // a role comes before those below it
		fair[id] = fair[id.Parent()] * t.Role(id).weight / weights[id.Parent()]
	}
	for info := range v.Roles() {
		work.of(info.ID)
	}
	out := make([]Standing, 0, len(work))
	for _, id := range slices.Sorted(maps.Keys(work)) {
		r := t.Role(id)
		s := Standing{ID: id, Weight: r.weight, Share: r.Share(), Fair: fair[id], Consumed: r.consumed.set(), Kept: r.unmet().plus(r.below).set(), Wants: *work[id]}
		s.Info, _ = v.Role(id)
		_, s.Reserved = v.Consumed(id)
		out = append(out, s)
	}
	return out
}

// Reason says why work of role a goes before work of role b, as Compare has
// found.
func Reason(a, b *Role) string {
	x, y := Rivals(a, b)
	if x.rank.short && x != y.parent && (!y.rank.short || y == x.parent) {
		return fmt.Sprintf("role %s has less than its guarantee", x.ID)
	}
	return x.words(y) + ", " + y.words(x)
}

// words states the share with which a role competes with its rival.
func (r *Role) words(rival *Role) string {
	if r == rival.parent {
		return fmt.Sprintf("the work of role %s itself has %s of the cluster with weight 1", r.ID, Percent(r.directRank().weighted))
	}
	has, past := Percent(r.Share()), ""
	if all := Percent(r.rank.weighted * r.weight); all != has {
		past = " (" + all + " lately)"
	}
	return fmt.Sprintf("role %s has %s of the cluster%s with weight %s", r.ID, has, past, strconv.FormatFloat(r.weight, 'f', -1, 64))
}

// Percent formats a share: "12.5%".
func Percent(share float64) string {
	return strconv.FormatFloat(float64(int64(share*1000+0.5))/10, 'f', -1, 64) + "%"
}
