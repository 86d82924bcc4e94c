package placement

import "slices"

// SetLadderLimit sets the most pools for which ladders are used. 0 restores the
// default, and a negative limit disables ladders.
func (x *Index) SetLadderLimit(n int) { x.limit = n }

// Unplaced says how many tasks fit on no node, and why.
type Unplaced struct {
	Count   int
	Nodes   int // in the index
	Reasons []Reason
}

// Pick calls Place, and Count for the tasks that remain.
func (x *Index) Pick(r *Request, n int) ([]Placement, Unplaced) {
	got := x.Place(r, n)
	u := Unplaced{Count: n - len(got), Nodes: x.Len()}
	if u.Count > 0 {
		after := *r
		after.Placed, after.Wanted = slices.Clone(r.Placed), max(r.Wanted, len(r.Placed)+n)
		for _, p := range got {
			after.Placed = append(after.Placed, p.Node)
		}
		u.Reasons = x.Count(&after).Reasons
	}
	return got, u
}
