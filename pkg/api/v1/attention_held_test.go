package v1

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAHeldTaskIsExplainedAndAProblemWhileNoOtherServes(t *testing.T) {
	t.Parallel()
	for _, instances := range []int{1, 2} {
		w := newWorld(t)
		w.app(t, fmt.Sprintf(`{"id":"/web","cmd":"serve","cpus":0.1,"instances":%d}`, instances))
		id, c := w.Run("/web", "n1")[0], w.leading(t, table.Standing{})
		k, _ := w.View().Task(id)
		w.Do(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
			Task: id, Epoch: k.Epoch, State: dcos.TaskRunning, Seq: k.StatusSeq + 1, Health: dcos.NewHealth(dcos.HealthResults{NotReady: true}),
		}}})
		if why, err := c.Why(t.Context(), "/web"); err != nil || len(why.Traffic) != 1 {
			t.Errorf("why: %q, %v", why.Traffic, err)
		}
		for _, want := range []bool{false, instances == 1} {
			if s, err := c.Cluster(t.Context()); err != nil || strings.Contains(s.Headline, "/web takes no new requests") != want {
				t.Errorf("%d instances: %q, %v", instances, s.Headline, err)
			}
			w.passSeconds(int(heldOutage.Seconds()))
		}
	}
}

func TestADeploymentThatLacksASecretIsAProblemWhileTheOldTaskStays(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.app(t, `{"id":"/shop/web","cmd":"serve","cpus":0.1}`)
	w.Settle()
	w.app(t, `{"instances":0,"upgradeStrategy":{"minimumHealthCapacity":0,"maximumOverCapacity":0},`+strings.Replace(appWithKey[1:], "/web", "/idle", 1))
	w.expectProblem(t, aWeek, "")
	next := *mustApp(w, "/shop/idle")
	next.ID, next.Instances, next.Ports = "/shop/web", 1, nil
	w.Do(state.PutApp{App: next})
	w.Settle()
	for k := range w.View().TasksOf("/shop/web") {
		if k.State != dcos.TaskRunning {
			t.Fatalf("expected only the old task: %+v", k)
		}
	}
	w.expectProblem(t, aWeek, "The secret /shop/key is missing 1 instance cannot start")
	w.granted(t, "ann", "/=full")(200, `PUT /dcos/v1/secrets/shop/key {"value":"good"}`)
	w.Settle()
	w.expectProblem(t, 0, "")
}
