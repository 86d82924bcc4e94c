// Package floating keeps a group's floating address on one of its edges that lives.
//
// Members only watch each other's edges, so the address moves without a master. It stays while
// an agent is away, and a member whose own edge is dead gives it up. The first living member then
// takes it. It never moves back by itself, since that would break open connections.
//
// The package removes no address that it has not added. Without a floating address it has no
// timer and no file.
package floating

// patience is the number of probes in a row after which a member no longer counts.
const patience = 3

// answer is what a probe finds out. The zero value is that of a dead edge.
type answer struct {
	alive   bool
	holds   bool
	willing bool // its agent can take the address and give it up
	refused bool // the machine lives without its edge; if its agent is stopped, it may still answer ARP
}

// view is what one member knows of another. At first it counts as willing, so that members
// that start together do not all take the address.
type view struct {
	holds  bool
	misses int // probes in a row in which it neither held nor was willing
}

func (v view) counts() bool { return v.misses < patience }

// after returns the view of another member after a probe.
func (v view) after(a answer) view {
	if a.holds || a.willing {
		return view{holds: a.holds}
	}
	if v.misses = min(v.misses+1, patience); a.alive && v.holds { // it has let go
		v.misses = patience
	}
	if a.alive || !v.counts() {
		v.holds = false
	}
	return v
}

// wanted reports whether a member should hold the address. ownMisses counts the last probes
// that its own edge has not answered.
func wanted(holds bool, ownMisses int, earlier, later []view) bool {
	if ownMisses >= patience || !holds && ownMisses > 0 {
		return false
	}
	for _, v := range earlier {
		if v.holds && v.misses == 0 || !holds && v.counts() {
			return false
		}
	}
	for _, v := range later {
		if !holds && (v.holds || v.misses > 0 && v.counts()) { // a lost probe may hide the holder
			return false
		}
	}
	return true
}
