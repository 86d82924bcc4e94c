package monitoring

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestADeploymentThatLacksASecretIsAProblemWhileTheOldTaskStays(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/shop/web","cmd":"serve","cpus":0.1}`)
	w.Settle()
	w.App(t, `{"instances":0,"upgradeStrategy":{"minimumHealthCapacity":0,"maximumOverCapacity":0},`+strings.Replace(v1test.AppWithKey[1:], "/web", "/idle", 1))
	expectProblem(t, w, aWeek, "")
	next := *v1test.MustApp(w, "/shop/idle")
	next.ID, next.Instances, next.Ports = "/shop/web", 1, nil
	w.Do(state.PutApp{App: next})
	w.Settle()
	for k := range w.View().TasksOf("/shop/web") {
		if k.State != dcos.TaskRunning {
			t.Fatalf("expected only the old task: %+v", k)
		}
	}
	expectProblem(t, w, aWeek, "The secret /shop/key is missing 1 instance cannot start")
	w.Granted(t, "ann", "/=full")(200, `PUT /dcos/v1/secrets/shop/key {"value":"good"}`)
	w.Settle()
	expectProblem(t, w, 0, "")
}
