package scheduler_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/relocate"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/state"
)

func (w *world) planMove(id dcos.VolumeID, to int) (state.MoveVolumes, error) {
	n, _ := w.store.View().Node(nodeID(to))
	return relocate.Plan(w.store.View(), id, n)
}

func (w *world) startMove(id dcos.VolumeID, to int) *state.VolumeMove {
	c, err := w.planMove(id, to)
	if err != nil {
		w.fatal("%v", err)
	}
	w.must(c)
	return w.store.View().Moving(c.Home)
}

func (w *world) advance(m *state.VolumeMove, to state.VolumePhase) {
	w.must(state.AdvanceVolumeMove{Home: m.Home, Round: w.store.View().Moving(m.Home).Round, Phase: to})
}

func TestMoveToANodeThatCannotRunTheInstanceIsRefusedByName(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 4)
	w.define("/db", 2, withData+`,"constraints":[["zone","UNLIKE","x"],["@zone","UNIQUE"]]`)
	w.settle()
	id := slices.Collect(w.store.View().TasksOn(nodeID(0)))[0].Hold.Volumes[0]
	small, old := node(2, 4), node(3, 4)
	small.Total.Disk = resource.Whole(99)
	old.SetFeatures(6)
	w.must(state.PutNode{Node: small}, state.PutNode{Node: old}, state.PutNode{Node: node(4, 4)})
	for to, want := range []string{"on host-0 already", "host-1: excluded by constraint", "host-2: needs 100 MiB of disk, but it has no more than 99", "host-3 cannot move", "host-4: the app's constraints", "any other node"} {
		if _, err := w.planMove(id, to); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	w.must(state.DrainNode{Node: nodeID(0)}, state.PutNode{Node: node(5, 4)})
	w.rest()
	w.work()
	w.rest()
	w.whyHas("/db", "`dcos volume move`")
	m := w.startMove(id, -1)
	for _, c := range []state.Command{
		state.DropVolume{ID: id},
		state.DropVolume{ID: m.Copies[0]},
		state.MoveVolumes{Home: m.Home, To: m.To},
		state.AdvanceVolumeMove{Home: m.Home, Round: m.Round, Phase: state.VolumesMoved},
	} {
		if err := w.apply(c).Err(); !errors.Is(err, dcos.ErrConflict) {
			t.Errorf("%+v during a move: %v", c, err)
		}
	}
}

func TestMoveKeepsACopyThatMayHaveTheOnlyData(t *testing.T) {
	t.Parallel()
	for path, trouble := range map[string]wire.CopyReport{
		wire.PathSendVolumes:  {Trouble: "no such volume"},
		wire.PathFetchVolumes: {Trouble: "it belongs to a newer task", Ahead: true},
	} {
		w := newWorld(t)
		w.addNodes(2, 4)
		w.define("/db", 1, withData)
		w.settle()
		m := w.startMove(w.runningOf("/db")[0].Hold.Volumes[0], -1)
		step := func(r wire.CopyReport) {
			v := w.store.View()
			ask := func(_ dcos.NodeID, asked string, _ wire.CopyOrder) (wire.CopyReport, error) {
				return map[string]wire.CopyReport{path: r}[asked], nil
			}
			if c := relocate.Step(v, v.Moving(m.Home), w.now, ask); c != nil {
				w.must(c)
			}
		}
		tryCancel := func() error {
			_, res, _ := w.store.View().Try(w.now, state.CancelVolumeMove{Home: m.Home})
			return res.Err()
		}
		step(trouble)
		if err := tryCancel(); !errors.Is(err, dcos.ErrConflict) || !strings.Contains(err.Error(), trouble.Trouble) {
			t.Errorf("cancelling after %+v: %v", trouble, err)
		}
		step(wire.CopyReport{Done: true})
		if err := tryCancel(); err != nil {
			t.Errorf("cancelling once %+v is over: %v", trouble, err)
		}
		step(trouble)
		w.must(state.DrainNode{Node: m.To})
		step(trouble)
		if vol, _ := w.store.View().Volume(m.Copies[0]); vol.Dropped {
			t.Fatalf("a drain has deleted the copy after %+v", trouble)
		}
		w.must(state.CancelVolumeMove{Home: m.Home, Force: true})
	}
}

func TestMoveWaitsForATargetThatReboots(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 4)
	w.define("/db", 1, withData)
	w.settle()
	m := w.startMove(w.store.View().Homes("/db")[0].Volumes[0].ID, -1)
	step := func() *state.VolumeMove {
		w.now = w.now.Add(time.Minute)
		v := w.store.View()
		w.must(relocate.Step(v, v.Moving(m.Home), w.now, func(dcos.NodeID, string, wire.CopyOrder) (wire.CopyReport, error) {
			return wire.CopyReport{Done: true}, nil
		}))
		return w.store.View().Moving(m.Home)
	}
	to, _ := w.store.View().Node(m.To)
	w.must(state.SetShutdown{Node: to.ID, Boot: to.Boot, On: true})
	if m := step(); m == nil || !strings.Contains(m.Why, "shutting down") {
		t.Fatalf("during the shutdown the move is %+v", m)
	}
	back := *to
	back.Boot = "next"
	w.must(state.PutNode{Node: back})
	if m := step(); m == nil || m.Phase != state.VolumesFinishing {
		t.Errorf("afterwards the move is %+v", m)
	}
}

// haul plays agents that move volumes, and leaders whose views and commands may be old.
type haul struct {
	*world
	r      *rand.Rand
	calm   bool
	data   map[dcos.VolumeID][2]int // which instance's data a volume has, and how many writes of it
	writes [3]int                   // by instance, from 1
	sealed map[dcos.VolumeID]uint64
	views  []state.View
	late   []state.Command
}

