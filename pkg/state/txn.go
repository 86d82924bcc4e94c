package state

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/rowfile"
	"github.com/dcos-go/dcos/pkg/state/slots"
)

// txn applies one entry. All rows are written by put and remove, which update
// the hash and record the changes.
type txn struct {
	t         *tables
	principal string
	cause     string // the current command
	changes   []Change
	// removedApps holds the apps removed in this entry. An app created again in
	// the same entry would get the same incarnation, and hence the same task
	// ids.
	removedApps map[dcos.AppID]bool
	serial      uint64 // distinguishes deployments started in this entry
	audited     int    // audit rows written in this entry
	withService bool   // the commands being applied together change a service
	serials     uint64 // see nextSerial
	acceptedAt  uint64 // the serial at which the current Accept began
	// unfollowed are the changes of containers that their frameworks' tasks have yet to follow.
	unfollowed []containerChange
	// halted are the members of gangs that the current command has ended or told to stop.
	halted []*dcos.Task
	// remains are those of the tasks that have ended in this entry.
	remains map[dcos.TaskID]*dcos.Remains
	// group is the deployment whose action is being carried out, if any.
	group *GroupDeployment
	// fatal is an error that must stop the process. The whole entry is then
	// discarded.
	fatal error
	sums  *rowfile.Hasher

	// lastTask is the task that was looked up last, lastSlot its slot at that
	// time.
	lastTask  *dcos.Task
	lastSlot  slots.Slot
	taskSlots *slots.Lookup[dcos.Task]
}

func newTxn(t *tables, sums *rowfile.Hasher) *txn {
	return &txn{t: t, sums: sums, removedApps: map[dcos.AppID]bool{}}
}

func (x *txn) recordChange(name Table, key string, before, after any) {
	x.sums.Use(x.t.hashFunction())
	if before != nil {
		x.t.sum.Sub(x.sums.Removed(uint8(name), before))
	}
	if after != nil {
		x.t.sum.Add(x.sums.Added(uint8(name), after))
	}
	if name == TableNodes {
		b, _ := before.(*dcos.Node)
		a, _ := after.(*dcos.Node)
		x.t.reindexNode(b, a)
	}
	if name < firstHidden {
		x.changes = append(x.changes, Change{Table: name, Key: key, Old: before, New: after, Cause: x.cause, Principal: x.principal})
	}
}

// put writes a row, which must not change afterwards.
func put[T any](x *txn, name Table, in *table[T], key string, row *T) {
	old, had := in.Set(key, row)
	if had {
		x.recordChange(name, key, old, row)
	} else {
		x.recordChange(name, key, nil, row)
	}
}

// remove deletes a row and reports whether it existed.
func remove[T any](x *txn, name Table, from *table[T], key string) (ok bool) {
	old, had := from.Delete(key)
	if had {
		x.recordChange(name, key, old, nil)
	}
	return had
}
