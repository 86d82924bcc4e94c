package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// gatherPause is the time between two rounds of questions.
const gatherPause = 500 * time.Millisecond

// gathering is how the first masters of a cluster find each other. Each has the
// cluster's secret and the same list of masters, and asks all of them whether a cluster
// exists. The first of the list founds it once every one answers that it belongs to
// none; the others join. A reinstalled machine therefore joins as well, and two
// clusters can not arise.
type gathering struct {
	self    string // of this run
	masters []string
}

// asked is one master's answer.
type asked struct {
	addr  string
	alone *auth.Alone // nil if it belongs to the cluster
	err   error
}

// decide returns whether this master has to found the cluster or to join it. If
// neither, wait says for what it waits.
func (g *gathering) decide(all []asked) (founds, joins bool, wait string) {
	if slices.ContainsFunc(all, func(a asked) bool { return a.err == nil && a.alone == nil }) {
		return false, true, ""
	}
	listed := false
	for _, a := range all {
		switch {
		case a.err != nil:
			return false, false, fmt.Sprintf("waits for the master %s: %v", a.addr, a.err)
		case !slices.Equal(a.alone.Masters, g.masters):
			return false, false, fmt.Sprintf("the master %s lists other masters (%s) than this one (%s): correct the list that is wrong",
				a.addr, strings.Join(a.alone.Masters, ", "), strings.Join(g.masters, ", "))
		}
		listed = listed || a.alone.ID == g.self
	}
	switch first := all[0]; {
	case first.alone.ID == g.self:
		return true, false, ""
	case !listed:
		return false, false, "waits until the listed masters have founded the cluster; this machine is none of them"
	default:
		return false, false, "waits until the master " + first.addr + " has founded the cluster"
	}
}

// clusterSecret returns the secret that takes the place of a join token, nil if there is
// none.
func clusterSecret(c config.Config) (*auth.ClusterSecret, error) {
	if c.Token == "" && c.TokenFile == "" {
		return nil, nil
	}
	text, err := tokenText(c)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // the file is removed once the machine is a member
	}
	if err != nil || !auth.IsClusterSecret(text) {
		return nil, err
	}
	s, err := auth.ParseClusterSecret(text)
	return &s, err
}

// gather waits until it is clear whether a master with a cluster secret founds the
// cluster or joins it, and sets its configuration accordingly. It does nothing for a
// master that belongs to a cluster.
func (p *process) gather(ctx context.Context) error {
	if _, err := auth.LoadClusterKeys(filepath.Join(p.c.DataDir, "master")); !errors.Is(err, dcos.ErrNotFound) || len(p.c.Join) == 0 {
		return nil // openMaster deals with it
	}
	secret, err := clusterSecret(p.c)
	if err != nil || secret == nil {
		return err
	}
	id, err := newUUID()
	if err != nil {
		return err
	}
	g := &gathering{self: id}
	for _, addr := range p.c.Join {
		g.masters = append(g.masters, withPort(addr, config.Defaults().PeerPort))
	}
	slices.Sort(g.masters)
	g.masters = slices.Compact(g.masters)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended, err := p.answerAlone(ctx, *secret, g)
	if err != nil {
		return err
	}
	defer ended() // so that the port is free again
	defer cancel()
	for said := ""; ; {
		founds, joins, wait := g.decide(askAll(ctx, *secret, g.masters))
		if founds {
			p.c.Join, p.c.Bootstrap = nil, true
			return p.checkData(true)
		}
		if joins {
			return nil
		}
		if wait != said && ctx.Err() == nil {
			said = wait
			p.log.Info("no cluster yet", "why", wait)
			p.notify.status(wait)
		}
		if !sleep.For(ctx, gatherPause) {
			return ctx.Err()
		}
	}
}

// answerAlone answers on the peer port that this master belongs to no cluster, until ctx
// ends. ended waits for the end.
func (p *process) answerAlone(ctx context.Context, secret auth.ClusterSecret, g *gathering) (ended func(), err error) {
	secrets, err := secret.ClusterKeys()
	if err != nil {
		return nil, err
	}
	// The number is not a member's. It only distinguishes this run.
	creds, err := secrets.CA.Issue(dcos.MasterIdentity(secret.Cluster(), 1), hostsOf(p.advertise), time.Now(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate: %w", err)
	}
	port, err := p.listen(ctx, p.c.PeerPort)
	if err != nil {
		return nil, fmt.Errorf("peer port: %w", err)
	}
	l := link.NewListener(port, p.linkConfig(func() *link.Credentials { return creds }))
	server := auth.NewJoinServer(auth.JoinConfig{Alone: &auth.Alone{ID: g.self, Masters: g.masters}, Log: p.log})
	var both sync.WaitGroup
	both.Go(func() { _ = l.Run(ctx) }) // without answers, the others wait
	both.Go(func() { _ = server.Run(ctx, l) })
	return both.Wait, nil
}

// askAll asks all masters at the same time. The answers have the order of the addresses.
func askAll(ctx context.Context, secret auth.ClusterSecret, addrs []string) []asked {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	out := make([]asked, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() { // ends with ctx at the latest
			alone, err := auth.Ask(ctx, addr, secret)
			out[i] = asked{addr, alone, err}
		})
	}
	all.Wait()
	return out
}
