package membership

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/serf/serf"
)

// The library's rounds of gossip wake the process even if there is nothing to tell, so they
// run only with the probes. News gets extra rounds, the first at once.
const (
	roundNodes  = 10 // members that a round goes to
	extraRounds = 2  // enough for all repetitions of a message among maxMembers
	masterRound = 200 * time.Millisecond
	agentRound  = 500 * time.Millisecond

	leaderRepeats = 2
	repeatPause   = 2 * time.Second
)

// hurry asks for extra rounds.
func (g *Gossip) hurry() {
	select {
	case g.news <- struct{}{}:
	default:
	}
}

// spreadNews runs the extra rounds until serf ends. They consist of pings, to which the
// library adds the messages that wait.
func (g *Gossip) spreadNews() {
	var pings sync.WaitGroup
	defer pings.Wait()
	pause := agentRound
	if g.cfg.Master != 0 {
		pause = masterRound
	}
	for {
		select {
		case <-g.news:
		case <-g.serf.ShutdownCh():
			return
		}
		me := g.cfg.name()
		others := slices.DeleteFunc(g.serf.Members(), func(m serf.Member) bool { return m.Status != serf.StatusAlive || m.Name == me })
		for range extraRounds {
			for _, i := range rand.Perm(len(others))[:min(len(others), roundNodes)] { //nolint:gosec // whom to tell first is no secret
				m := others[i]
				pings.Go(func() { // until the answer, or the timeout of probes
					_, _ = g.serf.Memberlist().Ping(m.Name, &net.UDPAddr{IP: m.Addr, Port: int(m.Port)}) // probes judge who is up
				})
			}
			select {
			case <-time.After(pause):
			case <-g.serf.ShutdownCh():
				return
			}
		}
		if g.serf.State() == serf.SerfLeaving {
			g.hurry()
		}
	}
}

// repeatLeading announces each change of leadership again, until ctx or serf ends. Now and then a member
// gets no copy of a message, and would wait half a minute or more for the next exchange of all state.
func (g *Gossip) repeatLeading(ctx context.Context) {
	for left := 0; ; {
		var due <-chan time.Time
		if left > 0 {
			due = time.After(repeatPause)
		}
		select {
		case <-g.elected:
			left = leaderRepeats
		case <-due:
			left--
			g.tagging <- struct{}{}                             // the library reads the tags
			_ = g.serf.Memberlist().UpdateNode(time.Nanosecond) // it fails only in that the message is sent later
			<-g.tagging
		case <-ctx.Done():
			return
		case <-g.serf.ShutdownCh():
			return
		}
	}
}
