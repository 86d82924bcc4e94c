package dispatch

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
)

// addGang tells the launch of a gang's member about the others, and completes that of a batch script.
func (c *Core) addGang(l *dcos.Launch, app *dcos.App, t *dcos.Task) error {
	var peers []launch.Peer
	rank, g := 0, app.Gang()
	if g != nil {
		members := c.view.GangOf(app.ID)
		for _, k := range members {
			n, _ := c.view.Node(k.Node)
			peers = append(peers, launch.PeerOf(app, k, n))
		}
		rank = slices.IndexFunc(members, func(k *dcos.Task) bool { return k.ID == l.Task })
		launch.Gang(l, app, rank, peers)
	}
	if g == nil || !g.Led {
		launch.Batch(l, app, t, 0, nil, nil)
		return nil
	}
	if c.keys == nil {
		return contentError{errNoKeys}
	}
	key, err := c.keys().GangKey(app.Run.Run, t.Attempt, t.PlacedAt)
	if err != nil {
		return contentError{err}
	}
	launch.Batch(l, app, t, rank, peers, key)
	return nil
}
