package controllers

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/state"
)

// environments removes those that have expired. It sleeps while none is to.
func environments() control.Controller {
	expires := func(c state.Change) bool {
		m, _ := c.New.(*state.Made)
		return m != nil && m.Expires != 0
	}
	step := func(t *control.Turn) {
		cmds, next := apply.Expire(t.View, t.Now)
		if t.Propose(cmds...); next != 0 {
			t.WakeIn(next.Sub(t.Now))
		}
	}
	return control.Controller{
		Name: "environments", Begin: func(dcos.Time) control.Step { return step },
		Watch: func(c state.Commit) ([]state.Change, bool) { return nil, slices.ContainsFunc(c.Changes, expires) },
	}
}
