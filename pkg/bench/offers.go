package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/state"
)

// passes is how many times the whole cluster is offered in one round of offer-pass.
const passes = 4

// offerPass measures the core of offers on the real state machine, without a log or an API.
func offerPass(ctx context.Context, b *bench) ([]figure, error) {
	b.say("offer-pass")
	m := &memory{store: state.New()}
	for _, cmds := range append([][]state.Command{{initCluster()}}, farm(b.nodes)...) {
		if _, err := m.apply(cmds...); err != nil {
			return nil, err
		}
	}
	var ms []float64
	for range b.rounds {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		took, err := slowestPass(m.store.View(), b.nodes, b.frameworks)
		if err != nil {
			return nil, err
		}
		ms = append(ms, float64(took)/1e6)
	}
	return []figure{summarize("offer-pass", ms, fmt.Sprintf("the slowest of %d passes each", passes))}, nil
}

// slowestPass offers every node a few times. In the first pass the core reads the nodes. Before
// the others, all offers are used for an operation that leaves the node as it was, so that
// the frameworks are served by their shares.
func slowestPass(v state.View, nodes, frameworks int) (slowest time.Duration, err error) {
	core, now := offer.New(offer.Options{Prefix: "bench"}), dcos.TimeOf(time.Now())
	core.Absorb(v, nil)
	for i := range frameworks {
		core.Connect(now, offer.Framework{ID: dcos.FrameworkID(fmt.Sprint(i)), Roles: []dcos.RoleID{roleOf(i)}})
	}
	for range passes {
		from := time.Now()
		r := core.Turn(now)
		slowest = max(slowest, time.Since(from))
		offered := map[dcos.NodeID]bool{}
		for _, news := range r.News {
			for _, o := range news.Offers {
				offered[o.Node.ID] = true
				claimed, err := core.Claim(now, o.Framework, []offer.ID{o.ID})
				if err != nil {
					return 0, fmt.Errorf("accept an offer: %w", err)
				}
				core.Done(core.Take(now, claimed, claimed.Resources, 1, 0), 0, false)
			}
		}
		if len(offered) != nodes {
			return 0, fmt.Errorf("%d of %d nodes were offered", len(offered), nodes)
		}
		now = now.Add(time.Second)
	}
	return slowest, nil
}

// roleOf returns the role of a framework: two share each, below ten top-level roles.
func roleOf(i int) dcos.RoleID { return dcos.RoleID(fmt.Sprintf("team-%d/job-%d", i/2%10, i/2)) }
