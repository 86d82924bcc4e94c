package appproxy

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// busyEvery is well within the time for which the leader holds a task without news.
const busyEvery = 250 * time.Millisecond

// target is a task, and its address.
type target struct {
	netip.AddrPort
	task dcos.TaskID
}

// busy knows the requests that are open.
type busy struct {
	open  sync.Map      // the dcos.TaskID of each *exchange
	begun chan struct{} // has room for one
}

func (b *busy) note(x *exchange) {
	b.open.Store(x, x.asked.task)
	select {
	case b.begun <- struct{}{}:
	default:
	}
}

// withdrawn returns what Run tells, and whether any request is open.
func (b *busy) withdrawn(v state.View) (tasks map[dcos.TaskID]uint32, some bool) {
	tasks = make(map[dcos.TaskID]uint32)
	for key, value := range b.open.Range {
		some = true
		x, _ := key.(*exchange)
		id, _ := value.(dcos.TaskID)
		timeout := x.transport.ResponseHeaderTimeout
		if x.switched.Load() {
			timeout = 0
		}
		if t, ok := v.Task(id); ok && t.Live() && !traffic.Serves(t) {
			tasks[id] = max(tasks[id], uint32(timeout/time.Second))
		}
	}
	return tasks, some
}

// Run calls tell again and again while withdrawn tasks have requests, until ctx ends. Each task has
// the longest timeout of its requests in seconds, or 0 if all are WebSockets.
func (p *Proxy) Run(ctx context.Context, tell func(context.Context, map[dcos.TaskID]uint32)) error {
	for {
		tasks, some := p.busy.withdrawn(p.c.Feed.View())
		if len(tasks) > 0 {
			tell(ctx, tasks)
		}
		var again <-chan time.Time
		begun := p.busy.begun
		if some {
			again, begun = time.After(busyEvery), nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-begun:
		case <-again:
		}
	}
}
