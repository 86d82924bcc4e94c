package controllers

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/snapshots"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

// scheduledSnapshots saves the state when its schedule says so.
func scheduledSnapshots(out Outside) control.Controller {
	return control.Controller{Name: "snapshots", Every: 2 * time.Second, Begin: func(dcos.Time) control.Step {
		var last state.ScheduleSnapshots
		return func(t *control.Turn) {
			s, ok := t.View.SnapshotSchedule()
			switch now := t.Now; {
			case !ok || !snapshots.Due(s, now):
			case last.Schedule.Revision == s.Revision: // while changes are refused, new snapshots would push out all old ones
				t.Propose(last)
			default:
				t.Order(control.Order{Do: func(ctx context.Context, v state.View) control.Step {
					o := out.SaveSnapshot(ctx, v, s, now)
					return func(t *control.Turn) {
						last = snapshots.Record(*s, t.Now, o)
						t.Propose(last)
					}
				}})
			}
		}
	}}
}
