package monitoring

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAnAppWithoutRoomIsSentAnewOnceItHasWaited(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/large","cmd":"sleep 1","cpus":1000}`)
	row, _ := w.View().App("/large")
	w.Do(state.AddTasks{App: "/large", Version: row.App.Version, Count: 1})
	now := w.View().Time().Std()
	s := &server{Server: endpoint.NewServer(endpoint.Config{State: w.State()})}
	s.State.Now = func() time.Time { return now }
	st := &stream{s: s, view: w.View(), topics: map[string]bool{"services": true}, dirty: map[rowKey]bool{}}
	flush := time.NewTimer(time.Hour)
	defer flush.Stop()
	row, _ = st.view.App("/large")
	if sent := st.service(row); sent.Status != "deploying" {
		t.Fatalf("sent as %q", sent.Status)
	}
	now = now.Add(present.PlaceWithin)
	st.lookAtServices(flush)
	if sent := st.service(row); !st.dirty[rowKey{"services", "/large"}] || sent.Status != "no room" || len(st.changes) > 0 {
		t.Errorf("after a while: rows to send %v, status %q, more changes due %v", st.dirty, sent.Status, st.changes)
	}
}
