package dcos

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// DefaultNetwork is the network of apps that name none. Every app may join it.
const DefaultNetwork = "dcos"

// Limits of the overlay.
const (
	MaxNetworks = 8 // of one app
	// BlockBits is the length of a block's prefix, and BlockSize the number of its addresses.
	BlockBits = 27
	BlockSize = 1 << (32 - BlockBits)
	// MachineBits is by how much the prefix of the machines' addresses is longer than that
	// of the overlay. They are at its beginning.
	MachineBits = 3
)

// Networks is a set of networks of the overlay: their sorted names, separated by commas.
// Two tasks reach each other if their sets have a name in common.
type Networks string

// NetworksOf returns the set with some names.
func NetworksOf(names ...string) Networks {
	return Networks(strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ","))
}

// Names returns the names in the set.
func (n Networks) Names() []string {
	if n == "" {
		return nil
	}
	return strings.Split(string(n), ",")
}

var networkName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// ValidNetwork reports whether a network may have a name.
func ValidNetwork(name string) bool { return networkName.MatchString(name) }

// AliasZone is the domain of short names: an app's alias on a network is ALIAS.NETWORK below it.
const AliasZone = "net.thisdcos.directory"

// MaxAliases bounds the short names of one app.
const MaxAliases = 32

// ValidAlias reports whether a name without dots may be an app's short name, or a part of one
// between dots.
func ValidAlias(name string) bool {
	return name != "" && len(name) <= 63 && name[0] != '_' && name[0] != '-' && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_-") == ""
}

// checkOverlay returns an error if the state could not give the app's tasks addresses.
func (a *App) checkOverlay() error {
	names := a.Overlay.Names()
	invalid := func(name string) bool { return !ValidNetwork(name) }
	switch on := a.Network == NetworkOverlay; {
	case on != (len(names) > 0), len(names) > MaxNetworks, NetworksOf(names...) != a.Overlay, slices.ContainsFunc(names, invalid):
		return fmt.Errorf("%w: app %s: networks %.100q: expected 1 to %d sorted names on the overlay, and none elsewhere", ErrInvalid, a.ID, a.Overlay, MaxNetworks)
	case len(a.Aliases) > MaxAliases:
		return fmt.Errorf("%w: app %s: %d aliases, expected at most %d", ErrInvalid, a.ID, len(a.Aliases), MaxAliases)
	case !on && !a.CutOff() && slices.ContainsFunc(a.Ports, PortDef.private):
		return fmt.Errorf("%w: app %s: only on the overlay can a port do without a host port", ErrInvalid, a.ID)
	}
	return nil
}

func (p PortDef) private() bool { return p.Private }

// HostPorts returns the definitions of the ports that take a host port.
func (a *App) HostPorts() []PortDef {
	if a.Network != NetworkOverlay {
		return a.Ports
	}
	return slices.DeleteFunc(slices.Clone(a.Ports), PortDef.private)
}

// TaskPorts returns Task.Ports, given one host port for each of HostPorts.
func (a *App) TaskPorts(host []uint16) []uint16 {
	if len(host) == len(a.Ports) {
		return host
	}
	all := make([]uint16, len(a.Ports))
	for i := range all {
		if !a.Ports[i].Private && len(host) > 0 {
			all[i], host = host[0], host[1:]
		}
	}
	return all
}

// OverlayIP returns the task's address on the overlay, or "" if it has none. A task keeps
// it from its placement to its end.
func (t *Task) OverlayIP() string {
	if t.Hold == nil || !t.Hold.Overlay {
		return ""
	}
	return t.Hold.IP
}

// Block is a range of overlay addresses on one node. Its tasks are all on the same networks.
// A block without networks is the single address of the machine itself.
type Block struct {
	Subnet  string `cbor:"1,keyasint"` // in CIDR form
	Node    NodeID `cbor:"2,keyasint"`
	Network string `cbor:"3,keyasint"` // see Networks
	// Free holds the offsets of the addresses that no task has, the longest free first.
	Free []byte `cbor:"4,keyasint,omitempty"`
	// Idle is when the last task ended; 0 if the block is in use.
	Idle Time `cbor:"5,keyasint,omitempty"`
}
