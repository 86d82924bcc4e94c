package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The tables of the last rolling reboot.
const (
	TableReboot         Table = 94
	TableRebootMachines Table = 95
)

// DrainToReboot is the reason of a drain that a rolling reboot has begun, and will end.
const DrainToReboot = "its machine is being rebooted"

const rebootKey = "reboot"

var (
	rebootRows        = plain[Reboot]{table: TableReboot, name: "reboot", key: func(*Reboot) string { return rebootKey }}
	rebootMachineRows = plain[RebootMachine]{table: TableRebootMachines, name: "reboot-machines", key: func(m *RebootMachine) string { return m.ID.String() }}
)

var rebootObject = object{
	rows: rebootRows.kind(),
	commands: []*command{
		define(600, "start-reboot", (*txn).startReboot, func(c StartReboot) string {
			if len(c.Machines) == 1 {
				return c.Machines[0].String()
			}
			return fmt.Sprintf("%d machines", len(c.Machines))
		}).since(4),
		define(601, "cancel-reboot", (*txn).cancelReboot, nil).since(4),
		define(602, "advance-reboot", (*txn).advanceReboot, nil).since(4),
	},
}

var rebootMachineObject = object{rows: rebootMachineRows.kind()}

// Member names a machine by its agent, its master, or both.
type Member struct {
	Node   dcos.NodeID   `cbor:"1,keyasint,omitempty"`
	Master dcos.MasterID `cbor:"2,keyasint,omitempty"`
}

// String returns the id of the node or, without one, of the master.
func (m Member) String() string {
	if m.Node != "" {
		return string(m.Node)
	}
	return fmt.Sprintf("%016x", uint64(m.Master))
}

// RebootRules are what an operator chooses about a rolling reboot.
type RebootRules struct {
	Parallel int `cbor:"1,keyasint"`
	// TimeoutMillis bounds each phase of a machine. DeadlineMillis, unless it is 0, is that of its drain.
	TimeoutMillis  int64 `cbor:"2,keyasint"`
	DeadlineMillis int64 `cbor:"3,keyasint,omitempty"`
	AllowDowntime  bool  `cbor:"4,keyasint,omitempty"`
}

// Reboot is a rolling reboot. It has ended when no machine is Left.
type Reboot struct {
	Rules     RebootRules `cbor:"1,keyasint"`
	StartedAt dcos.Time   `cbor:"2,keyasint"`
	MovedAt   dcos.Time   `cbor:"3,keyasint"` // when a machine last entered a phase
	Total     int         `cbor:"4,keyasint"`
	Left      int         `cbor:"5,keyasint,omitempty"`
	Done      int         `cbor:"6,keyasint,omitempty"`
	Cancelled bool        `cbor:"7,keyasint,omitempty"`
}

// RebootPhase says how far a machine is.
type RebootPhase string

// The phases, in their order. A machine can be skipped from any of them.
const (
	RebootWaiting    RebootPhase = "waiting"
	RebootChecking   RebootPhase = "checking"
	RebootDraining   RebootPhase = "draining"
	RebootRebooting  RebootPhase = "rebooting"
	RebootRecovering RebootPhase = "recovering"
	RebootDone       RebootPhase = "done"
	RebootSkipped    RebootPhase = "skipped"
)

// RebootMachine is a machine of the rolling reboot. One that is done has no row.
type RebootMachine struct {
	ID    Member      `cbor:"1,keyasint"`
	Name  string      `cbor:"2,keyasint"`
	Phase RebootPhase `cbor:"3,keyasint"`
	Since dcos.Time   `cbor:"4,keyasint"`
	// Why says what it waits for, or why it was skipped.
	Why     string `cbor:"5,keyasint,omitempty"`
	Overdue bool   `cbor:"6,keyasint,omitempty"`
	// Boot is the boot that is to end. The machine ignores orders for any other.
	Boot string `cbor:"7,keyasint,omitempty"`
	// Awaited are the apps that worked on it at DrainedAt, and must do so again.
	Awaited   []dcos.AppID `cbor:"8,keyasint,omitempty"`
	DrainedAt dcos.Time    `cbor:"9,keyasint,omitempty"`
}

// Busy reports whether it is the machine's turn.
func (m *RebootMachine) Busy() bool { return m.Phase != RebootWaiting && m.Phase != RebootSkipped }

// StartReboot begins a rolling reboot, unless one is under way.
type StartReboot struct {
	Rules    RebootRules `cbor:"1,keyasint"`
	Machines []Member    `cbor:"2,keyasint"`
}

// CancelReboot drops all machines but those that may be on their way down, and ends their drains.
type CancelReboot struct{}

// AdvanceReboot replaces the row of a machine that is still in the phase From, since To.Since. It
// begins and ends the machine's drain as the new phase requires.
type AdvanceReboot struct {
	From RebootPhase   `cbor:"1,keyasint"`
	To   RebootMachine `cbor:"2,keyasint"`
}

func (StartReboot) isCommand()   {}
func (CancelReboot) isCommand()  {}
func (AdvanceReboot) isCommand() {}

// Reboot returns the last rolling reboot.
func (v View) Reboot() (*Reboot, bool) { return rebootRows.in(v.t).Get(rebootKey) }

// RebootMachines yields its machines that are not done, in the order of their ids.
func (v View) RebootMachines() iter.Seq[*RebootMachine] { return rebootMachineRows.in(v.t).All() }

