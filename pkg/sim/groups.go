package sim

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The users' group: a database, then a migration, then a web server, then a worker.
const (
	shop       dcos.AppID = "/shop"
	shopDB     dcos.AppID = "/shop/db"
	shopWeb    dcos.AppID = "/shop/web"
	shopWorker dcos.AppID = "/shop/worker"
	migration  dcos.JobID = "shop.migrate"

	shopApps = 3
)

// beginGroups starts the users of the group, in the runs that have jobs.
func (c *client) beginGroups() {
	w := c.w
	var again func()
	again = func() {
		if w.rules.runs && !w.calm {
			c.useGroup()
			w.after(w.rng.between(500*time.Millisecond, 30*time.Second), "user with a group", 0, again)
		}
	}
	again()
}

// useGroup performs one action of a user of the group, planned from the state of any master.
func (c *client) useGroup() {
	g, m := &c.w.rng, c.any()
	if !m.up {
		return
	}
	v, ignore := m.store.View(), func(state.Item, error) {}
	want, err := c.release(), error(nil)
	switch last, n := group.Last(v, shop), g.below(10); {
	case last == nil:
	case n == 0:
		c.send(state.CancelGroupDeployment{ID: last.ID}, ignore)
		return
	case n == 1:
		want, err = group.Previous(v, shop)
	case n == 2:
		want, err = group.Scale(v, shop, 0.5)
	}
	if err != nil {
		return
	}
	want.Force = want.Force || g.one(4)
	plan, err := group.Make(v, want)
	if err != nil {
		c.w.fail("the group cannot be planned: %v", err)
		return
	}
	for range 1 + g.below(2) {
		c.send(plan.Start, ignore)
	}
}

// release returns the group in one of a few versions.
func (c *client) release() group.Wanted {
	g := &c.w.rng
	member := func(id dcos.AppID, needs ...dcos.AppID) state.Definition {
		grace := int64(1000)
		return state.Definition{App: &dcos.App{
			ID: id, Cmd: fmt.Sprint("serve ", g.below(3)), Instances: uint32(1 + g.below(2)), Dependencies: needs,
			Need: resource.Set{CPUs: 20, Mem: resource.Whole(16)}, KillGraceMillis: &grace,
			Backoff: dcos.Backoff{InitialMillis: 1000, FactorMilli: 1150, MaxMillis: 5000}, Upgrade: dcos.Upgrade{MinHealth: 1, MaxOver: 1},
		}}
	}
	job := dcos.Job{ID: migration, Work: workOf(migration.Path()), After: []dcos.AppID{shopDB}, Before: []dcos.AppID{shopWeb}}
	want := group.Wanted{Put: []state.Definition{member(shopDB), member(shopWeb), {Job: &job}}}
	if g.one(4) {
		want.Remove = []state.Target{{Kind: state.KindApp, ID: shopWorker}}
	} else {
		want.Put = append(want.Put, member(shopWorker, shopWeb))
	}
	return want
}

// groupOrder checks, without reading the plan, that nothing in the group begins before its turn, and
// that a deployment runs the migration once.
func (c *checker) groupOrder(v state.View, ch *state.Change) {
	switch row := ch.New.(type) {
	case *state.GroupDeployment:
		if row.State != state.GroupRunning {
			c.w.count("group deployment " + string(row.State))
		}
	case *dcos.Run:
		if ch.Old != nil || row.Cause != dcos.RunByDeployment {
			return
		}
		if n, _ := migrations(v, dcos.DeploymentID(row.By)); n != 1 {
			c.w.fail("group deployment %s has run its job %d times", row.By, n)
		}
		c.notDeploying(v, dcos.DeploymentID(row.By), shopDB, "the migration")
	case *dcos.Deployment:
		if g, ok := v.GroupDeployment(row.Group); ok && ch.Old == nil && !g.Back && row.Steps[0] != dcos.ActionStop {
			c.inTurn(v, row)
		}
	}
}

// inTurn checks the start of an app's deployment.
func (c *checker) inTurn(v state.View, d *dcos.Deployment) {
	if d.App == shopWorker {
		c.notDeploying(v, d.Group, shopWeb, "the worker")
	}
	if def, ok := v.AppVersion(d.App, d.Target); ok && d.App == shopWeb && def.LastConfigChange == def.Version {
		if _, succeeded := migrations(v, d.Group); !succeeded {
			c.w.fail("group deployment %s changes %s although its migration has not succeeded", d.Group, d.App)
		}
	}
}

func (c *checker) notDeploying(v state.View, of dcos.DeploymentID, app dcos.AppID, next string) {
	if d, ok := v.DeploymentOf(app); ok && d.Group == of {
		c.w.fail("group deployment %s begins with %s before %s is up", of, next, app)
	}
}

// migrations counts the runs of a group deployment.
func migrations(v state.View, of dcos.DeploymentID) (n int, succeeded bool) {
	for r := range v.Runs() {
		if r.Cause == dcos.RunByDeployment && r.By == string(of) {
			n, succeeded = n+1, r.State() == dcos.RunSucceeded
		}
	}
	return n, succeeded
}

func groupsUnrest(v state.View) string {
	for _, d := range v.GroupDeployments() {
		if d.State == state.GroupRunning {
			return fmt.Sprintf("group deployment %s: %s", d.ID, group.Summary(v, d).Why)
		}
	}
	return ""
}
