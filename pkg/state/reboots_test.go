package state

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func (c *cluster) populateUpkeep() {
	node := slices.Collect(c.s.View().Nodes())[0].ID
	c.must(StartReboot{Rules: RebootRules{Parallel: 1, TimeoutMillis: 1}, Machines: []Member{{Node: node}}})
	c.must(ScheduleSnapshots{Schedule: SnapshotSchedule{Target: dcos.BackupPlace{URL: "/mnt"}, Cron: "@hourly", Keep: 1}})
}
