package present

import (
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// PlusWithoutPorts adds resources of different nodes, whose ports cannot be added.
func PlusWithoutPorts(a, b resource.Set) resource.Set {
	a.Ports, b.Ports = nil, nil
	return a.Plus(b)
}

// Reserved returns what the tasks of an app reserve together, and their number.
func Reserved(v state.View, app dcos.AppID) (total resource.Set, tasks int) {
	for k := range v.TasksOf(app) {
		if k.Live() {
			total = PlusWithoutPorts(total, k.Need)
			tasks++
		}
	}
	return total, tasks
}

// UseTotal shows amounts in the units of the history of use.
func UseTotal(s resource.Set) client.UseTotal {
	return client.UseTotal{CPUs: s.CPUs.Float(), Mem: s.Mem.Float() * (1 << 20)}
}
