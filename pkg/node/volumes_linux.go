package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/mover"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	orderTimeout = 10 * time.Second
	// diskPatience is how long one end of a move may leave data unread, as a busy disk makes it do.
	diskPatience = time.Minute
	maxReport    = state.MaxEntry * 7 / 8 // bytes; an inventory must fit into the log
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
			return link.Dial(ctx, addr, link.ProtoVolume, a.linkConfig(a.files.renewer.Credentials), link.Expect{Role: dcos.RoleAgent, ID: string(node)})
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
		orderRoute(a, wire.PathSendVolumes, move, a.mover.Send), orderRoute(a, wire.PathFetchVolumes, move, a.mover.Fetch),
		orderRoute(a, wire.PathSurveyVolumes, "Tell restored masters which volumes are here", survey),
	}}
}

func orderRoute[Order, Report any](a *localAgent, path, summary string, obey func(context.Context, Order) (Report, error)) api.Route {
	return api.Route{
		Method: http.MethodPost, Pattern: path, Access: api.Permitted, Need: auth.Permission{Path: "/nodes", Action: auth.ActionWrite},
		Doc: api.Doc{Summary: summary, Answers: api.JSON(http.StatusOK, *new(Report))},
		Handler: api.Handle(a.log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
			var o Order
			if err := json.NewDecoder(io.LimitReader(r.Body, wire.MaxFrame)).Decode(&o); err != nil { // a newer master may add fields
				return fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
			}
			report, err := obey(r.Context(), o)
			if err == nil {
				api.WriteJSON(w, http.StatusOK, report)
			}
			return err
		}),
	}
}

// serveVolumes answers the agents that fetch volumes from this one.
func (a *localAgent) serveVolumes(ctx context.Context) error {
	var open sync.WaitGroup
	defer open.Wait()
	defer a.mover.Stop()
	for {
		c, err := a.listener.Accept(ctx, link.ProtoVolume)
		if err != nil {
			return unlessDone(ctx, err)
		}
		c.AllowSlowReader(diskPatience)
		open.Go(func() { // ends with ctx
			if err := a.mover.Serve(ctx, c, dcos.NodeID(c.Peer.ID)); err != nil && ctx.Err() == nil {
				a.log.Info("a volume was not sent", "to", c.Peer.ID, "err", err)
			}
		})
	}
}

// Copy implements controllers.Disks.
func (m *outside) Copy(ctx context.Context, node dcos.NodeID, path string, o wire.CopyOrder) (wire.CopyReport, error) {
	return orderAgent[wire.CopyReport](ctx, m.master, node, path, o)
}

// Inventory implements controllers.Disks.
func (m *outside) Inventory(ctx context.Context, node dcos.NodeID, expected []dcos.VolumeID) (dcos.Inventory, error) {
	return orderAgent[dcos.Inventory](ctx, m.master, node, wire.PathSurveyVolumes, expected)
}

func orderAgent[Report any](ctx context.Context, m *master, node dcos.NodeID, path string, o any) (report Report, err error) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	body, err := json.Marshal(o)
	if err != nil {
		return report, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://agent"+path, bytes.NewReader(body))
	if err != nil {
		return report, err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := m.gateway.Ask(node, req)
	if err != nil {
		return report, err
	}
	defer res.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(res.Body, maxReport)); err != nil {
		return report, err
	}
	if res.StatusCode != http.StatusOK {
		return report, fmt.Errorf("its agent answers %s: %.200s", res.Status, body)
	}
	err = json.Unmarshal(body, &report)
	return report, err
}
