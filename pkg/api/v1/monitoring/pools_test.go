package monitoring

import (
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestOnlyWorkThatNoPoolServesNeedsAttention(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Do(state.DeactivateNode{Node: "n1"})
	w.AddPools(t, v1test.Burst)
	w.App(t, `{"id":"/fits","cmd":"serve","cpus":1}`)
	w.App(t, `{"id":"/huge","cmd":"serve","cpus":64}`)
	w.Settle()
	rows := serviceAttention(w.View(), countAll(w.View()), w.View().Time().Add(time.Minute))
	if len(rows) != 1 || rows[0].Title != "/huge has no room for 1 instance" || !strings.Contains(rows[0].Cause, "No type of pool burst can run it") {
		t.Errorf("got %+v", rows)
	}
}
