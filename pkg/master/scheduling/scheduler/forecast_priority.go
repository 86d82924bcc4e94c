package scheduler

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// noteVictims records whom commands are about to displace.
func (t *trial) noteVictims(cmds []state.Command) {
	for _, cmd := range cmds {
		c, ok := cmd.(state.Displace)
		if !ok {
			continue
		}
		if t.victims == nil {
			t.victims = map[dcos.AppID][]*dcos.Task{}
		}
		claimant, _ := t.view.Task(c.Task) // the scheduler has found all of them in this view
		for _, id := range c.Victims {
			k, _ := t.view.Task(id)
			t.victims[claimant.App] = append(t.victims[claimant.App], k)
		}
	}
}

// watched returns the apps whose agents report: those of the write, and those that a claim waits for.
func (t *trial) watched() []dcos.AppID {
	ids := append(t.members(), t.apps...)
	for claimant := range t.view.AllAwaiting() {
		for k := range t.view.TasksOn(claimant.Claim().Node) {
			if state.Vacating(k) && !slices.Contains(ids, k.App) {
				ids = append(ids, k.App)
			}
		}
	}
	return ids
}
