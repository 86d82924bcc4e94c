package sim

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/state"
)

// cover counts effects and commands by their types. Other events are counted by
// name; see world.count.
type cover struct {
	types map[reflect.Type]int
}

func newCover() cover { return cover{types: map[reflect.Type]int{}} }

func (c *cover) effect(f any) { c.types[reflect.TypeOf(f)]++ }

func (c *cover) commands(cmds []state.Command) {
	for _, k := range cmds {
		if all, ok := k.(state.All); ok {
			c.commands(all.Commands)
			continue
		}
		c.types[reflect.TypeOf(k)]++
	}
}

// into adds the counts by type to counts, under their names.
func (c *cover) into(counts map[string]int) {
	for t, n := range c.types {
		counts[nameOf(t)] += n
	}
}

// named returns all counts of a run by name. Names without a group belong to
// events.
func (w *world) named() map[string]int {
	all := map[string]int{}
	for name, n := range w.counts {
		if group, _, _ := strings.Cut(name, " "); !slices.Contains(groups, group) {
			name = "event " + name
		}
		all[name] += n
	}
	w.cover.into(all)
	return all
}

// nameOf returns a name such as "effect consensus.Append" or "command Place".
func nameOf(t reflect.Type) string {
	if strings.HasPrefix(t.String(), "state.") {
		return "command " + t.Name()
	}
	return "effect " + t.String()
}

// groups are the groups of the table, in order.
var groups = []string{"fault", "effect", "command", "task", "node", "deployment", "service", "framework", "refusal", "event"}

