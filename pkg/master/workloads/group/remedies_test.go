package group_test

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestScalingAndGoingBackAwaitNoDependency(t *testing.T) {
	w := newWorld(t)
	w.deploy(put(app("/shop/web", "v1", "/db")), "create /shop/web")
	w.deploy(put(app("/shop/web", "v2", "/db")), "update /shop/web")
	w.Do(state.PutApp{App: *with(app("/db", "v1"), tooLarge).App})
	scaled, _ := group.Scale(w.View(), "/shop", 2)
	w.plan(scaled, "scale /shop/web")
	back, _ := group.Previous(w.View(), "/shop")
	w.plan(back, "update /shop/web")
}
