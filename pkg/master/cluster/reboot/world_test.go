package reboot

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// world is the real state and scheduler, with machines that are slow and messages that get lost.
type world struct {
	t        *testing.T
	rng      *rand.Rand
	v        state.View
	now      dcos.Time
	core     *scheduler.Core
	changes  []state.Change
	machines []*machine
	answers  map[state.Member]Answer
	least    map[dcos.AppID]int // ready instances that must remain
	mostDown int
}

type machine struct {
	id     state.Member
	boots  int
	down   bool
	broken bool // it does not come back
}

func (m *machine) boot() string { return fmt.Sprint("boot", m.boots) }

func (m *machine) joins() state.Command {
	return state.PutNode{Node: dcos.Node{
		ID: m.id.Node, Hostname: "host-" + string(m.id.Node), Addr: "h:7445", IP: "10.0.0.1", Boot: m.boot() + "-x", Isolation: dcos.IsolationContainer,
		Total: resource.Set{CPUs: resource.Whole(64), Mem: resource.Whole(8192), Disk: resource.Whole(8192), Ports: resource.Ranges{{First: 31000, Last: 32000}}},
	}}
}

// newWorld returns a cluster whose first three machines are masters too.
func newWorld(t *testing.T, seed uint64, machines int) *world {
	w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 0)), v: state.New().View(), now: 1_800_273_600_000, core: scheduler.New(), least: map[dcos.AppID]int{}}
	w.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: state.Level}})
	for i := range machines {
		m := &machine{id: state.Member{Node: dcos.NodeID(fmt.Sprintf("n%04d", i))}}
		if w.must(m.joins()); i < 3 {
			m.id.Master = dcos.MasterID(i + 1)
			w.must(state.PutMaster{Master: dcos.Master{ID: m.id.Master, Node: m.id.Node, Name: fmt.Sprint("m", i), Peer: "h:1", API: "h:2", Voter: true, Level: state.Level}})
		}
		w.machines = append(w.machines, m)
	}
	return w
}

func (w *world) apply(cmds ...state.Command) state.Result {
	v, res, changes := w.v.Try(w.now, cmds...)
	w.v, w.changes = v, append(w.changes, changes...)
	return res
}

func (w *world) must(cmds ...state.Command) {
	w.t.Helper()
	if res := w.apply(cmds...); res.Err() != nil {
		w.t.Fatal(res.Err())
	}
}

func (w *world) start(r Request) {
	w.t.Helper()
	cmd, _, err := Plan(w.v, r)
	if err != nil {
		w.t.Fatal(err)
	}
	w.must(cmd)
}

func (w *world) ready(id dcos.AppID) int { return newSurvey(w.v, Seen{}).staying(id) }

func (w *world) until(what string, done func() bool) {
	w.t.Helper()
	for range 5000 {
		if w.second(); done() {
			return
		}
	}
	for m := range w.v.RebootMachines() {
		w.t.Logf("%+v", m)
	}
	w.t.Fatalf("never: %s", what)
}

func (w *world) finish() *state.Reboot {
	w.t.Helper()
	var r *state.Reboot
	w.until("the reboot ends", func() bool { r, _ = w.v.Reboot(); return r.Left == 0 })
	return r
}

func (w *world) second() {
	w.now = w.now.Add(Every)
	changes := w.changes
	w.changes = nil
	if cmds, _ := w.core.Turn(w.now, w.v, changes); len(cmds) > 0 {
		w.core.Done(w.now, w.apply(cmds...), nil)
	}
	for k := range w.v.Tasks() {
		s := dcos.Status{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: dcos.TaskRunning, At: w.now}
		if k.Goal == dcos.GoalStop {
			s.State = dcos.TaskKilled
		}
		if k.Live() && k.State != s.State && w.rng.IntN(4) == 0 {
			w.apply(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{s}})
		}
	}
	seen, down := Seen{Following: map[dcos.MasterID]bool{}, Answers: w.answers}, 0
	for _, m := range w.machines {
		if m.down && !m.broken && w.rng.IntN(8) == 0 {
			m.down = false
			w.must(m.joins())
		}
		if m.down {
			down++
		} else if m.id.Master != 0 {
			seen.Leader, seen.Following[m.id.Master] = m.id.Master, true
		}
	}
	if w.mostDown = max(w.mostDown, down); len(seen.Following) < 2 {
		w.t.Fatal("the masters have lost their majority")
	}
	for id, least := range w.least {
		if w.ready(id) < least {
			w.t.Fatalf("%s has %d ready instances, want %d", id, w.ready(id), least)
		}
	}
	cmds, orders := Step(w.v, w.now, seen)
	for range []int{0, 1, 1, 1, 2}[w.rng.IntN(5)] {
		w.apply(cmds...)
	}
	w.answers = map[state.Member]Answer{}
	for _, o := range orders {
		w.deliver(o)
	}
}

func (w *world) deliver(o Order) {
	for _, m := range w.machines {
		if m.id != o.To || m.down || w.rng.IntN(5) == 0 {
			continue
		}
		if w.answers[m.id] = (Answer{Boot: m.boot()}); o.Boot == m.boot() {
			for k := range w.v.TasksOn(m.id.Node) {
				w.t.Fatalf("%s reboots with %s", m.id, k.ID)
			}
			w.must(state.SetNodeState{Node: m.id.Node, Boot: m.boot() + "-x", State: dcos.NodeLost})
			m.down, m.boots = true, m.boots+1
		}
	}
}