// expected returns all names that must occur in a large number of runs. If one
// never does, some fault does not reach its target.
func expected() []string {
	var all []string
	for _, f := range allFaults {
		all = append(all, "fault "+f.name)
	}
	for _, f := range []any{
		consensus.Append{},
		consensus.Apply{},
		consensus.Install{},
		consensus.Send{},
		consensus.SendSnapshot{},
		consensus.SaveSnapshot{},
		consensus.CompactLog{},
		consensus.ReadOK{},
		consensus.Resolved{},
		consensus.Lead{},
		consensus.Wake{},
		consensus.Stop{},
		dispatch.Send{},
		dispatch.CloseSession{},
		dispatch.Propose{},
		dispatch.Probe{},
		dispatch.Confirm{},
		dispatch.Used{},
		dispatch.SetTimer{},
		dispatch.Note{},
		agent.WriteCheckpoint{},
		agent.Compact{},
		agent.PullImage{},
		agent.CreateSandbox{},
		agent.AttachVolumes{},
		agent.DestroyVolume{},
		agent.StartProcess{},
		agent.Adopt{},
		agent.FitProcess{},
		agent.UpdateFiles{},
		agent.Signal{},
		agent.Kill{},
		agent.ExtendLease{},
		agent.Cleanup{},
		agent.List{},
		agent.RemoveSandbox{},
		agent.Connect{},
		agent.Disconnect{},
		agent.Send{},
		agent.Probe{},
		agent.ReadUsage{},
		agent.Look{},
		agent.SetTimer{},
		agent.Note{},
		state.InitCluster{},
		state.RaiseLevel{},
		state.PutMaster{},
		state.RemoveMaster{},
		state.PutNode{},
		state.SetNodeState{},
		state.PutApp{},
		state.RestartApp{},
		state.DeleteApp{},
		state.RemoveApp{},
		state.AdvanceDeployment{},
		state.CancelDeployment{},
		state.PromoteDeployment{},
		state.ReturnDeployment{},
		state.ReadyTrial{},
		state.CountTrial{},
		state.ResetBackoff{},
		state.AddTasks{},
		state.RetryTasks{},
		state.ResizeTasks{},
		state.SetSizes{},
		state.SetIdle{},
		state.StartRebalance{},
		state.CancelRebalance{},
		state.BeginMove{},
		state.EndMove{},
		state.Place{},
		state.Displace{},
		state.DropClaim{},
		state.StopTasks{},
		state.TaskStatuses{},
		state.LoseTasks{},
		state.PutUser{},
		state.PutToken{},
		state.DrainNode{},
		state.ActivateNode{},
		state.Reserve{},
		state.CreateVolume{},
		state.GrowHome{},
		state.DropVolume{},
		state.VolumesGone{},
		state.SetSecret{},
		state.RemoveSecret{},
		state.RestoreSecret{},
		state.RestartForSecrets{},
		state.PutService{},
		state.RemoveService{},
		state.PutJob{},
		state.DeleteJob{},
		state.FireSchedule{},
		state.FollowDependencies{},
		state.StartRun{},
		state.StopRun{},
		state.RenewRun{},
		state.AdvanceRun{},
		state.PlaceGang{},
		state.SuspendRun{},
		state.ResumeRun{},
		state.StartGroupDeployment{},
		state.FinishGroupActions{},
		state.FailGroupDeployment{},
		state.CancelGroupDeployment{},
		state.PutQuota{},
		state.RecordAlerts{},
		state.SubscribeFramework{},
		state.DisconnectFramework{},
		state.TeardownFramework{},
		state.Accept{},
		state.ChangeResources{},
		state.Acknowledge{},
		state.KillFrameworkTasks{},
	} {
		all = append(all, nameOf(reflect.TypeOf(f)))
	}
	for from := dcos.TaskWaiting; from <= dcos.TaskLost; from++ {
		for to := from + 1; to <= dcos.TaskLost; to++ {
			if from.CanBecome(to) && occurs(from, to) {
				all = append(all, became(from, to))
			}
		}
	}
	for _, s := range []dcos.NodeState{dcos.NodeActive, dcos.NodeSuspect, dcos.NodeLost} {
		all = append(all, "node "+s.String())
	}
	for _, kind := range refusals {
		all = append(all, "refusal "+kind.name)
	}
	for _, f := range append(slices.Clone(serviceFaults), finiteFault) {
		all = append(all, "fault "+f.name)
	}
	for _, what := range serviceEvents {
		all = append(all, "service "+what)
	}
	for _, what := range frameworkEvents {
		all = append(all, "framework "+what)
	}
	all = append(all, "deployment started", "deployment advanced", "deployment ended", "deployment promoted",
		"deployment taken back for errors", "deployment taken back for failures", "deployment taken back for deadline")
	for _, what := range slices.Concat(events, rebootEvents, mountEvents, upkeepEvents, refillEvents, gangEvents, gpuEvents) {
		all = append(all, "event "+what)
	}
	return all
}

// occurs reports whether the product makes this transition of a task: agents
// never report TASK_STARTING, a finished task was running before, and a waiting
// one is placed or killed.
func occurs(from, to dcos.TaskState) bool {
	switch {
	case from == dcos.TaskStarting || to == dcos.TaskStarting:
		return false
	case from == dcos.TaskWaiting:
		return to == dcos.TaskPlaced || to == dcos.TaskKilled
	case to == dcos.TaskFinished:
		return from == dcos.TaskRunning
	case from == dcos.TaskRunning:
		return to != dcos.TaskError
	}
	return true
}

// events are the other names that must occur; see world.count.
var events = []string{
	"message lost", "message duplicated", "message overtaken", "connection delayed", "log compacted", "snapshot saved", "snapshot not saved", "snapshot installed",
	"checkpoint compacted", "runtime fails", "rival wins", "damage found", "master replaced", "master joined",
	"master left", "dead master removed", "learner promoted", "removed master stops", "old build applies", "level raised", "level not raised", "proposal in parts",
	"proposal repeated", "proposal answered again", "clone refused", "leader elected", "write acknowledged", "outcome unknown",
	"master stops on a disk error", "agent stops on a disk error", "master's disk fails at its start", "agent's disk fails at its start",
	"process started", "user writes", "user restarts", "user cancels", "user deletes", "user reads", "read answered", "read refused",
	"run started by manual", "run started by schedule", "run started by dependencies", "run retried", "run succeeded", "run failed",
	"group deployment succeeded", "group deployment failed", "group deployment superseded", "group deployment cancelled",
	"volume moved", "volume failed", "volume cancelled", "volume written", "volume found",
	"time of a schedule skipped", "time of a schedule missed", "leader elected during runs",
	"drain begun", "overlay address given", "routed task stopped", "fenced process started", "container started", "pod ended", "lease expired", "agent killed before it acts", "master killed before it acts",
}

