package bench

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// reconnect kills the leader of three masters and measures the time until all
// simulated agents have a session with the new one.
func reconnect(ctx context.Context, b *bench) (out []figure, err error) {
	g, err := b.cluster(ctx, 3)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.end()) }()
	b.say("fleet-reconnect: %d simulated agents", b.fleet)
	if err := g.agents(ctx, b.fleet); err != nil {
		return nil, err
	}
	l := loads(b.instances)[0]
	leader, err := g.leader(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := leader.client.CreateApp(ctx, l.specs()[0]); err != nil {
		return nil, fmt.Errorf("create the app: %w", err)
	}
	if err := g.awaitRunning(ctx, l.each); err != nil {
		return nil, err
	}
	start, err := g.newFleetStatus(ctx)
	if err != nil {
		return nil, err
	}
	var took []float64
	for range b.rounds {
		if leader, err = g.leader(ctx); err != nil {
			return nil, err
		}
		killed := time.Now()
		leader.kill()
		var at int64
		err = await(ctx, "the simulated agents", 20*time.Millisecond, nil, func() (bool, error) {
			s := g.fleetStatus()
			at = s.AllOnline
			return s.Online == g.count && at > killed.UnixNano(), nil
		})
		if err != nil {
			return nil, fmt.Errorf("%w: %+v", err, g.fleetStatus())
		}
		took = append(took, time.Duration(at-killed.UnixNano()).Seconds())
		if err := leader.restart(b); err != nil {
			return nil, err
		}
		if err := leader.answers(ctx); err != nil {
			return nil, err
		}
		if err := g.awaitRunning(ctx, l.each); err != nil {
			return nil, err
		}
	}
	if err := g.noneRestarted(ctx, start); err != nil {
		return nil, err
	}
	return []figure{summarize("fleet-reconnect", took, fmt.Sprintf("from kill -9 of the leader, including the election; %d tasks kept running", l.each))}, nil
}

// failover measures how long no write is accepted after the leader's process was
// killed, and after the leader has become silent.
func failover(ctx context.Context, b *bench) (out []figure, err error) {
	g, err := b.cluster(ctx, 3)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.end()) }()
	if b.wanted("failover-killed") || b.wanted("failover-killed-p99") {
		var took []float64
		for i := range b.failovers {
			b.say("failover-killed %d of %d", i+1, b.failovers)
			d, err := g.withoutLeader(ctx, func(m *masterProc) error { m.kill(); return nil }, func(m *masterProc) error { return m.restart(b) })
			if err != nil {
				return out, fmt.Errorf("failover-killed: %w", err)
			}
			took = append(took, d.Seconds())
		}
		f := summarize("failover-killed", took, "kill -9 to the next accepted write")
		worst := f
		worst.row, worst.value, worst.note = "failover-killed-p99", quantile(took, 0.99), fmt.Sprintf("of %d rounds", len(took))
		out = append(out, f, worst)
	}
	if b.wanted("failover-silent") {
		var took []float64
		for i := range b.failovers {
			b.say("failover-silent %d of %d", i+1, b.failovers)
			d, err := g.withoutLeader(ctx, (*masterProc).silence, (*masterProc).resume)
			if err != nil {
				return out, fmt.Errorf("failover-silent: %w", err)
			}
			took = append(took, d.Seconds())
		}
		out = append(out, summarize("failover-silent", took, fmt.Sprintf("SIGSTOP to the next accepted write; p99 %s s; the kernel still acknowledges packets for a stopped process, unlike a machine that is gone",
			number(quantile(took, 0.99)))))
	}
	return out, nil
}

// withoutLeader disables the leader, measures the time to the next accepted
// write, and enables the old leader again.
func (g *group) withoutLeader(ctx context.Context, disable, enable func(*masterProc) error) (took time.Duration, err error) {
	leader, err := g.leader(ctx)
	if err != nil {
		return 0, err
	}
	from := time.Now()
	if err := disable(leader); err != nil {
		return 0, err
	}
	accepted, err := g.accepted(ctx, leader)
	if err = errors.Join(err, enable(leader)); err != nil {
		return 0, err
	}
	// All three masters must work again before the next round.
	if err := leader.answers(ctx); err != nil {
		return 0, err
	}
	return accepted.Sub(from), letSettle(ctx, g.b.settle/10)
}

// accepted returns when the first of many writes to the other masters was
// accepted.
func (g *group) accepted(ctx context.Context, without *masterProc) (at time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	first := make(chan time.Time, 1)
	every := time.NewTicker(5 * time.Millisecond)
	defer every.Stop()
	slots := make(chan struct{}, 64)
	// A master may still forward a write to the old leader. Such a write is given
	// up for a new one after a timeout that grows, because a busy machine takes
	// long for each.
	from := time.Now()
	for n := 0; ; n++ {
		m := g.masters[n%len(g.masters)]
		if m != without {
			select {
			case slots <- struct{}{}:
				wait := max(time.Second, time.Since(from)/4)
				all.Go(func() {
					defer func() { <-slots }()
					wctx, stop := context.WithTimeout(ctx, wait)
					defer stop()
					doc := fmt.Appendf(nil, `{"id":"/bench/write","cmd":"true # %d","instances":0}`, n)
					if _, err := m.client.PutApp(wctx, "/bench/write", doc, client.Write{Force: true, Replace: true}); err == nil {
						select {
						case first <- time.Now():
						default:
						}
					}
				})
			default: // enough writes are in progress
			}
		}
		select {
		case at := <-first:
			return at, nil
		case <-ctx.Done():
			return at, fmt.Errorf("no write was accepted: %w: %s", ctx.Err(), strings.TrimSpace(logsOf(g.children())))
		case <-every.C:
		}
	}
}
