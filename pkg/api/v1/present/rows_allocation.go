package present

import (
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// addSlack adds a node's room for a burst, and what it lends.
func addSlack(out *client.Node, v state.View, id dcos.NodeID) {
	s := v.Slack(id)
	out.Burst = s.Burst.Float()
	if s.Measured || s.Borrowed != (dcos.Size{}) {
		out.Lending = &client.Lending{Borrowed: Resources(s.Borrowed.Set()), Lendable: Resources(v.Lendable(id).Set()), Measured: s.Measured}
	}
}

// addAllocation adds a task's priority, and what it asks for if less is allocated.
func addAllocation(out *client.Task, v state.View, k *dcos.Task) {
	out.Priority = app.RenderPriority(v.PriorityOf(k))
	if k.Allocation().Asked != (dcos.Size{}) {
		out.Asked = new(Resources(k.Asked()))
	}
}

// addAppAllocation adds an app's priority, and what is allocated for an instance if it asks for more.
func addAppAllocation(out *client.Service, row *state.AppRow) {
	out.Priority = app.RenderPriority(row.App.Priority)
	if b := row.Allocation(row.App); b.Asked != (dcos.Size{}) {
		out.Booked = new(Resources(b.Need))
	}
}
