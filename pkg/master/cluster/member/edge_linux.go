package member

import (
	"context"
	"math/rand/v2"
	"net"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// ownAgent returns the agent in this master's process, which makes the machine an edge of the
// automatic group. It returns "" if there is none, or if the state cannot record it yet.
func (m *Member) ownAgent() dcos.NodeID {
	if cluster, _ := m.Raft.View().Cluster(); cluster.Level < traffic.Level {
		return ""
	}
	return m.Agent
}

// labelWarnings says what finishing an upgrade does to the apps with labels of marathon-lb.
func labelWarnings(v state.View) []string {
	if cluster, _ := v.Cluster(); cluster.Level >= traffic.Level || !v.HasRoutes(dcos.DefaultEdgeGroup) {
		return nil
	}
	after, _, _ := v.Try(v.Time(), state.RaiseLevel{Level: traffic.Level})
	if g, _ := after.EdgeGroup(dcos.DefaultEdgeGroup); !g.Automatic {
		return []string{"an app asks for a host port that edges would take, so they stay off, and the labels of marathon-lb are left to it: " +
			"to switch them on, run `dcos edge set external --automatic`"}
	}
	return []string{"with the new level, machines that are both master and agent serve the apps with labels of marathon-lb to everybody who reaches them: " +
		"see `dcos route list`; `dcos edge set external --nodes none` ends that"}
}

// The edge of a dev cluster has two ports above the service ports, and below those of tasks
// and of outgoing connections.
const firstDevPort, devPorts = 20_001, 10_000

// devEdges returns the command that keeps the edge of a dev cluster on loopback and on ports of
// its own, if the master's row is about to make its agent an edge.
func (m *Member) devEdges(v state.View, own dcos.Master) []state.Command {
	old, _ := v.EdgeGroup(dcos.DefaultEdgeGroup)
	if row, ok := v.Master(own.ID); !m.Dev || !ok || row.Node == own.Node || old.Bind != "" {
		return nil
	}
	g := *old
	g.Bind = m.Config.Bind
	// An edge listens only once it has a route, so a free port may be another cluster's
	// choice. Chance keeps them apart.
	for range 100 {
		g.HTTPPort = firstDevPort + 2*rand.N[uint16](devPorts/2)
		if g.HTTPSPort = g.HTTPPort + 1; isFreePort(g.Bind, g.HTTPPort) && isFreePort(g.Bind, g.HTTPSPort) {
			break
		}
	}
	return []state.Command{state.PutEdgeGroup{Group: g, If: old}}
}

func isFreePort(addr string, port uint16) bool {
	l, err := new(net.ListenConfig).Listen(context.Background(), "tcp", link.HostPort(addr, int(port)))
	return err == nil && l.Close() == nil
}
