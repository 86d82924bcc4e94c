package relocate

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// maxStops is how often a move stops its instance before it gives up.
	maxStops = 3
	// noteEvery is how often mere progress is written to the state.
	noteEvery = 2 * time.Second
	// startPatience is how long a moved instance that is not ready keeps the next one from stopping.
	startPatience = 5 * time.Minute
)

// Ask posts an order to a path of an agent's API.
type Ask func(node dcos.NodeID, path string, o wire.CopyOrder) (wire.CopyReport, error)

// Step repeats the orders of a move that is under way, and returns what follows from the answers,
// or nil. The state refuses the command if the view was too old.
func Step(v state.View, m *state.VolumeMove, now dcos.Time, ask Ask) state.Command {
	c := state.AdvanceVolumeMove{Home: m.Home, Round: m.Round, Phase: m.Phase, Bytes: m.Bytes}
	to, known := v.Node(m.To)
	if _, reserved := v.Reservation(m.Copy); !known || !reserved {
		c.Phase, c.Why = state.VolumesFailed, "the target was removed from the cluster"
		return c
	}
	r, wait, sourceSeen := survey(v, m, to, ask)
	switch {
	case r.Ahead || m.Doubt == state.CopyAhead && !r.Done:
		c.Doubt = state.CopyAhead
	case !sourceSeen:
		c.Doubt = state.SourceUnseen
	}
	if r.Bytes > 0 {
		c.Bytes = r.Bytes
	}
	switch last := m.Phase == state.VolumesFinishing; {
	case c.Doubt != state.NoDoubt: // a failure would delete the copy
		c.Phase, c.Why = state.VolumesCopying, cmp.Or(r.Trouble, m.Why)
	case r.Fatal:
		c.Phase, c.Why = state.VolumesFailed, r.Trouble
	case r.Trouble != "" && last && m.Stops >= maxStops:
		c.Phase, c.Why = state.VolumesFailed, fmt.Sprintf("the instance was stopped %d times in vain; the last time, %s", m.Stops, r.Trouble)
	case r.Trouble != "": // the instance does not wait for the target
		c.Phase, c.Why = state.VolumesCopying, r.Trouble
	case wait != "" || !r.Done:
		c.Why = wait
	case last:
		c.Phase = state.VolumesMoved
		if _, res, _ := v.Try(now, c); res.Err() != nil {
			c.Phase, c.Why = state.VolumesFailed, res.Err().Error()
		}
	case m.Stops >= maxStops:
		c.Phase, c.Why = state.VolumesFailed, fmt.Sprintf("the instance was stopped %d times in vain", m.Stops)
	case siblingDown(v, m, now):
		c.Why = "waits until another instance of the app has moved and is ready"
	default:
		c.Phase = state.VolumesFinishing
	}
	c.Why = english.Cut(c.Why, dcos.MaxMessage)
	if c.Phase == m.Phase && c.Doubt == m.Doubt && (c.Why == m.Why && c.Bytes == m.Bytes || max(now, v.Time()).Sub(m.ChangedAt) < noteEvery) {
		return nil
	}
	return c
}

// survey returns the target's report, or whatever stands in its way as trouble. wait says why the
// move cannot enter its next phase although nothing is wrong.
func survey(v state.View, m *state.VolumeMove, to *dcos.Node, ask Ask) (r wire.CopyReport, wait string, sourceSeen bool) {
	from, _ := v.Node(m.From) // a node with volumes cannot be removed
	o := wire.CopyOrder{Round: m.Round, From: m.From, Addr: from.Addr, To: m.To, Last: m.Phase == state.VolumesFinishing}
	var awaited *dcos.Node
	var sharers []*dcos.Task
	if r, ok := v.Reservation(m.Home); ok {
		home := v.HomeIn(r)
		sharers = v.SharingTasks(r)
		o.Instance, o.Epoch, awaited = home.Instance, home.Epoch, v.MayHaveNewer(m.App, &home)
	}
	for i, id := range m.Copies {
		vol, _ := v.Volume(id) // it lasts as long as its reservation
		o.Volumes = append(o.Volumes, wire.VolumeCopy{Volume: m.Volumes[i], Copy: id, Disk: vol.Disk, Bytes: int64(vol.Capacity().Float()) << 20})
	}
	source := askNode(from, wire.PathSendVolumes, o, ask)
	if source.Trouble != "" {
		return wire.CopyReport{Trouble: source.Trouble}, "", false
	}
	if to.LastingDrain() != nil || to.Deactivated != 0 {
		return wire.CopyReport{Trouble: to.Hostname + " was drained or deactivated", Fatal: true}, "", true
	}
	if awaited != nil { // the copy of an outdated source would look like the newest
		return wire.CopyReport{Trouble: "the masters were restored, and " + awaited.Hostname + " may have newer volumes: see `dcos status`"}, "", true
	}
	if s := v.ActiveSeries(m.App); source.Borrowed || s != nil && s.Attempt != nil {
		wait = "waits for a backup or another task that borrows the volumes"
		if o.Last { // it may take long, and may write
			return wire.CopyReport{Trouble: wait}, "", true
		}
	}
	for _, k := range sharers {
		if _, ofRun := v.Run(k.ID.Run()); o.Last || ofRun { // a run that is stopped has failed
			wait = "waits for the end of a task that shares the volumes"
		}
	}
	if vol, _ := v.Volume(m.Volumes[0]); o.Last && (vol.Task != "" || source.Owned) {
		wait = "waits for the instance to stop"
	}
	if o.Last && wait != "" { // the target goes on with the round before
		o.Round, o.Last = o.Round-1, false
	}
	return askNode(to, wire.PathFetchVolumes, o, ask), wait, true
}

func askNode(n *dcos.Node, path string, o wire.CopyOrder, ask Ask) wire.CopyReport {
	if n.State != dcos.NodeActive {
		return wire.CopyReport{Trouble: fmt.Sprintf("%s is %s", n.Hostname, n.State)}
	}
	if n.ShutsDown() {
		return wire.CopyReport{Trouble: n.Hostname + " is shutting down"}
	}
	r, err := ask(n.ID, path, o)
	if err != nil {
		r = wire.CopyReport{Trouble: err.Error()}
	}
	if r.Trouble != "" {
		r.Trouble = n.Hostname + ": " + r.Trouble
	}
	return r
}

// siblingDown reports whether a move would stop an instance while another move keeps one down.
func siblingDown(v state.View, m *state.VolumeMove, now dcos.Time) bool {
	missing := 0 // among the other instances, if this one has a task
	if vol, _ := v.Volume(m.Volumes[0]); vol.Task != "" {
		row, _ := v.App(m.App) // it has a task
		missing = int(row.App.Instances) - 1
		for k := range v.TasksOf(m.App) {
			if k.ID != vol.Task && v.Ready(k.ID) {
				missing--
			}
		}
	}
	for other := range v.VolumeMoves() {
		starts := missing > 0 && other.Phase == state.VolumesMoved && now.Sub(other.ChangedAt) < startPatience
		if other.App == m.App && (starts || other.Phase == state.VolumesFinishing) {
			return true
		}
	}
	return false
}

// Revoke returns the order that ends the target's permission to read the volumes of a move.
func Revoke(m *state.VolumeMove) wire.CopyOrder {
	o := wire.CopyOrder{Round: m.Round + 1}
	for _, id := range m.Volumes {
		o.Volumes = append(o.Volumes, wire.VolumeCopy{Volume: id})
	}
	return o
}
