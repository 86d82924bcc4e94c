package state

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// ForgetStrays clears the strays of a node that has had time to stop them. It fails unless the node
// has been active from Since on.
type ForgetStrays struct {
	Node  dcos.NodeID `cbor:"1,keyasint" since:"5"`
	Since dcos.Time   `cbor:"2,keyasint" since:"5"`
}

func (ForgetStrays) isCommand() {}

func (x *txn) forgetStrays(c ForgetStrays) error {
	old, ok := View{x.t}.Node(c.Node)
	if !ok || old.State != dcos.NodeActive || old.Since != c.Since {
		return fmt.Errorf("%w: node %s has been away since", dcos.ErrConflict, c.Node)
	}
	n := *old
	n.Strays = nil
	put(x, TableNodes, &x.t.nodes, string(n.ID), &n)
	return nil
}

// noteStray records the network volumes of a task that is given up although it may still run.
func (x *txn) noteStray(k *dcos.Task) {
	v := View{x.t}
	if !v.HasNetworkVolumes() {
		return
	}
	old, known := v.Node(k.Node)
	def, ok := x.t.appAt(k.App, k.Version)
	if !ok || !known || old.State != dcos.NodeLost || def.Fence == dcos.FenceLease {
		return
	}
	n, grace := *old, *cmp.Or(def.KillGraceMillis, new(int64))
	for _, p := range cmp.Or(def.Container, &dcos.Container{}).Parameters {
		if seconds, _ := strconv.ParseInt(p.Value, 10, 32); p.Key == "stop-timeout" { // the definition was checked
			grace = max(grace, seconds*1000)
		}
	}
	if def.Pod != nil {
		for i := range def.Pod.Containers {
			grace += *cmp.Or(def.Pod.Containers[i].KillGraceMillis, new(int64))
		}
	}
	for _, m := range def.NetworkVolumes() {
		if s := (dcos.Stray{Driver: m.Network.Driver, Name: m.Network.Name, GraceMillis: grace}); !slices.Contains(n.Strays, s) {
			n.Strays = append(slices.Clip(n.Strays), s)
		}
	}
	if len(n.Strays) > len(old.Strays) {
		put(x, TableNodes, &x.t.nodes, string(n.ID), &n)
	}
}

// AwaitsStrays reports whether a task waits for a volume that a node may still write to.
func (v View) AwaitsStrays(n *dcos.Node) bool {
	if len(n.Strays) == 0 {
		return false
	}
	for id := range v.WaitingApps() {
		if row, ok := v.App(id); ok && contested(n, row.App) != nil {
			return true
		}
	}
	return false
}

// contested returns a volume that a definition wants for itself and that is a stray of the node, or nil.
func contested(n *dcos.Node, def *dcos.App) *dcos.NetworkVolume {
	for _, s := range n.Strays {
		for _, m := range def.NetworkVolumes() {
			if m.Network.Excludes(&dcos.NetworkVolume{Driver: s.Driver, Name: s.Name, Shared: true}) {
				return m.Network
			}
		}
	}
	return nil
}

// strayUse says which node may still write to a volume that a definition wants for itself, or returns "".
func (v View) strayUse(def *dcos.App) string {
	if !def.SoleWriter() {
		return ""
	}
	for n := range v.Nodes() {
		if vol := contested(n, def); vol != nil {
			host, next := cmp.Or(n.Hostname, string(n.ID)), "which is stopping it"
			if n.State == dcos.NodeLost {
				next = fmt.Sprintf("which is lost: if the machine stays off, run `dcos node remove %s --gone`", host)
			}
			return fmt.Sprintf("a task that shared the network volume %s may still run on %s, %s", vol.ID(), host, next)
		}
	}
	return ""
}
