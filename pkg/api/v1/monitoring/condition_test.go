package monitoring

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
)

func TestAServiceThatHasRunForLongEnoughIsSentAnewWithoutACommit(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Crash(t, "/loop")
	now := w.Now()
	s := &server{Server: endpoint.NewServer(endpoint.Config{State: w.State()})}
	s.State.Now = func() time.Time { return now }
	st := &stream{s: s, view: w.View(), topics: map[string]bool{"services": true}, dirty: map[rowKey]bool{}}
	flush := time.NewTimer(time.Hour)
	defer flush.Stop()
	row, _ := st.view.App("/loop")
	if sent := st.service(row); sent.Condition != present.CrashLooping {
		t.Fatalf("sent as %q", sent.Condition)
	}
	st.lookAtServices(flush)
	if len(st.dirty) > 0 {
		t.Errorf("rows to send while nothing has changed: %v", st.dirty)
	}
	now = row.Backoff.Until.Std()
	st.lookAtServices(flush)
	if !st.dirty[rowKey{"services", "/loop"}] {
		t.Errorf("rows to send after the backoff: %v, want the service", st.dirty)
	}
	if sent := st.service(row); sent.Condition != "" || st.changes["/loop"] != row.Backoff.Until.Add(present.PlaceWithin) {
		t.Errorf("after the backoff: condition %q, next change %v, want none until it has waited for a node", sent.Condition, st.changes)
	}
}
