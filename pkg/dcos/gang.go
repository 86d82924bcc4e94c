package dcos

import (
	"fmt"
	"slices"
)

// Gang makes the elements of a run's array its members. They get their nodes in one step or hold
// nothing, and they fail, give way and start again together.
type Gang struct {
	// Apart gives each member a node of its own.
	Apart bool `cbor:"1,keyasint,omitempty" since:"5"`
	// Within is a field of nodes, as in a constraint, in which those of all members are alike.
	Within string `cbor:"2,keyasint,omitempty" since:"5"`
	// Led means that only the first member runs the command, and starts processes in the others,
	// as mpirun does. The run ends with that member.
	Led bool `cbor:"3,keyasint,omitempty" since:"5"`
}

// GangPort is where the members of a gang on the overlay listen for each other. On the network of
// their nodes each gets a host port instead.
const GangPort = 29500

// Gang returns the gang whose members the app's tasks are, or nil.
func (a *App) Gang() *Gang {
	if a.Run == nil {
		return nil
	}
	return a.Run.Gang
}

// checkGang returns ErrInvalid if the members of the work could never run together.
func (w *Work) checkGang() error {
	switch g := w.Gang; {
	case g == nil:
	case w.Array.Window() < w.Array.Len():
		return fmt.Errorf("%w: array %s: members that run together are at most %d, and all run at once", ErrInvalid, w.Array, MaxArrayWindow)
	case len(g.Within) > MaxName:
		return fmt.Errorf("%w: within has %d bytes, expected at most %d", ErrInvalid, len(g.Within), MaxName)
	case g.Led && !g.Apart:
		return fmt.Errorf("%w: mpi needs a node for each member: say how many in nodes", ErrInvalid)
	case w.Task.Network == NetworkBridge:
		return fmt.Errorf("%w: members that run together cannot reach each other on a bridge: use the node's network or a named one", ErrInvalid)
	case w.Session == SessionInput:
		return fmt.Errorf("%w: input goes to one task, so it cannot be used with members that run together", ErrInvalid)
	}
	return nil
}

// bind gives the app of a run what the gang implies: its constraints, and a port for each member. One
// that may start again gives up a member with its node, since all others stand idle meanwhile.
func (g *Gang) bind(a *App, retry bool) {
	if retry {
		a.Unreachable = Unreachable{}
	}
	a.Constraints = slices.Clip(a.Constraints)
	if g.Apart {
		a.Constraints = append(a.Constraints, Constraint{Field: FieldNode, Operator: Unique})
	}
	if g.Within != "" {
		a.Constraints = append(a.Constraints, Constraint{Field: g.Within, Operator: Cluster})
	}
	port := PortDef{Protocol: "tcp"}
	if a.Network == NetworkOverlay {
		port.ContainerPort, port.Private = GangPort, true
	}
	a.Ports = []PortDef{port}
}
