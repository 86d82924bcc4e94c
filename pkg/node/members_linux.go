package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/roster"
	"github.com/dcos-go/dcos/pkg/state"
)

// ctxLock is a mutex whose acquisition can be canceled. Changing the group of
// masters takes several steps, of raft and of the rows that mirror it, and must
// be done one at a time.
type ctxLock chan struct{}

func (l ctxLock) acquire(ctx context.Context) (release func(), err error) {
	select {
	case l <- struct{}{}:
		return func() { <-l }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: another change of the masters is in progress: %w", dcos.ErrUnavailable, ctx.Err())
	}
}

// admit registers a machine before it gets its certificate, and consumes a
// single-use token. A machine that misses the answer needs a new token.
func (m *master) admit(ctx context.Context, id dcos.Identity, req auth.JoinRequest) error {
	if err := m.register(ctx, id, req); err != nil || !auth.TermsOf(req.Token).Once {
		return err
	}
	var err error
	if m.Leads() {
		err = m.propose(ctx, state.RemoveToken{ID: req.Token})
	} else {
		err = m.callLeader(ctx, http.MethodDelete, "/dcos/v1/tokens/"+req.Token, nil)
	}
	if errors.Is(err, dcos.ErrNotFound) {
		return fmt.Errorf("%w: join token %s was for one machine and has been used: create a new one", dcos.ErrDenied, req.Token)
	}
	return err
}

// register adds a joining master to the group as a learner, which only the
// leader can do.
func (m *master) register(ctx context.Context, id dcos.Identity, req auth.JoinRequest) error {
	number, ok := id.Master()
	if !ok {
		if err := m.checkAddress(id, req); err != nil {
			return err
		}
		return m.readmit(ctx, id)
	}
	row := dcos.Master{ID: number, Name: nameOf(req.Hosts, id.ID), Peer: req.Peer, API: req.API, Level: req.Level, Version: req.Build}
	if m.Leads() {
		return m.addMaster(ctx, row, 0)
	}
	return m.callLeader(ctx, http.MethodPost, memberRoute, newMember{Master: row})
}

// checkAddress makes a joining agent wait while another one has its address.
func (m *master) checkAddress(id dcos.Identity, req auth.JoinRequest) error {
	for n := range m.raft.View().Nodes() {
		if n.Addr == req.Peer && n.State == dcos.NodeActive && string(n.ID) != id.ID { // its predecessor soon is not active
			return fmt.Errorf("%w: node %s (%s) has the same address, %s: give each machine the address at which the others reach it (--set advertise=ADDRESS)",
				dcos.ErrUnavailable, n.Hostname, n.ID, n.Addr)
		}
	}
	return nil
}

// readmit allows the agent of a removed machine to join again, since it has
// shown a token. Other agents are registered by their first session.
func (m *master) readmit(ctx context.Context, id dcos.Identity) error {
	n, _ := id.Node()
	if _, removed := m.raft.View().RemovedNode(n); !removed {
		return nil
	}
	if !m.Leads() {
		return fmt.Errorf("%w: this machine was removed from the cluster, and only the leading master can admit it again: join there (dcos master list shows the leader)", dcos.ErrUnavailable)
	}
	return m.propose(ctx, state.ReadmitNode{Node: n})
}

// nameOf returns the host name among a machine's names and addresses, or
// otherwise if there is none.
func nameOf(hosts []string, otherwise string) string {
	for _, h := range hosts {
		if net.ParseIP(h) == nil && h != "localhost" {
			return h
		}
	}
	return otherwise
}

