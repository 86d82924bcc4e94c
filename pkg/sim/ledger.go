package sim

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// ledger knows what processes have written, and which disks have it. It fails a run in which the
// newest copy is deleted or passed over, unless that data was given up. It never asks the state
// where data is, and a restore of the masters makes it forget nothing.
type ledger struct {
	w      *world
	owners map[dcos.AppID]*holdings
	// doomed are the volumes that a user or a framework has asked to destroy, by id or by name.
	doomed map[string]bool
	// heard is the index from which restored masters must know of each node. It is nil without a restore.
	heard   map[dcos.NodeID]dcos.Epoch
	backups map[string]sealedBackup // the last acknowledged backup of each series
	parts   map[string]string       // the instance whose volume is in each part of a backup
	adopted int                     // homes of the store that surveys have made
}

// holdings are the data of an app, of one instance of a service, or of one volume of a framework.
type holdings struct {
	all     []*dataset
	most    int        // instances that users have ever asked for
	extra   int        // datasets that began while the masters could not know better
	givenUp dcos.Epoch // what tasks up to this one wrote last may go
}

// dataset is the data of one instance. It begins with the first write to an empty volume.
type dataset struct {
	of     *holdings
	acked  int        // writes
	writer dcos.Epoch // of the last
	copies []*volume
	part   string // of a backup, if it began with one
	void   bool   // an accident has taken it, or it was replaced on request
}

// content is what a volume holds.
type content struct {
	data   *dataset // nil if it is empty
	writes int
	torn   bool // it is a copy that is incomplete, or was made while its source was in use
}

func newLedger(w *world) *ledger {
	return &ledger{w: w, owners: map[dcos.AppID]*holdings{}, doomed: map[string]bool{}, backups: map[string]sealedBackup{}, parts: map[string]string{}}
}

func (l *ledger) of(app dcos.AppID) *holdings {
	if l.owners[app] == nil {
		l.owners[app] = &holdings{most: 1}
	}
	return l.owners[app]
}

// wants records that a user asks for instances of an app.
func (l *ledger) wants(app dcos.AppID, instances int) {
	l.of(app).most = max(l.of(app).most, instances)
}

func ownerOf(id dcos.VolumeID) dcos.AppID {
	if app, _, ok := id.Origin(); ok && app != dcos.FrameworksPath {
		return app
	}
	return dcos.AppID(id)
}

// String says what a volume is and holds.
func (v *volume) String() string {
	return fmt.Sprintf("%s on %s (%d writes, torn: %v)", v.ID, v.node, v.writes, v.torn)
}

// hold replaces the content of a volume.
func (v *volume) hold(c content) {
	if v.content = c; c.data != nil && !slices.Contains(c.data.copies, v) {
		c.data.copies = append(c.data.copies, v)
	}
}

// newest returns the volumes that have all acknowledged writes.
func (d *dataset) newest() []*volume {
	return slices.DeleteFunc(slices.Clone(d.copies), func(v *volume) bool { return v.content != content{data: d, writes: d.acked} })
}

func (l *ledger) isDoomed(v *volume) bool { return l.doomed[string(v.ID)] }

// needed reports whether nobody has given a dataset up.
func (l *ledger) needed(d *dataset) bool {
	return !d.void && d.writer > d.of.givenUp && !slices.ContainsFunc(d.newest(), l.isDoomed)
}

// write acknowledges a write by the task that has a volume.
func (l *ledger) write(v *volume) {
	h, d := l.of(ownerOf(v.ID)), v.data
	switch {
	case d != nil && d.part != "" && d.acked == 0:
		l.resumes(v)
	case d != nil && (v.torn || v.writes < d.acked):
		if l.needed(d) {
			l.passedOver(v, d)
		} else {
			d.void = true
		}
		d = nil
	case v.Epoch > h.givenUp && (d == nil || d.writer <= h.givenUp):
		l.begins(v, h)
	}
	if d == nil {
		d = &dataset{of: h}
		h.all = append(h.all, d)
	}
	d.acked, d.writer = d.acked+1, v.Epoch
	v.hold(content{data: d, writes: d.acked})
	l.w.count("volume written")
}

