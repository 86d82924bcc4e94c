package agent

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func TestABeatTellsWhatAppsUseEvery15Seconds(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.run("a._app.1", 1)
	x.run("b._app.1", 1)
	net := wire.NetUse{In: 5, Out: 7, Known: true}
	use := UsageRead{Tasks: map[dcos.TaskID]TaskUse{
		"a._app.1": {CPUMilli: 100, MemBytes: 10, Net: net}, "b._app.1": {CPUMilli: 50, MemBytes: 1, PeakCPUMilli: 400}, "gone._app.1": {CPUMilli: 9},
	}}
	asked, told := 0, 0
	for range 60 {
		x.later(time.Second)
		out := x.out
		if r, ok := find[ReadUsage](out); ok && r.Tasks {
			asked++
			x.do(use)
		}
		s, _ := find[Send](out)
		beat, ok := s.Msg.(wire.Beat)
		if !ok {
			continue
		}
		x.do(Received{Link: x.link, Msg: wire.BeatAck{N: beat.N, BeatMillis: 2000}})
		if beat.Measured {
			told++
			if d := cmp.Diff([]wire.AppUse{{App: "/a", CPUMilli: 150, MemBytes: 11, Net: net, Tasks: 2, PeakCPUMilli: 400, PeakMemBytes: 10}}, beat.Apps); d != "" {
				t.Fatal(d)
			}
		}
	}
	if asked < 4 || asked > 5 || told < 3 || told > asked {
		t.Errorf("in a minute the use of tasks was read %d times and told %d times, want 4", asked, told)
	}
}
