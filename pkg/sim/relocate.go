package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// awaitsHome reports whether an app has unused volumes that are moving or missing, or whose node takes
// no tasks, or waits for a node's answer to restored masters (docs/ops/restore.md#newer-data).
func awaitsHome(v state.View, app dcos.AppID) bool {
	if row, ok := v.App(app); ok && row.App.Resident() && slices.ContainsFunc(slices.Collect(v.Nodes()), state.Awaited) {
		return true
	}
	return slices.ContainsFunc(v.Homes(app), func(h state.Home) bool {
		n, ok := v.Node(h.Node)
		return !h.InUse && (!ok || !n.Schedulable() || v.Moving(h.ID) != nil || h.Has(dcos.VolumeMissing))
	})
}

// volumesUnrest names a volume that is missing, or being moved, backed up or destroyed.
func volumesUnrest(v state.View) string {
	if s := v.ActiveSeries(storeID); s != nil && s.Due != 0 && len(v.Homes(storeID)) > 0 {
		return "a backup of the store is due"
	}
	for s := range v.AllSeries() {
		if s.Attempt != nil { // it goes on when its app is deleted
			return "a backup is under way"
		}
	}
	for vol := range v.Volumes() {
		if m := v.Moving(vol.Reservation); m != nil {
			return fmt.Sprintf("the move of volume %s is %s: %s", vol.ID, m.Phase, m.Why)
		}
		if row, ok := v.App(ownerOf(vol.ID)); vol.Finding == dcos.VolumeMissing && (!ok || row.App.Member == nil) {
			return fmt.Sprintf("volume %s is missing", vol.ID)
		}
		if vol.Dropped {
			return fmt.Sprintf("volume %s is being destroyed", vol.ID)
		}
	}
	return trialsUnrest(v)
}

// movers are the agents' parts in moves and surveys, as a leader finds them.
type movers struct {
	w *world
	// reach returns a node if it answers another one, or the leader for "". Otherwise it returns nil.
	reach func(from, node dcos.NodeID) *site
}

// site is the disk of an agent that answers.
type site struct {
	*volumes
	written func(dcos.VolumeID) bool            // by a process, in truth
	use     func(dcos.VolumeID) agent.VolumeUse // as the agent sees it
}

func (m *master) site(from, node dcos.NodeID) *site {
	host := m.host
	if from != "" {
		host = m.w.machineOf(from).host
	}
	a := m.w.reached(host, node)
	if a == nil {
		return nil
	}
	return &site{&a.disk, func(id dcos.VolumeID) bool { return len(a.disk.owns[a.userOf(id)]) > 0 }, a.core.UseOfVolume}
}

// reached returns the machine of a node if its agent answers a host, or nil.
func (w *world) reached(from int, node dcos.NodeID) *machine {
	if m := w.machineOf(node); m.up && m.core != nil && m.paused <= w.now && w.net.whole(from, m.host) {
		return m
	}
	return nil
}

func (w *world) machineOf(node dcos.NodeID) *machine {
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.id == node })]
}

// Inventory lists the volumes of a node. Many answers are lost.
func (s movers) Inventory(_ context.Context, node dcos.NodeID, expected []dcos.VolumeID) (dcos.Inventory, error) {
	at := s.reach("", node)
	if at == nil || s.w.bad(30) {
		return dcos.Inventory{}, dcos.ErrUnavailable
	}
	in := at.inventory(expected)
	s.w.note("node %s has the volumes %+v", node, in)
	return in, nil
}

// Copy answers as pkg/agent/mover does.
func (s movers) Copy(_ context.Context, node dcos.NodeID, path string, o wire.CopyOrder) (wire.CopyReport, error) {
	id := o.Volumes[0].Volume
	switch at := s.reach("", node); {
	case at == nil:
		return wire.CopyReport{}, dcos.ErrUnavailable
	case path == wire.PathFetchVolumes:
		return s.fetch(at, o), nil
	case at.all[id] == nil:
		return wire.CopyReport{Trouble: "the volume is not on this node"}, nil
	default:
		use := at.use(id)
		if o.Last {
			at.sent[id], at.all[id].moved = true, max(at.all[id].moved, o.Epoch)
		}
		return wire.CopyReport{Owned: use.Owned, Borrowed: use.Borrowed}, nil
	}
}

func (s movers) fetch(at *site, o wire.CopyOrder) wire.CopyReport {
	w, c, source := s.w, o.Volumes[0], s.reach(o.To, o.From)
	if at.gone[c.Copy] {
		return wire.CopyReport{Trouble: "the copy was destroyed", Fatal: true}
	}
	at.fetched[c.Copy] = w.now
	made, err := at.enter(dcos.Mount{Volume: c.Copy, Size: resource.Whole(c.Bytes >> 20)}, 0)
	switch {
	case errors.Is(err, dcos.ErrNotFound):
		return wire.CopyReport{Trouble: err.Error(), Fatal: true}
	case err != nil || made.Sealed > o.Round:
		return wire.CopyReport{Trouble: "the move has gone on", Ahead: true}
	case made.Sealed == o.Round:
		return wire.CopyReport{Done: true}
	case source == nil || source.all[c.Volume] == nil:
		return wire.CopyReport{Trouble: "the volume cannot be read"}
	case w.bad(2):
		return wire.CopyReport{Trouble: "the disk is full", Fatal: true}
	}
	got, done := source.all[c.Volume].content, !w.bad(40)
	got.torn = got.torn || !done || !o.Last || source.written(c.Volume)
	w.data.replace(made, got, "overwritten by a move")
	made.Sealed, made.Instance, made.moved = 0, "", 0
	if done && o.Last {
		made.Sealed, made.Instance, made.moved = o.Round, o.Instance, o.Epoch
	}
	return wire.CopyReport{Done: done}
}

// moveRow checks that a copy becomes the home only with all that was written to its source.
func (c *checker) moveRow(ch *state.Change) {
	move, _ := ch.New.(*state.VolumeMove)
	if move == nil {
		return
	}
	if c.w.note("state: the move of volume %s to %s is %s, doubt %d: %s", move.Volumes[0], move.Copies[0], move.Phase, move.Doubt, move.Why); !move.Ended() {
		return
	}
	c.w.count("volume " + string(move.Phase))
	if move.Phase != state.VolumesMoved || ch.Cause == "report-survey" || c.copied[move.From] || c.copied[move.To] { // a survey keeps both sides
		return
	}
	from, to := c.w.machineOf(move.From).disk.all[move.Volumes[0]], c.w.machineOf(move.To).disk.all[move.Copies[0]]
	if to == nil || to.torn || from != nil && to.writes < from.writes {
		c.w.fail("volume %s has %+v, but is replaced by a copy with %+v", move.Volumes[0], from, to)
	}
}
