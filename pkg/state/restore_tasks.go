package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// loading spares each task of a snapshot the searches and copies that a single write needs.
type loading struct {
	// nodes have live tasks. Their ports are in no order yet.
	nodes map[dcos.NodeID]loadingNode
	// unallocated is what the last tasks, all of one app, have not yet added to its role.
	unallocated amounts
	app         *dcos.App
	number      uint32 // of app
}

type loadingNode struct {
	id  dcos.NodeID
	use *nodeUse
}

func decodeTask(body []byte, texts dcos.Interner) (*dcos.Task, error) {
	if k, plain := dcos.ReadTask(body, texts); plain {
		return k, nil
	}
	return decodeRow[dcos.Task](body)
}

// loadTask adds a task of a snapshot. finishLoading must follow the last one.
func (t *tables) loadTask(k *dcos.Task) error {
	if t.loading == nil {
		t.loading = &loading{nodes: map[dcos.NodeID]loadingNode{}}
	}
	l := t.loading
	if l.app == nil || l.app.ID != k.App {
		row, ok := t.apps.Get(string(k.App))
		if !ok {
			return fmt.Errorf("task %s names app %s, which does not exist", k.ID, k.App)
		}
		t.bookLoaded()
		l.app = row.App
		l.number, _ = t.appNumbers.Get(k.App)
	}
	if err := t.linkTask(k); err != nil {
		return err
	}
	if twin, ok := t.instances.Get(l.number, k.Ordinal); ok && !history(k) {
		return fmt.Errorf("tasks %s and %s are both the newest of one instance", t.tasks.At(twin).ID, k.ID)
	}
	s, ok := t.tasks.Load(t.age, k)
	if !ok {
		return fmt.Errorf("key %q is not valid or not in order", string(k.ID))
	}
	t.reindex(nil, k, s)
	return nil
}

func (t *tables) bookLoaded() {
	if l := t.loading; l.unallocated != (amounts{}) {
		t.useRole(l.app.EffectiveRole(), roleUse{unreserved: l.unallocated})
		l.unallocated = amounts{}
	}
}

func (t *tables) finishLoading() {
	if t.loading == nil {
		return
	}
	t.bookLoaded()
	t.nodeUse.Scan(func(_ dcos.NodeID, h *nodeUse) bool {
		h.set.Ports = resource.NewRanges(h.set.Ports...)
		return true
	})
	t.loading = nil
}

// linkTask verifies what a task from a snapshot refers to, and replaces its
// strings by equal ones that other rows hold, to save memory.
func (t *tables) linkTask(k *dcos.Task) error {
	k.App, k.Reason = t.loading.app.ID, k.Reason.Interned()
	if known, ok := t.loading.nodes[k.Node]; ok {
		k.Node = known.id
	} else if k.Node != "" {
		n, ok := t.nodes.Get(string(k.Node))
		switch {
		case ok:
			k.Node = n.ID
		case k.Live():
			return fmt.Errorf("task %s is live on node %s, which does not exist", k.ID, k.Node)
		}
	}
	if h := k.Hold; h != nil && h.Reservation != "" && k.Live() {
		if r, ok := t.reservations.Get(string(h.Reservation)); !ok || r.Node != k.Node {
			return fmt.Errorf("task %s uses reservation %s, which is not on its node", k.ID, h.Reservation)
		}
		for _, id := range h.Volumes {
			if v, ok := t.volumes.Get(string(id)); !ok || v.Task != k.ID {
				return fmt.Errorf("task %s uses volume %s, which is not its own", k.ID, id)
			}
		}
	}
	if err := t.checkDraws(k); err != nil {
		return err
	}
	for i, r := range k.Need.Ports {
		if r.First > r.Last || i > 0 && int(r.First) <= int(k.Need.Ports[i-1].Last)+1 {
			return fmt.Errorf("task %s: ports %s are not sorted, disjoint ranges", k.ID, k.Need.Ports)
		}
	}
	return nil
}