// serviceEvents are the names of what must happen to services.
var serviceEvents = []string{
	"installed", "configured", "uninstalled", "gone", "pod replaced", "pod restarted", "backup started", "restarted", "plan pause", "plan resume", "plan stop", "plan retry",
	"plan force", "agrees to a stop", "backup listed", "restored",
	"step run", "step command", "step restart", "step replace", "step remove", "step overtaken",
	"leader changes in deploy", "leader changes in update", "leader changes in replace", "leader changes in restart", "leader changes in backup",
	"leader changes in uninstall",
	"job started", "job uninstalled", "driver started",
}

// frameworkEvents are the names of what must happen to frameworks.
var frameworkEvents = []string{
	"hangs up", "loses a call", "loses a race", "overlooks an update", "hears an update again", "uses a volume", "keeps its guarantee",
	"hears RESCIND", "hears FAILURE", "hears ERROR", "hears UPDATE_OPERATION_STATUS",
	"hears TASK_FINISHED", "hears TASK_FAILED", "hears TASK_KILLED", "hears TASK_LOST", "hears TASK_DROPPED", "hears TASK_UNREACHABLE", "hears TASK_GONE",
}

// stateNames distinguishes states that have the same name for users.
var stateNames = map[dcos.TaskState]string{
	dcos.TaskWaiting: "waiting", dcos.TaskPlaced: "placed", dcos.TaskStaging: "staging", dcos.TaskStarting: "starting", dcos.TaskRunning: "running",
	dcos.TaskFinished: "finished", dcos.TaskFailed: "failed", dcos.TaskKilled: "killed", dcos.TaskError: "error", dcos.TaskLost: "lost",
}

func became(from, to dcos.TaskState) string {
	return "task " + stateNames[from] + " to " + stateNames[to]
}

// refusals are the kinds of errors that users must get.
var refusals = []struct {
	name string
	kind error
}{
	{"not found", dcos.ErrNotFound},
	{"conflict", dcos.ErrConflict},
	{"unavailable", dcos.ErrUnavailable},
	{"unknown", dcos.ErrUnknown},
}

// Table prints the counts by group, and returns the expected names that never
// occurred.
func Table(out io.Writer, counts map[string]int) (never []string) {
	return printTable(out, counts, expected())
}

func printTable(out io.Writer, counts map[string]int, expected []string) (never []string) {
	names := map[string]bool{}
	for _, n := range expected {
		names[n] = true
		if counts[n] == 0 {
			never = append(never, n)
		}
	}
	for n := range counts {
		names[n] = true
	}
	byGroup := map[string][]string{}
	for n := range names {
		group, _, _ := strings.Cut(n, " ")
		byGroup[group] = append(byGroup[group], n)
	}
	for _, g := range groups {
		list := byGroup[g]
		if len(list) == 0 {
			continue
		}
		slices.Sort(list)
		fmt.Fprintf(out, "%s:", g)
		width := len(g) + 1
		for i, n := range list {
			cell := fmt.Sprintf(" %s %d", strings.TrimPrefix(n, g+" "), counts[n])
			if i < len(list)-1 {
				cell += ","
			}
			if width+len(cell) > 150 {
				fmt.Fprint(out, "\n ")
				width = 1
			}
			fmt.Fprint(out, cell)
			width += len(cell)
		}
		fmt.Fprintln(out)
	}
	slices.Sort(never)
	return never
}
