package cluster

import (
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAPageOfNodesIsTheListThatTheEncoderWrites(t *testing.T) {
	t.Parallel()
	s := &server{Server: endpoint.NewServer(endpoint.Config{Usage: func(id dcos.NodeID) (client.Usage, bool) {
		return client.Usage{CPUs: 1.5, MemBytes: 7, DiskBytes: 9}, id == "n-2"
	}})}
	var items []*nodeItem
	var want []client.Node
	for _, n := range []client.Node{
		{ID: "n-1", Hostname: `a "quoted" <name>`, Attributes: map[string]string{"rack": "1"}},
		{ID: "n-2", Total: client.Resources{CPUs: 4}, Drain: &client.Drain{Since: "now"}},
	} {
		item := &nodeItem{node: &dcos.Node{ID: dcos.NodeID(n.ID)}, usage: new(atomic.Pointer[usageText])}
		item.row.Store(&n)
		items = append(items, item)
		if u, ok := s.Usage(dcos.NodeID(n.ID)); ok {
			n.Usage = &u
		}
		want = append(want, n)
	}
	for _, n := range []int{0, 1, 2} {
		list := client.List[*nodeItem]{Items: items[:n], Total: 7, Index: 12}
		if n == 1 {
			list.Cursor = `n-"1`
		}
		b, err := s.nodePage(list)
		if err != nil {
			t.Fatal(err)
		}
		var got client.List[client.Node]
		if err := json.Unmarshal(b, &got); err != nil {
			t.Fatalf("%v: %s", err, b)
		}
		if d := cmp.Diff(client.List[client.Node]{Items: append([]client.Node{}, want[:n]...), Total: 7, Cursor: list.Cursor, Index: 12}, got); d != "" {
			t.Errorf("page of %d (-want +got):\n%s", n, d)
		}
	}
}

// BenchmarkListOfNodes answers for 5,000 nodes that report what they use.
func BenchmarkListOfNodes(b *testing.B) {
	c := apitest.New()
	var nodes []state.Command
	for i := range 5000 {
		nodes = append(nodes, state.PutNode{Node: apitest.Node(fmt.Sprintf("n%05d", i))})
	}
	c.Do(nodes...)
	h := apitest.Unchecked(apitest.Admin(), v1test.Routes(endpoint.Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, Log: apitest.Quiet(),
		Usage: func(dcos.NodeID) (client.Usage, bool) {
			return client.Usage{CPUs: 1.5, MemBytes: 7 << 30, DiskBytes: 9 << 30}, true
		},
	}))
	for _, bb := range []struct {
		name, query string
		changing    bool
	}{
		{"first-page", "limit=100", false},
		{"last-page", "limit=100&cursor=n04899", false},
		{"whole", "limit=5000", false},
		{"page-after-a-change", "limit=100", true},
	} {
		b.Run(bb.name, func(b *testing.B) {
			for b.Loop() {
				if bb.changing {
					c.Do(state.PutNode{Node: apitest.Node("n00000")})
				}
				if w := apitest.Do(h, "GET", "/dcos/v1/nodes?"+bb.query, ""); w.Code != 200 {
					b.Fatal(w.Code, w.Body)
				}
			}
		})
	}
}
