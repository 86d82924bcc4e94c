package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/relocate"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// moveVolumes has users begin and cancel moves of the store's volumes, until the faults end.
func (c *client) moveVolumes() {
	w := c.w
	if !w.rules.store {
		return
	}
	w.after(w.rng.between(time.Second, 15*time.Second), "user moves a volume", 0, func() {
		if w.calm {
			c.cancelHopelessMoves()
			return
		}
		if m := c.any(); m.up {
			if cmd := c.moveOrCancel(m.store.View()); cmd != nil {
				c.sendAs(state.Origin{Principal: "user"}, []state.Command{cmd}, func([]state.Item, error) {})
			}
		}
		c.moveVolumes()
	})
}

// cancelHopelessMoves cancels the moves whose source is not on its disk, or whose copy is
// ahead of masters that were restored. Only an operator may give these up.
func (c *client) cancelHopelessMoves() {
	if l := c.w.aLeader(); l != nil {
		for m := range l.store.View().VolumeMoves() {
			from, to := c.w.machineOf(m.From).disk.all[m.Volumes[0]], c.w.machineOf(m.To).disk.all[m.Copies[0]]
			if moveShown(l.store.View(), m) && (from == nil || to != nil && to.sealed > m.Round) {
				c.send(state.CancelVolumeMove{Home: m.Home, Force: true}, func(state.Item, error) {})
			}
		}
	}
	c.w.after(2*time.Second, "user cancels moves", 0, c.cancelHopelessMoves)
}

// awaitsHome reports whether an app has unused volumes that are moving, or whose node takes no tasks.
func awaitsHome(v state.View, app dcos.AppID) bool {
	return slices.ContainsFunc(v.Homes(app), func(h state.Home) bool {
		n, ok := v.Node(h.Node)
		return !h.InUse && (!ok || !n.Schedulable() || v.Moving(h.ID) != nil)
	})
}

// volumesUnrest names a volume that is being moved or destroyed.
func volumesUnrest(v state.View) string {
	for vol := range v.Volumes() {
		if m := v.Moving(vol.Reservation); m != nil {
			return fmt.Sprintf("the move of volume %s is %s: %s", vol.ID, m.Phase, m.Why)
		}
		if vol.Dropped {
			return fmt.Sprintf("volume %s is being destroyed", vol.ID)
		}
	}
	return ""
}

func (c *client) moveOrCancel(v state.View) state.Command {
	homes := v.Homes(storeID)
	if len(homes) == 0 {
		return nil
	}
	home := homes[c.w.rng.below(len(homes))]
	if v.Moving(home.ID) != nil && c.w.rng.one(3) {
		return state.CancelVolumeMove{Home: home.ID}
	}
	if cmd, err := relocate.Plan(v, home.Volumes[0].ID, nil); err == nil {
		return cmd
	}
	return nil
}

// driveMoves is the leader's loop that takes moves through their phases. It ends with the role.
func (m *master) driveMoves(role int) {
	if !m.w.rules.store && m.store.View().Restored() == 0 {
		return
	}
	m.after(500*time.Millisecond, "move volumes", func() {
		if !m.valid(role) {
			return
		}
		m.survey(role)
		v := m.store.View()
		for move := range v.VolumeMoves() {
			if move.Ended() || !m.valid(role) {
				continue
			}
			if cmd := relocate.Step(v, move, dcos.TimeOf(m.clock.wall()), m.orderCopy); cmd != nil {
				m.propose(state.Origin{}, []state.Command{cmd}, func(state.Result, error) {})
			}
		}
		m.driveMoves(role)
	})
}

// survey lets the agents of a restored cluster answer, so that instances stop waiting for them. They
// name no volumes: the checker's books begin anew with a restore.
func (m *master) survey(role int) {
	v := m.store.View()
	for n := range v.Nodes() {
		if n.Survey != dcos.Surveyed && m.valid(role) {
			m.propose(state.Origin{}, []state.Command{state.ReportSurvey{Node: n.ID, Asked: v.Index()}}, func(state.Result, error) {})
		}
	}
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

// orderCopy answers as pkg/agent/mover does. The agent's real core says who uses a volume.
func (m *master) orderCopy(node dcos.NodeID, path string, o wire.CopyOrder) (wire.CopyReport, error) {
	w, c := m.w, o.Volumes[0]
	agent := w.reached(m.host, node)
	if agent == nil {
		return wire.CopyReport{}, dcos.ErrUnavailable
	}
	source := w.reached(agent.host, o.From)
	switch had := agent.disk.all[c.Copy]; {
	case source == nil || source.disk.all[c.Volume] == nil:
		return wire.CopyReport{Trouble: "the volume cannot be read"}, nil
	case path == wire.PathSendVolumes:
		use := agent.core.UseOfVolume(c.Volume)
		return wire.CopyReport{Owned: use.Owned, Borrowed: use.Borrowed}, nil
	case had != nil && had.sealed > o.Round:
		return wire.CopyReport{Trouble: "the move has gone on", Ahead: true}, nil
	case had != nil && had.sealed == o.Round:
		return wire.CopyReport{Done: true}, nil
	case w.bad(2):
		return wire.CopyReport{Trouble: "the disk is full", Fatal: true}, nil
	case w.bad(40):
		agent.disk.all[c.Copy] = &volume{torn: true}
		return wire.CopyReport{}, nil
	}
	made := &volume{writers: source.disk.all[c.Volume].writers, torn: source.userOf(c.Volume) != ""}
	if agent.disk.all[c.Copy] = made; o.Last {
		made.sealed = o.Round
	}
	return wire.CopyReport{Done: true}, nil
}

// moveRow checks that a copy becomes the home only with all that was written to its source.
func (c *checker) moveRow(ch *state.Change) {
	move, _ := ch.New.(*state.VolumeMove)
	if move == nil || !move.Ended() {
		return
	}
	c.w.count("volume " + string(move.Phase))
	if move.Phase != state.VolumesMoved || c.copied[move.From] || c.copied[move.To] {
		return
	}
	from, to := c.w.machineOf(move.From).disk.all[move.Volumes[0]], c.w.machineOf(move.To).disk.all[move.Copies[0]]
	if to == nil || to.torn || from != nil && to.writers < from.writers {
		c.w.fail("volume %s has %+v, but is replaced by a copy with %+v", move.Volumes[0], from, to)
	}
}
