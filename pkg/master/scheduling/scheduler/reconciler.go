package scheduler

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// reconciler brings the rows of one table of the state, such as apps, closer to
// what is wanted of them. It may remember what spares it work, but nothing that
// a new one could not find in a view.
type reconciler interface {
	// Absorb takes in one change and calls due for the rows that it affects.
	// The view may be newer than the change.
	Absorb(v state.View, ch *state.Change, due func(id string))
	// Due is called before each batch, and calls due for the rows that must
	// be reconciled and can only be found in the newest view. The first call
	// names every row that may need anything.
	Due(v state.View, due func(id string))
	// Reconcile returns the next commands for a row; none if it is gone or
	// has to wait. wake is when to ask again though nothing has changed, 0
	// for never. place reports whether the row is an app whose waiting tasks
	// may be placed in the same batch. The commands may be applied in whole,
	// in part, twice or never.
	Reconcile(v state.View, nodes *placement.Index, id string, now dcos.Time) (cmds []state.Command, wake dcos.Time, place bool)
}

// kind is a reconciler with the table whose rows it looks after.
type kind struct {
	table state.Table
	reconciler
	touch func(id string) // see Core.touch; the core sets it
}

// kinds returns the reconcilers for everything that the scheduler looks after.
// Another kind is one more line.
func kinds(apps *app.Reconciler) []kind {
	return []kind{
		{table: state.TableApps, reconciler: apps},
		{table: state.TableNodes, reconciler: &retirement{}},
		{table: state.TableServices, reconciler: service.NewReconciler()},
		{table: state.TableGroupDeployments, reconciler: group.NewReconciler(changeService)},
		{table: state.TableBackups, reconciler: &backups.Saver{Services: service.Backups{}}},
		{table: state.TableRestores, reconciler: &backups.Restorer{}},
		{table: state.TableRefills, reconciler: &backups.Refiller{}},
		{table: state.TableJobs, reconciler: &job.Jobs{}},
		{table: state.TableRuns, reconciler: &job.Runs{}},
		{table: state.TableServiceConfigs, reconciler: &admission{}},
		{table: state.TableRebalance, reconciler: &app.Mover{}},
	}
}

// subject is a row that a reconciler looks after.
type subject struct {
	table state.Table
	id    string
}

func appSubject(id dcos.AppID) subject { return subject{state.TableApps, string(id)} }

func (c *Core) reconcilerOf(s subject) reconciler {
	for _, k := range c.kinds {
		if k.table == s.table {
			return k
		}
	}
	panic("no reconciler for " + s.table.String()) // subjects come from reconcilers
}
