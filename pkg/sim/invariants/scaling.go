package invariants

import "github.com/dcos-go/dcos/pkg/dcos"

// scaling checks that an app with autoscale is suspended or within its bounds.
func (c *checker) scaling(a *dcos.App) {
	switch r := a.Autoscale; {
	case r == nil:
	case r.ByHand:
		c.fail("app %s: it is stored with the mark of a write", a.ID)
	case r.Suspended && a.Instances != 0:
		c.fail("app %s: it is suspended, but wants %d instances", a.ID, a.Instances)
	case !r.Suspended && (a.Instances < r.Min || a.Instances > r.Max):
		c.fail("app %s: it wants %d instances, but its bounds are %d and %d", a.ID, a.Instances, r.Min, r.Max)
	}
}
