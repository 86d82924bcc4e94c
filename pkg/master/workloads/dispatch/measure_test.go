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
	row, _ := s.store.View().App("/a")
	def := *row.App
	def.ID, def.Ports, def.Need.Mem, def.Rightsize = "/web", []dcos.PortDef{{Protocol: "tcp"}}, resource.Whole(1), dcos.RightsizeAll
	s.apply(state.PutApp{App: def})
	id := s.run("/web")
	row, _ = s.store.View().App("/web")
	s.apply(state.SetSizes{Items: []state.AppSize{{App: "/web", Config: row.App.LastConfigChange, Size: dcos.Size{Mem: resource.Whole(1) / 2}}}})
	s.pass(moment)
	s.beat(workSess)
	if acks := sent[wire.BeatAck](s.rig, workSess); len(acks) == 0 || !slices.Equal(acks[len(acks)-1].Sized, []wire.Sized{{Task: id, MemBytes: 1 << 19}}) {
		t.Errorf("%+v", acks)
	}
	row, _ = s.store.View().App("/web")
	next := dcos.NewTaskID("/web", row.Incarnation, row.NextOrdinal, 1)
	s.apply(state.AddTasks{App: "/web", Version: row.App.Version, Count: 1, First: row.NextOrdinal})
	s.apply(state.Place{Items: []state.Placement{{Task: next, Node: "n2", Ports: []uint16{s.port + 1}}}})
	s.later(moment)
	if all := sent[wire.Assign](s.rig, workSess); !slices.ContainsFunc(all, func(m wire.Assign) bool {
		return slices.Equal(m.Sized, []wire.Sized{{Task: next, MemBytes: 1 << 19}})
	}) {
		t.Errorf("the launch of %s comes without its size: %+v", next, all)
	}
}
