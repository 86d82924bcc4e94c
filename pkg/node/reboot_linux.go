package node

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/facts"
	"github.com/dcos-go/dcos/pkg/master/cluster/reboot"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// rebootRoute is where masters and agents take the leader's orders to reboot.
const rebootRoute = "/dcos/v1/internal/reboot"

// An edge serves again if no second order follows its handover, or no shutdown follows that.
const confirmWithin, shutdownWithin = time.Minute, 10 * time.Minute

// rebooter is this machine's part in a rolling reboot.
type rebooter struct {
	orders  chan struct{}
	failure atomic.Pointer[string] // of the last attempt, until the leader has been told
	// handOver has the clients of the edge go elsewhere, until stay is called. It is nil without an agent.
	handOver func(context.Context) (stay func())
	// finish comes before handOver, and waits for the requests that the edge has.
	finish func(context.Context)
	// handedOver is set while a rolling reboot has done so.
	handedOver atomic.Bool
}

// rebootRoutes returns the route for orders. fromMaster tells a master's own requests from those
// that it passes on for users.
func (p *process) rebootRoutes(fromMaster func(*http.Request) bool) api.Dialect {
	return api.Dialect{Name: "reboot", WriteError: api.WriteProblem, Routes: []api.Route{{
		Method: http.MethodPost, Pattern: rebootRoute, Access: api.Permitted, Need: auth.Permission{Path: "/cluster/masters", Action: auth.ActionWrite},
		Handler: api.Handle(p.log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
			if !fromMaster(r) {
				return fmt.Errorf("%w: only masters may order reboots: use `dcos node reboot`", dcos.ErrDenied)
			}
			var o reboot.Order
			err := api.ReadJSON(r, &o)
			if err == nil {
				api.WriteJSON(w, http.StatusOK, p.obey(r.Context(), o))
			}
			return err
		}),
	}}}
}

func isMastersOwn(r *http.Request) bool { return api.PrincipalOf(r.Context()).Kind == auth.KindNode }

func (p *process) obey(ctx context.Context, o reboot.Order) reboot.Answer {
	boot, err := facts.BootNonce()
	switch {
	case err != nil:
	case p.dev || p.notify.addr == "":
		err = installer.ErrNotInstalled
	case p.master != nil && p.master.files.id != o.To.Master, p.agent != nil && p.agent.files.id != o.To.Node:
		err = fmt.Errorf("%s has other roles than when the reboot began", p.hostname)
	case o.Check:
		err = installer.MayReboot(ctx, installer.Host{})
	case o.Boot == boot:
		if failure := p.reboots.failure.Swap(nil); failure != nil {
			return reboot.Answer{Boot: boot, Refusal: *failure}
		}
		select {
		case p.reboots.orders <- struct{}{}:
		default: // it is at it
		}
	}
	if err != nil {
		return reboot.Answer{Boot: boot, Refusal: err.Error()}
	}
	return reboot.Answer{Boot: boot}
}

// runReboots carries out orders until ctx ends.
func (p *process) runReboots(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-p.reboots.orders:
			p.rebootMachine(ctx)
		}
	}
}

// rebootMachine waits for another order after the handover, during which a master may have failed.
func (p *process) rebootMachine(ctx context.Context) {
	if p.reboots.handOver != nil {
		p.reboots.finish(ctx)
		stay := p.reboots.handOver(ctx)
		p.reboots.handedOver.Store(true)
		defer func() {
			if p.reboots.handedOver.Store(false); ctx.Err() == nil {
				stay()
			}
		}()
	}
	select {
	case <-ctx.Done():
		return
	case <-time.After(confirmWithin):
		return
	case <-p.reboots.orders:
	}
	p.log.Warn("rebooting this machine, as the leading master has ordered")
	if err := installer.Reboot(ctx, installer.Host{}); err != nil && ctx.Err() == nil {
		p.reboots.failure.Store(new(err.Error()))
		return
	}
	sleep.For(ctx, shutdownWithin)
}
