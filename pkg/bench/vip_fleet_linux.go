package bench

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// vipChanges is how many virtual IPs change in one round of vip-work.
const vipChanges = 200

// vipFleet measures the changes of as many virtual IPs as the fleet has agents. The master's
// work is compared with that for a tenth of the agents.
func vipFleet(ctx context.Context, b *bench) ([]figure, error) {
	few := max(b.fleet/10, 2)
	changed := min(vipChanges, few-1)
	var out []figure
	var costs [][]float64
	var notes string
	for _, agents := range []int{b.fleet, few} {
		b.say("%d virtual IPs on %d simulated agents", b.fleet, agents)
		err := b.withVIPs(ctx, agents, func(v *vipGroup) error {
			if agents == b.fleet {
				f, err := v.change(ctx)
				if out = append(out, f); err != nil {
					return err
				}
			}
			cost, messages, err := v.work(ctx, changed)
			if err == nil {
				costs = append(costs, cost)
				notes += fmt.Sprintf("; %d agents: %s ms and %s messages", agents, number(median(cost)), number(messages))
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	var ratios []float64
	for _, cost := range costs[0] {
		ratios = append(ratios, cost/median(costs[1]))
	}
	return append(out, summarize("vip-work", ratios, "for each change"+notes)), nil
}

// vipGroup is a master with simulated agents, and an app for each virtual IP.
type vipGroup struct {
	*group
	watchers []int64 // of each virtual IP
	backends int64   // in the tables of all agents, once they are up to date
	running  int
}

func vipApp(i int) string { return "/bench/vip-" + strconv.Itoa(i) }

func (b *bench) withVIPs(ctx context.Context, agents int, f func(*vipGroup) error) (err error) {
	g, err := b.cluster(ctx, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.end()) }()
	if err := g.agents(ctx, agents, "--vips", strconv.Itoa(b.fleet)); err != nil {
		return err
	}
	v := &vipGroup{group: g, watchers: make([]int64, b.fleet), running: b.fleet}
	for i := range agents {
		for n := range lookedUp(i, b.fleet) {
			v.watchers[n]++
			v.backends++
		}
	}
	specs := make([][]byte, b.fleet)
	for i := range specs {
		specs[i] = fmt.Appendf(nil, `{"id":%q,"cmd":"exec serve","cpus":0.1,"mem":64,"portDefinitions":[{"protocol":"udp","labels":{"VIP_0":"/bench-%d:80"}}]}`, vipApp(i), i)
	}
	if err := g.post(ctx, specs); err != nil {
		return err
	}
	if _, err := v.settled(ctx); err != nil {
		return err
	}
	return f(v)
}

// settled waits until all tables are up to date, and exactly the wanted tasks run.
func (v *vipGroup) settled(ctx context.Context) (s FleetStatus, err error) {
	err = await(ctx, "the tables of the simulated agents", 20*time.Millisecond, v.children(), func() (bool, error) {
		s = v.fleetStatus()
		return s.Backends == v.backends && s.Running == int64(v.running), nil
	})
	if err != nil {
		return s, fmt.Errorf("%w (%+v, expected %d backends)", err, s, v.backends)
	}
	return s, v.awaitRunning(ctx, v.running)
}

// scale takes the apps of some virtual IPs from one instance to two, or back, one after the other.
func (v *vipGroup) scale(ctx context.Context, first, last, to int) (FleetStatus, error) {
	by := 2*to - 3
	for i := first; i <= last; i++ {
		if _, err := v.masters[0].client.ScaleApp(ctx, vipApp(i), to, client.Write{Force: true}); err != nil {
			return FleetStatus{}, fmt.Errorf("scale: %w", err)
		}
		v.running += by
		v.backends += int64(by) * v.watchers[i]
	}
	return v.settled(ctx)
}

// change measures the time from a request that withdraws a backend of the first virtual IP
// until the last agent has the change.
func (v *vipGroup) change(ctx context.Context) (figure, error) {
	var took []float64
	for range v.b.rounds {
		if _, err := v.scale(ctx, 0, 0, 2); err != nil {
			return figure{}, err
		}
		if !sleep.For(ctx, v.b.settle) {
			return figure{}, ctx.Err()
		}
		from := time.Now()
		s, err := v.scale(ctx, 0, 0, 1)
		if err != nil {
			return figure{}, err
		}
		took = append(took, time.Unix(0, s.TablesAt).Sub(from).Seconds())
	}
	return summarize("vip-change", took, fmt.Sprintf("%d watchers, which share the processors with the master", v.watchers[0])), nil
}

// work withdraws a backend from each of n virtual IPs with few watchers. For each change, it
// returns the master's milliseconds of CPU beyond those when idle, and the messages about tables.
func (v *vipGroup) work(ctx context.Context, n int) (costs []float64, messages float64, err error) {
	pid := v.masters[0].pid()
	for range v.b.rounds {
		before, err := v.scale(ctx, 1, n, 2)
		if err != nil {
			return nil, 0, err
		}
		cpu, from := cpuOf(pid), time.Now()
		after, err := v.scale(ctx, 1, n, 1)
		if err != nil {
			return nil, 0, err
		}
		busy := cpuOf(pid)
		if !sleep.For(ctx, time.Since(from)) {
			return nil, 0, ctx.Err()
		}
		idle := cpuOf(pid) - busy
		costs = append(costs, float64(max(busy-cpu-idle, 1))/1e6/float64(n))
		messages = float64(after.Tables-before.Tables) / float64(n)
	}
	return costs, messages, nil
}
