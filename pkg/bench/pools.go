package bench

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/replay"
	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest/poolfile"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaleup"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// burstPool has three families of machines, at the prices of the built-in list.
const burstPool = `
name: burst
max: 100
zones: [a, b, c]
command: {program: none}
types: [c5.large, c5.xlarge, c5.2xlarge, c5.4xlarge, m5.large, m5.xlarge, m5.2xlarge, m5.4xlarge, m5.8xlarge,
  r5.large, r5.xlarge, r5.2xlarge, r5.4xlarge]
`

func madeUp(kind string, rows, seed int) (*trace.Trace, error) {
	all := trace.Generators()
	g := all[slices.IndexFunc(all, func(g trace.Generator) bool { return g.Name == kind })]
	return trace.Read(kind, g.Make(rows, uint64(seed)))
}

// rents replays a made-up trace on burstPool, with another seed for each round.
func (b *bench) rents(ctx context.Context, kind string, rows int, span time.Duration) (bills []*replay.Bill, err error) {
	o := replay.RentOptions{Prices: cost.BuiltIn(), Boot: time.Minute, Step: time.Minute, For: span}
	if o.Pools, err = poolfile.Read("pool", []byte(burstPool)); err != nil {
		return nil, err
	}
	for round := range b.rounds {
		b.say("%d %s on a pool, %d of %d", rows, kind, round+1, b.rounds)
		tasks, err := madeUp(kind, rows, round+1)
		if err != nil {
			return nil, err
		}
		bill, err := replay.Rent(ctx, tasks, o)
		if err != nil {
			return nil, err
		}
		bills = append(bills, bill)
	}
	return bills, nil
}

// poolCost measures what the machines for mixed tasks cost, and how many of them an hour replaces.
func poolCost(ctx context.Context, b *bench) ([]figure, error) {
	bills, err := b.rents(ctx, "services", b.mixed, time.Hour)
	if err != nil {
		return nil, err
	}
	var over []float64
	returned, rented, purchases := 0, 0, 0
	for _, bill := range bills {
		if bill.Waiting > 0 {
			return nil, fmt.Errorf("%d tasks still wait after an hour", bill.Waiting)
		}
		over, returned, rented, purchases = append(over, bill.OverBound()), returned+bill.Returned, rented+bill.Rented, purchases+bill.Purchases
	}
	worst := fmt.Sprintf("the worst of %d lists, which took %d purchases; the best is %.4f", len(over), purchases, slices.Min(over))
	return []figure{
		{row: "pool-cost", value: slices.Max(over), note: fmt.Sprintf("%.4f: %s", slices.Max(over), worst)},
		{row: "pool-steady", value: float64(returned), note: fmt.Sprintf("of %d machines in %d runs", rented, len(bills))},
	}, nil
}

// poolWaves measures what a day of waves costs.
func poolWaves(ctx context.Context, b *bench) ([]figure, error) {
	bills, err := b.rents(ctx, "waves", b.waves, 24*time.Hour)
	if err != nil {
		return nil, err
	}
	var shares, least []float64
	for _, bill := range bills {
		shares, least = append(shares, bill.OfPeak()), append(least, bill.BoundCost/bill.BoundHourly/bill.Hours)
	}
	return []figure{summarize("pool-waves", shares, fmt.Sprintf("%d tasks; no policy gets below %s", b.waves, number(median(least))))}, nil
}

// poolPlan measures how long it takes to choose the machines for mixed tasks beside many nodes.
func poolPlan(_ context.Context, b *bench) ([]figure, error) {
	var ms []float64
	for round := range b.rounds {
		v, err := b.waitingForPool(round + 1)
		if err != nil {
			return nil, err
		}
		from := time.Now()
		if len(scaleup.Plan(v, scheduler.Waiting(v, v.Time()), scheduler.PoolOptions(v, v.Time()))) == 0 {
			return nil, fmt.Errorf("no machine is planned for %d tasks", b.mixed)
		}
		ms = append(ms, float64(time.Since(from))/1e6)
	}
	return []figure{summarize("pool-plan", ms, "")}, nil
}

// waitingForPool returns a cluster with tasks that may run only on the machines of burstPool.
func (b *bench) waitingForPool(seed int) (v state.View, err error) {
	file, err := poolfile.Read("pool", []byte(burstPool))
	if err != nil {
		return v, err
	}
	pool, _, err := file.Pools[0].Complete(cloud.Offer{}, cost.BuiltIn())
	if err != nil {
		return v, err
	}
	tasks, err := madeUp("services", b.mixed, seed)
	if err != nil {
		return v, err
	}
	cmds := append([]state.Command{initCluster(), state.PutPool{Pool: *pool}}, slices.Concat(farm(b.nodes)...)...)
	for i, k := range tasks.Tasks {
		cmds = append(cmds, state.PutApp{App: dcos.App{
			ID: dcos.AppID(fmt.Sprint("/app-", i)), Cmd: "true", Need: k.Need, Instances: 1,
			Constraints: []dcos.Constraint{{Field: dcos.FieldPool, Operator: dcos.Is, Value: pool.Name}},
		}})
	}
	now, core := dcos.TimeOf(time.Now()), scheduler.New()
	v, res, changes := state.New().View().Try(now, cmds...)
	for wake := now; res.Err() == nil && (len(cmds) > 0 || wake == now); {
		cmds, wake = core.Turn(now, v, changes)
		v, res, changes = v.Try(now, cmds...)
		core.Done(now, res, nil)
	}
	return v, res.Err()
}
