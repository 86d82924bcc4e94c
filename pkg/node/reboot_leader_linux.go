package node

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/reboot"
	"github.com/dcos-go/dcos/pkg/state"
)

const rebootOrderTimeout = 5 * time.Second

// rebooting drives the rolling reboot for one term.
func (m *master) rebooting(term context.Context) steering {
	var answers map[state.Member]reboot.Answer
	return steering{name: "go on with the reboot", every: reboot.Every, decide: func(v state.View, now dcos.Time) []state.Command {
		if r, ok := v.Reboot(); !ok || r.Left == 0 {
			answers = nil
			return nil
		}
		v, err := m.raft.Read(term) // a leader that is cut off must give no orders
		if err != nil {
			return nil
		}
		cmds, orders := reboot.Step(v, now, m.seenForReboot(answers))
		got := make([]reboot.Answer, len(orders))
		var all sync.WaitGroup
		for i, o := range orders {
			all.Go(func() { got[i] = m.orderReboot(term, v, o) })
		}
		all.Wait()
		answers = make(map[state.Member]reboot.Answer, len(orders))
		for i, o := range orders {
			answers[o.To] = got[i]
		}
		return cmds
	}}
}

func (m *master) seenForReboot(answers map[state.Member]reboot.Answer) reboot.Seen {
	raft := m.raft.Stats()
	seen := reboot.Seen{Leader: m.files.id, Answers: answers, Following: map[dcos.MasterID]bool{m.files.id: !raft.Low}, Serving: map[dcos.NodeID]bool{}}
	for id, f := range raft.Followers {
		seen.Following[id] = f.Lag == 0 && !f.Low && slices.Contains(raft.Answering, id)
	}
	for id, s := range m.dispatch.Standings() {
		seen.Serving[id] = s.Edge != nil && len(s.Edge.Deaf) == 0
	}
	return seen
}

// orderReboot returns the zero answer if the machine gives none.
func (m *master) orderReboot(ctx context.Context, v state.View, o reboot.Order) (a reboot.Answer) {
	if o.To.Master == m.files.id {
		return m.obey(ctx, o)
	}
	ctx, cancel := context.WithTimeout(ctx, rebootOrderTimeout)
	defer cancel()
	var to *api.Peer
	if n, ok := v.Node(o.To.Node); ok && o.To.Master == 0 {
		to = api.NewPeer(func(context.Context) (net.Conn, error) { return m.dialAgent(ctx, n.ID, n.Addr) })
		defer to.Close()
	} else {
		to = m.masterPeer(o.To.Master)
	}
	if err := post(ctx, to, rebootRoute, o, &a); errors.Is(err, dcos.ErrNotFound) {
		a.Refusal = "its dcos is too old: run `dcos upgrade`"
	}
	return a
}
