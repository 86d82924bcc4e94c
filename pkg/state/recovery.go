package state

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableRecovery holds the last recovery of the whole cluster.
const TableRecovery Table = 59

const recoveryKey = "recovery"

var recoveryRows = plain[dcos.Recovery]{table: TableRecovery, name: "recovery", key: func(*dcos.Recovery) string { return recoveryKey }}

var recoveryObject = object{
	rows: recoveryRows.kind(),
	commands: []*command{
		define(702, "lose-machines", (*txn).loseMachines, nil).since(5),
		define(703, "put-recovery", (*txn).putRecovery, nil).since(5),
	},
}

// LoseMachines takes out of a copy of the state all nodes, what ran and lay on them, and what only the
// old keys open. It is refused while the state has masters, so no running cluster applies it.
type LoseMachines struct {
	// Cluster is the id from now on.
	Cluster string `cbor:"1,keyasint"`
}

// PutRecovery records a recovery. Once it awaits no nodes, those that have joined take tasks.
type PutRecovery struct {
	Recovery dcos.Recovery `cbor:"1,keyasint"`
}

func (LoseMachines) isCommand() {}
func (PutRecovery) isCommand()  {}

// Recovery returns the last recovery of the whole cluster. It is zero if there was none.
func (v View) Recovery() dcos.Recovery {
	if r, ok := recoveryRows.in(v.t).Get(recoveryKey); ok {
		return *r
	}
	return dcos.Recovery{}
}

// justRecovered reports whether no master has run with the state since it was made from backups.
func (v View) justRecovered() bool { return v.Recovery().At != 0 && masterRows.in(v.t).Len() == 0 }

// heldSince returns the Deactivated of a new node.
func (v View) heldSince() dcos.Time {
	if r := v.Recovery(); r.Awaits > 0 {
		return r.At
	}
	return 0
}

func (x *txn) putRecovery(c PutRecovery) error {
	v := View{x.t}
	if held := v.heldSince(); held != 0 && c.Recovery.Awaits == 0 {
		for _, old := range slices.Collect(v.Nodes()) {
			if n := *old; n.Deactivated == held {
				n.Deactivated = 0
				put(x, TableNodes, &x.t.nodes, string(n.ID), &n)
			}
		}
	}
	recoveryRows.put(x, &c.Recovery)
	return nil
}

func (x *txn) loseMachines(c LoseMachines) error {
	const why = "the cluster was restored on other machines"
	v := View{x.t}
	if masterRows.in(x.t).Len() > 0 || c.Cluster == "" {
		return fmt.Errorf("%w: only a state without masters can lose its machines, and it needs an id", dcos.ErrConflict)
	}
	_ = x.cancelReboot(CancelReboot{}) // there may be none
	for _, r := range slices.Collect(rentalRows.in(x.t).All()) {
		x.closeRental(r, why, false)
	}
	nodes := slices.Collect(v.Nodes())
	for _, n := range nodes {
		x.loseTasksOn(n.ID, dcos.ReasonAgentRemoved, why)
	}
	volumeMoveRows.clear(x)
	for _, vol := range slices.Collect(v.Volumes()) {
		x.setVolume(vol, nil)
	}
	for _, r := range slices.Collect(x.t.reservations.All()) {
		x.setReservation(r, nil)
	}
	for _, n := range nodes {
		_ = x.retire(n, why) // cannot fail without data
	}
	rebootRows.clear(x)
	rebootMachineRows.clear(x)
	maintenanceRows.clear(x)
	signOnSessionRows.clear(x)
	tokenRows.clear(x)
	rotationRows.clear(x)
	info := x.t.cluster
	info.ID, info.Gossip = c.Cluster, nil
	x.setCluster(info)
	x.settleMachines() // Try leaves that out
	return nil
}

func (p plain[T]) clear(x *txn) {
	for _, row := range slices.Collect(p.in(x.t).All()) {
		p.remove(x, p.key(row))
	}
}

// Removal returns the commands that remove an app at once. None of its tasks may be live.
func (r *AppRow) Removal() []Command {
	if r.Deleting {
		return []Command{RemoveApp{App: r.App.ID}}
	}
	return []Command{DeleteApp{App: r.App.ID, Force: true}, RemoveApp{App: r.App.ID}}
}

// SetRecovered corrects which backup the last recovery has given to an app, if that was part of it.
type SetRecovered struct {
	App    dcos.AppID `cbor:"1,keyasint" since:"5"`
	Backup string     `cbor:"2,keyasint,omitempty" since:"5"` // "" for none
}

func (SetRecovered) isCommand() {}

func (x *txn) setRecovered(c SetRecovered) error {
	last := View{x.t}.Recovery()
	if i := slices.IndexFunc(last.Parts, func(p dcos.RecoveredPart) bool { return p.Of == c.App }); i >= 0 {
		last.Parts = slices.Clone(last.Parts)
		last.Parts[i].Backup = c.Backup
		recoveryRows.put(x, &last)
	}
	return nil
}
