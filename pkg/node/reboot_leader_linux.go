package node

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/reboot"
	"github.com/dcos-go/dcos/pkg/state"
)

const rebootOrderTimeout = 5 * time.Second

// Reboot implements controllers.Outside.
func (m *outside) Reboot(ctx context.Context, v state.View, o reboot.Order) (a reboot.Answer) {
	if o.To.Master == m.files.id {
		return m.obey(ctx, o)
	}
	ctx, cancel := context.WithTimeout(ctx, rebootOrderTimeout)
	defer cancel()
	var to *api.Peer
	if n, ok := v.Node(o.To.Node); ok && o.To.Master == 0 {
		to = api.NewPeer(func(context.Context) (net.Conn, error) { return m.dialAgent(ctx, n.ID, n.Addr) })
		defer to.Close()
	} else {
		to = m.masterPeer(o.To.Master)
	}
	if err := post(ctx, to, rebootRoute, o, &a); errors.Is(err, dcos.ErrNotFound) {
		a.Refusal = "its dcos is too old: run `dcos upgrade`"
	}
	return a
}