// begins checks that an instance starts empty, or on what was given up, only if no data is there for it.
func (l *ledger) begins(v *volume, h *holdings) {
	var others []*dataset
	for _, d := range h.all {
		if d.void = d.void || slices.ContainsFunc(d.newest(), l.isDoomed); l.needed(d) {
			others = append(others, d)
		}
	}
	if len(others) >= h.most+h.extra {
		l.passedOver(v, others...)
	}
}

// passedOver fails the run, unless the better data lies on a node for which restored masters cannot
// wait: see "Newer data" in docs/ops/restore.md. Even then it must not be deleted.
func (l *ledger) passedOver(v *volume, better ...*dataset) {
	var newest []*volume
	for _, d := range better {
		newest = append(newest, d.newest()...)
	}
	for _, o := range newest {
		if at, ok := l.heard[o.node]; l.heard != nil && (!ok || v.Epoch <= at) {
			l.w.count("data on a node that is not awaited")
			o.data.of.extra++
			return
		}
	}
	l.w.fail("data is passed over: a task writes to %v, but the newest is in %v", v, newest)
}

// replace checks that the cluster may delete or overwrite the content of a volume, and does so.
func (l *ledger) replace(v *volume, by content, act string) {
	d, was := v.data, *v
	needed := d != nil && l.needed(d)
	if v.hold(by); d == nil || len(d.newest()) > 0 && !l.isDoomed(v) {
		return
	}
	if needed && len(d.newest()) == 0 {
		l.w.fail("data is lost: %s, the only copy of the newest, is %s", &was, act)
	}
	d.void = d.void || !needed
}

// lose empties a volume by an accident, for which the cluster is not to blame.
func (l *ledger) lose(v *volume) {
	l.doomed[string(v.ID)] = true
	l.replace(v, content{}, "lost")
}

// restored notes for which nodes the masters of a snapshot can wait.
func (l *ledger) restored(v state.View) {
	before := l.heard
	l.heard = map[dcos.NodeID]dcos.Epoch{}
	info, _ := v.Cluster()
	for n := range v.Nodes() {
		at, ok := before[n.ID]
		if !ok && before != nil {
			at = dcos.Epoch(v.Index())
		}
		if n.State != dcos.NodeLost && info.Level >= surveyLevel {
			l.heard[n.ID] = at
		}
	}
	l.newestBackups(v)
}

// surveyLevel is the first feature level at which restored masters ask the nodes.
const surveyLevel = 5

// changed learns from a commit when orders to give data up take effect, and when a node has answered.
func (l *ledger) changed(c state.Commit, ch *state.Change) {
	switch row := ch.New.(type) {
	case *dcos.Node:
		if _, ok := l.heard[row.ID]; !ok && c.View.Restored() != 0 && row.Survey == dcos.Surveyed {
			l.heard[row.ID] = dcos.Epoch(c.Index)
		}
	case *dcos.Volume:
		l.w.note("state: volume %s on %s: epoch %d, finding %d, dropped %v, by %s", row.ID, row.Node, row.Epoch, row.Finding, row.Dropped, ch.Cause)
		if l.doomed[row.Name] {
			l.doomed[string(row.ID)] = true
		}
		if old, _ := ch.Old.(*dcos.Volume); ch.Cause == "report-survey" && (old == nil || old.CopyOf != "") {
			if l.w.count("volume found"); ownerOf(row.ID) == storeID {
				l.adopted++
			}
		}
	case *state.AppRow:
		if old, _ := ch.Old.(*state.AppRow); old != nil && row.App.Member != nil {
			if row.App.Member.Fresh != old.App.Member.Fresh || row.Deleting && !old.Deleting && !l.w.service.keepsData(c.View, row.App) {
				l.of(row.App.ID).givenUp = dcos.Epoch(c.Index) // its service replaces or removes it
			}
		}
	case *dcos.BackupSeries:
		l.w.note("state: backups of %s at %s: %d begun, the last at %s, behind %d, listed %s", row.Of, c.View.Time(), row.Begun, row.BegunAt, row.Behind, lastBackup(row))
		if name := lastBackup(row); name != lastBackup(ch.Old) {
			l.backups[row.ID] = sealedBackup{name, row.Era}
		}
		l.newestBackups(c.View)
	}
}
