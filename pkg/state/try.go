package state

import "github.com/dcos-go/dcos/pkg/dcos"

// Try applies commands to a copy of the state, as if they were committed next
// at the given time. It returns the resulting state, the answers and the
// changes; v itself does not change. The cost depends only on what the commands
// change. Try is safe for concurrent use. To try more commands on top, call Try
// on the returned View.
func (v View) Try(at dcos.Time, cmds ...Command) (View, Result, []Change) {
	head := *v.t // copy modifies its receiver, which others may be reading
	t := head.copy()
	t.cut = false
	t.index++
	t.time = max(at, t.time)
	x := newTxn(t, newHasher()) // without taskSlots: filling that cache costs more than searching
	r := Result{Index: t.index, Time: t.time, Items: make([]Item, 0, len(cmds))}
	for _, c := range cmds {
		if err := x.t.admits(c); err != nil {
			r.Items = append(r.Items, Item{Err: err})
			continue
		}
		r.Items = append(r.Items, x.do(c))
	}
	x.t.cut = v.t.cut
	return View{x.t}, r, x.changes
}
