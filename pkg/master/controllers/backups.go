package controllers

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
	"github.com/dcos-go/dcos/pkg/state"
)

// clusterBackups keeps all series in line with the cluster's plan and key, and saves the state.
func clusterBackups(out Outside) control.Controller {
	return control.Controller{Name: "cluster-backups", Every: 2 * time.Second, Begin: func(dcos.Time) control.Step {
		var planner coverage.Planner
		var last coverage.Attempt
		return func(t *control.Turn) {
			if t.View.KeyForBackups().ID == "" {
				return
			}
			t.Propose(recovery.Release(t.View, t.Now)...)
			if record := last.Record(t.View); record != nil { // while changes are refused, new copies would push out all old ones
				t.Propose(record...)
				return
			}
			last = coverage.Attempt{}
			t.Propose(planner.Step(t.View, t.Now)...)
			if p, ok := t.View.BackupPlan(); ok && coverage.StateDue(t.View, p, t.Now) {
				v, a := t.View, coverage.Attempt{To: coverage.StatePlace(t.View, p), Asked: p.Asked, Began: t.Now}
				t.Order(control.Order{Confirm: true, Do: func(ctx context.Context, _ state.View) control.Step {
					a.Saved, a.Err = out.SaveState(ctx, v, p, a.Began)
					return func(t *control.Turn) {
						last = a
						t.Propose(a.Record(t.View)...)
					}
				}})
			}
		}
	}}
}
