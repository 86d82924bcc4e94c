package dcos

// NetworkMode decides which network an app's tasks use.
type NetworkMode uint8

// The modes of an app's network.
const (
	// NetworkHost is the network of the node.
	NetworkHost NetworkMode = iota
	// NetworkBridge gives each task a network namespace with an address that
	// only its node can reach. Host ports are forwarded to the task's ports.
	NetworkBridge
	// NetworkOverlay is like NetworkBridge, but all nodes reach the address, and so do
	// the tasks on the same networks.
	NetworkOverlay
)

// Bridge asks for a network namespace of the task's own.
type Bridge struct {
	Ports []PortMap `cbor:"1,keyasint,omitempty"`
	// IP and Networks are set for a task on the overlay.
	IP       string   `cbor:"160,keyasint,omitempty"`
	Networks Networks `cbor:"161,keyasint,omitempty"`
	// Cut means that nothing enters or leaves the namespace.
	Cut bool `cbor:"761,keyasint,omitempty" json:",omitempty"`
}

// PortMap forwards a port of the node to a port of a task.
type PortMap struct {
	Host uint16 `cbor:"1,keyasint" json:"host"`
	Task uint16 `cbor:"2,keyasint" json:"task"`
	TCP  bool   `cbor:"3,keyasint,omitempty" json:"tcp,omitempty"`
	UDP  bool   `cbor:"4,keyasint,omitempty" json:"udp,omitempty"`
}

// MaxPortMaps bounds the ports of one task.
const MaxPortMaps = 1000

// HostPort returns the host port that port definition i requires, 0 if any will
// do.
func (a *App) HostPort(i int) uint16 {
	switch p := &a.Ports[i]; {
	case p.HostPort != 0:
		return p.HostPort
	case a.RequirePorts:
		return p.Port
	}
	return 0
}
