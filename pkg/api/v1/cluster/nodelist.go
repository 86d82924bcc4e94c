package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// nodeItem is a node in the list of nodes of one index. Its row is made and
// encoded when a request needs it first.
type nodeItem struct {
	node  *dcos.Node
	row   atomic.Pointer[client.Node] // without usage
	text  atomic.Pointer[[]byte]      // row as JSON; it ends with a brace
	usage *atomic.Pointer[usageText]  // shared with the node's items of later indexes
}

// usageText is a node's usage as JSON.
type usageText struct {
	usage client.Usage
	text  []byte
}

// nodeMemo keeps the newest list of nodes, so that requests for the same state
// share the work. It holds one row and one usage of each node.
type nodeMemo struct {
	mu    sync.Mutex
	index dcos.Index // guarded by mu
	items []*nodeItem
}

// at returns the nodes of a view, sorted by id. The caller must not change them.
func (m *nodeMemo) at(v state.View) []*nodeItem {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.items != nil && m.index == v.Index() {
		return m.items
	}
	old, items := m.items, make([]*nodeItem, 0, len(m.items))
	for n := range v.Nodes() {
		for len(old) > 0 && old[0].node.ID < n.ID {
			old = old[1:]
		}
		item := &nodeItem{node: n}
		if len(old) > 0 && old[0].node.ID == n.ID {
			item.usage = old[0].usage
		} else {
			item.usage = new(atomic.Pointer[usageText])
		}
		items = append(items, item)
	}
	if v.Index() >= m.index {
		m.index, m.items = v.Index(), items
	}
	return items
}

// itemColumns are nodeColumns for items whose rows are made.
var itemColumns = func() map[string]api.Column[*nodeItem] {
	out := map[string]api.Column[*nodeItem]{}
	for name, c := range nodeColumns {
		var of api.Column[*nodeItem]
		if c.Text != nil {
			of.Text = func(n *nodeItem) string { return c.Text(*n.row.Load()) }
		} else {
			of.Number = func(n *nodeItem) float64 { return c.Number(*n.row.Load()) }
		}
		out[name] = of
	}
	return out
}()

func (s *server) nodes(w http.ResponseWriter, r *http.Request) error {
	if api.AsksForPast(r) { // only the present list is kept, and only present usage is known
		return endpoint.Page(s.Server, w, r, state.View.Nodes, nodeKey, present.NodeRowWithoutUsage, nodeColumns)
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	made := func(n *nodeItem) *nodeItem {
		if n.row.Load() == nil {
			row := present.NodeRowWithoutUsage(v, n.node)
			n.row.Store(&row)
		}
		return n
	}
	list, err := api.Page(r.URL.Query(), v.Index(), s.nodeList.at(v), func(n *nodeItem) string { return string(n.node.ID) }, made, itemColumns)
	if err != nil {
		return err
	}
	body, err := s.nodePage(list)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(http.StatusOK)
	_, _ = w.Write(body) // fails only if the client is gone
	return nil
}

// nodePage encodes a client.List[client.Node] as JSON, with the present usage of
// each node. The rows of the items must be made.
func (s *server) nodePage(list client.List[*nodeItem]) ([]byte, error) {
	const usageBytes = 120
	size := 200
	for _, n := range list.Items {
		text, err := n.encodedRow()
		if err != nil {
			return nil, err
		}
		size += len(text) + usageBytes
	}
	b := append(make([]byte, 0, size), `{"items":[`...)
	for i, n := range list.Items {
		if i > 0 {
			b = append(b, ',')
		}
		text := *n.text.Load()
		u, ok := s.Usage(n.node.ID)
		if !ok {
			b = append(b, text...)
			continue
		}
		used, err := n.encodedUsage(u)
		if err != nil {
			return nil, err
		}
		b = append(append(append(b, text[:len(text)-1]...), `,"usage":`...), used...)
		b = append(b, '}')
	}
	b = append(b, `],"total":`...)
	b = strconv.AppendInt(b, int64(list.Total), 10)
	if list.Cursor != "" {
		cursor, err := json.Marshal(list.Cursor)
		if err != nil {
			return nil, fmt.Errorf("encode the cursor: %w", err)
		}
		b = append(append(b, `,"cursor":`...), cursor...)
	}
	b = append(b, `,"index":`...)
	b = strconv.AppendUint(b, list.Index, 10)
	return append(b, "}\n"...), nil
}

func (n *nodeItem) encodedRow() ([]byte, error) {
	if text := n.text.Load(); text != nil {
		return *text, nil
	}
	text, err := json.Marshal(n.row.Load())
	if err != nil {
		return nil, fmt.Errorf("encode node %s: %w", n.node.ID, err)
	}
	n.text.Store(&text)
	return text, nil
}

func (n *nodeItem) encodedUsage(u client.Usage) ([]byte, error) {
	if last := n.usage.Load(); last != nil && last.usage == u {
		return last.text, nil
	}
	text, err := json.Marshal(u)
	if err != nil {
		return nil, fmt.Errorf("encode the usage of node %s: %w", n.node.ID, err)
	}
	n.usage.Store(&usageText{u, text})
	return text, nil
}
