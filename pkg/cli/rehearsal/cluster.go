package rehearsal

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// How long pretended agents take for what they are told.
const (
	startTime   = 20 * time.Second // until an instance is ready
	stopTime    = 5 * time.Second
	commandTime = 10 * time.Second
)

// cluster is a pretended cluster: a state of its own, the real scheduler, and agents
// that do what they are told.
type cluster struct {
	core    *scheduler.Core
	view    state.View
	changes []state.Change
	now     dcos.Time
	seq     uint64
	away    map[dcos.NodeID]bool // machines that are lost
	due     map[report]dcos.Time // when an agent will report something
}

// report is what an agent will say of a task.
type report struct {
	task  dcos.TaskID
	state dcos.TaskState
}

// begin is the time at which every rehearsal starts: a Monday at noon.
const begin dcos.Time = 1_800_273_600_000

func newCluster(machines int, size resource.Set) (*cluster, error) {
	c := &cluster{
		core: scheduler.New(), view: state.New().View(), now: begin,
		away: make(map[dcos.NodeID]bool), due: make(map[report]dcos.Time),
	}
	cmds := []state.Command{state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "rehearsal", Level: state.Level}}}
	for i := range machines {
		cmds = append(cmds, state.PutNode{Node: dcos.Node{
			ID: dcos.NodeID(fmt.Sprintf("a0c4d000-0000-4000-8000-%012d", i+1)), Hostname: fmt.Sprintf("host-%d", i+1), Addr: fmt.Sprintf("10.0.0.%d:7445", i+1),
			IP: fmt.Sprintf("10.0.0.%d", i+1), Boot: "boot", Zone: fmt.Sprintf("zone-%d", i%3+1), Isolation: dcos.IsolationContainer, Total: size,
		}})
	}
	return c, c.do(cmds...)
}

// do applies commands and returns the first error.
func (c *cluster) do(cmds ...state.Command) error {
	res := c.apply(cmds...)
	return res.Err()
}

func (c *cluster) apply(cmds ...state.Command) state.Result {
	view, res, changes := c.view.Try(c.now, cmds...)
	c.view, c.changes = view, append(c.changes, changes...)
	return res
}

// run lets time pass until done reports true, and calls seen after each change. It
// returns false if there is nothing left to do, or if it is later than until.
func (c *cluster) run(until dcos.Time, seen func(), done func() bool) bool {
	for c.now <= until {
		changes := c.changes
		c.changes = nil
		cmds, wake := c.core.Turn(c.now, c.view, changes)
		if len(cmds) > 0 {
			c.core.Done(c.now, c.apply(cmds...), nil)
			seen()
			continue
		}
		next, all := c.reports()
		switch {
		case len(all) > 0:
			c.apply(all...)
			seen()
			continue
		case done():
			return true
		case wake != 0 && (next == 0 || wake < next):
			next = wake
		}
		if next == 0 {
			return false
		}
		c.now = max(next, c.now+1)
	}
	return false
}

// reports returns what agents have to say now, and when they will say more.
func (c *cluster) reports() (next dcos.Time, cmds []state.Command) {
	due := make(map[report]dcos.Time)
	for n := range c.view.Nodes() {
		if c.away[n.ID] {
			continue
		}
		var all []dcos.Status
		for k := range c.view.TasksOn(n.ID) {
			r, took := c.nextOf(k)
			if took == 0 {
				continue
			}
			at, known := c.due[r]
			if !known {
				at = c.now.Add(took)
			}
			due[r] = at
			if at > c.now {
				next = dcos.Earlier(next, at)
				continue
			}
			c.seq++
			s := dcos.Status{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + c.seq, State: r.state, At: c.now}
			if r.state == dcos.TaskFinished {
				s.Exit = &dcos.Exit{At: c.now}
			}
			all = append(all, s)
		}
		if len(all) > 0 {
			cmds = append(cmds, state.TaskStatuses{Node: n.ID, Statuses: all})
		}
		if gone := c.destroyed(n.ID); len(gone) > 0 {
			cmds = append(cmds, state.VolumesGone{Node: n.ID, Volumes: gone})
		}
	}
	c.due = due
	return next, cmds
}

// nextOf returns what an agent will say next of a task and how long that takes, 0 if
// there is nothing to say.
func (c *cluster) nextOf(k *dcos.Task) (report, time.Duration) {
	command := false
	if row, ok := c.view.App(k.App); ok {
		command = row.App.IsCommand()
	}
	switch {
	case k.Goal == dcos.GoalStop:
		return report{k.ID, dcos.TaskKilled}, stopTime
	case k.State == dcos.TaskRunning && command:
		return report{k.ID, dcos.TaskFinished}, commandTime
	case k.State == dcos.TaskRunning:
		return report{}, 0
	case command:
		return report{k.ID, dcos.TaskRunning}, time.Millisecond
	}
	return report{k.ID, dcos.TaskRunning}, startTime
}

// destroyed returns the volumes that a node was told to destroy.
func (c *cluster) destroyed(n dcos.NodeID) []dcos.VolumeID {
	var out []dcos.VolumeID
	for v := range c.view.Volumes() {
		if v.Node == n && v.Dropped {
			out = append(out, v.ID)
		}
	}
	return out
}

// lose takes a machine away.
func (c *cluster) lose(n *dcos.Node) error {
	c.away[n.ID] = true
	return c.do(state.SetNodeState{Node: n.ID, Boot: n.Boot, State: dcos.NodeLost, Why: "lost in the rehearsal"})
}

// comeBack brings the lost machines back.
func (c *cluster) comeBack() error {
	var cmds []state.Command
	for n := range c.view.Nodes() {
		if c.away[n.ID] {
			cmds = append(cmds, state.PutNode{Node: *n})
		}
	}
	clear(c.away)
	return c.do(cmds...)
}
