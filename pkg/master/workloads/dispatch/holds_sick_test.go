package dispatch

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTheHoldOfASickTaskIsAnnouncedUntilItsAgentNoLongerAsks(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "web.test", "")
	id := s.run("/web")
	sick := s.status(id, 2, dcos.TaskRunning)
	sick.Health = dcos.NewHealth(dcos.HealthResults{Seen: 1, Failing: 1, NotReady: true})
	s.apply(state.TaskStatuses{Node: "n2", Statuses: []dcos.Status{sick}})
	for _, ids := range [][]dcos.TaskID{{id}, {id}, nil} {
		s.step(Got{Sess: workSess, Msg: wire.Beat{Sick: ids}})
	}
	told := effects[Held](s.rig)
	if len(told) != 2 || !strings.Contains(told[0].Waits, "while no other task serves") || !told[0].Since.Equal(s.now) || told[1].Waits != "" {
		t.Errorf("got %+v", told)
	}
}
