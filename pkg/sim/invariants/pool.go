package invariants

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// pool compares the sums by which guarantees are kept with the nodes and the roles.
func (c *checker) pool() {
	var capacity, spare resource.Set
	for n := range c.v.Nodes() {
		if n.State != dcos.NodeLost {
			capacity = capacity.Plus(n.Total.Amounts())
		}
		if free, _ := c.v.Free(n.ID); n.Schedulable() {
			spare = spare.Plus(free.Amounts().WithGPUs(free.AllGPUs()))
		}
	}
	if !capacity.Equal(c.v.Capacity()) || !spare.Equal(c.v.Spare()) {
		c.fail("the nodes have %s, and %s to spare; the view says %s and %s", capacity, spare, c.v.Capacity(), c.v.Spare())
	}
	promised := map[dcos.RoleID]resource.Set{}
	for _, r := range slices.Backward(slices.Collect(c.v.Roles())) { // those below a role come before it
		if got := c.v.Promised(r.ID); !got.Equal(promised[r.ID]) {
			c.fail("role %s: %s is kept for the roles below it, the view says %s", r.ID, promised[r.ID], got)
		}
		unreserved, reserved := c.v.Consumed(r.ID)
		own := r.Quota.Guarantee.Excess(unreserved.Plus(reserved).Plus(promised[r.ID]))
		promised[r.ID.Parent()] = promised[r.ID.Parent()].Plus(own).Plus(promised[r.ID])
	}
	if got := c.v.Promised(""); !got.Equal(promised[""]) {
		c.fail("%s is kept for guarantees, the view says %s", promised[""], got)
	}
}
