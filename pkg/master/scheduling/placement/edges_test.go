package placement

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestThePublicRoleMeansOnAnEdgeNode(t *testing.T) {
	t.Parallel()
	x := New()
	put := func(id dcos.NodeID, group string) {
		total := resource.Set{CPUs: resource.Whole(100), Ports: resource.Ranges{{First: 10_000, Last: 20_005}}}
		x.Update(&dcos.Node{ID: id, State: dcos.NodeActive, Total: total, Edge: group}, total)
	}
	put("a", "")
	put("b", "")
	r := &Request{Need: resource.Set{CPUs: 1}, Roles: []string{EdgeRole}, Ports: []dcos.PortDef{{}}}
	if e := x.Explain(r); e.Fit != 0 || !strings.HasPrefix(e.Reasons[0].Words, "not an edge node") || len(e.Changes) != 1 {
		t.Errorf("without edges: %+v", e)
	}
	put("b", "external")
	placed := append(x.Place(r, 1), x.Place(r, 4)...)
	for _, p := range placed {
		if p.Node != "b" || p.Ports[0] <= 20_000 {
			t.Errorf("placed at %+v, want the edge and no service port", p)
		}
	}
	r.Ports[0].HostPort = 10_000
	if len(placed) != 5 || len(x.Place(r, 1)) != 1 || len(x.Hosts(r)) != 1 {
		t.Errorf("%d placed, hosts %v", len(placed), x.Hosts(r))
	}
}
