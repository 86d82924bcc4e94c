package state

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/cow"
	"github.com/dcos-go/dcos/pkg/state/rowfile"
	"github.com/dcos-go/dcos/pkg/state/slots"
)

// table is a copy-on-write B-tree of immutable rows.
type table[T any] = cow.Map[string, *T]

// tables holds the whole state. The first part is rows, which are hashed and
// written to snapshots. The second part is derived from them: the functions
// that write rows keep it up to date, and Restore rebuilds it.
type tables struct {
	index dcos.Index
	time  dcos.Time
	sum   rowfile.Sum
	// age increases with every copy. An object created at the current age is
	// not shared with any copy and may be modified in place.
	age     uint64
	loading *loading // only while the tasks of a snapshot are read
	// These are set only in the views of users, see View.Within.
	viewer *dcos.Scope
	cut    bool

	cluster      dcos.ClusterInfo
	nodes        table[dcos.Node]
	versions     cow.Set[*dcos.App] // by id and version
	apps         table[AppRow]
	tasks        slots.Table[dcos.Task]
	deployments  table[dcos.Deployment]
	reservations table[dcos.Reservation]
	volumes      table[dcos.Volume]
	plain        cow.Numbered[Table, any] // *plainRows of each plain table

	// Derived from the rows:

	appNumbers    cow.Map[dcos.AppID, uint32] // identify apps in instances; never reused
	lastAppNumber uint32
	instances     slots.Index         // newest task of each wanted instance, by app and ordinal
	endedByApp    cow.Set[*dcos.Task] // tasks kept as history, by app, newest first
	endedByTime   cow.Set[*dcos.Task] // the same tasks over all apps, oldest first
	waiting       cow.Map[dcos.AppID, int]
	progress      cow.Map[dcos.AppID, *appProgress]
	irregular     cow.Set[*dcos.Task]            // instances that progress does not count, by app and ordinal
	unsettled     cow.Map[dcos.NodeID, struct{}] // nodes for which the function unsettled returns true
	nodeUse       cow.Map[dcos.NodeID, *nodeUse]
	overcommitted cow.Map[dcos.NodeID, struct{}] // see View.Overcommitted
	servicePorts  cow.Numbered[uint16, int]      // in the managed range, with the number of definitions that name them
	deploymentOf  cow.Map[dcos.AppID, *dcos.Deployment]
	claims        cow.Map[string, *Claim] // by claimKey
	mounters      cow.Map[string, int]    // see countMounter
	sharers       cow.Map[string, int]    // likewise
	vips          vipIndex
	overlay       overlayIndex
	jobs          jobIndex
	frameworks    frameworkIndex
	timeline      timelineIndex

	autoscaled int // apps that have an Autoscale
	priorities priorityCounts
	awaiting   cow.Set[*dcos.Task] // waiting tasks with a claim, by its node

	// Usage of roles, reservations and volumes, see usage.go:
	pool                 pool
	roleUse              cow.Map[dcos.RoleID, roleUse]
	reserved             cow.Map[dcos.NodeID, *reservedOn]
	reservationUse       cow.Map[dcos.ReservationID, reservationUse]
	reservationsByNode   cow.Set[*dcos.Reservation] // by node and id
	volumesByReservation cow.Set[*dcos.Volume]      // by reservation and id
}

func newTables() *tables {
	return &tables{
		tasks:                slots.New(func(k *dcos.Task) string { return string(k.ID) }),
		versions:             cow.NewSet(lessVersion),
		overlay:              newOverlayIndex(),
		jobs:                 newJobIndex(),
		frameworks:           newFrameworkIndex(),
		timeline:             newTimelineIndex(),
		awaiting:             cow.NewSet(lessClaim),
		irregular:            cow.NewSet(lessInstance),
		endedByApp:           cow.NewSet(lessEndedByApp),
		endedByTime:          cow.NewSet(lessEndedByTime),
		reservationsByNode:   cow.NewSet(lessReservation),
		volumesByReservation: cow.NewSet(lessVolume),
	}
}

// copy takes the same time whatever the size of the state.
func (t *tables) copy() *tables {
	t.age++
	c := *t
	c.nodes, c.apps, c.tasks, c.plain = t.nodes.Copy(), t.apps.Copy(), t.tasks.Copy(), t.plain.Copy()
	c.deployments, c.reservations, c.volumes = t.deployments.Copy(), t.reservations.Copy(), t.volumes.Copy()
	c.roleUse, c.reserved, c.reservationUse = t.roleUse.Copy(), t.reserved.Copy(), t.reservationUse.Copy()
	c.reservationsByNode, c.volumesByReservation = t.reservationsByNode.Copy(), t.volumesByReservation.Copy()
	c.versions, c.endedByApp = t.versions.Copy(), t.endedByApp.Copy()
	c.appNumbers, c.instances = t.appNumbers.Copy(), t.instances.Copy()
	c.endedByTime, c.awaiting = t.endedByTime.Copy(), t.awaiting.Copy()
	c.progress, c.irregular, c.unsettled = t.progress.Copy(), t.irregular.Copy(), t.unsettled.Copy()
	c.waiting, c.nodeUse, c.overcommitted = t.waiting.Copy(), t.nodeUse.Copy(), t.overcommitted.Copy()
	c.servicePorts, c.deploymentOf, c.claims = t.servicePorts.Copy(), t.deploymentOf.Copy(), t.claims.Copy()
	c.vips, c.timeline = t.vips.copy(), t.timeline.copy()
	c.overlay, c.mounters, c.sharers = t.overlay.copy(), t.mounters.Copy(), t.sharers.Copy()
	c.jobs, c.frameworks = t.jobs.copy(), t.frameworks.copy()
	c.pool = t.pool.copy()
	return &c
}
