package app_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// reportHealth reports the health of all wanted tasks that pick selects.
func (w *world) reportHealth(h dcos.Health, pick func(*dcos.Task) bool) {
	for _, t := range w.live() {
		if t.Goal == dcos.GoalRun && pick(t) {
			w.seq++
			w.apply(state.TaskStatuses{Node: t.Node, Statuses: []dcos.Status{{Task: t.ID, Epoch: t.Epoch, Seq: w.seq, State: dcos.TaskRunning, Health: h}}})
		}
	}
}

// A rolling upgrade kills old instances when new ones become healthy, not when they
// start, and ends when all are healthy.
func TestDeploymentWaitsForHealth(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 4)
	with := func(a *dcos.App) {
		a.Upgrade = dcos.Upgrade{MinHealth: 1, MaxOver: 0.5}
		a.HealthChecks = []dcos.Check{{Purpose: dcos.ForHealth, Probe: dcos.ProbeTCP, IntervalMillis: 1000}}
	}
	w.define(2, 1)
	w.settle()
	old := map[dcos.TaskID]bool{}
	for _, k := range w.live() {
		old[k.ID] = true
	}
	w.define(2, 2, with)
	fresh := func(k *dcos.Task) bool { return !old[k.ID] }
	waits, healthy := dcos.NewHealth(dcos.HealthResults{NotReady: true}), dcos.NewHealth(dcos.HealthResults{Seen: 1})
	ill := dcos.NewHealth(dcos.HealthResults{Seen: 1, Failing: 1, NotReady: true})

	var got []string
	turn := func() {
		got = append(got, w.moves()...)
		w.place(100)
	}
	turn()
	w.reportHealth(waits, fresh)
	turn()
	turn()
	if d := cmp.Diff([]string{"start 1"}, got); d != "" {
		t.Fatalf("while the new one is not healthy:\n%s", d)
	}
	w.reportHealth(ill, fresh)
	turn()
	w.reportHealth(healthy, fresh)
	turn()
	for _, k := range w.live() {
		if k.Goal == dcos.GoalStop {
			w.report(k, dcos.TaskKilled)
		}
	}
	turn()
	w.reportHealth(waits, func(k *dcos.Task) bool { return fresh(k) && !k.Health.Healthy() })
	turn()
	if d := cmp.Diff([]string{"start 1", "kill 1", "start 1"}, got); d != "" {
		t.Fatalf("with one healthy:\n%s", d)
	}
	w.reportHealth(healthy, fresh)
	turn()
	for _, k := range w.live() {
		if k.Goal == dcos.GoalStop {
			w.report(k, dcos.TaskKilled)
		}
	}
	turn()
	if _, deploying := w.store.View().DeploymentOf(web); deploying {
		t.Errorf("the deployment goes on after %v", got)
	}
}