// addMaster adds a master as a learner. If it replaces members, because its
// data was wiped or its machine reinstalled, it removes them afterwards.
func (m *master) addMaster(ctx context.Context, row dcos.Master, replaces dcos.MasterID) error {
	release, err := m.memberLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	former, err := roster.Predecessors(m.raft.View(), row, replaces, m.alive)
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
	if err := m.raft.AddLearner(ctx, row.ID); err != nil {
		return fmt.Errorf("add master %x to raft: %w", uint64(row.ID), err)
	}
	m.log.Info("master joined", "master", hex(row.ID), "peer", row.Peer, "replaces", len(former))
	for _, id := range former {
		if err := m.removeMember(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

func hex(id dcos.MasterID) string { return fmt.Sprintf("%016x", uint64(id)) }

// removeMember removes a master from raft and from the state, as far as it is
// in either.
func (m *master) removeMember(ctx context.Context, id dcos.MasterID) error {
	if roster.IsMember(m.raft.Stats().Status, id) {
		if err := m.raft.Remove(ctx, id); err != nil {
			return fmt.Errorf("remove master %s: %w", hex(id), err)
		}
	}
	if err := m.propose(ctx, state.RemoveMaster{ID: id}); err != nil && !errors.Is(err, dcos.ErrNotFound) {
		return fmt.Errorf("remove the row of master %s: %w", hex(id), err)
	}
	m.log.Info("master removed", "master", hex(id))
	return nil
}

// findMaster parses the id of a master and returns dcos.ErrNotFound if the
// cluster does not know it.
func (m *master) findMaster(text string) (dcos.MasterID, error) {
	number, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: %q is not a master's id: see `dcos master list`", dcos.ErrInvalid, text)
	}
	id := dcos.MasterID(number)
	if _, row := m.raft.View().Master(id); !row && !roster.IsMember(m.raft.Stats().Status, id) {
		return 0, fmt.Errorf("%w: master %s: see `dcos master list`", dcos.ErrNotFound, text)
	}
	return id, nil
}

// removeMaster removes a master from the group. A live one is removed only if
// leave is set. A leader that is to leave hands over leadership first and
// returns dcos.NotLeader, so that the caller asks the next leader.
func (m *master) removeMaster(ctx context.Context, text string, leave bool) error {
	release, err := m.memberLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	id, err := m.findMaster(text)
	if err != nil {
		return err
	}
	if !leave && m.alive(id) {
		return fmt.Errorf("%w: master %s is alive: remove it with `dcos master leave %s`, or stop it first (systemctl stop dcos on its machine)", dcos.ErrConflict, text, text)
	}
	return m.removeMember(ctx, id)
}

// setVote turns a learner into a voter, or a voter into a learner that is not
// promoted automatically.
func (m *master) setVote(ctx context.Context, text string, vote bool) error {
	release, err := m.memberLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	id, err := m.findMaster(text)
	if err != nil {
		return err
	}
	row, ok := m.raft.View().Master(id)
	if !ok || !roster.IsMember(m.raft.Stats().Status, id) {
		return fmt.Errorf("%w: master %s is not a member of raft", dcos.ErrNotFound, text)
	}
	// A leader that demotes itself hands over leadership before anything is written.
	if !vote && id == m.files.id {
		return m.raft.Demote(ctx, id)
	}
	if row.Hold == vote {
		if err := m.propose(ctx, state.HoldMaster{ID: id, Hold: !vote}); err != nil {
			return fmt.Errorf("save the requested vote of master %s: %w", text, err)
		}
	}
	change := m.raft.Demote
	if vote {
		change = m.raft.Promote
	}
	if err := change(ctx, id); err != nil {
		if !vote { // otherwise it would never be promoted again
			err = errors.Join(err, m.unhold(ctx, id))
		}
		return err
	}
	m.log.Info("a master's vote was changed by an operator", "master", text, "votes", vote)
	return m.updateRows(ctx)
}

// unhold allows a master to be promoted automatically again.
func (m *master) unhold(ctx context.Context, id dcos.MasterID) error {
	return m.propose(ctx, state.HoldMaster{ID: id})
}

// updateRows brings the masters' rows up to date immediately, so that a list
// after a change shows it.
func (m *master) updateRows(ctx context.Context) error {
	return m.writeRows(ctx, m.changedRows)
}

// maintainMembers promotes learners that have caught up, and removes rows without a
// member and a master that is dead.
func (m *master) maintainMembers(ctx context.Context, term *roster.Term) error {
	release, err := m.memberLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	status, v := m.raft.Stats().Status, m.raft.View()
	for _, id := range roster.Candidates(v, status) {
		err := m.raft.Promote(ctx, id)
		if errors.Is(err, dcos.ErrUnavailable) || errors.Is(err, dcos.ErrConflict) {
			continue // it has not caught up, or too few masters answer
		}
		if err != nil {
			return fmt.Errorf("promote master %s: %w", hex(id), err)
		}
		m.log.Info("master is now a voter", "master", hex(id))
	}
	for _, id := range roster.Strays(v, status) {
		if err := m.removeMember(ctx, id); err != nil {
			return err
		}
	}
	id, silent := term.DeadMaster(status, m.alive, time.Now())
	if row, ok := v.Master(id); id == 0 || ok && v.Rebooting(state.Member{Node: row.Node, Master: id}) {
		return nil
	}
	m.log.Warn("removing a master that does not answer", "master", hex(id), "silent", silent.Round(time.Second))
	return m.removeMember(ctx, id)
}

func (m *master) retireNodes(ctx context.Context, term *roster.Term) error {
	var cmds []state.Command
	for _, c := range term.Retirements(m.raft.View(), time.Now()) {
		m.log.Warn("removing an agent", "node", c.Node, "why", c.Why)
		cmds = append(cmds, c)
	}
	if len(cmds) == 0 {
		return nil
	}
	return m.propose(ctx, cmds...)
}
