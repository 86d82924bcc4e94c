package monitoring

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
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
	}{"resume": {v1test.SavingSpec, service.Pause, service.Resume}, "start": {v1test.SavingSpec, service.Stop, 0}, "force-restart": {job, service.Stop, service.Retry}} {
		w, cfg := v1test.NewWorld(t), v1test.SavingConfig()
		cfg.Spec = tt.spec
		w.Do(state.DrainNode{Node: "n1"})
		w.Settled(t)(service.Install(w.View(), cfg, nil))
		w.Settled(t)(service.Control(w.View(), "/s", tt.act, "deploy", "", ""))
		v1test.Find(t, w.Problems(t), "The plan deploy of /s")
		expectProblem(t, w, 0, "dcos service plan "+verb+" s deploy")
		w.Do(state.ActivateNode{Node: "n1"})
		if tt.cure == 0 {
			w.Settled(t)(service.StartPlan(w.View(), "/s", "deploy", nil))
		} else {
			w.Settled(t)(service.Control(w.View(), "/s", tt.cure, "deploy", "", ""))
		}
		expectProblem(t, w, 0, "")
	}
}

func TestAMoveInDoubtIsAProblemUntilItIsGivenUp(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	home := w.View().Homes("/db")[0].ID
	w.Do(state.PutNode{Node: apitest.Node("n2")}, state.MoveVolumes{Home: home, To: "n2"})
	expectProblem(t, w, 0, "")
	for doubt, cause := range map[state.Doubt]string{state.SourceUnseen: "the only data", state.CopyAhead: "newer data"} {
		w.Do(state.AdvanceVolumeMove{Home: home, Round: w.View().Moving(home).Round, Phase: state.VolumesCopying, Doubt: doubt})
		v1test.Find(t, w.Problems(t), "The move of volume")
		expectProblem(t, w, 0, cause)
		expectProblem(t, w, 0, "--cancel --force")
	}
	if rows := waitAttention(w.View().Within(dcos.NewScope("/other"))); len(rows) > 0 {
		t.Errorf("another team sees %+v", rows)
	}
	w.Do(state.CancelVolumeMove{Home: home, Force: true})
	expectProblem(t, w, 0, "")
}
