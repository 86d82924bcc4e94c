package scheduler

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// reportBuffer is how many reports of edges may wait for the loop.
const reportBuffer = 256

// Served passes on what an edge has served for apps on trial. It never blocks: a report that
// finds no room is missing, which trials allow for.
func (s *Scheduler) Served(_ dcos.NodeID, use []table.Use) {
	v := s.feed.View()
	var onTrial []table.Use
	for i := range use {
		if d, ok := v.DeploymentOf(use[i].App); ok && d.Trial != nil {
			onTrial = append(onTrial, use[i])
		}
	}
	if len(onTrial) == 0 {
		return
	}
	select {
	case s.served <- onTrial:
	default:
	}
}

// dropReports discards the reports that have waited while no loop ran: they may be about
// earlier canaries.
func (s *Scheduler) dropReports() {
	for range len(s.served) {
		<-s.served
	}
}
