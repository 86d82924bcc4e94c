package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/data"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxDrain is the longest deadline of a drain.
const maxDrain = 365 * 24 * time.Hour

// changeNode applies a write to one node. In a dry run, it answers with what the write
// would do to the apps that have tasks on the node.
func (s *server) changeNode(w http.ResponseWriter, r *http.Request, would string, command func(id dcos.NodeID) state.Command) error {
	id := dcos.NodeID(r.PathValue("id"))
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	if dry {
		return s.tryNode(w, id, would, command(id))
	}
	if _, err := s.State.Propose(r, command(id)); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *server) tryNode(w http.ResponseWriter, id dcos.NodeID, would string, c state.Command) error {
	v := s.State.Feed.View()
	n, ok := v.Node(id)
	if !ok {
		return fmt.Errorf("node %.80q: %w", id, dcos.ErrNotFound)
	}
	f, err := scheduler.Try(v, s.State.Time(), c)
	if err != nil {
		return err
	}
	tasks := 0
	for range v.TasksOn(id) {
		tasks++
	}
	out := client.DryRun{DryRun: true, Would: []string{fmt.Sprintf("%s %s (%s, %s, with %s)", would, id, n.Hostname, n.State, english.Count(tasks, "task"))}}
	if _, drains := c.(state.DrainNode); drains {
		out.Would = append(out.Would, data.StayingVolumes(v, id)...)
	}
	api.AddOutcomes(&out, f.Apps)
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (s *server) drainNode(w http.ResponseWriter, r *http.Request) error {
	var in client.DrainRequest
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	if math.IsNaN(in.DeadlineSeconds) || in.DeadlineSeconds < 0 || in.DeadlineSeconds > maxDrain.Seconds() {
		return fmt.Errorf("%w: deadlineSeconds %v, expected 0 (no deadline) to %v", dcos.ErrInvalid, in.DeadlineSeconds, maxDrain.Seconds())
	}
	would := "drain"
	if in.Remove {
		would = "decommission"
	}
	return s.changeNode(w, r, would, func(id dcos.NodeID) state.Command {
		c := state.DrainNode{Node: id, Remove: in.Remove, Why: in.Why}
		if in.DeadlineSeconds > 0 {
			// After a wrong clock the cluster's time is ahead, and the deadline would have passed.
			c.Deadline = max(s.State.Time(), s.State.Feed.View().Time()).Add(time.Duration(in.DeadlineSeconds * float64(time.Second)))
		}
		return c
	})
}

func (s *server) activateNode(w http.ResponseWriter, r *http.Request) error {
	would := "end the drain of"
	if n, ok := s.State.Feed.View().Node(dcos.NodeID(r.PathValue("id"))); ok && n.Drain == nil && n.Deactivated != 0 {
		would = "reactivate"
	}
	return s.changeNode(w, r, would, func(id dcos.NodeID) state.Command { return state.ActivateNode{Node: id} })
}

func (s *server) deactivateNode(w http.ResponseWriter, r *http.Request) error {
	return s.changeNode(w, r, "deactivate", func(id dcos.NodeID) state.Command { return state.DeactivateNode{Node: id} })
}

func (s *server) removeNode(w http.ResponseWriter, r *http.Request) error {
	gone, err := api.Flag(r.URL.Query(), "gone", false)
	if err != nil {
		return err
	}
	err = s.changeNode(w, r, "remove", func(id dcos.NodeID) state.Command {
		retire := state.RetireNode{Node: id, Why: "removed by " + api.PrincipalOf(r.Context()).ID, Gone: gone}
		if !gone && s.State.Feed.View().CheckLevel(retire) != nil {
			return state.RemoveNode{Node: id} // the feature level does not have RetireNode yet
		}
		return retire
	})
	v := s.State.Feed.View()
	if n, ok := v.Node(dcos.NodeID(r.PathValue("id"))); ok && errors.Is(err, dcos.ErrConflict) && n.State == dcos.NodeLost && v.KeepsData(n.ID) {
		return fmt.Errorf("%w: node %s cannot be removed while it holds volumes (dcos volume list): bring the machine back, "+
			"or replace the instances that wait for it, see docs/ops/lost-tasks.md", dcos.ErrConflict, n.Hostname)
	}
	return err
}

var nodeColumns = map[string]api.Column[client.Node]{
	"id":       endpoint.Text(func(n client.Node) string { return n.ID }),
	"hostname": endpoint.Text(func(n client.Node) string { return n.Hostname }),
	"ip":       endpoint.Text(func(n client.Node) string { return n.IP }),
	"state":    endpoint.Text(func(n client.Node) string { return n.State }),
	"status":   endpoint.Text(func(n client.Node) string { return n.Status }),
	"region":   endpoint.Text(func(n client.Node) string { return n.Region }),
	"zone":     endpoint.Text(func(n client.Node) string { return n.Zone }),
	"pool":     endpoint.Text(func(n client.Node) string { return cmp.Or(n.Pool, dcos.OwnPool) }),
	"tasks":    endpoint.Number(func(n client.Node) float64 { return float64(n.Tasks) }),
	"cpus":     endpoint.Number(func(n client.Node) float64 { return n.Free.CPUs }),
	"mem":      endpoint.Number(func(n client.Node) float64 { return n.Free.Mem }),
	"disk":     endpoint.Number(func(n client.Node) float64 { return n.Free.Disk }),
	"gpus":     endpoint.Number(func(n client.Node) float64 { return float64(n.Free.GPUs) }),
}

func nodeKey(n *dcos.Node) string { return string(n.ID) }

func (s *server) node(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	n, ok := v.Node(dcos.NodeID(r.PathValue("id")))
	if !ok {
		return fmt.Errorf("node %.80q: %w", r.PathValue("id"), dcos.ErrNotFound)
	}
	row := present.NodeRow(s.Server, v, n)
	if api.AsksForPast(r) {
		row.Usage = nil // only present usage is known
	}
	api.WriteJSON(w, http.StatusOK, row)
	return nil
}
