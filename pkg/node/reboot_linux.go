package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/facts"
	"github.com/dcos-go/dcos/pkg/machine/systemd"
	"github.com/dcos-go/dcos/pkg/master/cluster/reboot"
	"github.com/dcos-go/dcos/pkg/state"
)

// rebootRoute is where masters and agents take the leader's orders to reboot.
const rebootRoute = "/dcos/v1/internal/reboot"

// rebootRoutes returns the route for orders. fromMaster tells a master's own requests from those
// that it passes on for users.
func (p *process) rebootRoutes(fromMaster func(*http.Request) bool) api.Dialect {
	return api.Dialect{Name: "reboot", WriteError: api.WriteProblem, Routes: []api.Route{
		api.PeerRoute(p.log, rebootRoute, api.AnyMaster, func(r *http.Request) (any, error) {
			if !fromMaster(r) {
				return nil, fmt.Errorf("%w: only masters may order reboots: use `dcos node reboot`", dcos.ErrDenied)
			}
			var o reboot.Order
			if err := api.ReadJSON(r, &o); err != nil {
				return nil, err
			}
			return p.obey(r.Context(), o), nil
		}),
	}}
}

func isMastersOwn(r *http.Request) bool { return api.PrincipalOf(r.Context()).Kind == auth.KindNode }

func (p *process) obey(ctx context.Context, o reboot.Order) reboot.Answer {
	boot, err := facts.BootNonce()
	switch {
	case err != nil:
	case !p.service:
		err = installer.ErrNotInstalled
	case p.master != nil && p.master.files.ID != o.To.Master, p.agent != nil && p.agent.files.ID != o.To.Node:
		err = fmt.Errorf("%s has other roles than when the reboot began", p.hostname)
	case o.Check:
		err = installer.MayReboot(ctx, installer.Host{})
	case o.Boot == boot:
		return reboot.Answer{Boot: boot, Refusal: p.shutdown.Order()}
	}
	if err != nil {
		return reboot.Answer{Boot: boot, Refusal: err.Error()}
	}
	return reboot.Answer{Boot: boot}
}

const rebootOrderTimeout = 5 * time.Second

// Reboot implements controllers.Outside.
func (m *outside) Reboot(ctx context.Context, v state.View, o reboot.Order) (a reboot.Answer) {
	if o.To.Master == m.files.ID {
		return m.obey(ctx, o)
	}
	ctx, cancel := context.WithTimeout(ctx, rebootOrderTimeout)
	defer cancel()
	var to *api.Peer
	if n, ok := v.Node(o.To.Node); ok && o.To.Master == 0 {
		to = api.NewPeer(func(context.Context) (net.Conn, error) { return m.member.DialAgent(ctx, n.ID, n.Addr) })
		defer to.Close()
	} else {
		to = m.member.Peer(o.To.Master)
	}
	if err := to.Call(ctx, http.MethodPost, rebootRoute, o, &a); errors.Is(err, dcos.ErrNotFound) {
		a.Refusal = "its dcos is too old: run `dcos upgrade`"
	}
	return a
}

const (
	// afterKill is how long a shutdown waits for tasks that it has killed.
	afterKill = 10 * time.Second
	// afterShutdown is how much longer systemd waits for this process.
	afterShutdown = 30 * time.Second
)

// shutDown sends clients elsewhere and ends the tasks if the whole system is stopping, and reports
// whether it is. It is called when the process is told to end, while all its parts still run.
func (a *localAgent) shutDown(ctx context.Context) bool {
	if !a.service || !installer.ShuttingDown(ctx, installer.Host{}) {
		return false
	}
	limit := time.Duration(a.c.ShutdownSeconds) * time.Second
	systemd.Extend(limit + afterKill + afterShutdown)
	a.log.Info("the machine shuts down: stopping its tasks", "within", limit)
	var edge sync.WaitGroup
	defer edge.Wait()
	edge.Go(func() { a.shutdown.Leave(ctx, limit-agent.HandOverTime(limit), agent.HandOverTime(limit)) })
	select {
	case <-a.core.ShutDown(limit):
		a.log.Info("all tasks have stopped")
	case <-time.After(limit + afterKill):
		a.log.Warn("some tasks have not ended, although they were killed")
	case <-ctx.Done():
	}
	return true
}
