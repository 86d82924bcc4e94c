package state

import (
	"fmt"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableIdle holds the idle figures of nodes. They have a table of their own, because a change
// of a node's row wakes much more than the scheduler.
const TableIdle Table = 42

var idleRows = plain[Idle]{table: TableIdle, name: "idle", key: func(r *Idle) string { return string(r.Node) }}

var idleObject = object{
	rows: idleRows.indexedKind(func(t *tables, r *Idle) error {
		if _, ok := t.nodes.Get(string(r.Node)); !ok {
			return fmt.Errorf("node %s has an idle figure, but does not exist", r.Node)
		}
		return dcos.CheckSet(r.Size.Set())
	}),
	commands: []*command{defineItem(263, "set-idle", (*txn).setIdle, nil).since(4)},
}

// Idle is how much all best-effort tasks of a node may have together, by its agent's word.
// Zero means that the node lends nothing.
type Idle struct {
	Node dcos.NodeID `cbor:"1,keyasint"`
	Size dcos.Size   `cbor:"2,keyasint"`
}

// SetIdle records the idle figures of some nodes, and forgets those of others. It ends no task,
// however small a figure is: agents evict. Item.Errs has the outcomes for Items. A figure is
// also forgotten when its node is lost, rebooted or removed.
type SetIdle struct {
	Items  []Idle        `cbor:"1,keyasint,omitempty"`
	Forget []dcos.NodeID `cbor:"2,keyasint,omitempty"`
}

func (SetIdle) isCommand() {}

// IdleFigures yields the idle figures in the order of their nodes' ids.
func (v View) IdleFigures() iter.Seq[*Idle] { return idleRows.in(v.t).All() }

// BestEffortApps returns how many apps are best-effort, those of runs and frameworks included.
func (v View) BestEffortApps() int { return v.t.priorities[0] }

// Slack returns what the ledger of a node holds besides what is Free.
func (v View) Slack(id dcos.NodeID) dcos.Slack { return v.t.slack(id) }

// Lendable returns the CPUs and the memory that further best-effort tasks may borrow on a node.
func (v View) Lendable(id dcos.NodeID) dcos.Size {
	free, _ := v.t.free(id)
	slack := v.t.slack(id)
	return slack.Lendable(dcos.SizeOf(free))
}

func (t *tables) slack(id dcos.NodeID) (s dcos.Slack) {
	if h, ok := t.nodeUse.Get(id); ok {
		s.Burst, s.Borrowed = h.burst, h.borrowed
	}
	if row, ok := idleRows.in(t).Get(string(id)); ok {
		s.Idle, s.Measured = row.Size, true
		if n, ok := t.nodes.Get(string(id)); ok {
			s.Idle = dcos.Size{CPUs: min(s.Idle.CPUs, n.Total.CPUs), Mem: min(s.Idle.Mem, n.Total.Mem)}
		}
	}
	return s
}

func (x *txn) setIdle(c SetIdle) Item {
	for _, id := range c.Forget {
		x.forgetIdle(id)
	}
	return Item{Errs: each(c.Items, func(row Idle) error {
		n, err := x.memberNode(row.Node)
		switch {
		case err != nil:
			return err
		case n.State == dcos.NodeLost:
			return fmt.Errorf("%w: node %s is lost", dcos.ErrConflict, n.ID)
		}
		if err := dcos.CheckSet(row.Size.Set()); err != nil {
			return fmt.Errorf("idle figure of node %s: %w", n.ID, err)
		}
		if old, ok := idleRows.in(x.t).Get(string(n.ID)); !ok || *old != row {
			idleRows.put(x, &Idle{Node: n.ID, Size: row.Size})
		}
		return nil
	})}
}

func (x *txn) forgetIdle(id dcos.NodeID) { idleRows.remove(x, string(id)) }
