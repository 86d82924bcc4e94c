package member

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/master/cluster/roster"
	"github.com/dcos-go/dcos/pkg/state"
)

// addMaster adds a master as a learner. If it replaces members, because its
// data was wiped or its machine reinstalled, it removes them afterwards.
func (m *Member) addMaster(ctx context.Context, row dcos.Master, replaces dcos.MasterID) error {
	release, err := m.memberLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	former, err := roster.Predecessors(m.Raft.View(), row, replaces, m.Alive)
	if err != nil {
		return err
	}
	row.Voter, row.Incarnation, row.Start, row.Hold = false, 0, 0, false
	if err := m.writeRows(ctx, func(v state.View) []state.Command {
		if have, ok := v.Master(row.ID); ok {
			row = roster.WithOwnFields(have, row)
		}
		return []state.Command{state.PutMaster{Master: row}}
	}); err != nil {
		return fmt.Errorf("add master %x: %w", uint64(row.ID), err)
	}
	if err := m.Raft.AddLearner(ctx, row.ID); err != nil {
		return fmt.Errorf("add master %x to raft: %w", uint64(row.ID), err)
	}
	m.Log.Info("master joined", "master", masterdir.Hex(row.ID), "peer", row.Peer, "replaces", len(former))
	for _, id := range former {
		if err := m.removeMember(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// removeMember removes a master from raft and from the state, as far as it is
// in either.
func (m *Member) removeMember(ctx context.Context, id dcos.MasterID) error {
	if roster.IsMember(m.Raft.Stats().Status, id) {
		if err := m.Raft.Remove(ctx, id); err != nil {
			return fmt.Errorf("remove master %s: %w", masterdir.Hex(id), err)
		}
	}
	if err := m.Propose(ctx, state.RemoveMaster{ID: id}); err != nil && !errors.Is(err, dcos.ErrNotFound) {
		return fmt.Errorf("remove the row of master %s: %w", masterdir.Hex(id), err)
	}
	m.Log.Info("master removed", "master", masterdir.Hex(id))
	return nil
}

// findMaster parses the id of a master and returns dcos.ErrNotFound if the
// cluster does not know it.
func (m *Member) findMaster(text string) (dcos.MasterID, error) {
	number, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: %q is not a master's id: see `dcos master list`", dcos.ErrInvalid, text)
	}
	id := dcos.MasterID(number)
	if _, row := m.Raft.View().Master(id); !row && !roster.IsMember(m.Raft.Stats().Status, id) {
		return 0, fmt.Errorf("%w: master %s: see `dcos master list`", dcos.ErrNotFound, text)
	}
	return id, nil
}

// removeMaster removes a master from the group. A live one is removed only if
// leave is set. A leader that is to leave hands over leadership first and
// returns dcos.NotLeader, so that the caller asks the next leader.
func (m *Member) removeMaster(ctx context.Context, text string, leave bool) error {
	release, err := m.memberLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	id, err := m.findMaster(text)
	if err != nil {
		return err
	}
	if !leave && m.Alive(id) {
		return fmt.Errorf("%w: master %s is alive: remove it with `dcos master leave %s`, or stop it first (systemctl stop dcos on its machine)", dcos.ErrConflict, text, text)
	}
	if leave && m.MayLeave != nil {
		if err := m.MayLeave(ctx, id); err != nil {
			return err
		}
	}
	return m.removeMember(ctx, id)
}

// setVote turns a learner into a voter, or a voter into a learner that is not
// promoted automatically.
func (m *Member) setVote(ctx context.Context, text string, vote bool) error {
	release, err := m.memberLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	id, err := m.findMaster(text)
	if err != nil {
		return err
	}
	row, ok := m.Raft.View().Master(id)
	if !ok || !roster.IsMember(m.Raft.Stats().Status, id) {
		return fmt.Errorf("%w: master %s is not a member of raft", dcos.ErrNotFound, text)
	}
	// A leader that demotes itself hands over leadership before anything is written.
	if !vote && id == m.Files.ID {
		return m.Raft.Demote(ctx, id)
	}
	if row.Hold == vote {
		if err := m.Propose(ctx, state.HoldMaster{ID: id, Hold: !vote}); err != nil {
			return fmt.Errorf("save the requested vote of master %s: %w", text, err)
		}
	}
	change := m.Raft.Demote
	if vote {
		change = m.Raft.Promote
	}
	if err := change(ctx, id); err != nil {
		if !vote { // otherwise it would never be promoted again
			err = errors.Join(err, m.Propose(ctx, state.HoldMaster{ID: id}))
		}
		return err
	}
	m.Log.Info("a master's vote was changed by an operator", "master", text, "votes", vote)
	return m.writeRows(ctx, m.changedRows) // at once, so that a list after the change shows it
}

// maintainMembers promotes learners that have caught up, and removes rows without a
// member and a master that is dead.
func (m *Member) maintainMembers(ctx context.Context, term *roster.Term) error {
	release, err := m.memberLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	status, v := m.Raft.Stats().Status, m.Raft.View()
	for _, id := range roster.Candidates(v, status) {
		err := m.Raft.Promote(ctx, id)
		if errors.Is(err, dcos.ErrUnavailable) || errors.Is(err, dcos.ErrConflict) {
			continue // it has not caught up, or too few masters answer
		}
		if err != nil {
			return fmt.Errorf("promote master %s: %w", masterdir.Hex(id), err)
		}
		m.Log.Info("master is now a voter", "master", masterdir.Hex(id))
	}
	for _, id := range roster.Strays(v, status) {
		if err := m.removeMember(ctx, id); err != nil {
			return err
		}
	}
	id, silent := term.DeadMaster(status, m.Alive, time.Now())
	if row, ok := v.Master(id); id == 0 || ok && v.Rebooting(state.Member{Node: row.Node, Master: id}) {
		return nil
	}
	m.Log.Warn("removing a master that does not answer", "master", masterdir.Hex(id), "silent", silent.Round(time.Second))
	return m.removeMember(ctx, id)
}

func (m *Member) retireNodes(ctx context.Context, term *roster.Term) error {
	var cmds []state.Command
	for _, c := range term.Retirements(m.Raft.View(), time.Now()) {
		m.Log.Warn("removing an agent", "node", c.Node, "why", c.Why)
		cmds = append(cmds, c)
	}
	if len(cmds) == 0 {
		return nil
	}
	return m.Propose(ctx, cmds...)
}
