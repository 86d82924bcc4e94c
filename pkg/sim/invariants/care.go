package invariants

import "github.com/dcos-go/dcos/pkg/dcos"

// care checks that a deployment has what it needs to run a trial and to return.
func (c *checker) care(d *dcos.Deployment) {
	good, kept := c.v.AppVersion(d.App, d.Good)
	row, ok := c.v.App(d.App)
	returns := d.Care != nil && d.Care.Returns
	switch {
	case !ok:
	case !kept && (d.Good != 0 || returns):
		c.fail("deployment %s: its last good version %s is not kept", d.ID, d.Good)
	case d.Care != nil && (row.Deleting || row.App.Rollback == nil || kept && good.LastConfigChange == row.App.LastConfigChange):
		c.fail("deployment %s: it watches app %s, which has no new version with a rollback", d.ID, d.App)
	case d.Trial != nil && (!returns || row.App.Canary == nil || !good.RunsBesideItself() || !row.App.RunsBesideItself()):
		c.fail("deployment %s: app %s cannot have a trial", d.ID, d.App)
	}
}
