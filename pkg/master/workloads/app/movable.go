package app

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/state"
)

// Pinned says why rebalancing never moves the instances of an app. It returns "" if it may.
func Pinned(a *dcos.App) string {
	minHealthy, maxCap := shares(a)
	switch {
	case a.Run != nil:
		return "it belongs to a run, and ends by itself"
	case a.Framework != nil:
		return "its framework decides where it runs"
	case !a.MovesItself():
		return "it belongs to service " + string(a.Owner())
	case a.WritesData():
		return "it has volumes"
	case a.EveryNode:
		return "it runs on every node"
	case a.StopFirst():
		return "it is fenced, so a second instance must not start beside it"
	case len(a.Need.Shares) > 0:
		return "it shares a GPU"
	case a.Once:
		return "it runs once"
	case maxCap <= int(a.Instances) && minHealthy < maxCap: // see census.replace
		return "its maximumOverCapacity allows no additional instance"
	}
	return ""
}

// OutlastsDrain reports whether an app's upgrade strategy keeps an instance ready while drains
// replace others, even if it must stop those first.
func OutlastsDrain(a *dcos.App) bool {
	minHealthy, _ := shares(a)
	return minHealthy > 0 && a.Instances > 1
}

// Unsettled says why no instance of an app can move at the moment. It returns "" if all of them
// run and are ready, and nothing else is about to replace them.
func Unsettled(v state.View, row *state.AppRow) string {
	if _, deploying := v.DeploymentOf(row.App.ID); deploying || row.Deleting {
		return "its app is being deployed"
	}
	if v.MoveOf(row.App.ID) != nil {
		return "an instance of its app is moving"
	}
	ready, others := 0, 0
	for _, p := range v.Progress(row.App.ID).Versions {
		ready, others = ready+p.Running, others+p.Waiting+p.Starting
	}
	switch {
	case ready != int(row.App.Instances) || others > 0:
		return "not all instances of its app are running and healthy"
	case v.Progress(row.App.ID).Stopping > 0:
		return "an instance of its app is stopping"
	}
	return ""
}

// MoveRequest returns what to ask placement.Index.Move for, to move an instance of an app.
func MoveRequest(v state.View, row *state.AppRow) (placement.Request, error) {
	rules, err := placement.Compile(row.App.Constraints)
	if err != nil {
		return placement.Request{}, err
	}
	r := placement.NewRequest(row.App, rules, launch.Needs(row.App))
	r.Allocate(row.Allocation(row.App))
	r.Seed = uint64(row.NextOrdinal) + uint64(v.Index())<<32
	for t := range v.TasksOf(row.App.ID) {
		if t.Live() && t.Goal == dcos.GoalRun {
			r.Placed = append(r.Placed, t.Node)
		}
	}
	return r, nil
}

// MoveWords says what a move is good for, as the end of a sentence about its task.
func MoveWords(g state.MoveGoal) string {
	switch g {
	case state.MoveRelieve:
		return "to relieve its overcommitted node"
	case state.MoveCool:
		return "to relieve its hot node"
	case state.MoveSpread:
		return "to spread its app"
	case state.MoveRoom:
		return "to make room for another move"
	}
	return "to empty its node"
}