// Rebooting reports whether a machine may be away as planned, and is not overdue.
func (v View) Rebooting(id Member) bool {
	m, ok := rebootMachineRows.in(v.t).Get(id.String())
	return ok && !m.Overdue && (m.Phase == RebootRebooting || m.Phase == RebootRecovering)
}

// AwaitsReboot reports whether a node with volumes of an app takes its turn, and is not overdue.
func (v View) AwaitsReboot(app dcos.AppID) bool {
	if rows := rebootMachineRows.in(v.t); rows.Len() > 0 {
		for r := range v.ReservationsOf(app) {
			if m, ok := rows.Get(string(r.Node)); ok && m.Busy() && !m.Overdue {
				return true
			}
		}
	}
	return false
}

// MemberName returns the host name of a machine, and false if it has left the cluster.
func (v View) MemberName(id Member) (string, bool) {
	n, isNode := v.Node(id.Node)
	m, isMaster := v.Master(id.Master)
	switch {
	case isNode && (isMaster || id.Master == 0):
		return cmp.Or(n.Hostname, id.String()), true
	case isMaster && id.Node == "":
		return cmp.Or(m.Name, id.String()), true
	}
	return "", false
}

func (x *txn) startReboot(c StartReboot) error {
	v := View{t: x.t}
	if r, ok := v.Reboot(); ok && r.Left > 0 {
		return fmt.Errorf("%w: a reboot is under way: see `dcos node reboot --status`, or end it with --cancel", dcos.ErrConflict)
	}
	if len(c.Machines) == 0 || c.Rules.Parallel < 1 || c.Rules.TimeoutMillis < 1 || c.Rules.DeadlineMillis < 0 {
		return fmt.Errorf("%w: a reboot needs a machine, a timeout, and room for one machine at a time", dcos.ErrInvalid)
	}
	rows := make([]*RebootMachine, len(c.Machines))
	for i, id := range c.Machines {
		name, ok := v.MemberName(id)
		if !ok {
			return fmt.Errorf("%w: machine %.80s", dcos.ErrNotFound, id)
		}
		rows[i] = &RebootMachine{ID: id, Name: name, Phase: RebootWaiting, Since: x.t.time}
	}
	for _, m := range slices.Collect(v.RebootMachines()) {
		rebootMachineRows.remove(x, m.ID.String())
	}
	for _, m := range rows {
		rebootMachineRows.put(x, m)
	}
	n := rebootMachineRows.in(x.t).Len()
	rebootRows.put(x, &Reboot{Rules: c.Rules, StartedAt: x.t.time, MovedAt: x.t.time, Total: n, Left: n})
	return nil
}

func (x *txn) cancelReboot(CancelReboot) error {
	v := View{t: x.t}
	old, ok := v.Reboot()
	if !ok || rebootMachineRows.in(x.t).Len() == 0 {
		return fmt.Errorf("%w: no reboot is under way", dcos.ErrNotFound)
	}
	r := *old
	r.Cancelled, r.Left, r.MovedAt = true, 0, x.t.time
	for _, m := range slices.Collect(v.RebootMachines()) {
		if m.Phase == RebootRebooting && !m.Overdue {
			r.Left++
			continue
		}
		x.endRebootDrain(m.ID.Node)
		rebootMachineRows.remove(x, m.ID.String())
	}
	rebootRows.put(x, &r)
	return nil
}

func (x *txn) advanceReboot(c AdvanceReboot) error {
	m, key := c.To, c.To.ID.String()
	was, started := View{t: x.t}.Reboot()
	if old, ok := rebootMachineRows.in(x.t).Get(key); !ok || !started || old.Phase != c.From || old.Since != m.Since || old.Phase == RebootSkipped {
		return fmt.Errorf("%w: the reboot of machine %.80s has moved on", dcos.ErrConflict, key)
	}
	if m.Phase == c.From {
		rebootMachineRows.put(x, &m)
		return nil
	}
	r := *was
	r.MovedAt, m.Since = x.t.time, x.t.time
	switch m.Phase {
	case RebootDraining:
		m.DrainedAt = x.t.time
		x.beginRebootDrain(m.ID.Node, r.Rules)
	case RebootWaiting, RebootRecovering:
		x.endRebootDrain(m.ID.Node)
	case RebootSkipped:
		x.endRebootDrain(m.ID.Node)
		r.Left--
	case RebootDone:
		r.Left, r.Done = r.Left-1, r.Done+1
	}
	if rebootRows.put(x, &r); m.Phase == RebootDone {
		rebootMachineRows.remove(x, key)
	} else {
		rebootMachineRows.put(x, &m)
	}
	return nil
}

// beginRebootDrain leaves an operator's own drain as it is, and so does endRebootDrain.
func (x *txn) beginRebootDrain(id dcos.NodeID, rules RebootRules) {
	if old, err := x.memberNode(id); err == nil && old.LastingDrain() == nil {
		n := *old
		if n.Drain = (&dcos.Drain{Since: x.t.time, Why: DrainToReboot}); rules.DeadlineMillis > 0 {
			n.Drain.Deadline = x.t.time + dcos.Time(rules.DeadlineMillis)
		}
		x.putDrained(&n)
	}
}

func (x *txn) endRebootDrain(id dcos.NodeID) {
	old, err := x.memberNode(id)
	if err != nil || old.Drain == nil || old.Drain.Why != DrainToReboot || old.Drain.Remove {
		return
	}
	n := *old
	if n.Drain = nil; n.Down() { // its maintenance has begun meanwhile, and takes the drain over
		n.Drain = new(*old.Drain)
		n.Drain.Why = dcos.DrainForMaintenance
	}
	x.putDrained(&n)
}
