package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dcos-go/dcos/pkg/agent/image"
	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	lookupPatience = 15 * time.Second // for all lookups of one request
	lookupsAtOnce  = 32
	nodesPerLookup = 2
)

// lookUpTags asks agents, since they have the mirrors, the logins and the way out.
func (m *master) lookUpTags(ctx context.Context, all []*apply.Lookup) {
	if len(all) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupPatience)
	defer cancel()
	v := m.raft.View()
	able := slices.DeleteFunc(slices.Collect(v.Nodes()), func(n *dcos.Node) bool { return !looksUp(n) })
	sessions := map[dcos.NodeID]blob.Session{}
	var g errgroup.Group
	g.SetLimit(lookupsAtOnce)
	for _, q := range all {
		var agents []blob.Session
		for _, n := range askedFor(v, q.App, able) {
			if _, ok := sessions[n.ID]; !ok {
				sessions[n.ID] = m.imagesOf(n).Session(lookupsAtOnce)
			}
			agents = append(agents, sessions[n.ID])
		}
		g.Go(func() error {
			q.Digest, q.Err = lookUpTag(ctx, agents, q.TagLookup)
			return nil
		})
	}
	_ = g.Wait() // each has its own error
	for _, s := range sessions {
		s.Close()
	}
}

func looksUp(n *dcos.Node) bool {
	return n.State == dcos.NodeActive && dcos.StoredImages.In(n.Features())
}

// askedFor returns the nodes to ask for an app's tag, in turn. One that runs the app comes first.
func askedFor(v state.View, app dcos.AppID, able []*dcos.Node) (nodes []*dcos.Node) {
	for k := range v.TasksOf(app) {
		if n, ok := v.Node(k.Node); ok && k.State == dcos.TaskRunning && looksUp(n) {
			nodes = append(nodes, n)
			break
		}
	}
	for len(nodes) < min(len(able), nodesPerLookup) {
		n := able[rand.IntN(len(able))] //nolint:gosec // only spreads the load
		if !slices.ContainsFunc(nodes, func(o *dcos.Node) bool { return o.ID == n.ID }) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// lookUpTag returns the answer of the first agent that has one, or the error of the last.
func lookUpTag(ctx context.Context, agents []blob.Session, q dcos.TagLookup) (string, error) {
	err := fmt.Errorf("%w: no node can ask its registry", dcos.ErrUnavailable)
	for _, agent := range agents {
		var digest string
		try, cancel := context.WithTimeout(ctx, image.LookupTimeout+time.Second)
		err = agent.Call(try, "/tag", q, &digest)
		if cancel(); err == nil && dcos.ValidDigest(digest) {
			return digest, nil
		} else if err == nil {
			err = fmt.Errorf("%w: %.80q is not a digest", dcos.ErrInvalid, digest)
		}
	}
	return "", err
}
