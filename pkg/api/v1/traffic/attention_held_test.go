package traffic

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAHeldTaskIsExplainedAndAProblemWhileNoOtherServes(t *testing.T) {
	t.Parallel()
	for _, instances := range []int{1, 2} {
		w := v1test.NewWorld(t)
		w.App(t, fmt.Sprintf(`{"id":"/web","cmd":"serve","cpus":0.1,"instances":%d}`, instances))
		id, c := w.Run("/web", "n1")[0], leading(t, w, table.Standing{})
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
			w.PassSeconds(int(heldOutage.Seconds()))
		}
	}
}
