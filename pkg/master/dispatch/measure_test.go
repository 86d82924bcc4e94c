package dispatch

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAnAgentHearsWhatIsReservedForItsRightSizedTasks(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "", "")
	id := s.run("/web")
	row, _ := s.store.View().App("/web")
	s.apply(state.SetAppRightsize{App: "/web", Rightsize: dcos.RightsizeAll})
	s.apply(state.SetSizes{Items: []state.AppSize{{App: "/web", Config: row.App.LastConfigChange, Size: dcos.Size{Mem: resource.Whole(1) / 2}}}})
	s.pass(moment)
	s.beat(workSess)
	if acks := sent[wire.BeatAck](s.rig, workSess); len(acks) == 0 || !slices.Equal(acks[len(acks)-1].Sized, []wire.Sized{{Task: id, MemBytes: 1 << 19}}) {
		t.Errorf("%+v", acks)
	}
}
