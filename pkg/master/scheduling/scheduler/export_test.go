package scheduler

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Timers exposes timers, with apps as subjects.
type Timers struct{ t timers }

func NewTimers() *Timers { return &Timers{newTimers()} }

func (t *Timers) Set(id dcos.AppID, at dcos.Time) { t.t.set(appSubject(id), at) }
func (t *Timers) Drop(id dcos.AppID)              { t.t.drop(appSubject(id)) }
func (t *Timers) Pop(now dcos.Time) (dcos.AppID, bool) {
	s, ok := t.t.pop(now)
	return dcos.AppID(s.id), ok
}

// Clear returns how many tasks on a node give way to an urgent one, and the work of finding them.
func Clear(v state.View, n *dcos.Node, need resource.Set) (victims, work int) {
	shares := sharesAfterClaims(v)
	s := &siege{view: v, shares: shares, role: shares.Role(dcos.DefaultRole), priority: dcos.PriorityHigh, strengths: map[dcos.AppID]*strength{}}
	s.request.Need = need
	c := s.clear(n)
	return len(c.victims), s.work
}
