package present

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// The statuses of services, worst first. Everything that users read names a service's
// state by one of them; programs read the fields state and condition.
const (
	StatusCrashing  = "crashing"
	StatusUnhealthy = "unhealthy"
	StatusFailed    = "failed" // of a job
	StatusNoRoom    = "no room"
	statusDeploying = "deploying"
	statusRemoving  = "removing"
	StatusRunning   = "running"
	StatusFinished  = "finished" // of a job
	StatusStopped   = "stopped"
	statusAsleep    = "asleep"
)

// The statuses of tasks and nodes that other parts of the package need.
const (
	StatusNotAnswering = "not answering"
	StatusLost         = "lost"
)

// shortRun is how long an instance must run for its end not to count as a failure to run
// at all, whatever its exit code is.
const shortRun = state.GoodRun

// PlaceWithin is how long the scheduler may take to find a node for an instance. One
// that waits for longer has no room.
const PlaceWithin = 2 * time.Second

// tally counts an app's instances by what they do and lack. One may count several times.
type tally struct {
	Running     int
	busy        int // starting or stopping
	Waiting     int // without a node
	stopping    int
	Unhealthy   int       // Running, but their health checks fail
	Unready     int       // running, but their checks have not succeeded yet
	Unreachable int       // on a lost node that may come back
	Ended       int       // they ran once, as wanted
	Failed      int       // those of ended that failed
	started     dcos.Time // when the newest running instance began to run
	// Oldest is when the instance that has waited longest was created, 0 if none waits.
	Oldest dcos.Time
	// Slowest is the unready task that has run longest, or nil.
	Slowest *dcos.Task
}

// Add counts a task of an app.
func (t *tally) Add(a *dcos.App, k *dcos.Task) {
	switch {
	case k.State == dcos.TaskWaiting:
		if t.Waiting++; t.Oldest == 0 || k.CreatedAt < t.Oldest {
			t.Oldest = k.CreatedAt
		}
	case k.State == dcos.TaskRunning && k.Goal == dcos.GoalRun:
		if t.Running++; k.Health.NotReady() {
			if t.Unready++; k.StartedAt <= cmp.Or(t.Slowest, k).StartedAt {
				t.Slowest = k
			}
		}
		t.started = max(t.started, k.StartedAt)
		if IsUnhealthy(k) {
			t.Unhealthy++
		}
	case k.Live():
		t.busy++
	case !k.Final && a.Done(k):
		if t.Ended++; k.State != dcos.TaskFinished {
			t.Failed++
		}
	}
	if k.Live() && k.Goal == dcos.GoalStop {
		t.stopping++
	} else if k.Live() && k.Unreachable != 0 {
		t.Unreachable++
	}
}

// noRoomAt returns when waiting instances count as having no room, or 0 if they do not:
// they may wait for the end of a backoff or for a task that is about to end.
func (t *Trouble) noRoomAt() dcos.Time {
	if t.Waiting == 0 || t.stopping > 0 {
		return 0
	}
	return max(t.Oldest, t.Row.Backoff.Until).Add(PlaceWithin)
}

// endsUntil returns the time until which an app keeps ending with exit code 0 if nothing
// else happens, or 0 if it does not: an instance has ended at least twice in a row soon
// after its start. scheduler.LoopsUntil is about those of which none has that code.
func (t *Trouble) endsUntil(v state.View) dcos.Time {
	if t.Row.App.Once || int64(t.Row.Backoff.Failures) <= int64(t.Row.App.Instances) {
		return 0
	}
	switch _, finished := scheduler.KeepsEnding(v, t.Row); {
	case !finished || t.Row.App.Instances == 0 || t.Row.Deleting:
		return 0
	case t.Waiting > 0 || t.Running == 0:
		return t.Row.Backoff.Until.Add(PlaceWithin)
	}
	return t.started.Add(shortRun)
}

// AppStatus returns the status of an app whose row is complete otherwise.
func AppStatus(t *Trouble, s *client.Service, now dcos.Time) string {
	noRoom := t.noRoomAt()
	switch {
	case t.Row.Deleting:
		return statusRemoving
	case t.Row.App.Asleep() && t.Relapses(now):
		return StatusCrashing
	case t.Row.App.Asleep():
		return statusAsleep
	case s.Instances == 0 && s.Deployment == "" && t.stopping == 0:
		return StatusStopped
	case s.Instances == 0:
		return statusDeploying
	case s.Condition == CrashLooping || t.keepsEnding > now:
		return StatusCrashing
	case t.Unhealthy+t.Unreachable > 0:
		return StatusUnhealthy
	case noRoom != 0 && noRoom <= now:
		return StatusNoRoom
	case t.Relapses(now):
		return StatusCrashing
	case s.Deployment != "":
		return statusDeploying
	case t.Ended >= s.Instances && t.Failed > 0:
		return StatusFailed
	case t.Ended >= s.Instances:
		return StatusFinished
	case s.Running+t.Ended < s.Instances:
		return statusDeploying
	}
	return StatusRunning
}

// whyStatus returns the reason to show with a status that the state's reason does not
// explain, or "".
func whyStatus(t *Trouble, s *client.Service) string {
	switch {
	case s.Condition != "" || s.Status == s.State:
		return ""
	case s.Status == StatusNoRoom:
		return fmt.Sprintf("%d of %d waiting for a node", t.Waiting, s.Instances)
	case s.Status == StatusUnhealthy:
		return "the nodes of " + english.Count(t.Unreachable, "instance") + " do not answer"
	}
	return ""
}

// podsStatuses are the statuses for the states of services whose instances are pods.
var podsStatuses = map[string]string{
	"running": StatusRunning, "deploying": statusDeploying, "degraded": StatusUnhealthy, "deleting": statusRemoving,
	"finished": StatusFinished, "failed": StatusFailed,
}

// PodsStatus returns the status of a service whose instances are pods. While it is being
// deployed or lacks instances, that is the worst status of its pods.
func PodsStatus(v state.View, id dcos.AppID, word string, now dcos.Time) string {
	if word != "deploying" && word != "degraded" {
		return podsStatuses[word]
	}
	found := map[string]bool{}
	for row := range v.Members(id) {
		found[ServiceRow(v, row, now).Status] = true
	}
	for _, bad := range []string{StatusCrashing, StatusUnhealthy, StatusNoRoom} {
		if found[bad] {
			return bad
		}
	}
	if found[statusDeploying] {
		return statusDeploying
	}
	return podsStatuses[word]
}

var taskStatuses = map[dcos.TaskState]string{
	dcos.TaskWaiting: "waiting", dcos.TaskPlaced: "starting", dcos.TaskStaging: "starting", dcos.TaskStarting: "starting",
	dcos.TaskRunning: StatusRunning, dcos.TaskFinished: StatusFinished, dcos.TaskFailed: StatusFailed, dcos.TaskKilled: StatusStopped,
	dcos.TaskError: StatusFailed, dcos.TaskLost: StatusLost,
}

// TaskStatus returns the status of a task.
func TaskStatus(k *dcos.Task) string {
	switch {
	case k.State.Terminal():
		if k.State == dcos.TaskKilled && k.Reason == dcos.ReasonHealth {
			return StatusFailed
		}
	case k.Goal == dcos.GoalStop:
		return "stopping"
	case k.Unreachable != 0:
		return StatusNotAnswering
	case IsUnhealthy(k):
		return StatusUnhealthy
	}
	return taskStatuses[k.State]
}

// NodeStatus returns the status of a node from the state that its row shows.
func NodeStatus(word string) string {
	if word == dcos.NodeSuspect.String() {
		return StatusNotAnswering
	}
	return word
}
