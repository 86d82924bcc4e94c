package node

import (
	"context"
	"net"
	"os"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/mover"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/gateway"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// hiddenDirs returns the directories that tasks must not see.
func hiddenDirs(c *config.Config) []string {
	dirs := []string{c.DataDir}
	disks, _ := c.FurtherDisks() // the configuration was checked
	for _, d := range disks {
		if os.MkdirAll(d.Path, 0o755) == nil { // it may be mounted later
			dirs = append(dirs, d.Path)
		}
	}
	return dirs
}

// openDisks adds the further disks to the volumes. One that is missing does not keep the agent
// from its other work.
func (a *localAgent) openDisks() {
	disks, _ := a.c.FurtherDisks() // the configuration was checked
	for _, c := range disks {
		d := dcos.Disk{Path: c.Path, Whole: c.Whole, Profile: c.Profile}
		var err error
		if d.Size, err = a.volumes.AddDisk(d); err != nil {
			a.log.Warn("a disk gets no new volumes until the agent starts again", "err", err)
		}
		a.node.Disks = append(a.node.Disks, d)
	}
	a.mover = &mover.Mover{
		Volumes: a.volumes,
		Users:   func(ctx context.Context, id dcos.VolumeID) (bool, bool, error) { return a.core.VolumeUsers(ctx, id) },
		Dial: func(ctx context.Context, node dcos.NodeID, addr string) (net.Conn, error) {
			return link.Dial(ctx, addr, link.ProtoVolume, a.linkConfig(a.files.Renewer.Credentials), link.Expect{Role: dcos.RoleAgent, ID: string(node)})
		},
	}
}

// moverRoutes are for the leader alone: masters pass on no user's request to these paths.
func (a *localAgent) moverRoutes() api.Dialect {
	const move = "Take part in a move of volumes"
	survey := func(_ context.Context, ids []dcos.VolumeID) (dcos.Inventory, error) {
		return a.volumes.Inventory(ids), nil
	}
	return api.Dialect{Name: "volumes", WriteError: api.WriteProblem, Routes: []api.Route{
		gateway.OrderRoute(a.log, wire.PathSendVolumes, move, a.mover.Send), gateway.OrderRoute(a.log, wire.PathFetchVolumes, move, a.mover.Fetch),
		gateway.OrderRoute(a.log, wire.PathSurveyVolumes, "Tell restored masters which volumes are here", survey),
	}}
}

// diskPatience is how long one end of a move may leave data unread, as a busy disk makes it do.
const diskPatience = time.Minute

// serveVolumes answers the agents that fetch volumes from this one.
func (a *localAgent) serveVolumes(ctx context.Context) error {
	defer a.mover.Stop()
	defer context.AfterFunc(ctx, a.mover.Stop)() // Serve waits for the senders, which may not notice a closed connection
	return a.listener.Serve(ctx, link.ProtoVolume, func(c *link.Conn) {
		c.AllowSlowReader(diskPatience)
		if err := a.mover.Serve(ctx, c, dcos.NodeID(c.Peer.ID)); err != nil && ctx.Err() == nil {
			a.log.Info("a volume was not sent", "to", c.Peer.ID, "err", err)
		}
	})
}

// Copy implements controllers.Disks.
func (m *outside) Copy(ctx context.Context, node dcos.NodeID, path string, o wire.CopyOrder) (wire.CopyReport, error) {
	return gateway.Order[wire.CopyReport](ctx, m.gateway, node, path, o)
}

// Inventory implements controllers.Disks.
func (m *outside) Inventory(ctx context.Context, node dcos.NodeID, expected []dcos.VolumeID) (dcos.Inventory, error) {
	return gateway.Order[dcos.Inventory](ctx, m.gateway, node, wire.PathSurveyVolumes, expected)
}
