package scheduler_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAMonthlyJobIsOnTimeInAClusterThatWasOffAndIsIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // which begins on 1 January 2000
		const day = 24 * time.Hour
		c := newCluster()
		c.commit("user", state.PutJob{Job: dcos.Job{
			ID: "monthly", Work: chore("/monthly", 1), Schedules: []dcos.Schedule{{ID: "s", Cron: "0 0 1 * *", StartingDeadlineSeconds: 60}},
		}})
		<-time.After(40 * day)
		run(t, c, func(ctx context.Context) {
			defer c.lead(ctx)()
			<-time.After(20*day + 5*time.Second)
		})
		runs, s := slices.Collect(c.View().Runs()), c.View().JobStatus("monthly")
		if len(runs) != 1 || runs[0].DueAt.String() != "2000-03-01T00:00:00.000Z" || s.Missed != 1 {
			t.Errorf("runs %+v, status %+v", runs, s)
		}
	})
}
