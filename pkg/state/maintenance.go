package state

import (
	"fmt"
	"iter"
	"math"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableMaintenance holds the schedule of maintenance, a row for each machine.
const TableMaintenance Table = 41

// MaxScheduledMachines bounds the schedule of maintenance.
const MaxScheduledMachines = 10_000

var maintenanceRows = plain[dcos.ScheduledMachine]{
	table: TableMaintenance, name: "maintenance", key: func(m *dcos.ScheduledMachine) string { return m.ID.Key() },
}

var maintenanceObject = object{
	rows: maintenanceRows.kind(),
	commands: []*command{
		define(249, "schedule-maintenance", (*txn).scheduleMaintenance, func(c ScheduleMaintenance) string {
			if len(c.Machines) == 0 {
				return "no machine"
			}
			return summarizeMachines(c.Machines[0].ID, len(c.Machines))
		}).since(4),
		define(250, "start-maintenance", (*txn).startMaintenance, func(c StartMaintenance) string { return machinesSubject(c.Machines) }).since(4),
		define(251, "stop-maintenance", (*txn).stopMaintenance, func(c StopMaintenance) string { return machinesSubject(c.Machines) }).since(4),
	},
}

// ScheduleMaintenance replaces the whole schedule. Machines that are down stay so, and
// must be in it.
type ScheduleMaintenance struct {
	Machines []dcos.ScheduledMachine `cbor:"1,keyasint,omitempty"`
}

// StartMaintenance takes machines of the schedule down: their nodes are drained at once,
// and so is every node that joins from them.
type StartMaintenance struct {
	Machines []dcos.MachineID `cbor:"1,keyasint"`
}

// StopMaintenance removes machines that are down from the schedule, and ends the drains
// that StartMaintenance began.
type StopMaintenance struct {
	Machines []dcos.MachineID `cbor:"1,keyasint"`
}

func (ScheduleMaintenance) isCommand() {}
func (StartMaintenance) isCommand()    {}
func (StopMaintenance) isCommand()     {}

// ScheduledMachines yields the machines in the schedule of maintenance, in the order of
// their keys.
func (v View) ScheduledMachines() iter.Seq[*dcos.ScheduledMachine] {
	return maintenanceRows.in(v.t).All()
}

// MachineOf returns the row of the schedule that applies to a node. If several do, it is
// one that is down, or else the most exact.
func (v View) MachineOf(n *dcos.Node) (found *dcos.ScheduledMachine, ok bool) {
	rows := maintenanceRows.in(v.t)
	if rows.Len() == 0 {
		return nil, false
	}
	for _, id := range n.MachineIDs() {
		if m, ok := rows.Get(id.Key()); ok && (found == nil || m.Maintenance.Down && !found.Maintenance.Down) {
			found = m
		}
	}
	return found, found != nil
}

func machinesSubject(ids []dcos.MachineID) string {
	if len(ids) == 0 {
		return ""
	}
	return summarizeMachines(ids[0], len(ids))
}

func summarizeMachines(first dcos.MachineID, n int) string {
	if n == 1 {
		return first.String()
	}
	return fmt.Sprintf("%s and %d more", first, n-1)
}

// checkMachines returns the keys of ids, or an error if one is malformed or repeated.
func checkMachines(ids []dcos.MachineID) (map[string]bool, error) {
	if len(ids) > MaxScheduledMachines {
		return nil, fmt.Errorf("%w: %d machines, expected at most %d", dcos.ErrInvalid, len(ids), MaxScheduledMachines)
	}
	keys := make(map[string]bool, len(ids))
	for _, id := range ids {
		ip, err := netip.ParseAddr(id.IP)
		switch {
		case id == dcos.MachineID{}:
			return nil, fmt.Errorf("%w: a machine has neither a hostname nor an ip", dcos.ErrInvalid)
		case len(id.Hostname) > dcos.MaxName || strings.ContainsFunc(id.Hostname, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }):
			return nil, fmt.Errorf("%w: hostname %.80q, expected at most %d bytes without spaces", dcos.ErrInvalid, id.Hostname, dcos.MaxName)
		case id.IP != "" && (err != nil || ip.Zone() != ""):
			return nil, fmt.Errorf("%w: ip %.80q, expected an address such as 192.0.2.7", dcos.ErrInvalid, id.IP)
		case keys[id.Key()]:
			return nil, fmt.Errorf("%w: machine %s is listed twice", dcos.ErrInvalid, id)
		}
		keys[id.Key()] = true
	}
	return keys, nil
}

