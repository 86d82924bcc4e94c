package sim

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// The app with a persistent volume, and the most instances that its users ask for.
const (
	storeID        = dcos.AppID("/store")
	storeInstances = 2
)

// stores decides whether there is an app with a volume, by a chance of its own: all other
// rules of a seed stay as they are.
func (r *rules) stores(seed uint64) {
	g := chance{seed*0xd1342543de82ef95 + 2}
	r.store = g.one(4) && !r.service && r.level == state.Level
}

// storeOf returns the definition of that app. Its memory goes up and down with its
// revisions, and its volume grows. The nodes always have room for both.
func storeOf(a *userApp, instances int) string {
	return fmt.Sprintf(`{"id":%q,"cmd":"run %d %d","instances":%d,"cpus":0.01,"mem":%d,"backoffSeconds":1,"maxLaunchDelaySeconds":5,"taskKillGracePeriodSeconds":1,`+
		`"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":%d}}]}}`,
		a.id, a.kind, a.rev, instances, 32+a.rev%3*16, 10+a.rev)
}

// storeHomes checks that no instance of that app was given empty volumes while the data
// of an earlier one was there to be used.
func (c *checker) storeHomes(v state.View) {
	if n := len(v.Homes(storeID)); n > storeInstances {
		c.w.fail("%s has volumes for %d instances, but never had more than %d", storeID, n, storeInstances)
	}
}
