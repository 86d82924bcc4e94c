package controllers

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/data/relocate"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	orderEvery = 100 * time.Millisecond
	// surveyPatience is how long instances wait for a connected agent that does not list its volumes.
	surveyPatience = 2 * time.Minute
	surveysAtOnce  = 64
)

// Disks are the agents as holders of volumes.
type Disks interface {
	// Copy gives an agent an order for a move.
	Copy(ctx context.Context, node dcos.NodeID, path string, o wire.CopyOrder) (wire.CopyReport, error)
	// Inventory asks an agent for its volumes.
	Inventory(ctx context.Context, node dcos.NodeID, expected []dcos.VolumeID) (dcos.Inventory, error)
}

// Moves takes volumes from node to node. Each move has an order of its own, so that a silent
// machine delays no other.
func Moves(disks Disks) control.Controller {
	return control.Controller{Name: "volume moves", Every: time.Second, Begin: func(dcos.Time) control.Step {
		driven := map[dcos.ReservationID]*state.VolumeMove{} // by home, as last seen
		return func(t *control.Turn) {
			for move := range t.View.VolumeMoves() {
				if !move.Ended() {
					driven[move.Home] = move
				}
			}
			for _, home := range slices.Sorted(maps.Keys(driven)) {
				switch t.WakeIn(orderEvery); {
				case t.Busy(home):
				case t.View.Moving(home) != nil:
					t.Order(advance(disks, home, t.Now))
				default:
					t.Order(revoke(disks, driven[home]))
					delete(driven, home)
				}
			}
		}
	}}
}

func advance(disks Disks, home dcos.ReservationID, now dcos.Time) control.Order {
	return control.Order{Key: home, Do: func(ctx context.Context, v state.View) control.Step {
		move := v.Moving(home)
		if move == nil {
			return nil
		}
		return proposing(relocate.Step(v, move, now, func(node dcos.NodeID, path string, o wire.CopyOrder) (wire.CopyReport, error) {
			return disks.Copy(ctx, node, path, o)
		}))
	}}
}

func revoke(disks Disks, move *state.VolumeMove) control.Order {
	return control.Order{Key: move.Home, Do: func(ctx context.Context, _ state.View) control.Step {
		_, _ = disks.Copy(ctx, move.From, wire.PathSendVolumes, relocate.Revoke(move)) // otherwise the permission runs out
		return nil
	}}
}

// Surveys asks the nodes of a restored cluster for their volumes.
func Surveys(disks Disks) control.Controller {
	return control.Controller{Name: "volume surveys", AtOnce: surveysAtOnce, Begin: func(dcos.Time) control.Step {
		var waited map[dcos.NodeID]time.Duration // counted in steps, since the clock may be set
		return func(t *control.Turn) {
			if t.View.Restored() == 0 { // which only changes while the master is stopped
				return
			}
			t.WakeIn(time.Second)
			before := waited
			waited = map[dcos.NodeID]time.Duration{}
			for _, node := range relocate.ToSurvey(t.View) {
				waited[node] = before[node] + time.Second
				overdue := before[node] > surveyPatience
				t.Order(control.Order{Key: node, Do: func(ctx context.Context, v state.View) control.Step {
					return proposing(relocate.Survey(v, node, overdue, func(ids []dcos.VolumeID) (dcos.Inventory, error) {
						return disks.Inventory(ctx, node, ids)
					}))
				}})
			}
		}
	}}
}

// proposing returns a step that proposes c, or nil for nil.
func proposing(c state.Command) control.Step {
	if c == nil {
		return nil
	}
	return func(t *control.Turn) { t.Propose(c) }
}
