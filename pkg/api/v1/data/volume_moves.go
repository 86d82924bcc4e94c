package data

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/relocate"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) volumeMoves(w http.ResponseWriter, r *http.Request) error {
	return endpoint.Page(s.Server, w, r, state.View.VolumeMoves, func(m *state.VolumeMove) string { return string(m.Home) }, volumeMoveRow, map[string]api.Column[client.VolumeMove]{
		"id":    endpoint.Text(func(m client.VolumeMove) string { return m.ID }),
		"app":   endpoint.Text(func(m client.VolumeMove) string { return m.App }),
		"state": endpoint.Text(func(m client.VolumeMove) string { return m.State }),
	})
}

func hostOrID(v state.View, id dcos.NodeID) string {
	if n, ok := v.Node(id); ok {
		return n.Hostname
	}
	return string(id)
}

func volumeMoveRow(v state.View, m *state.VolumeMove) client.VolumeMove {
	out := client.VolumeMove{
		ID: string(m.Copy), App: string(m.App), From: hostOrID(v, m.From), To: hostOrID(v, m.To),
		State: string(m.Phase), CopiedBytes: m.Bytes, Why: m.Why, StartedAt: m.StartedAt.String(),
	}
	for i, id := range m.Volumes {
		out.Volumes, out.NewVolumes = append(out.Volumes, string(id)), append(out.NewVolumes, string(m.Copies[i]))
	}
	if m.Ended() {
		out.EndedAt = m.ChangedAt.String()
	}
	return out
}

// lastMoveOf returns the latest move of a volume, or nil.
func lastMoveOf(v state.View, id dcos.VolumeID) *state.VolumeMove {
	for m := range v.VolumeMoves() {
		if slices.Contains(m.Volumes, id) {
			return m
		}
	}
	return nil
}

// moveTarget returns the node with an id, host name or address, or nil for "".
func moveTarget(v state.View, name string) (found *dcos.Node, err error) {
	if n, ok := v.Node(dcos.NodeID(name)); ok || name == "" {
		return n, nil
	}
	for n := range v.Nodes() {
		if n.Hostname != name && n.IP != name {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("%w: several nodes are called %s: use the id of one", dcos.ErrInvalid, name)
		}
		found = n
	}
	if found == nil {
		return nil, fmt.Errorf("node %.80q: %w; `dcos node list` shows the nodes", name, dcos.ErrNotFound)
	}
	return found, nil
}

func (s *server) moveVolume(w http.ResponseWriter, r *http.Request) error {
	var in client.VolumeTarget
	dry, err := api.DryRun(r)
	if err := cmp.Or(err, api.ReadJSON(r, &in)); err != nil {
		return err
	}
	id, v := dcos.VolumeID(r.PathValue("id")), s.State.Local(r)
	to, err := moveTarget(v, in.To)
	if err != nil {
		return err
	}
	would := []string{"change nothing: that move has been started already"}
	if m := lastMoveOf(v, id); m == nil || m.Ended() && m.Phase != state.VolumesMoved || to != nil && to.ID != m.To {
		if _, err := v.Movable(id); errors.Is(err, dcos.ErrNotFound) {
			return err
		}
		c, err := relocate.Plan(v.Whole(), id, to)
		if err != nil {
			return err
		}
		if dry {
			would, err = wouldMoveVolumes(v, c), s.State.Try(r, c)
		} else {
			_, err = s.State.Propose(r, c)
			v = s.State.Local(r)
		}
		if err != nil {
			return err
		}
	}
	switch m := lastMoveOf(v, id); {
	case dry:
		api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: would})
	case m == nil:
		return fmt.Errorf("%w: see `dcos volume moves` for the move of volume %s", dcos.ErrUnknown, id)
	default:
		api.WriteJSON(w, http.StatusCreated, volumeMoveRow(v, m))
	}
	return nil
}

