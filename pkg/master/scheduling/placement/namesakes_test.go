package placement_test

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
)

func TestExplainNamesEqualHostNames(t *testing.T) {
	t.Parallel()
	for _, equal := range []bool{true, false} {
		nodes := []*dcos.Node{machine("a", "1", 4), machine("b", "1", 4), machine("c", "1", 4)}
		r := cpus(1)
		r.Instances = 5
		for i, n := range nodes {
			if equal {
				n.Hostname = "debian"
			}
			if !equal || i == 0 {
				r.Placed = append(r.Placed, n.ID)
			}
		}
		var err error
		if r.Rules, err = placement.Compile([]dcos.Constraint{{Field: "hostname", Operator: dcos.Unique}}); err != nil {
			t.Fatal(err)
		}
		got := index(nodes...).Explain(&r)
		named := strings.Contains(got.Reasons[0].Words, `2 nodes have the same host name as a node with an instance, such as "debian"`)
		if advised := got.Smallest().Kind == placement.ChangeNames; named != equal || advised != equal || equal && got.Smallest().Nodes != 2 {
			t.Errorf("equal names: %v, but %+v", equal, got)
		}
	}
}
