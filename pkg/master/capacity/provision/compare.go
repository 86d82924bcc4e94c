package provision

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// comparison compares one list with the rentals.
type comparison struct {
	*turn
	a          *account
	list       flight
	byInstance map[string]*dcos.Rental
	present    map[string]bool // by rental
	nodes      map[string]*dcos.Node
}

// known takes what the list says about the machine of a rental.
func (c *comparison) known(r *dcos.Rental, in cloud.Instance) {
	m := c.machineOf(c.a, r)
	// The id of an installed machine returns with later rentals, and the list may be about an earlier one.
	// The ids of rentals sort by age.
	earlier := in.Rental != "" && in.Rental < r.ID || in.Rental == "" && in.State != cloud.Alive && !m.shown && r.Coming()
	if c.a.pool.Installed() && (c.switchedOnAgain(r, in) || r.Tries > 0 && earlier) {
		return
	}
	c.present[r.ID] = true
	m.shown, m.cause = true, in.Cause
	if m.state != cloud.Gone || c.a.pool.Installed() {
		m.state = in.State
	}
	c.see(r, in)
	if in.NoticeAt != 0 && r.Phase != dcos.RentalReturning {
		if c.do(state.NoticeRental{ID: r.ID, At: in.NoticeAt}, noteOf("notice for a machine", r, "the provider takes it back")) {
			c.need.again = true
		}
	}
	// A machine that was given to the pool may join by a token of its own. It is then taken as it is.
	if r.Phase == dcos.RentalStarting && r.Node == "" && in.State == cloud.Alive && !c.a.pool.Installed() && (r.Tries == 0 || c.a.pool.Provider.Grouped()) {
		if n := c.nodeAt(in); n != nil && n.State == dcos.NodeActive && n.Rented == nil && !olderThan(n, r) {
			adopt := state.AdoptRental{Pool: r.Pool, Type: r.Type, Seen: sightingOf(in), Why: r.Why, Node: n.ID}
			both := state.All{Commands: []state.Command{state.EndRental{ID: r.ID, Cause: "it has joined by itself, as " + n.Hostname}, adopt}}
			c.adopted = c.do(both, noteOf("machine adopted", r, "it is node "+n.Hostname)) || c.adopted
		}
	}
}

// switchedOnAgain passes an installed machine on to the later rental whose tag it has, and reports
// whether it has. The answer to that rental's start was lost.
func (c *comparison) switchedOnAgain(r *dcos.Rental, in cloud.Instance) bool {
	later, ok := c.v.Rental(in.Rental)
	if !ok || later.Going() && c.v.KeepsData(r.Node) { // that one would switch it off
		return false
	}
	if later.Pool != r.Pool || later.Instance != "" || !c.end(c.a, r, c.machineOf(c.a, r), cmp.Or(r.Ending, "it was found switched off")) {
		return false
	}
	c.claim(later, in)
	return true
}

// see records what the provider says of the machine of a rental, if that is news.
func (t *turn) see(r *dcos.Rental, in cloud.Instance) bool {
	s := sightingOf(in)
	if len(s.Addresses) == 0 {
		s.Addresses = r.Addresses
	}
	if len(s.Aliases) == 0 {
		s.Aliases = r.Aliases
	}
	same := func(r *dcos.Rental, instance, zone string, addresses, aliases []string) bool {
		return r.Instance == instance && r.Zone == zone && slices.Equal(r.Addresses, addresses) && slices.Equal(r.Aliases, aliases)
	}
	if same(r, s.Instance, cmp.Or(s.Zone, r.Zone), s.Addresses, s.Aliases) {
		return true
	}
	cmd := state.SeeRental{ID: r.ID, Seen: s}
	tried, _, _ := t.v.Try(t.now, cmd) // the state may keep less than it is told
	if after, ok := tried.Rental(r.ID); ok && r.Instance == in.ID && same(r, after.Instance, after.Zone, after.Addresses, after.Aliases) {
		return true
	}
	var note Note
	if r.Instance == "" {
		note = noteOf("machine started", r, "it is "+in.ID)
	}
	return t.do(cmd, note)
}

func sightingOf(in cloud.Instance) state.Sighting {
	return state.Sighting{Instance: in.ID, Aliases: in.Aliases, Addresses: in.Addresses, Zone: in.Zone}
}

func noteOf(event string, r *dcos.Rental, why string) Note {
	return Note{Event: event, Pool: r.Pool, Machine: r.ID, Why: why}
}

// unknown takes a machine of the list that no rental names.
func (c *comparison) unknown(in cloud.Instance) {
	tagged, hasRental := c.v.Rental(in.Rental)
	hasRental = hasRental && tagged.Pool == c.a.pool.Name
	if hasRental && tagged.Instance == "" {
		c.claim(tagged, in)
		return
	}
	if in.State == cloud.Ending || in.State == cloud.Gone {
		return
	}
	if c.isMaster(in) {
		c.a.spared++
		return
	}
	_, ended := c.a.ended[in.ID]
	answerDue := in.Rental == "" && c.a.calls[OpStart] > 0 // which tells whose it is
	if ended && !c.a.pool.Installed() || answerDue || len(c.plan.Commands) >= maxCommands {
		c.a.undecided++
		return
	}
	n := c.nodeOn(in)
	if n == nil && (c.forgotten(in) || in.Rental != "" && !hasRental && c.mayHoldData(in)) {
		c.a.addStray(in)
	}
	if why := c.doubt(in, n); why != "" {
		c.a.spared, c.a.stranded = c.a.spared+1, why
		return
	}
	// After a backup was restored, it may be a node that has not reported yet.
	early := n == nil && !hasRental && !c.a.pool.Provider.Grouped() && c.clock < termBegan.add(settleIn)
	switch r := c.awaiting(in, n); {
	case r != nil:
		c.claim(r, in)
	case ended || early:
		c.a.undecided++
	case hasRental:
		c.second(tagged, in, n)
	case in.Rental != "" && n == nil && c.mayHoldData(in):
		c.a.spared, c.a.stranded = c.a.spared+1, unknownWords(in)
	case in.Rental != "":
		c.adopt(in, n, "it has the pool's tags, but nobody waits for it")
	default:
		c.adopt(in, n, "")
	}
}

