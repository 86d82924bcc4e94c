package invariants

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// allocation compares what is allocated for a live task with what its definition asks for, and adds
// its burst and its loan to its node.
func (c *checker) allocation(k *dcos.Task, n *onNode) {
	asked, allocated := dcos.SizeOf(k.Asked()), dcos.SizeOf(k.Need)
	if k.BestEffort() {
		n.borrowed = n.borrowed.Plus(asked)
	} else {
		n.burst = max(n.burst, asked.Mem-allocated.Mem)
	}
	row, _ := c.v.App(k.App)
	def, ok := c.v.AppVersion(k.App, k.Version)
	switch {
	case !ok: // reported with the task
	case k.BestEffort() != def.BestEffort() || k.BestEffort() && allocated != (dcos.Size{}):
		c.fail("task %s: best-effort is %v, it books %v, and its priority is %s", k.ID, k.BestEffort(), allocated, def.Priority)
	case def.Framework != nil: // its tasks decide what it holds
	case asked != dcos.SizeOf(def.Need) || allocated.Excess(asked) != (dcos.Size{}):
		c.fail("task %s: books %v and may use %v, its definition asks for %s", k.ID, allocated, asked, def.Need)
	case k.BestEffort():
	case def.Run != nil: // it keeps the guess that it was placed with
		if def.Run.Job == "" && allocated != asked || !def.Run.Guessed && allocated.Mem != asked.Mem {
			c.fail("task %s: books %v of %v, though its run has no such guess", k.ID, allocated, asked)
		}
	case !def.Sizable() || k.Hold != nil && k.Hold.Reservation != "":
		if allocated != asked {
			c.fail("task %s: books %v of %v, though it cannot be right-sized", k.ID, allocated, asked)
		}
	case !c.v.Outdated(row, k) && allocated != sized(row):
		c.fail("task %s: books %v, its app's size is %v of %s", k.ID, allocated, row.Size, def.Need)
	}
}

// sized returns what is allocated for a task of an app's current configuration.
func sized(row *state.AppRow) dcos.Size {
	s := dcos.SizeOf(row.App.Need)
	if row.Size.CPUs != 0 {
		s.CPUs = row.Size.CPUs
	}
	if row.Size.Mem != 0 {
		s.Mem = row.Size.Mem
	}
	return s
}

// sizes checks the sizes of apps against their settings, and the idle figures against the nodes.
func (c *checker) sizes() {
	bestEffort := 0
	for row := range c.v.AllApps() {
		if row.App.BestEffort() {
			bestEffort++
		}
		if row.Size == (dcos.Size{}) {
			continue
		}
		mode, _ := c.v.RightsizeOf(row.App)
		if row.App.Run != nil { // a run keeps the setting that it began with
			if mode = dcos.RightsizeCPU; row.App.Run.Guessed {
				mode = dcos.RightsizeAll
			}
		}
		if need := row.App.Need; mode.Allowed(row.Size) != row.Size || row.Size.CPUs > 0 && row.Size.CPUs >= need.CPUs || row.Size.Mem > 0 && row.Size.Mem >= need.Mem {
			c.fail("app %s: has size %v, asks for %s, and its setting is %s", row.App.ID, row.Size, need, mode)
		}
	}
	if got := c.v.BestEffortApps(); got != bestEffort {
		c.fail("%d apps are best-effort, the view says %d", bestEffort, got)
	}
	for idle := range c.v.IdleFigures() {
		if n, ok := c.v.Node(idle.Node); !ok || n.State == dcos.NodeLost {
			c.fail("node %s: has an idle figure, but is lost or unknown", idle.Node)
		}
	}
}

// slack compares a node's slack with its tasks. load is what is held and reserved on it.
func (c *checker) slack(n *dcos.Node, h *onNode, load resource.Set) {
	got := c.v.Slack(n.ID)
	if got.Burst != h.burst || got.Borrowed != h.borrowed {
		c.fail("node %s: the largest gap is %s and %v is borrowed, the view says %+v", n.ID, h.burst, h.borrowed, got)
	}
	idle := dcos.SizeOf(n.Total.Minus(load))
	if got.Measured {
		idle = got.Idle
	}
	if want := idle.Excess(h.borrowed); c.v.Lendable(n.ID) != want || idle.Excess(dcos.SizeOf(n.Total)) != (dcos.Size{}) {
		c.fail("node %s: %v is lendable of %s, the view says %v", n.ID, want, n.Total, c.v.Lendable(n.ID))
	}
}
