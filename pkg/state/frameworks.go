package state

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableFrameworks holds the frameworks (dcos.Framework), with the newest removed ones.
const TableFrameworks Table = 35

const tableRemovedFrameworks Table = 135

// Limits of frameworks.
const (
	// MaxFrameworks is how many frameworks a cluster may have, and MaxFrameworksOfUser how many
	// of them one user. Removed ones do not count.
	MaxFrameworks       = 4000
	MaxFrameworksOfUser = 1000
	// MaxCompletedFrameworks is how many removed frameworks are kept. Of MaxRemovedFrameworks
	// more only the ids are.
	MaxCompletedFrameworks = 50
	MaxRemovedFrameworks   = 10_000
)

// ErrFrameworkRemoved is the answer to a framework that was torn down. It wraps dcos.ErrConflict.
var ErrFrameworkRemoved = fmt.Errorf("%w: the framework has been removed: subscribe without its id", dcos.ErrConflict)

var (
	frameworkRows        = plain[dcos.Framework]{table: TableFrameworks, name: "frameworks", key: func(f *dcos.Framework) string { return string(f.ID) }}
	removedFrameworkRows = plain[removedFramework]{table: tableRemovedFrameworks, name: "removed-frameworks", key: func(r *removedFramework) string { return string(r.ID) }}
)

// removedFramework is what is left of a framework that is no longer kept.
type removedFramework struct {
	ID dcos.FrameworkID `cbor:"1,keyasint"`
	At dcos.Time        `cbor:"2,keyasint"`
}

var removedFrameworkObject = object{rows: removedFrameworkRows.kind()}

var frameworkObject = object{
	rows: frameworkRows.indexedKind(func(_ *tables, f *dcos.Framework) error { return f.Check() }),
	commands: []*command{
		define(220, "subscribe-framework", (*txn).subscribeFramework, func(c SubscribeFramework) string { return string(c.Framework.ID) }).since(4),
		define(221, "update-framework", (*txn).updateFramework, func(c UpdateFramework) string { return string(c.Framework.ID) }).since(4),
		define(222, "disconnect-framework", (*txn).disconnectFramework, nil).since(4),
		define(223, "teardown-framework", (*txn).teardownFramework, func(c TeardownFramework) string { return string(c.ID) }).since(4),
	},
}

// activeFramework returns a framework that has not been removed. A session other than 0
// must be that of its newest subscription.
func (x *txn) activeFramework(id dcos.FrameworkID, session uint64) (*dcos.Framework, error) {
	f, ok := View{x.t}.Framework(id)
	switch {
	case ok && f.Removed(), !ok && View{x.t}.FrameworkRemoved(id):
		return nil, ErrFrameworkRemoved
	case !ok:
		return nil, fmt.Errorf("%w: framework %.255s", dcos.ErrNotFound, id)
	case session != 0 && session != f.Session:
		return nil, fmt.Errorf("%w: framework %s has subscribed again since", dcos.ErrConflict, id)
	}
	return f, nil
}

func (x *txn) subscribeFramework(c SubscribeFramework) error {
	f := c.Framework
	if err := f.Check(); err != nil {
		return err
	}
	switch old, known := (View{x.t}).Framework(f.ID); {
	case View{x.t}.FrameworkRemoved(f.ID):
		return ErrFrameworkRemoved
	case known && old.Principal != f.Principal:
		return fmt.Errorf("%w: framework %s cannot change its principal from %q to %q", dcos.ErrInvalid, f.ID, old.Principal, f.Principal)
	case known:
		f.Owner, f.User, f.Checkpoint, f.Path, f.CreatedAt = old.Owner, old.User, old.Checkpoint, old.Path, old.CreatedAt
	default:
		if err := x.t.checkFrameworkLimit(f.Owner); err != nil {
			return err
		}
		f.Path, f.CreatedAt = cmp.Or(f.Path, dcos.FrameworkPath(f.Name)), x.t.time
	}
	f.SubscribedAt, f.DisconnectedAt, f.RemovedAt, f.RemovedWhy = x.t.time, 0, 0, ""
	frameworkRows.put(x, &f)
	return nil
}

func (t *tables) checkFrameworkLimit(owner string) error {
	all, own := 0, 0
	for f := range frameworkRows.in(t).All() {
		if f.Removed() {
			continue
		}
		if all++; f.Owner == owner {
			own++
		}
	}
	if all >= MaxFrameworks || own >= MaxFrameworksOfUser {
		return fmt.Errorf("%w: there are %d frameworks, %d of them of this user, and the most are %d and %d: tear down those that are no longer needed",
			dcos.ErrExhausted, all, own, MaxFrameworks, MaxFrameworksOfUser)
	}
	return nil
}

