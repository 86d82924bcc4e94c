package dcos

import (
	"fmt"
	"slices"
)

// SharedVolume names a persistent volume of another app, its keeper. The apps and runs that mount
// it, its sharers, run on its node, whether or not the keeper does.
type SharedVolume struct {
	App    AppID  `cbor:"1,keyasint" since:"5"`
	Volume string `cbor:"2,keyasint" since:"5"`
}

// KeepOwner stands for the user of a task whose volumes stay with the owner that they have.
const KeepOwner = "\x00keep"

// Keeper returns the app whose volumes this one shares, or "".
func (a *App) Keeper() AppID {
	for _, v := range a.VolumeMounts() {
		if v.From != nil {
			return v.From.App
		}
	}
	return ""
}

// IdleArgs returns the arguments of an app with an image that does nothing but keep volumes.
func IdleArgs() []string { return []string{BinaryPath, "store", "hold"} }

// Idle reports whether the app has IdleArgs. Its tasks get the agent's program.
func (a *App) Idle() bool { return slices.Equal(a.Args, IdleArgs()) && len(a.Images()) > 0 }

// CheckSharing returns ErrInvalid unless all persistent volumes that the app mounts lie in one
// home. Only that makes them move together.
func (a *App) CheckSharing() error {
	for _, v := range a.VolumeMounts() {
		switch {
		case v.From == nil:
		case v.From.App == "" || v.From.App == a.ID || v.From.Volume == "":
			return fmt.Errorf("%w: from must name another app, and one of its persistent volumes", ErrInvalid)
		case v.From.App != a.Keeper() || a.Resident():
			return fmt.Errorf("%w: all its persistent volumes must be those of one app, so that they stay on one node: let %s keep them all", ErrInvalid, a.Keeper())
		case a.EveryNode || a.Pod != nil:
			return fmt.Errorf("%w: neither a pod nor an app on every node can share the volumes of %s: use a network volume", ErrInvalid, v.From.App)
		}
	}
	return nil
}
