package dcos

import "strings"

// DrainForMaintenance is the reason of a drain that began because the node's machine
// went down for maintenance. It ends when the machine is up again.
const DrainForMaintenance = "down for maintenance"

// Maintenance is a time for which an operator plans to take a machine away. It has no
// effect on apps until the machine is down; frameworks are told of it.
type Maintenance struct {
	// StartNanos is in nanoseconds since 1970, as in Mesos, whose clients expect to read
	// what they have written.
	StartNanos int64 `cbor:"1,keyasint"`
	// DurationNanos counts only if Ends is set.
	DurationNanos int64 `cbor:"2,keyasint,omitempty"`
	Ends          bool  `cbor:"3,keyasint,omitempty"`
	// Down is set from the start of the work, which the operator declares, to its end.
	Down bool `cbor:"4,keyasint,omitempty"`
}

// Start returns when the maintenance is planned to begin.
func (m *Maintenance) Start() Time { return Time(m.StartNanos / 1e6) }

// MachineID names a machine by its host name, its address, or both. It stands for every
// node that has what it names.
type MachineID struct {
	Hostname string `cbor:"1,keyasint,omitempty"`
	IP       string `cbor:"2,keyasint,omitempty"`
}

// Key returns a text that is the same for ids that differ only in the case of letters.
func (m MachineID) Key() string { return strings.ToLower(m.Hostname + " " + m.IP) }

// String returns the id for messages.
func (m MachineID) String() string {
	if m.Hostname != "" && m.IP != "" {
		return m.Hostname + " (" + m.IP + ")"
	}
	return m.Hostname + m.IP
}

// MachineIDs returns the ids that stand for a node, the most exact first.
func (n *Node) MachineIDs() [3]MachineID {
	return [3]MachineID{{n.Hostname, n.IP}, {Hostname: n.Hostname}, {IP: n.IP}}
}

// ScheduledMachine is a machine in the schedule of maintenance. It need not be part of
// the cluster.
type ScheduledMachine struct {
	ID          MachineID   `cbor:"1,keyasint"`
	Maintenance Maintenance `cbor:"2,keyasint"`
	// Window numbers the machines that the operator has listed together.
	Window uint32 `cbor:"3,keyasint,omitempty"`
	// Position is the machine's place in the whole schedule. It is written by state.
	Position uint32 `cbor:"4,keyasint,omitempty"`
}
