package app

import "github.com/dcos-go/dcos/pkg/dcos"

// Minimum returns how many instances an app's upgrade strategy keeps ready, and whether a drain
// goes below that all the same, because no further instance may run.
func Minimum(a *dcos.App) (ready int, undercut bool) {
	ready, most := shares(a)
	return ready, a.StopFirst() && ready == most
}
