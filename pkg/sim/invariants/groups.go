package invariants

import "github.com/dcos-go/dcos/pkg/state"

// groups checks that the counts of group deployments agree with their actions, that these keep the
// order of the steps, and that exactly the running deployments hold their targets.
func (c *checker) groups() {
	for _, d := range c.v.GroupDeployments() {
		var left, begun uint32
		running := d.State == state.GroupRunning
		for a := range c.v.GroupActions(d.ID, 0) {
			if a.Step < d.Step && a.State != state.ActionDone || a.Step > d.Step && a.State != state.ActionPending || (a.Step < d.Step) != (a.N < d.First) {
				c.fail("group deployment %s is at step %d, and its action %d of step %d in state %d", d.ID, d.Step, a.N, a.Step, a.State)
			}
			if holder, _, held := c.v.HeldBy(a.Target); a.Verb != state.VerbAwait && running != (held && holder.ID == d.ID) {
				c.fail("group deployment %s is %s, and the lock of %s does not agree", d.ID, d.State, a.Target)
			}
			if a.Step == d.Step && a.State != state.ActionDone {
				left++
			}
			if a.State != state.ActionPending {
				begun++
			}
		}
		if left != d.Left || begun != d.Begun || running && left == 0 {
			c.fail("group deployment %s counts %d actions left and %d begun, there are %d and %d", d.ID, d.Left, d.Begun, left, begun)
		}
	}
}
