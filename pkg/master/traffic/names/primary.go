package names

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// primaryPort names the port at which the instances of a service say whether they are its primary.
const primaryPort = "is-primary"

// primaryPath returns the path of the primary that an app may become, or "", and the index of its port.
func primaryPath(a *dcos.App) (path string, port int) {
	port = slices.IndexFunc(a.Ports, func(p dcos.PortDef) bool { return p.Name == primaryPort })
	if port < 0 || !a.IsInstance() {
		return "", 0
	}
	return "primary." + pathOf(a.Member.Service), port
}

// addCandidate adds an instance if the query is for the primary, and reports whether it is. One
// that the masters cannot reach may be the primary all the same.
func (f *finder) addCandidate(id dcos.AppID) bool {
	row, ok := f.v.App(id)
	if !ok {
		return false
	}
	path, port := primaryPath(row.App)
	if path == "" || label(path) != label(f.q.path) {
		return false
	}
	for t := range f.v.TasksOf(id) {
		if t.Live() && port < len(t.Ports) && f.q.proto == "" && !f.addOwnPort(t, port) {
			f.addHost(&f.ready, t.Node, t.Ports[port])
		}
	}
	return true
}

// addOwnPort adds a port of a candidate on the overlay, and reports whether it is on the overlay.
func (f *finder) addOwnPort(t *dcos.Task, port int) bool {
	def, ok := f.v.AppVersion(t.App, t.Version)
	return ok && f.addOverlaid(&f.ready, def, t, port)
}
