package present

import (
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// words are all words for states. Those for users come first: the web page and the
// command line show the same word and glyph for each. docs/reference/states.md lists them.
var words = []client.StateWord{
	{
		Of: "service", Word: StatusCrashing, Status: true, Severity: "bad", Meaning: "its instances keep failing, or keep exiting soon after starting",
		Act: "`dcos why APP` shows the last error, and `dcos logs APP` what the instances wrote; change the definition, or return to an earlier version",
	},
	{
		Of: "service", Word: StatusUnhealthy, Status: true, Severity: "bad", Meaning: "instances run but do not answer: their health checks fail, or their nodes are lost",
		Act: "`dcos why APP` shows which check fails and how",
	},
	{
		Of: "service", Word: StatusFailed, Status: true, Severity: "bad", Meaning: "it is a job that has failed",
		Act: "`dcos logs APP` shows what it wrote; run it again once the cause is fixed",
	},
	{
		Of: "service", Word: StatusNoRoom, Status: true, Severity: "warn", Meaning: "no node can take the instances that wait",
		Act: "`dcos why APP` shows what each node lacks and the smallest change that helps: ask for less, free some room or add a node",
	},
	{Of: "service", Word: statusDeploying, Status: true, Severity: "working", Meaning: "instances are being started, replaced or stopped until all is as defined"},
	{Of: "service", Word: statusRemoving, Status: true, Severity: "working", Meaning: "it was deleted, and its last instances are being stopped"},
	{Of: "service", Word: StatusRunning, Status: true, Severity: "ok", Meaning: "all wanted instances are running"},
	{Of: "service", Word: StatusFinished, Status: true, Severity: "idle", Meaning: "it is a job that has succeeded"},
	{Of: "service", Word: statusAsleep, Status: true, Severity: "idle", Meaning: "it has no instance until a request or a schedule wakes it"},
	{
		Of: "service", Word: StatusStopped, Status: true, Severity: "idle", Meaning: "no instance is wanted",
		Act: "`dcos marathon app start APP` starts it again",
	},

	{
		Of: "task", Word: StatusFailed, Status: true, Severity: "bad", Meaning: "it ended with an error, could not be started, or was stopped because its health checks failed",
		Act: "`dcos task log TASK` shows what it wrote; its instance gets a new task by itself",
	},
	{
		Of: "task", Word: StatusLost, Status: true, Severity: "bad", Meaning: "its node is gone, or nobody knows how it ended",
		Act: "nothing: its instance gets a new task on another node",
	},
	{
		Of: "task", Word: StatusUnhealthy, Status: true, Severity: "bad", Meaning: "its process is running, but its health checks fail",
		Act: "`dcos why APP` shows which check fails and how",
	},
	{
		Of: "task", Word: StatusNotAnswering, Status: true, Severity: "warn", Meaning: "its node is lost, and its app waits for the node to come back",
		Act: "bring the node back; if it is gone for good, `dcos node remove NODE --gone` lets other nodes take over",
	},
	{Of: "task", Word: "waiting", Status: true, Severity: "working", Meaning: "it has no node yet", Act: "`dcos why APP` shows what it waits for"},
	{Of: "task", Word: "starting", Status: true, Severity: "working", Meaning: "its node is fetching what it needs and creating its container"},
	{Of: "task", Word: "stopping", Status: true, Severity: "working", Meaning: "it was told to stop"},
	{Of: "task", Word: StatusRunning, Status: true, Severity: "ok", Meaning: "its process is running"},
	{Of: "task", Word: StatusFinished, Status: true, Severity: "idle", Meaning: "it ended with exit code 0"},
	{Of: "task", Word: StatusStopped, Status: true, Severity: "idle", Meaning: "it ended because it was told to stop"},

	{
		Of: "node", Word: StatusLost, Status: true, Severity: "bad", Meaning: "its machine has not answered for a long time, and its tasks are replaced on other nodes",
		Act: "look at the machine: it joins again by itself when it runs; if it is gone for good, `dcos node remove NODE --gone`",
	},
	{
		Of: "node", Word: StatusNotAnswering, Status: true, Severity: "warn", Meaning: "its agent does not answer; its tasks are not replaced yet",
		Act: "check its power and network; `dcos node doctor` on the machine finds what is wrong",
	},
	{Of: "node", Word: "draining", Status: true, Severity: "working", Meaning: "its tasks are being moved to other nodes, and it accepts no new ones"},
	{Of: "node", Word: "active", Status: true, Severity: "ok", Meaning: "its agent is connected and accepts tasks"},
	{Of: "node", Word: "drained", Status: true, Severity: "idle", Meaning: "it accepts no tasks and has none left", Act: "`dcos node drain NODE --undo` lets it accept tasks again"},
	{Of: "node", Word: stateDeactivated, Status: true, Severity: "idle", Meaning: "it keeps its tasks, and accepts no new ones", Act: "`dcos node reactivate NODE` lets it accept tasks again"},
	{Of: "node", Word: StateOff, Status: true, Severity: "idle", Meaning: "its pool has switched the machine off, and switches it on when work waits"},

	{Of: OfJob, Word: "waiting", Status: true, Severity: "warn", Meaning: "a run waits for a node", Act: "`dcos why JOB` shows what it waits for"},
	{Of: OfJob, Word: StatusRunning, Status: true, Severity: "working", Meaning: "a run is under way"},
	{Of: OfJob, Word: "scheduled", Status: true, Severity: "ok", Meaning: "its schedule will start the next run"},
	{Of: OfJob, Word: "unscheduled", Status: true, Severity: "idle", Meaning: "it runs only when asked, after other jobs, or in a deployment"},

	{Of: "run", Word: StatusFailed, Status: true, Severity: "bad", Meaning: "a task has failed and is not tried again, or the run was stopped", Act: "`dcos logs RUN` shows what it wrote"},
	{Of: "run", Word: "waiting", Status: true, Severity: "warn", Meaning: "it has no node yet", Act: "`dcos why RUN` shows what it waits for"},
	{Of: "run", Word: StatusRunning, Status: true, Severity: "working", Meaning: "its tasks are under way"},
	{Of: "run", Word: "suspended", Status: true, Severity: "idle", Meaning: "it waits until somebody resumes it"},
	{Of: "run", Word: "stopping", Status: true, Severity: "working", Meaning: "its tasks were told to stop"},
	{Of: "run", Word: "succeeded", Status: true, Severity: "ok", Meaning: "each of its tasks has ended with exit code 0"},

	{
		Of: OfFramework, Word: StatusDisconnected, Status: true, Severity: "warn", Meaning: "its scheduler has no connection; its tasks run on until its failover timeout",
		Act: "start its scheduler again, or `dcos framework teardown FRAMEWORK`",
	},
	{Of: OfFramework, Word: StatusConnected, Status: true, Severity: "ok", Meaning: "its scheduler has subscribed"},
	{Of: OfFramework, Word: StatusRemoved, Status: true, Severity: "idle", Meaning: "it was torn down, and its id cannot subscribe again"},

	{Of: "node", Word: "suspect", Severity: "warn", Meaning: "its agent does not answer; its tasks are not replaced yet"},
	{Of: "task", Word: "placed", Severity: "working", Meaning: "assigned to a node that has not confirmed it yet"},
	{Of: "task", Word: "staging", Severity: "working", Meaning: "its node is fetching what it needs"},
	{Of: "task", Word: "unreachable", Severity: "warn", Meaning: "its node is lost; its app waits for the node to come back"},
	{Of: "task", Word: "killed", Severity: "idle", Meaning: "it ended because it was told to stop"},
	{Of: "task", Word: "error", Severity: "bad", Meaning: "it can never run with this definition"},
	{Of: "service", Word: "waiting", Severity: "warn", Meaning: "instances wait for a node, or for the next try after failures"},
	{Of: "service", Word: "degraded", Severity: "bad", Meaning: "fewer instances are running than wanted"},
	{Of: "service", Word: CrashLooping, Severity: "bad", Meaning: "an instance fails repeatedly soon after its start"},
	{Of: "service", Word: "suspended", Severity: "idle", Meaning: "no instance is wanted"},
	{Of: "service", Word: "deleting", Severity: "working", Meaning: "its tasks are being stopped"},
}

// glyphs holds a glyph for each severity, so that colour is never the only sign.
var glyphs = map[string]string{"ok": "\u25cf", "warn": "\u25b2", "bad": "\u22a0", "working": "\u25d4", "idle": "\u25cb"}

// Enums answers with all words for states.
func Enums(w http.ResponseWriter, _ *http.Request) error {
	out := make([]client.StateWord, len(words))
	for i, word := range words {
		word.Glyph = glyphs[word.Severity]
		out[i] = word
	}
	api.WriteJSON(w, http.StatusOK, client.Enums{States: out})
	return nil
}

// TaskWords has the word for each state of a task.
var TaskWords = map[dcos.TaskState]string{
	dcos.TaskWaiting: "waiting", dcos.TaskPlaced: "placed", dcos.TaskStaging: "staging", dcos.TaskStarting: "starting",
	dcos.TaskRunning: "running", dcos.TaskFinished: "finished", dcos.TaskFailed: "failed", dcos.TaskKilled: "killed",
	dcos.TaskError: "error", dcos.TaskLost: "lost",
}

// TaskWord returns a task's state in one word.
func TaskWord(k *dcos.Task) string {
	if k.Goal == dcos.GoalStop && !k.State.Terminal() {
		return "stopping"
	}
	if k.Unreachable != 0 {
		return "unreachable"
	}
	return TaskWords[k.State]
}

// What problems of jobs and groups are of.
const (
	OfJob   = "job"
	OfRun   = "run"
	OfGroup = "group"
)

// Words for pools and their machines.
const (
	OfPool = "pool"
	// StateOff is that of a node of a pool that has switched its machine off.
	StateOff = "off"
	// MaxUnrented is how many apps without room the pools are asked about, for one status.
	MaxUnrented = 20
	// PoolWordsLast is how long the answers hold: pauses and schedules end without a commit.
	PoolWordsLast = 10 * time.Second
)

// SwitchedOff reports whether a node is away because its pool does not need it.
func SwitchedOff(v state.View, n *dcos.Node) bool {
	if n.Rented == nil || n.State == dcos.NodeActive || v.KeepsData(n.ID) {
		return false
	}
	r, ok := v.Rental(n.Rented.Rental)
	return !ok || r.Phase != dcos.RentalRunning && r.Phase != dcos.RentalLeaving
}

// The states of a framework.
const (
	OfFramework        = "framework"
	StatusConnected    = "connected"
	StatusDisconnected = "disconnected"
	StatusRemoved      = "removed"
)
