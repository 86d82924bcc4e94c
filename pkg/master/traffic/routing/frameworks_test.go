package routing_test

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/routing"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestANewLeaderPublishesTheVirtualIPsOfFrameworks(t *testing.T) {
	t.Parallel()
	c := apitest.New()
	port := dcos.PortDef{Protocol: "tcp", HostPort: 31000, Labels: map[string]string{"VIP_0": "/web:80"}}
	c.Do(state.PutNode{Node: apitest.Node("n1")},
		state.SubscribeFramework{Framework: dcos.Framework{ID: "f", Name: "shop", Roles: []dcos.RoleID{dcos.DefaultRole}, Session: 1}},
		state.Accept{Framework: "f", Node: "n1", Role: dcos.DefaultRole, Operations: []state.Operation{{Launch: &state.Launch{
			App:   dcos.App{Cmd: "serve", Ports: []dcos.PortDef{port}, Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCommand}},
			Tasks: []dcos.FrameworkTask{{ID: "a", Resources: []dcos.Portion{{Resources: resource.Set{Ports: resource.PortSet(31000)}}}}},
		}}}})
	p := routing.New(c.View(), nil)
	if p.Flush(c.View()); len(p.Apps()) != 1 {
		t.Errorf("apps with virtual IPs: %v", p.Apps())
	}
}
