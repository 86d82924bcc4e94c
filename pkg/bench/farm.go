package bench

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// load is a workload for the scheduler: a number of apps with the same number of
// instances.
type load struct {
	row   string // row name without its prefix
	apps  int
	each  int
	rules string // constraints as in Marathon's JSON
}

func loads(instances int) []load {
	return []load{
		{"one-app", 1, instances, `[]`},
		{"20-apps", 20, instances / 20, `[]`},
		{"spread", 1, instances, `[["@zone","GROUP_BY"],["rack","UNLIKE","1.|77"]]`},
	}
}

// specs returns the bodies that a client would POST. Each instance takes a tenth
// of a core and, by Marathon's default, one host port.
func (l load) specs() [][]byte {
	out := make([][]byte, l.apps)
	for i := range out {
		out[i] = fmt.Appendf(nil, `{"id":"/bench/app-%03d","cmd":"exec serve","cpus":0.1,"mem":64,"instances":%d,"constraints":%s}`, i, l.each, l.rules)
	}
	return out
}

// put converts a POST body to the command that the API proposes.
func put(spec []byte) (state.PutApp, error) {
	a, err := app.Parse(spec)
	if err != nil {
		return state.PutApp{}, fmt.Errorf("parse the app: %w", err)
	}
	return state.PutApp{App: a, Mode: state.PutCreate}, nil
}

// nodesPerEntry keeps an entry of the log well below the size limit.
const nodesPerEntry = 250

// farm returns the commands that add n nodes, in batches: two sizes, 3 zones, 100
// racks.
func farm(n int) [][]state.Command {
	var out [][]state.Command
	for i := range n {
		if i%nodesPerEntry == 0 {
			out = append(out, nil)
		}
		size := int64(8 + 8*(i%2))
		at := len(out) - 1
		out[at] = append(out[at], state.PutNode{Node: dcos.Node{
			ID: dcos.NodeID(fmt.Sprintf("n-%016x", i+1)), Hostname: fmt.Sprintf("node-%04d", i), Addr: "127.0.0.1:7445", IP: "127.0.0.1", Boot: "bench",
			Zone: fmt.Sprintf("zone-%d", i%3), Attributes: map[string]string{"rack": fmt.Sprint(i % 100)}, Isolation: dcos.IsolationContainer,
			Total: resource.Set{
				CPUs: resource.Whole(size), Mem: resource.Whole(size * 4096), Disk: resource.Whole(100_000),
				Ports: resource.NewRanges(resource.Range{First: 31000, Last: 32000}),
			},
		}})
	}
	return out
}

func initCluster() state.Command {
	return state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "bench", Level: state.Level}}
}

// placed returns the number of placed tasks.
func placed(v state.View) int {
	n := 0
	for t := range v.Tasks() {
		if t.State == dcos.TaskPlaced {
			n++
		}
	}
	return n
}
