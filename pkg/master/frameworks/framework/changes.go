package framework

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func (c *Core) changed(e Changed) {
	c.see(e.View)
	if e.Reset {
		c.reset()
	} else {
		c.offers.Absorb(c.view, e.Changes)
	}
	for i := range e.Changes {
		c.apply(e.View, &e.Changes[i])
	}
	c.passed = e.View
}

// reset catches up with changes that are not known. Only FAILURE events can be missed, which
// Mesos does not promise either.
func (c *Core) reset() {
	c.offers.Reset(c.view)
	for _, id := range slices.Sorted(maps.Keys(c.frameworks)) {
		f := c.frameworks[id]
		if c.follow(f); f.session != nil {
			c.considerAll(f.session)
		}
	}
	c.checkUsers()
}

// rowOf returns the new row of a change, or the old one if it was removed.
func rowOf[T any](change *state.Change) (row *T, exists bool) {
	if row, exists = change.New.(*T); !exists || row == nil {
		row, _ = change.Old.(*T)
		return row, false
	}
	return row, true
}

// apply takes note of one change, after which the state was v.
func (c *Core) apply(v state.View, change *state.Change) {
	switch change.Table {
	case state.TableFrameworks:
		if f := c.frameworks[dcos.FrameworkID(change.Key)]; f != nil {
			c.follow(f)
		}
	case state.TableFrameworkTasks:
		k, exists := rowOf[dcos.FrameworkTask](change)
		if s := c.sessionOf(k.Framework); s != nil {
			c.consider(s, subject{id: k.ID}, exists && len(k.Updates) > 0)
		}
	case state.TableOperations:
		o, exists := rowOf[dcos.Operation](change)
		if s := c.sessionOf(o.Framework); s != nil {
			c.consider(s, subject{o.ID, true}, exists)
		}
	case state.TableTasks:
		old, _ := change.Old.(*dcos.Task)
		if k, exists := rowOf[dcos.Task](change); exists && old != nil && !old.State.Terminal() && k.State.Terminal() {
			c.containerEnded(v, k)
		}
	case state.TableNodes:
		old, _ := change.Old.(*dcos.Node)
		if n, exists := rowOf[dcos.Node](change); old != nil && old.State < dcos.NodeLost && (!exists || n.State >= dcos.NodeLost) {
			c.nodeLost(n.ID)
		}
	case state.TableUsers:
		c.checkUsers()
	}
}

// containerEnded tells a framework that an executor has ended. A command has none that it knows of.
func (c *Core) containerEnded(v state.View, k *dcos.Task) {
	of := v.FrameworkOf(k)
	if of == nil { // v may be ahead of the change, and the app is removed soon after
		of = c.passed.FrameworkOf(k)
	}
	if of == nil || of.Kind == dcos.ExecutorCommand {
		return
	}
	s := c.sessionOf(of.ID)
	if _, more := v.Executor(of.ID, k.Node, of.Executor); s == nil || more && of.Kind == dcos.ExecutorDefault {
		return
	}
	if n, ok := v.Node(k.Node); ok && n.State < dcos.NodeLost { // otherwise it is told of the agent
		s.news.push(news{event: executorFailureEvent(k, of.Executor)})
		c.touch(s.framework)
	}
}

// nodeLost tells every framework.
func (c *Core) nodeLost(id dcos.NodeID) {
	e := agentFailureEvent(id)
	for _, s := range c.sessions() {
		s.news.push(news{event: e})
		c.touch(s.framework)
	}
}

// checkUsers ends the streams of users who were removed. The HTTP server does that too, but
// only after some seconds.
func (c *Core) checkUsers() {
	for _, s := range c.sessions() {
		if _, ok := c.view.User(s.user); !ok {
			c.disconnect(s, "the user "+s.user+" was removed", "its user was removed")
		}
	}
}

// sessions returns the sessions of all connected frameworks, in the order of their ids.
func (c *Core) sessions() (out []*session) {
	for _, id := range slices.Sorted(maps.Keys(c.frameworks)) {
		if s := c.frameworks[id].session; s != nil {
			out = append(out, s)
		}
	}
	return out
}
