package dispatch

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
)

// addGang tells the launch of a gang's member about the others.
func (c *Core) addGang(l *dcos.Launch, app *dcos.App) {
	if app.Gang() == nil {
		return
	}
	members := c.view.GangOf(app.ID)
	peers := make([]launch.Peer, len(members))
	for i, k := range members {
		n, _ := c.view.Node(k.Node)
		peers[i] = launch.PeerOf(app, k, n)
	}
	launch.Gang(l, app, slices.IndexFunc(members, func(k *dcos.Task) bool { return k.ID == l.Task }), peers)
}
