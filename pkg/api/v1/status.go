package v1

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// The statuses of services, worst first. Everything that users read names a service's
// state by one of them; programs read the fields state and condition.
const (
	statusCrashing  = "crashing"
	statusUnhealthy = "unhealthy"
	statusFailed    = "failed" // of a job
	statusNoRoom    = "no room"
	statusDeploying = "deploying"
	statusRemoving  = "removing"
	statusRunning   = "running"
	statusFinished  = "finished" // of a job
	statusStopped   = "stopped"
	statusAsleep    = "asleep"
)

// The statuses of tasks and nodes that other parts of the package need.
const (
	statusNotAnswering = "not answering"
	statusLost         = "lost"
)

// shortRun is how long an instance must run for its end not to count as a failure to run
// at all, whatever its exit code is.
const shortRun = state.GoodRun

// placeWithin is how long the scheduler may take to find a node for an instance. One
// that waits for longer has no room.
const placeWithin = 2 * time.Second

// tally counts an app's instances by what they do and lack. One may count several times.
type tally struct {
	running     int
	busy        int // starting or stopping
	waiting     int // without a node
	stopping    int
	unhealthy   int       // running, but their health checks fail
	unready     int       // running, but their checks have not succeeded yet
	unreachable int       // on a lost node that may come back
	ended       int       // they ran once, as wanted
	failed      int       // those of ended that failed
	started     dcos.Time // when the newest running instance began to run
	// oldest is when the instance that has waited longest was created, 0 if none waits.
	oldest dcos.Time
	// slowest is the unready task that has run longest, or nil.
	slowest *dcos.Task
}

func (t *tally) add(a *dcos.App, k *dcos.Task) {
	switch {
	case k.State == dcos.TaskWaiting:
		if t.waiting++; t.oldest == 0 || k.CreatedAt < t.oldest {
			t.oldest = k.CreatedAt
		}
	case k.State == dcos.TaskRunning && k.Goal == dcos.GoalRun:
		if t.running++; k.Health.NotReady() {
			if t.unready++; k.StartedAt <= cmp.Or(t.slowest, k).StartedAt {
				t.slowest = k
			}
		}
		t.started = max(t.started, k.StartedAt)
		if isUnhealthy(k) {
			t.unhealthy++
		}
	case k.Live():
		t.busy++
	case !k.Final && a.Done(k):
		if t.ended++; k.State != dcos.TaskFinished {
			t.failed++
		}
	}
	if k.Live() && k.Goal == dcos.GoalStop {
		t.stopping++
	} else if k.Live() && k.Unreachable != 0 {
		t.unreachable++
	}
}

// noRoomAt returns when waiting instances count as having no room, or 0 if they do not:
// they may wait for the end of a backoff or for a task that is about to end.
func (t *trouble) noRoomAt() dcos.Time {
	if t.waiting == 0 || t.stopping > 0 {
		return 0
	}
	return max(t.oldest, t.row.Backoff.Until).Add(placeWithin)
}

// endsUntil returns the time until which an app keeps ending with exit code 0 if nothing
// else happens, or 0 if it does not: an instance has ended at least twice in a row soon
// after its start. scheduler.LoopsUntil is about those of which none has that code.
func (t *trouble) endsUntil(v state.View) dcos.Time {
	if t.row.App.Once || int64(t.row.Backoff.Failures) <= int64(t.row.App.Instances) {
		return 0
	}
	switch _, finished := scheduler.KeepsEnding(v, t.row); {
	case !finished || t.row.App.Instances == 0 || t.row.Deleting:
		return 0
	case t.waiting > 0 || t.running == 0:
		return t.row.Backoff.Until.Add(placeWithin)
	}
	return t.started.Add(shortRun)
}

// appStatus returns the status of an app whose row is complete otherwise.
func appStatus(t *trouble, s *client.Service, now dcos.Time) string {
	noRoom := t.noRoomAt()
	switch {
	case t.row.Deleting:
		return statusRemoving
	case t.row.App.Asleep() && t.relapses(now):
		return statusCrashing
	case t.row.App.Asleep():
		return statusAsleep
	case s.Instances == 0 && s.Deployment == "" && t.stopping == 0:
		return statusStopped
	case s.Instances == 0:
		return statusDeploying
	case s.Condition == crashLooping || t.keepsEnding > now:
		return statusCrashing
	case t.unhealthy+t.unreachable > 0:
		return statusUnhealthy
	case noRoom != 0 && noRoom <= now:
		return statusNoRoom
	case t.relapses(now):
		return statusCrashing
	case s.Deployment != "":
		return statusDeploying
	case t.ended >= s.Instances && t.failed > 0:
		return statusFailed
	case t.ended >= s.Instances:
		return statusFinished
	case s.Running+t.ended < s.Instances:
		return statusDeploying
	}
	return statusRunning
}

// whyStatus returns the reason to show with a status that the state's reason does not
// explain, or "".
func whyStatus(t *trouble, s *client.Service) string {
	switch {
	case s.Condition != "" || s.Status == s.State:
		return ""
	case s.Status == statusNoRoom:
		return fmt.Sprintf("%d of %d waiting for a node", t.waiting, s.Instances)
	case s.Status == statusUnhealthy:
		return "the nodes of " + count(t.unreachable, "instance") + " do not answer"
	}
	return ""
}

// podsStatuses are the statuses for the states of services whose instances are pods.
var podsStatuses = map[string]string{
	"running": statusRunning, "deploying": statusDeploying, "degraded": statusUnhealthy, "deleting": statusRemoving,
	"finished": statusFinished, "failed": statusFailed,
}

// podsStatus returns the status of a service whose instances are pods. While it is being
// deployed or lacks instances, that is the worst status of its pods.
func podsStatus(v state.View, id dcos.AppID, word string, now dcos.Time) string {
	if word != "deploying" && word != "degraded" {
		return podsStatuses[word]
	}
	found := map[string]bool{}
	for row := range v.Members(id) {
		found[serviceRow(v, row, now).Status] = true
	}
	for _, bad := range []string{statusCrashing, statusUnhealthy, statusNoRoom} {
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
	dcos.TaskRunning: statusRunning, dcos.TaskFinished: statusFinished, dcos.TaskFailed: statusFailed, dcos.TaskKilled: statusStopped,
	dcos.TaskError: statusFailed, dcos.TaskLost: statusLost,
}

// taskStatus returns the status of a task.
func taskStatus(k *dcos.Task) string {
	switch {
	case k.State.Terminal():
		if k.State == dcos.TaskKilled && k.Reason == dcos.ReasonHealth {
			return statusFailed
		}
	case k.Goal == dcos.GoalStop:
		return "stopping"
	case k.Unreachable != 0:
		return statusNotAnswering
	case isUnhealthy(k):
		return statusUnhealthy
	}
	return taskStatuses[k.State]
}

// nodeStatus returns the status of a node from the state that its row shows.
func nodeStatus(word string) string {
	if word == dcos.NodeSuspect.String() {
		return statusNotAnswering
	}
	return word
}