// claim makes a machine that of a rental that has none.
func (c *comparison) claim(r *dcos.Rental, in cloud.Instance) {
	if !c.see(r, in) {
		return
	}
	for _, op := range []Op{OpStart, OpGrow} { // the call has worked, whatever its answer was
		c.succeeded(flight{Call: Call{ID: c.list.ID, Op: op}, account: c.a}, r.Type, r.Zone)
	}
	if r.Ending == endingBlind { // without a pause, lists that fail now and then would waste machines for ever
		c.raiseFor(c.a, r, TroubleFailed, "machine "+r.ID+" was started in vain, because the provider's list failed: check the connection to the provider, and its rate limits")
	}
	r, _ = c.v.Rental(r.ID)
	c.machineOf(c.a, r).failure = nil
	c.known(r, in)
}

// awaiting returns the rental that a machine without a rental's tag is most likely started for, or
// nil. n is the node on the machine, if any.
func (c *comparison) awaiting(in cloud.Instance, n *dcos.Node) (best *dcos.Rental) {
	if in.Rental != "" || n != nil && !c.a.pool.Installed() { // that one is not new, and would never join
		return nil
	}
	rank := func(r *dcos.Rental) (rank int) {
		for _, worse := range []bool{r.Going(), in.Type != "" && r.Type != in.Type, r.Zone != in.Zone} {
			if rank *= 2; worse {
				rank++
			}
		}
		return rank
	}
	for r := range c.v.RentalsOf(c.a.pool.Name) {
		m := c.machineOf(c.a, r)
		if r.Instance == "" && (m.possible || m.calling || c.a.pool.Provider.Grouped()) && (best == nil || rank(r) < rank(best)) {
			best = r
		}
	}
	return best
}

// second takes a machine with the tag of a rental that has another. The one that has not used the
// token goes.
func (c *comparison) second(r *dcos.Rental, in cloud.Instance, n *dcos.Node) {
	if n != nil && n.ID == r.Node && c.do(state.SeeRental{ID: r.ID, Seen: sightingOf(in), Was: r.Instance}, Note{}) {
		c.present[r.ID] = true
		*c.machineOf(c.a, r) = machine{tries: r.Tries, possible: true, shown: true, state: in.State, calling: c.machineOf(c.a, r).calling}
		c.a.undecided++ // the other one
		return
	}
	c.adopt(in, n, "the provider has started a second machine for "+r.ID)
}

// adopt makes a rental for a machine. It is returned at once if there is a reason and it is no node.
func (c *comparison) adopt(in cloud.Instance, n *dcos.Node, ending string) {
	cmd := state.AdoptRental{Pool: c.a.pool.Name, Type: in.Type, Seen: sightingOf(in), Why: "the provider had it already", Ending: ending}
	if n != nil {
		cmd.Node = n.ID
	}
	if c.do(cmd, Note{Event: "machine adopted", Pool: cmd.Pool, Machine: in.ID, Why: cmp.Or(ending, cmd.Why)}) {
		c.adopted, c.need.again = true, true
		c.stir(c.a)
	} else {
		c.a.spared++
	}
}

// nodeAt returns the node that has an address of a machine, or nil. It prefers active nodes, and
// then newer ones.
func (c *comparison) nodeAt(in cloud.Instance) *dcos.Node {
	if c.nodes == nil {
		c.nodes = map[string]*dcos.Node{}
		for n := range c.v.Nodes() {
			if other, ok := c.nodes[n.IP]; !ok || cmp.Or(cmp.Compare(other.State, n.State), cmp.Compare(n.CreatedAt, other.CreatedAt)) > 0 {
				c.nodes[n.IP] = n
			}
		}
	}
	for _, text := range in.Addresses {
		if addr, err := netip.ParseAddr(text); err == nil && !addr.IsLoopback() && c.nodes[text] != nil {
			return c.nodes[text]
		}
	}
	return nil
}

// mayHoldData reports whether a machine that the state does not know may have volumes. After a
// restore the state knows neither the machines nor the volumes that are newer than the backup.
func (c *comparison) mayHoldData(in cloud.Instance) bool {
	known := func(e dcos.EndedRental) bool { return e.Rental.ID == in.Rental }
	if c.a.pool.Spot || c.a.pool.Installed() || slices.ContainsFunc(c.v.EndedRentals(c.a.pool.Name), known) {
		return false
	}
	if c.v.Index() >= restoredIndex { // the apps may be newer too
		return true
	}
	for row := range c.v.AllApps() {
		if row.App.Resident() && row.App.Reach() != dcos.ReachOwn && row.App.Framework == nil {
			return true
		}
	}
	return false
}

// isMaster reports whether a master runs on a machine. Such a one is left alone, whoever lists it.
func (c *comparison) isMaster(in cloud.Instance) bool {
	for m := range c.v.Masters() {
		if at, err := netip.ParseAddrPort(m.Peer); err == nil && !at.Addr().IsLoopback() && slices.Contains(in.Addresses, at.Addr().String()) {
			return true
		}
	}
	return false
}
