package v1

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAPlanThatWaitsIsAProblemUntilItsAdviceIsFollowed(t *testing.T) {
	t.Parallel()
	const job = "job: node\npods: {node: {image: db, cpus: 0.1}}"
	for verb, tt := range map[string]struct {
		spec      string
		act, cure service.Act
	}{"resume": {savingSpec, service.Pause, service.Resume}, "start": {savingSpec, service.Stop, 0}, "force-restart": {job, service.Stop, service.Retry}} {
		w, cfg := newWorld(t), savingConfig()
		cfg.Spec = tt.spec
		w.Do(state.DrainNode{Node: "n1"})
		w.settled(t)(service.Install(w.View(), cfg, nil))
		w.settled(t)(service.Control(w.View(), "/s", tt.act, "deploy", "", ""))
		find(t, w.problems(t), "The plan deploy of /s")
		w.expectProblem(t, 0, "dcos service plan "+verb+" s deploy")
		w.Do(state.ActivateNode{Node: "n1"})
		if tt.cure == 0 {
			w.settled(t)(service.StartPlan(w.View(), "/s", "deploy", nil))
		} else {
			w.settled(t)(service.Control(w.View(), "/s", tt.cure, "deploy", "", ""))
		}
		w.expectProblem(t, 0, "")
	}
}

func TestAMoveInDoubtIsAProblemUntilItIsGivenUp(t *testing.T) {
	t.Parallel()
	w := backupWorld(t)
	home := w.View().Homes("/db")[0].ID
	w.Do(state.PutNode{Node: apitest.Node("n2")}, state.MoveVolumes{Home: home, To: "n2"})
	w.expectProblem(t, 0, "")
	for doubt, cause := range map[state.Doubt]string{state.SourceUnseen: "the only data", state.CopyAhead: "newer data"} {
		w.Do(state.AdvanceVolumeMove{Home: home, Round: w.View().Moving(home).Round, Phase: state.VolumesCopying, Doubt: doubt})
		find(t, w.problems(t), "The move of volume")
		w.expectProblem(t, 0, cause)
		w.expectProblem(t, 0, "--cancel --force")
	}
	if rows := waitAttention(w.View().Within(dcos.NewScope("/other"))); len(rows) > 0 {
		t.Errorf("another team sees %+v", rows)
	}
	w.Do(state.CancelVolumeMove{Home: home, Force: true})
	w.expectProblem(t, 0, "")
}
