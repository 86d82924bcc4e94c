package agent

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func TestGaugesOfRunningTasksAreReadOneRoundAtATime(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.run("a._app.1", 1)
	ask := Received{Link: x.link, Msg: wire.Read{Gauges: []wire.Gauge{{Task: "a._app.1", Port: 80}, {Task: "gone._app.1", Port: 81}}}}
	for range 2 {
		x.do(ask)
		if r, _ := find[ReadGauges](x.out); len(r.Gauges) != 1 || r.Gauges[0].App != "/a" || r.Gauges[0].Port != 80 {
			t.Fatalf("it reads %+v", r)
		}
		x.do(ask)
		x.wantNo("ReadGauges")
		read := []wire.Reading{{App: "/a", Task: "a._app.1", Milli: 5}}
		x.do(GaugesRead{Readings: read})
		s, _ := find[Send](x.out)
		if diff := cmp.Diff(wire.Msg(wire.Readings{Readings: read}), s.Msg); diff != "" {
			t.Fatal(diff)
		}
	}
}
