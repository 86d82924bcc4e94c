package state

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestOriginsNeedLevelFourAndSurviveASnapshot(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, 3)
	c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: 4}})
	c.must(PutApp{App: testApp("/web", 0)})
	web := Target{KindApp, "/web"}
	record := RecordSource{Source: Source{Name: "shop", Place: "here"}, Made: []Target{web}}
	c.refuse(dcos.ErrConflict, record)
	c.must(RaiseLevel{Level: 4})
	c.refuse(dcos.ErrInvalid, RecordSource{Made: record.Made})
	c.must(record)
	c.must(PutApp{App: testApp("/web", 1), Force: true})
	if m, ok := reread(t, c.s.View()).View().MadeBy(web); !ok || m.Source != record.Source {
		t.Errorf("after a change and a snapshot: %+v", m)
	}
	c.must(DeleteApp{App: "/web", Force: true})
	if m, ok := c.s.View().MadeBy(web); ok {
		t.Errorf("the origin outlives its app: %+v", m)
	}
}
