package monitoring

import (
	"cmp"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/frameworks"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// failedLaunches in a row are no longer chance, such as a race for an offer.
const failedLaunches = 3

func frameworkProblem(f *dcos.Framework, title, act string) client.Attention {
	return client.Attention{
		Severity: "warn", Kind: problem.Framework, Of: present.OfFramework, Count: 1, IDs: []string{string(f.Path)},
		Title: "The framework " + present.LastLine(cmp.Or(f.Name, string(f.ID))) + " " + title, Act: act, Command: "dcos why " + string(f.ID),
	}
}

// frameworkAttention returns a row for each framework whose scheduler stays away, or whose tasks keep failing.
func frameworkAttention(v state.View, now dcos.Time) (out []client.Attention) {
	for f := range v.Frameworks() {
		if f.Removed() {
			continue
		}
		if waits.Abandoned(f, now) {
			row := frameworkProblem(f, "is not connected", "Start its scheduler, or tear it down.")
			row.Since = f.DisconnectedAt.String()
			out = append(out, row)
		} else if k := keepsFailing(v, f.ID, now); k != nil {
			row := frameworkProblem(f, "has tasks that keep failing", "Fix what the error names.")
			row.LastError = present.LastLine(frameworks.FrameworkTaskRow(v, k).Message)
			out = append(out, row)
		}
	}
	return out
}

// keepsFailing returns the last of several failed tasks of a framework, unless one has finished since,
// or has been launched since and long outlived it.
func keepsFailing(v state.View, id dcos.FrameworkID, now dcos.Time) (last *dcos.FrameworkTask) {
	age := func(k *dcos.FrameworkTask) time.Duration {
		end := now
		if k.Ended() {
			end = k.Latest.At
		}
		return end.Sub(cmp.Or(k.StartedAt, end))
	}
	failures := 0
	for k := range v.CompletedFrameworkTasks(id) { // oldest first
		switch frameworks.FrameworkTaskStatus(k) {
		case present.StatusFailed:
			failures, last = failures+1, k
		case present.StatusFinished:
			failures = 0
		}
	}
	if failures < failedLaunches {
		return nil
	}
	proof := min(max(state.GoodRun, state.Proof(age(last))), failedJobsFor)
	for k := range frameworks.TasksOfFramework(v, id) {
		if k.Serial > last.Serial && frameworks.FrameworkTaskStatus(k) != present.StatusFailed && age(k) >= proof {
			return nil
		}
	}
	return last
}

// refusalAttention returns a row for each framework whose launches keep being refused.
func (s *server) refusalAttention(v state.View) (out []client.Attention) {
	var all *framework.Snapshot
	for f := range v.Frameworks() {
		if f.Removed() {
			continue
		}
		if all == nil {
			all = new(frameworks.Sessions(s.Server))
		}
		if one, _ := all.Session(f.ID); one.RefusedInARow >= failedLaunches {
			row := frameworkProblem(f, "cannot launch its tasks", "Change what the error names in the framework's tasks.")
			row.Cause, row.LastError = "Its launches were refused "+english.Many(one.RefusedInARow, "time")+" in a row.", present.LastLine(one.Refusal)
			out = append(out, row)
		}
	}
	return out
}