func (x *txn) updateFramework(c UpdateFramework) error {
	f := c.Framework
	old, err := x.activeFramework(f.ID, f.Session)
	if err = cmp.Or(err, f.Check()); err != nil {
		return err
	}
	if f.User != old.User || f.Checkpoint != old.Checkpoint || f.Principal != old.Principal {
		return fmt.Errorf("%w: framework %s cannot change its user, checkpoint or principal", dcos.ErrInvalid, f.ID)
	}
	f.Owner, f.Path, f.Session, f.CreatedAt = old.Owner, old.Path, old.Session, old.CreatedAt
	f.SubscribedAt, f.DisconnectedAt, f.RemovedAt, f.RemovedWhy = old.SubscribedAt, old.DisconnectedAt, 0, ""
	frameworkRows.put(x, &f)
	return nil
}

func (x *txn) disconnectFramework(c DisconnectFramework) error {
	if old, ok := (View{x.t}).Framework(c.ID); ok && !old.Removed() && old.Session == c.Session && old.DisconnectedAt == 0 {
		f := *old
		f.DisconnectedAt = x.t.time
		frameworkRows.put(x, &f)
	}
	return nil
}

func (x *txn) teardownFramework(c TeardownFramework) error {
	v := View{x.t}
	if v.FrameworkRemoved(c.ID) {
		return nil
	}
	old, err := x.activeFramework(c.ID, c.Session)
	if err != nil {
		return err
	}
	f := *old
	f.RemovedAt, f.RemovedWhy = x.t.time, shorten(cmp.Or(c.Why, "torn down by "+cmp.Or(x.principal, "the cluster")), dcos.MaxMessage/2)
	frameworkRows.put(x, &f)
	message := "its framework was removed: " + f.RemovedWhy
	for _, m := range slices.Collect(v.FrameworkTasks(f.ID)) {
		next := *m
		if !m.Ended() {
			x.stopContainer(m.Container.Row(), nil, message)
			next.Latest = dcos.TaskUpdate{State: dcos.MesosKilled, Reason: dcos.ReasonFrameworkRemoved, Message: message, At: x.t.time}
		}
		x.complete(m, &next)
	}
	for _, first := range slices.Collect(v.Executors(f.ID)) { // those without tasks
		for _, k := range slices.Collect(x.t.containersOf(f.ID, first.Node, x.t.frameworkOf(first).Executor)) {
			x.stopContainer(k.ID, nil, message)
		}
	}
	for _, op := range slices.Collect(v.Operations(f.ID)) {
		x.setOperation(op, nil)
	}
	acceptRows.remove(x, string(f.ID))
	x.trimFrameworks()
	return nil
}

// trimFrameworks makes room in the history for a framework that has just entered it.
func (x *txn) trimFrameworks() {
	var oldest *dcos.Framework
	removed := 0
	for f := range frameworkRows.in(x.t).All() {
		if !f.Removed() {
			continue
		}
		if removed++; oldest == nil || f.RemovedAt < oldest.RemovedAt {
			oldest = f
		}
	}
	if removed <= MaxCompletedFrameworks {
		return
	}
	for _, m := range slices.Collect(View{x.t}.CompletedFrameworkTasks(oldest.ID)) {
		x.forgetCompleted(m)
	}
	frameworkRows.remove(x, string(oldest.ID))
	removedFrameworkRows.put(x, &removedFramework{ID: oldest.ID, At: oldest.RemovedAt})
	if removedFrameworkRows.in(x.t).Len() <= MaxRemovedFrameworks {
		return
	}
	ids := slices.Collect(removedFrameworkRows.in(x.t).All())
	slices.SortStableFunc(ids, func(a, b *removedFramework) int { return cmp.Compare(a.At, b.At) })
	for _, r := range ids[:MaxRemovedFrameworks/100] { // many at once, so that sorting is rare
		removedFrameworkRows.remove(x, string(r.ID))
	}
}

// errOwnedApp is the answer to a command for apps that names the app of a run or a framework.
func errOwnedApp(a *dcos.App) error {
	if a.Run != nil {
		return fmt.Errorf("%w: %s is the work of run %s, which alone changes it: stop the run instead", dcos.ErrConflict, a.ID, a.Run.Run)
	}
	return fmt.Errorf("%w: %s is a container of framework %s, which alone changes it: kill its task, or tear the framework down", dcos.ErrConflict, a.ID, a.Framework.ID)
}
