package dcos

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// NetworkVolume is storage outside the cluster, which a driver mounts wherever its task runs.
type NetworkVolume struct {
	Driver string `cbor:"1,keyasint" since:"5"`
	Name   string `cbor:"2,keyasint" since:"5"`
	// Options and GiB are for the driver.
	Options map[string]string `cbor:"3,keyasint,omitempty" json:",omitempty" since:"5"`
	GiB     int64             `cbor:"4,keyasint,omitempty" json:",omitempty" since:"5"`
	// Shared lets other tasks have it at the same time, if they say so too.
	Shared bool `cbor:"5,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Stray is a shared volume of an unfenced task that was given up with its node, and may still run.
type Stray struct {
	Driver string `cbor:"1,keyasint" since:"5"`
	Name   string `cbor:"2,keyasint" since:"5"`
	// GraceMillis is the grace period that its definition names, or 0.
	GraceMillis int64 `cbor:"3,keyasint,omitempty" since:"5"`
}

// NetworkVolumes returns the app's network volumes in the order of its definition.
func (a *App) NetworkVolumes() []VolumeMount {
	var out []VolumeMount
	for _, v := range a.VolumeMounts() {
		if v.Network != nil {
			out = append(out, v)
		}
	}
	return out
}

// NFSDriver is the driver whose volumes are named SERVER/PATH.
const NFSDriver = "nfs"

// VolumeWait begins the message of a placed task that waits for its network volume to be mounted or unmounted.
const VolumeWait = "its network volume "

// Limits of network volumes.
const (
	MaxDrivers       = 64 // of a node
	MaxVolumeOptions = 16
	MaxVolumeText    = 200 // bytes of an id, and of an option
)

// ID returns DRIVER/NAME. It is a path: a volume contains those below it.
func (n *NetworkVolume) ID() string { return n.Driver + "/" + n.Name }

// Excludes reports whether two tasks must not have the two volumes at the same time. Some storage
// ignores the case of names.
func (n *NetworkVolume) Excludes(o *NetworkVolume) bool {
	a, b := strings.ToLower(n.ID())+"/", strings.ToLower(o.ID())+"/"
	return !(n.Shared && o.Shared) && (strings.HasPrefix(a, b) || strings.HasPrefix(b, a))
}

// PlainVolumePath reports whether no driver could take a text for an option, or for a way out of its storage.
func PlainVolumePath(s string) bool {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
	return len(s) <= MaxVolumeText && !slices.ContainsFunc(strings.Split(s, "/"), func(part string) bool {
		return part == "" || part[0] == '.' || part[0] == '-' || strings.Trim(part, plain) != ""
	})
}

// Check returns ErrInvalid if the volume must not reach a driver.
func (n *NetworkVolume) Check() error {
	if !PlainVolumePath(n.ID()) || strings.Contains(n.Driver, "/") {
		return fmt.Errorf("%w: got the driver %.64q and the name %.200q, expected at most %d letters, digits and _.- in all, and / in the name; no part may begin with . or -",
			ErrInvalid, n.Driver, n.Name, MaxVolumeText)
	}
	ok := len(n.Options) <= MaxVolumeOptions && n.GiB >= 0
	for name, value := range n.Options {
		ok = ok && PlainVolumePath(name) && len(name)+len(value) <= MaxVolumeText && !strings.ContainsFunc(value, unicode.IsControl)
	}
	if !ok {
		return fmt.Errorf("%w: expected at most %d options, each of a plain name and one line with at most %d bytes", ErrInvalid, MaxVolumeOptions, MaxVolumeText)
	}
	return nil
}

// SoleWriter reports whether the app has a network volume that is not shared.
func (a *App) SoleWriter() bool {
	return slices.ContainsFunc(a.VolumeMounts(), func(v VolumeMount) bool { return v.Network != nil && !v.Network.Shared })
}

func (a *App) checkNetworkVolumes() error {
	for _, v := range a.NetworkVolumes() {
		if err := v.Network.Check(); err != nil {
			return fmt.Errorf("app %s: network volume: %w", a.ID, err)
		}
		if a.Transient() || !v.Network.Shared && (a.Fence != FenceLease || a.Instances > 1 || a.EveryNode) {
			return fmt.Errorf("%w: app %s: the network volume %s is for one fenced instance of an app or pod: for more, mark it as shared", ErrInvalid, a.ID, v.Network.ID())
		}
	}
	return nil
}

// CannotMount returns the first of the network volumes for which the node has no driver, or nil.
func (n *Node) CannotMount(volumes []VolumeMount) *NetworkVolume {
	for _, v := range volumes {
		if v.Network != nil && !PathWithin(v.Network.ID(), n.Drivers) {
			return v.Network
		}
	}
	return nil
}
