package names

import (
	"net/netip"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// which says which address a name gives for a task on the overlay. Other tasks have only that
// of their machine.
type which uint8

const (
	ownAddress     which = iota
	machineAddress       // with its host ports only
	eitherAddress        // the machine's if a host port leads to the task
)

// addOverlaid adds a task on the overlay, and reports whether that is the answer for it.
// port is the index of the port that is asked for, or -1.
func (f *finder) addOverlaid(to *[]netip.AddrPort, def *dcos.App, t *dcos.Task, port int) bool {
	ip, err := netip.ParseAddr(t.OverlayIP())
	if err != nil {
		return false
	}
	mapped := len(t.Need.Ports) > 0
	if port >= 0 {
		mapped = t.Ports[port] != 0
	}
	switch {
	case f.q.which == machineAddress:
		return port >= 0 && !mapped
	case f.q.which == eitherAddress && mapped:
		return false
	case port < 0:
		*to = append(*to, netip.AddrPortFrom(ip, 0))
	default:
		_, own := traffic.Target(def, t, netip.Addr{}, port)
		*to = append(*to, own)
	}
	return true
}

// staysPut reports whether the name of an app's instances outlasts their tasks, as that of
// their machines does.
func (f *finder) staysPut(id dcos.AppID) bool {
	row, ok := f.v.App(id)
	return !ok || row.App.Overlay == "" || f.q.which == machineAddress || f.q.which == eitherAddress && len(row.App.HostPorts()) > 0
}
