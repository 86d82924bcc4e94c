package state

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// JoinRental says which node a machine is. It is refused unless the rental waits for one, or has
// this node already. The rental is running when the node registers.
//
// Only the rental of an installed machine can get a node that exists. It is running at once if that
// is active.
type JoinRental struct {
	ID   string      `cbor:"1,keyasint"`
	Node dcos.NodeID `cbor:"2,keyasint"`
}

// NoteRental sets the Progress of a rental that waits for its machine. It has no effect on others.
type NoteRental struct {
	ID    string `cbor:"1,keyasint"`
	Words string `cbor:"2,keyasint"`
}

func (JoinRental) isCommand() {}
func (NoteRental) isCommand() {}

// Returned reports whether an id is that of a pool's machine that can never be a node again.
func (v View) Returned(id dcos.NodeID) bool {
	if _, exists := v.Node(id); exists || !id.Transient() {
		return false
	}
	_, expected := v.RentalOfNode(id)
	return !expected
}

// AsRented returns an agent's description of its node with what the state puts in its place if the
// node is rented.
func (v View) AsRented(n dcos.Node) dcos.Node {
	if row, ok := v.Node(n.ID); ok && row.Rented != nil {
		if n.Rented = row.Rented; n.ID.Transient() {
			n.Hostname = row.Hostname
		}
		v.describeRented(&n)
	}
	return n
}

// admitTransient keeps a machine that a pool has started from registering after it was returned,
// or in the place of another. If another has its name, it gets its address as its name, for good.
func (v View) admitTransient(n *dcos.Node) error {
	if !n.ID.Transient() {
		return nil
	}
	if v.Returned(n.ID) {
		return fmt.Errorf("%w: the machine of node %s was returned", dcos.ErrDenied, n.ID)
	}
	old, known := v.Node(n.ID)
	if known {
		if n.Hostname = old.Hostname; n.IP == old.IP {
			return nil
		}
	}
	if owner := v.ownerOfClaim(n); owner != "" {
		return fmt.Errorf("%w: %s has the address %s, and the provider does not list it for this machine: let the agent advertise the machine's own", dcos.ErrInvalid, owner, n.IP)
	}
	for other := range v.Nodes() {
		if other.IP == n.IP && other.State == dcos.NodeActive && other.Rented == nil && !loopback(n.IP) {
			return fmt.Errorf("%w: node %s has the address %s already: give the pool a network whose addresses no other machine has", dcos.ErrInvalid, other.Hostname, n.IP)
		}
		if !known && other.Hostname == n.Hostname {
			n.Hostname = n.IP
		}
	}
	return nil
}

// ownerOfClaim names the other machine that has the address of a rented node, or returns "". Clouds
// reuse addresses at once, so the provider's word counts first.
func (v View) ownerOfClaim(n *dcos.Node) string {
	own, ok := v.RentalOfNode(n.ID)
	if !ok || v.t.level() < 5 || loopback(n.IP) || slices.Contains(own.Addresses, n.IP) {
		return ""
	}
	for m := range v.Masters() {
		if at, err := netip.ParseAddrPort(m.Peer); err == nil && at.Addr().String() == n.IP {
			return "a master"
		}
	}
	listed := len(own.Addresses) > 0 // otherwise it may have got the address of a dead machine
	for other := range v.Nodes() {
		if other.IP == n.IP && (other.State == dcos.NodeActive && other.Rented != nil || listed && other.State != dcos.NodeRemoved) {
			return "node " + other.Hostname
		}
	}
	for p := range v.Pools() {
		for r := range v.RentalsOf(p.Name) {
			if listed && slices.Contains(r.Addresses, n.IP) {
				return "machine " + r.ID
			}
		}
	}
	return ""
}

// loopback reports whether an address is one that several agents on one machine share.
func loopback(ip string) bool {
	a, err := netip.ParseAddr(ip)
	return err == nil && a.IsLoopback()
}

func (x *txn) noteRental(c NoteRental) error {
	r, err := x.rental(c.ID)
	if err == nil && r.Coming() && r.Progress != shortened(c.Words) {
		r.Progress = shortened(c.Words)
		x.putRental(r, r.Phase)
	}
	return err
}

// NodeOfRental returns the node of a rental, from its registration to its removal.
func (v View) NodeOfRental(r *dcos.Rental) (*dcos.Node, bool) {
	if n, ok := v.Node(r.Node); ok && n.Rented != nil && n.Rented.Rental == r.ID {
		return n, true
	}
	return nil, false
}

func (x *txn) joinRental(c JoinRental) error {
	r, err := x.rental(c.ID)
	if err != nil {
		return err
	}
	v := View{x.t}
	p, _ := v.Pool(r.Pool)
	_, exists := x.t.nodes.Get(string(c.Node))
	_, taken := v.RentalOfNode(c.Node)
	switch {
	case c.Node == "" || len(c.Node) > dcos.MaxName:
		return fmt.Errorf("%w: machine %s: expected the id of a node, of at most %d bytes", dcos.ErrInvalid, r.ID, dcos.MaxName)
	case r.Going():
		return fmt.Errorf("%w: machine %s of pool %s is being returned", dcos.ErrDenied, r.ID, r.Pool)
	case r.Node == c.Node:
		return nil
	case r.Node != "":
		return fmt.Errorf("%w: machine %s of pool %s has joined already", dcos.ErrDenied, r.ID, r.Pool)
	case taken || exists && !p.Installed():
		return fmt.Errorf("%w: machine %s of pool %s cannot be node %s, which is another machine: make the image without the data directory of an agent",
			dcos.ErrDenied, r.ID, r.Pool, c.Node)
	}
	r.Node = c.Node
	if !exists {
		r.Progress = "it has got its certificate, but its agent has not registered: see `journalctl -u dcos` on such a machine"
		x.putRental(r, dcos.RentalStarting)
		return nil
	}
	n, err := x.freeNode(c.Node, p)
	switch {
	case err != nil:
		return err
	case n.State == dcos.NodeActive:
		x.bind(r, n, dcos.RentalRunning)
	default:
		x.bind(r, n, dcos.RentalStarting)
	}
	return nil
}

