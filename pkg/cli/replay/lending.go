package replay

import (
	"time"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// lendWindow is the default of the agents' lend_window_seconds.
const lendWindow = time.Minute

// lending runs the agents' guards on the machines with apps, and the leader's controller for their
// figures. The other machines lend all that they have.
type lending struct {
	hosts  []host
	guards []*guard.Guard
	lender size.Lender
}

// forget starts agents and leader anew.
func (l *lending) forget() {
	l.guards, l.lender = make([]*guard.Guard, len(l.hosts)), size.Lender{}
	for i := range l.guards {
		l.guards[i] = guard.New(lendWindow)
	}
}

// step lets each guard judge its machine in an interval, and returns how many instances they evict.
func (l *lending) step(q *queue, interval int) (evicted int) {
	var ends []dcos.Status
	for i, h := range l.hosts {
		r := guard.Reading{Measured: true, Tasks: map[dcos.TaskID]guard.Held{}}
		var used, borrowed dcos.Size
		for _, a := range h.apps {
			use, _ := q.pass.apps[a].use(interval)
			used = used.Plus(use)
		}
		var tasks []guard.Task
		for k := range q.view.TasksOn(h.id) {
			t := guard.Task{ID: k.ID, Asked: amountOf(dcos.SizeOf(k.Asked())), BestEffort: k.BestEffort(), Since: begin.Std()}
			if t.BestEffort {
				use := q.rows[k.ID.Run()].used
				t.Since, borrowed, r.Tasks[k.ID] = k.PlacedAt.Std(), borrowed.Plus(use), guard.Held{Mem: amountOf(use).Mem}
			}
			tasks = append(tasks, t)
		}
		r.Guaranteed, r.BestEffort = amountOf(used), amountOf(borrowed)
		for _, e := range l.guards[i].Judge(q.now.Std(), amountOf(h.size), tasks, r).Evict {
			k, _ := q.view.Task(e.Task)
			ends, evicted = append(ends, endOf(k, dcos.TaskKilled, dcos.ReasonEvicted)), evicted+q.rows[k.ID.Run()].each
		}
		lends := l.guards[i].Lendable(q.now.Std())
		l.lender.Report(q.now, h.id, wire.Lend{CPUMilli: lends.CPU, MemBytes: lends.Mem, Known: true})
	}
	q.do(l.lender.Step(q.view, q.now)...)
	q.tell(ends)
	return evicted
}

func amountOf(s dcos.Size) guard.Amount {
	return guard.Amount{CPU: int64(s.CPUs), Mem: int64(s.Mem.Float() * (1 << 20))}
}
