package join

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/systemd"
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

// Gather waits until it is clear whether a master with a cluster secret founds the cluster or
// joins it. It returns false at once for other masters, and for those that belong to a cluster.
// listen binds a port, which is free again afterwards.
func Gather(ctx context.Context, c config.Config, advertise string, listen func(context.Context, int) (net.Listener, error), log *slog.Logger) (founds bool, err error) {
	if _, err := auth.LoadClusterKeys(filepath.Join(c.DataDir, "master")); !errors.Is(err, dcos.ErrNotFound) || len(c.Join) == 0 {
		return false, nil // whoever opens the keys reports the error
	}
	secret, err := ClusterSecret(c)
	if err != nil || secret == nil {
		return false, err
	}
	g := &gathering{self: NewUUID()}
	for _, addr := range c.Join {
		g.masters = append(g.masters, PeerAddress(addr))
	}
	slices.Sort(g.masters)
	g.masters = slices.Compact(g.masters)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	port, err := listen(ctx, c.PeerPort)
	if err != nil {
		return false, fmt.Errorf("peer port: %w", err)
	}
	defer port.Close()
	ended, err := g.answerAlone(ctx, *secret, port, advertise, log)
	if err != nil {
		return false, err
	}
	defer ended() // so that the port is free again
	defer cancel()
	for said := ""; ; {
		founds, joins, wait := g.decide(askAll(ctx, *secret, g.masters))
		if founds || joins {
			return founds, nil
		}
		if wait != said && ctx.Err() == nil {
			said = wait
			log.Info("no cluster yet", "why", wait)
			systemd.Status(wait)
		}
		if !sleep.For(ctx, gatherPause) {
			return false, ctx.Err()
		}
	}
}

// answerAlone answers on the peer port that this master belongs to no cluster, until ctx
// ends. ended waits for the end.
func (g *gathering) answerAlone(ctx context.Context, secret auth.ClusterSecret, port net.Listener, advertise string, log *slog.Logger) (ended func(), err error) {
	secrets, err := secret.ClusterKeys()
	if err != nil {
		return nil, err
	}
	// The number is not a member's. It only distinguishes this run.
	creds, err := secrets.CA.Issue(dcos.MasterIdentity(secret.Cluster(), 1), link.HostsOf(advertise), time.Now(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate: %w", err)
	}
	l := link.NewListener(port, link.Config{Credentials: func() *link.Credentials { return creds }, Log: log})
	server := auth.NewJoinServer(auth.JoinConfig{Alone: &auth.Alone{ID: g.self, Masters: g.masters}, Log: log})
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

// NewUUID returns a random id for a cluster or a run.
func NewUUID() string {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[0:4], b[4:6], b[6:8], b[8:10], b[10:16])
}