func (x *txn) scheduleMaintenance(c ScheduleMaintenance) error {
	ids := make([]dcos.MachineID, len(c.Machines))
	for i, m := range c.Machines {
		if w := m.Maintenance; w.DurationNanos < 0 || w.StartNanos > math.MaxInt64-w.DurationNanos {
			return fmt.Errorf("%w: machine %.80s: its unavailability has a negative duration, or ends after the year 2262", dcos.ErrInvalid, m.ID)
		}
		ids[i] = m.ID
	}
	keys, err := checkMachines(ids)
	if err != nil {
		return err
	}
	dropped := slices.DeleteFunc(slices.Collect(View{x.t}.ScheduledMachines()), func(m *dcos.ScheduledMachine) bool { return keys[m.ID.Key()] })
	for _, m := range dropped {
		if m.Maintenance.Down {
			return fmt.Errorf("%w: machine %s is down, so it must stay in the schedule: stop its maintenance first", dcos.ErrInvalid, m.ID)
		}
	}
	for _, m := range dropped {
		maintenanceRows.remove(x, m.ID.Key())
	}
	for i, m := range c.Machines {
		old, ok := maintenanceRows.in(x.t).Get(m.ID.Key())
		m.Position, m.Maintenance.Down = uint32(i), ok && old.Maintenance.Down
		if !ok || *old != m {
			maintenanceRows.put(x, &m)
		}
	}
	x.followSchedule()
	return nil
}

// scheduled returns the rows of machines, all of which must be down, or all up.
func (x *txn) scheduled(ids []dcos.MachineID, down bool) ([]dcos.ScheduledMachine, error) {
	if len(ids) == 0 {
		return nil, fmt.Errorf("%w: the list of machines is empty", dcos.ErrInvalid)
	}
	if _, err := checkMachines(ids); err != nil {
		return nil, err
	}
	out := make([]dcos.ScheduledMachine, len(ids))
	for i, id := range ids {
		m, ok := maintenanceRows.in(x.t).Get(id.Key())
		switch {
		case !ok:
			return nil, fmt.Errorf("%w: machine %s is not in the schedule of maintenance: name it as the schedule does, or add it first", dcos.ErrInvalid, id)
		case down && !m.Maintenance.Down:
			return nil, fmt.Errorf("%w: machine %s is not down: to call its maintenance off, send a schedule without it", dcos.ErrInvalid, id)
		case !down && m.Maintenance.Down:
			return nil, fmt.Errorf("%w: machine %s is down already", dcos.ErrInvalid, id)
		}
		out[i] = *m
	}
	return out, nil
}

func (x *txn) startMaintenance(c StartMaintenance) error {
	rows, err := x.scheduled(c.Machines, false)
	if err != nil {
		return err
	}
	for _, m := range rows {
		m.Maintenance.Down = true
		maintenanceRows.put(x, &m)
	}
	x.followSchedule()
	return nil
}

func (x *txn) stopMaintenance(c StopMaintenance) error {
	rows, err := x.scheduled(c.Machines, true)
	if err != nil {
		return err
	}
	for _, m := range rows {
		maintenanceRows.remove(x, m.ID.Key())
	}
	x.followSchedule()
	return nil
}

// followSchedule updates the nodes whose maintenance has changed.
func (x *txn) followSchedule() {
	for _, old := range slices.Collect(View{x.t}.Nodes()) {
		if n := *old; x.setMaintenance(&n) {
			x.putDrained(&n)
		}
	}
}

// setMaintenance copies what the schedule says into a node's row that is not written
// yet, and reports whether that changed it.
func (x *txn) setMaintenance(n *dcos.Node) bool {
	was := n.Maintenance
	n.Maintenance = nil
	if m, ok := (View{x.t}).MachineOf(n); ok {
		now := m.Maintenance
		n.Maintenance = &now
	}
	switch {
	case n.Down() && (was == nil || !was.Down):
		d := dcos.Drain{Since: x.t.time, Why: dcos.DrainForMaintenance}
		if n.LastingDrain() != nil {
			d = *n.Drain
		}
		d.Deadline, d.Kill = x.t.time, true
		n.Drain = &d
	case !n.Down() && was != nil && was.Down && n.Drain != nil && n.Drain.Why == dcos.DrainForMaintenance:
		n.Drain = nil
	}
	if was == nil || n.Maintenance == nil {
		return was != n.Maintenance
	}
	return *was != *n.Maintenance
}
