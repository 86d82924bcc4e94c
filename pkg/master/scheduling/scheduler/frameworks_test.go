package scheduler_test

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestSchedulerTakesOnlyWhatOffersLeaveAndSaysWhatItLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster()
		c.commit("", state.PutNode{Node: node(0, 8)})
		s := scheduler.NewScheduler(c, c, c, slog.New(slog.DiscardHandler))
		var demand atomic.Pointer[share.Demand]
		s.OnDemand(func(d share.Demand) { demand.Store(&d) })
		leave := func(round uint64, cpus int64) {
			left := node(0, cpus).Total
			s.Leave(&share.Room{Round: round, Index: c.View().Index(), Whole: round == 1, Nodes: map[dcos.NodeID]*resource.Set{nodeID(0): &left}})
		}
		placed := func(want int) {
			t.Helper()
			if pass(100 * time.Millisecond); c.placed() != want {
				t.Fatalf("%d tasks placed, want %d", c.placed(), want)
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- s.Run(ctx) }()
		defer func() {
			stop()
			if err := <-done; err != nil {
				t.Error(err)
			}
		}()

		leave(1, 2) // before its loop begins
		defer c.lead(ctx)()
		c.define(t, 8)
		placed(2)
		want := share.Want{Role: "*", Needs: []resource.Set{{CPUs: resource.Whole(1), Mem: resource.Whole(10)}}}
		if d := demand.Load(); d.Round != 1 || d.Index != c.View().Index() || len(d.Wants) != 1 || !d.Wants[0].Equal(want) {
			t.Errorf("its demand is %+v at index %d", d, c.View().Index())
		}
		c.commit("", state.PutRole{Role: "other"}) // has it try again
		placed(2)
		leave(2, 3)
		placed(5)
		s.Leave(&share.Room{})
		placed(8)
	})
}