func (h *haul) fault(oneIn int) bool { return !h.calm && h.r.IntN(oneIn) == 0 }

func (h *haul) ask(_ dcos.NodeID, path string, o wire.CopyOrder) (wire.CopyReport, error) {
	switch c := o.Volumes[0]; {
	case h.fault(12) || path == wire.PathFetchVolumes && h.sealed[c.Copy] > o.Round:
		return wire.CopyReport{}, dcos.ErrUnavailable
	case h.fault(20):
		return wire.CopyReport{Trouble: "the disk is full", Fatal: true}, nil
	case path == wire.PathSendVolumes: // it does not know of a launch that is on its way
		return wire.CopyReport{Borrowed: h.fault(20)}, nil
	case h.sealed[c.Copy] == o.Round:
	case h.fault(3):
		delete(h.data, c.Copy) // half written
		return wire.CopyReport{}, nil
	default:
		if h.data[c.Copy] = h.data[c.Volume]; o.Last {
			h.sealed[c.Copy] = o.Round
		}
	}
	return wire.CopyReport{Done: true}, nil
}

func (h *haul) disturb(v state.View) {
	homes, i := v.Homes("/db"), h.r.IntN(4)
	home := homes[i%2]
	switch n, _ := v.Node(nodeID(i)); h.r.IntN(40) {
	case 0:
		h.must(state.SetNodeState{Node: n.ID, Boot: n.Boot, State: dcos.NodeLost})
	case 1, 21, 22, 23:
		h.apply(state.CancelVolumeMove{Home: home.ID})
	case 2:
		h.define("/db", h.r.IntN(3), onDisk(fmt.Sprint(`"size":`, 100+h.index)))
	case 3:
		h.core, h.changes = scheduler.New(), nil
	case 4:
		h.must(state.DrainNode{Node: n.ID})
	case 5, 6, 7, 8, 9, 10, 11, 12, 13, 14:
		h.revive(i)
	case 15, 16, 17, 18, 19, 20:
		if c, err := h.planMove(home.Volumes[0].ID, h.r.IntN(5)); err == nil {
			h.must(c)
		}
	}
}

func (h *haul) revive(i int) {
	if n, _ := h.store.View().Node(nodeID(i)); n.State == dcos.NodeLost {
		again := node(i, 4)
		again.Boot = fmt.Sprint(h.index)
		h.must(state.PutNode{Node: again})
	}
	h.must(state.ActivateNode{Node: nodeID(i)})
}

func (h *haul) step() {
	h.now = h.now.Add(10 * time.Second)
	v := h.store.View()
	if h.views = append(h.views, v); h.fault(4) {
		v = h.views[max(0, len(h.views)-1-h.r.IntN(10))]
	}
	for m := range v.VolumeMoves() {
		if !m.Ended() {
			h.late = append(h.late, relocate.Step(v, m, h.now, h.ask))
		}
	}
	h.late = slices.DeleteFunc(h.late, func(c state.Command) bool {
		if c != nil && !h.fault(2) {
			h.apply(c)
		}
		return c == nil || h.calm || h.fault(8) // or it comes again
	})
	h.rest()
	for vol := range h.store.View().Volumes() {
		switch d := h.data[vol.ID]; {
		case vol.Dropped:
			delete(h.data, vol.ID)
			h.must(state.VolumesGone{Node: vol.Node, Volumes: []dcos.VolumeID{vol.ID}})
		case vol.CopyOf != "":
		case d[0] == 0 || d[1] != h.writes[d[0]]:
			h.fatal("volume %s has %v, but the writes are %v", vol.ID, d, h.writes)
		case vol.Task != "":
			h.writes[d[0]]++
			h.data[vol.ID] = [2]int{d[0], d[1] + 1}
		}
	}
	for k := range h.store.View().TasksOf("/db") {
		if k.Live() && k.Goal == dcos.GoalStop && !h.fault(2) {
			h.report(k, dcos.TaskKilled)
		} else if k.State == dcos.TaskPlaced {
			h.report(k, dcos.TaskRunning)
		}
	}
	if err, homes := invariants.Check(h.store.View()), h.store.View().Homes("/db"); err != nil || len(homes) != 2 {
		h.fatal("%d homes, %v", len(homes), err)
	}
}

func TestMovesLoseNoWriteUnderFaults(t *testing.T) {
	t.Parallel()
	ends := map[state.VolumePhase]int{}
	for seed := range seedtest.Seeds(t, 40) {
		h := &haul{world: newWorld(t), r: rand.New(rand.NewPCG(seed, 0)), data: map[dcos.VolumeID][2]int{}, sealed: map[dcos.VolumeID]uint64{}}
		h.fatal = func(format string, args ...any) { t.Fatalf("seed %d: %s", seed, fmt.Sprintf(format, args...)) }
		h.addNodes(4, 4)
		h.define("/db", 2, withData)
		h.settle()
		for i, k := range h.runningOf("/db") {
			h.data[k.Hold.Volumes[0]] = [2]int{i + 1, 0}
		}
		for range 200 {
			h.disturb(h.store.View())
			h.step()
		}
		h.calm = true
		for i := range 50 {
			h.revive(i % 4)
			h.step()
		}
		if h.settle(); len(h.volumes()) != 2 || len(slices.Collect(h.store.View().ReservationsOf("/db"))) != 2 {
			h.fatal("left over: %v", h.volumes())
		}
		for m := range h.store.View().VolumeMoves() {
			ends[m.Phase]++
		}
	}
	if t.Log(ends); len(ends) != 3 || ends[state.VolumesMoved] < 40 {
		t.Errorf("the moves have ended as %v", ends)
	}
}