// freeNode returns a node that exists and can become a machine of a pool.
func (x *txn) freeNode(id dcos.NodeID, p *dcos.Pool) (*dcos.Node, error) {
	n, err := x.memberNode(id)
	if err != nil {
		return nil, err
	}
	return n, View{x.t}.checkFree(n, p)
}

func (v View) checkFree(n *dcos.Node, p *dcos.Pool) error {
	if n.Rented != nil && (n.Rented.Pool != p.Name || n.Rented.Rental != "") {
		return fmt.Errorf("%w: node %s is a machine of pool %s already", dcos.ErrConflict, n.ID, n.Rented.Pool)
	}
	for m := range v.Masters() {
		if m.Node == n.ID {
			return fmt.Errorf("%w: node %s is also a master, so pool %s cannot switch it off", dcos.ErrConflict, n.ID, p.Name)
		}
	}
	return nil
}

// bind writes a rental together with a node that freeNode has returned.
func (x *txn) bind(r *dcos.Rental, old *dcos.Node, phase dcos.RentalPhase) {
	if r.Node = old.ID; phase == dcos.RentalRunning {
		r.JoinedAt = x.t.time
	}
	x.putRental(r, phase)
	n := new(*old)
	if old.Rented != nil {
		n = reopened(old)
	}
	n.Rented = &dcos.Rented{Pool: r.Pool, Rental: r.ID}
	View{x.t}.describeRented(n)
	put(x, TableNodes, &x.t.nodes, string(n.ID), n)
}

// registerRented completes the row of a node that registers, and moves its rental on.
func (x *txn) registerRented(n *dcos.Node) {
	old, ok := View{x.t}.RentalOfNode(n.ID)
	if !ok {
		old, ok = x.awaitedAs(n)
	}
	if ok {
		View{x.t}.keepToBaseline(n, old)
	}
	if ok && old.JoinedAt == 0 {
		r := new(*old)
		n.Rented, r.JoinedAt, r.Progress = &dcos.Rented{Pool: r.Pool, Rental: r.ID}, x.t.time, ""
		r.Offered, r.Isolation = n.Total, n.Isolation
		if r.Coming() {
			x.putRental(r, dcos.RentalRunning)
		} else { // it was given up a moment ago
			x.putRental(r, r.Phase)
			n.Deactivated = x.t.time
		}
	}
	if n.Rented != nil {
		View{x.t}.describeRented(n)
	}
}

// keepToBaseline takes the CPUs from a node that its burstable machine may not use all the time.
func (v View) keepToBaseline(n *dcos.Node, r *dcos.Rental) {
	if p, ok := v.Pool(r.Pool); ok {
		if t, _ := p.Type(r.Type); t.Burstable {
			n.Total.CPUs = min(n.Total.CPUs, t.Size.CPUs)
		}
	}
}

// describeRented copies what the pool and the rental say into a node's row that is not written yet.
func (v View) describeRented(n *dcos.Node) {
	r, ok := v.Rental(n.Rented.Rental)
	if !ok {
		r = &dcos.Rental{}
	}
	if p, ok := v.Pool(n.Rented.Pool); ok {
		p.Describe(n, r)
	}
}

// reopened returns a copy of a node without what its pool has done to keep work away from it.
func reopened(old *dcos.Node) *dcos.Node {
	n := *old
	n.Deactivated = 0
	if n.Drain != nil && n.Drain.Why == dcos.DrainToReturn && !n.Down() {
		n.Drain = nil
	}
	return &n
}

// returnMachineOf returns the machine of a node that is being removed, if it is rented.
func (x *txn) returnMachineOf(n *dcos.Node) {
	if old, ok := (View{x.t}).RentalOfNode(n.ID); ok && old.Phase != dcos.RentalReturning {
		r := new(*old)
		if r.Ending == "" {
			r.Ending = "its node was removed"
		}
		x.putRental(r, dcos.RentalReturning)
	}
}

// keepMachineOf calls off the return of the machine of a node that is being activated. It fails if
// it is too late for that.
func (x *txn) keepMachineOf(n *dcos.Node) error {
	if n.Rented == nil {
		return nil
	}
	old, ok := View{x.t}.Rental(n.Rented.Rental)
	switch {
	case !ok || old.Phase == dcos.RentalReturning:
		return fmt.Errorf("%w: pool %s has returned or switched off the machine of node %s: raise the pool's minimum to get machines", dcos.ErrConflict, n.Rented.Pool, n.ID)
	case old.NoticeAt != 0:
		return fmt.Errorf("%w: the provider takes the machine of node %s back at %s", dcos.ErrConflict, n.ID, old.NoticeAt)
	case old.Phase == dcos.RentalLeaving:
		r := new(*old)
		r.Ending = ""
		x.putRental(r, dcos.RentalRunning)
	}
	return nil
}
