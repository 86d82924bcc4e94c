package registry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
	"github.com/dcos-go/dcos/pkg/state"
)

// ServeAgent answers an agent, which gets only what lies in the repositories of its tasks.
func (s *Server) ServeAgent(w http.ResponseWriter, r *http.Request, id dcos.NodeID) {
	v, q := s.State.Feed.View(), r.URL.Query()
	n, ok := v.Node(id)
	if !ok {
		writeError(w, r, fmt.Errorf("%w: node %s is unknown", dcos.ErrDenied, id))
		return
	}
	key := images.Swarm{Layer: blob.Layer{Repository: q.Get("repository"), Digest: q.Get("digest")}, Region: n.Region}
	switch err := runs(v, id, key.Repository); {
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		if err := s.serve(w, r, func(image dcos.ImageName) error { return runs(v, id, dcos.OwnRegistry+"/"+image.Repository) }); err != nil {
			writeError(w, r, err)
		}
	case err != nil || !dcos.ValidDigest(key.Digest) || len(q.Get("ticket")) > 64 || alone(v, n):
		http.Error(w, "this layer is not shared", http.StatusForbidden)
	case r.URL.Path == "/offer":
		s.tracker.Offer(key, blob.Source{Node: id, Addr: n.Addr, Ticket: q.Get("ticket")})
	default:
		ready, leave := s.tracker.Join(key, func(id dcos.NodeID) bool {
			n, ok := v.Node(id)
			return !ok || n.State != dcos.NodeActive || string(id) == q.Get("failed")
		})
		defer leave()
		hold(w, r, ready)
	}
}

// runs returns an error unless a task on a node has an image from a repository, or one whose copy lies there.
func runs(v state.View, node dcos.NodeID, repository string) error {
	for k := range v.TasksOn(node) {
		def, _ := v.AppVersion(k.App, k.Version)
		for _, image := range def.Images() {
			if dcos.OwnRegistry+"/"+dcos.BundledName(*image.Name).Repository == repository {
				return nil
			} else if n, err := name.ParseReference(*image.Name); err == nil && n.Context().Name() == repository {
				return nil
			}
		}
	}
	return fmt.Errorf("%w: no task on this node needs %.300s", dcos.ErrDenied, repository)
}

// alone reports whether a node has nobody to share with.
func alone(v state.View, n *dcos.Node) bool {
	for other := range v.Nodes() {
		if other != n && other.Region == n.Region && other.State != dcos.NodeRemoved {
			return false
		}
	}
	return true
}

// maxTurn ends the turn of an agent that hangs.
const maxTurn = 20 * time.Minute

// hold sends an agent its source, and returns when the agent hangs up. Blank lines show it
// meanwhile that the master is there.
func hold(w http.ResponseWriter, r *http.Request, ready <-chan blob.Source) {
	for over := time.After(maxTurn); http.NewResponseController(w).Flush() == nil; {
		select {
		case from := <-ready:
			_ = json.NewEncoder(w).Encode(from) // Flush fails too
		case <-time.After(blob.Stall / 3):
			fmt.Fprintln(w)
		case <-over:
			return
		case <-r.Context().Done():
			return
		}
	}
}
