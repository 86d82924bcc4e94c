package names

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// primaryPort names the port at which the instances of a service say whether they are its primary.
const primaryPort = "is-primary"

// rolePaths returns the paths of the primary and of the standbys if an app may become either, and the index of its port.
func rolePaths(a *dcos.App) (paths []string, port int) {
	port = slices.IndexFunc(a.Ports, func(p dcos.PortDef) bool { return p.Name == primaryPort })
	if port < 0 || !a.IsInstance() {
		return nil, 0
	}
	paths = []string{"primary." + pathOf(a.Member.Service)}
	if a.Member.Pod != standby {
		paths = append(paths, standby+"."+pathOf(a.Member.Service))
	}
	return paths, port
}

const standby = "standby"

// candidate reports whether the query is for a role that an app may have, and returns the index of its port.
func (f *finder) candidate(id dcos.AppID) (port int, _ bool) {
	row, ok := f.v.App(id)
	if !ok {
		return 0, false
	}
	paths, port := rolePaths(row.App)
	return port, slices.ContainsFunc(paths, func(path string) bool { return label(path) == label(f.q.path) })
}

// preferNamed leaves the name of the standbys to the apps and pods that are called so, if there are any.
func (f *finder) preferNamed(found []dcos.AppID) []dcos.AppID {
	if !strings.HasPrefix(f.q.path, standby) {
		return found
	}
	if named := slices.DeleteFunc(slices.Clone(found), func(id dcos.AppID) bool { _, is := f.candidate(id); return is }); len(named) > 0 {
		return named
	}
	return found
}

// addCandidate adds an instance if the query is for a role, and reports whether it is. One
// that the masters cannot reach may have the role all the same.
func (f *finder) addCandidate(id dcos.AppID) bool {
	port, ok := f.candidate(id)
	if !ok {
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