func wouldMoveVolumes(v state.View, c state.MoveVolumes) (would []string) {
	var task dcos.TaskID
	for vol := range v.VolumesOf(c.Home) {
		task = vol.Task
		would = append(would, fmt.Sprintf("copy volume %s (%s MiB) from %s to %s of %s",
			vol.ID, vol.Capacity(), hostOrID(v, vol.Node), cmp.Or(c.Disks[vol.Path], "the data disk"), hostOrID(v, c.To)))
	}
	if task != "" {
		would = append(would, fmt.Sprintf("stop task %s for the last changes, and start its instance on %s", task, hostOrID(v, c.To)))
	}
	if home, ok := v.Reservation(c.Home); ok {
		for _, k := range v.SharingTasks(home) {
			if _, ofRun := v.Run(k.ID.Run()); !ofRun {
				would = append(would, fmt.Sprintf("stop task %s, which shares the volumes, and start its instance on %s", k.ID, hostOrID(v, c.To)))
			}
		}
	}
	return append(would, "delete the old data once the copy is verified")
}

func (s *server) cancelVolumeMove(w http.ResponseWriter, r *http.Request) error {
	force, err := api.Flag(r.URL.Query(), "force", false)
	if err != nil {
		return err
	}
	id, v := dcos.VolumeID(r.PathValue("id")), s.State.Local(r)
	m := lastMoveOf(v, id)
	if m == nil {
		return fmt.Errorf("%w: a move of volume %.300q; `dcos volume moves` shows the moves", dcos.ErrNotFound, id)
	}
	would := fmt.Sprintf("leave volume %s on %s, and delete its unfinished copy on %s", id, hostOrID(v, m.From), hostOrID(v, m.To))
	if m.Doubt != state.NoDoubt {
		would += ", which may have the only or newest data"
	}
	return s.Change(w, r, state.CancelVolumeMove{Home: m.Home, Force: force}, would)
}

// StayingVolumes says what a drain leaves on a node, or returns nil.
func StayingVolumes(v state.View, node dcos.NodeID) (would []string) {
	for r := range v.ReservationsOn(node) {
		if volumes := v.HomeIn(r).Volumes; len(volumes) > 0 && !r.App.IsBuilder() {
			if _, err := v.Movable(volumes[0].ID); err == nil {
				would = append(would, fmt.Sprintf("leave data of %s on the node, until you run dcos volume move '%s'", r.App, volumes[0].ID))
			}
		}
	}
	return would
}

func (s *server) disks(w http.ResponseWriter, r *http.Request) error {
	return endpoint.Page(s.Server, w, r, diskRows, func(d client.Disk) string { return d.Node + d.Path }, func(_ state.View, d client.Disk) client.Disk { return d }, map[string]api.Column[client.Disk]{
		"node":    endpoint.Text(func(d client.Disk) string { return d.Node }),
		"type":    endpoint.Text(func(d client.Disk) string { return d.Type }),
		"profile": endpoint.Text(func(d client.Disk) string { return d.Profile }),
	})
}

func diskRows(v state.View) iter.Seq[client.Disk] {
	var all []client.Disk
	for n := range v.Nodes() {
		for i, free := range v.FreeDisks(n) {
			all = append(all, client.Disk{
				Node: string(n.ID), Hostname: n.Hostname, Path: free.Path, Type: dcos.DiskType(free.Whole), Profile: free.Profile,
				SizeMiB: n.Disks[i].Size.Float(), FreeMiB: free.Size.Float(),
			})
		}
	}
	slices.SortFunc(all, func(a, b client.Disk) int { return cmp.Compare(a.Node+a.Path, b.Node+b.Path) })
	return slices.Values(all)
}

// VolumeMetrics adds the moves that are under way, the network volumes and the further disks.
func VolumeMetrics(x *endpoint.Exposition, v state.View) {
	for m := range v.VolumeMoves() {
		if !m.Ended() {
			x.Add("dcos_volume_move_copied_bytes", "What a move that is under way has copied.", float64(m.Bytes), endpoint.Labels("app", string(m.App), "volume", string(m.Volumes[0])))
		}
	}
	for n := range networkRows(v) {
		x.Add("dcos_network_volume_tasks", "The tasks of an app that have a network volume.", float64(n.Tasks), endpoint.Labels("app", n.App, "volume", n.ID))
	}
	for d := range diskRows(v) {
		which := endpoint.Labels("node", d.Node, "hostname", d.Hostname, "path", d.Path)
		x.Add("dcos_disk_bytes", "The size of an extra disk; 0 if it is not offered.", d.SizeMiB*(1<<20), which)
		x.Add("dcos_disk_allocated_bytes", "What volumes reserve of an extra disk.", (d.SizeMiB-d.FreeMiB)*(1<<20), which)
	}
}
