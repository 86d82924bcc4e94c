package state

import (
	"fmt"
	"io"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/rowfile"
)

// coverLevel is the feature level of a cover: that of the first release that could
// save snapshots.
const coverLevel = 2

// WriteCover writes a snapshot of feature level 2 that describes the view: its index
// and time, and its masters, nodes, apps, tasks, packages and users with nothing but
// their ids. Released command lines read a snapshot before they keep it, and call
// higher levels damaged. They accept a file in which a cover precedes the state.
//
// The cover's cluster id has a remark appended, so that those builds refuse to restore
// it: they would create a cluster without definitions.
func (v View) WriteCover(to io.Writer) error {
	header := snapshotHeader{Format: snapshotFormat, Level: coverLevel, Index: v.t.index, Time: v.t.time}
	sums := newHasher()
	v.coverRows(func(table Table, row any) {
		header.Rows++
		header.Sum.Add(sums.Of(uint8(table), row))
	})
	w := rowfile.NewWriter(to, snapshotMagic)
	w.Frame(encodeRow(header))
	v.coverRows(func(table Table, row any) {
		w.Row(uint8(table), "", func(b []byte) []byte { return appendRowTo(b, row) })
	})
	if err := w.Close(); err != nil {
		return fmt.Errorf("write the cover of the snapshot at index %d: %w", v.t.index, err)
	}
	return nil
}

// coverRows calls row for each row of the cover, in the order of snapshots.
func (v View) coverRows(row func(Table, any)) {
	info := v.t.cluster
	id := fmt.Sprintf("%s [restore it with a dcos of feature level %d or higher]", info.ID, info.Level)
	row(TableCluster, &dcos.ClusterInfo{ID: id, Name: info.Name, Level: coverLevel})
	for m := range v.Masters() {
		row(TableMasters, &dcos.Master{ID: m.ID})
	}
	for n := range v.Nodes() {
		row(TableNodes, &dcos.Node{ID: n.ID})
	}
	for a := range v.AllApps() {
		row(TableVersions, &dcos.App{ID: a.App.ID, Version: a.App.Version})
	}
	for a := range v.AllApps() {
		row(TableApps, &AppRow{App: &dcos.App{ID: a.App.ID, Version: a.App.Version}})
	}
	for k := range v.Tasks() {
		row(TableTasks, &dcos.Task{ID: k.ID, App: k.App, Ordinal: k.Ordinal, Attempt: k.Attempt, State: dcos.TaskKilled, Final: true})
	}
	for p := range v.Packages() {
		row(TablePackages, &dcos.Package{App: p.App})
	}
	for u := range v.Users() {
		row(TableUsers, &dcos.User{ID: u.ID})
	}
}
