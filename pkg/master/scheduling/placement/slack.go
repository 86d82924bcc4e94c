package placement

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Room for a burst and what can be borrowed are filters only. The cost of a node depends on
// what is allocated, so ladders and heaps serve every kind of task, and best-effort tasks go
// to the fullest nodes that can lend enough, which leaves empty ones empty.

// Lendable returns what best-effort tasks may borrow on a node according to the index.
func (x *Index) Lendable(id dcos.NodeID) dcos.Size {
	s, ok := x.slots[id]
	if !ok {
		return dcos.Size{}
	}
	return x.lendable(s)
}

func (x *Index) lendable(slot int32) dcos.Size {
	return x.slack[slot].Lendable(dcos.Size{CPUs: x.free[slot].cpus, Mem: x.free[slot].mem})
}

// slackAllows reports whether a node can keep room for the task's burst, and lend it what it borrows.
func (s *search) slackAllows(slot int32) bool {
	room, want := s.room(slot), s.want()
	return want.cpus <= room.cpus && want.mem <= room.mem
}

// want returns what a task books or borrows.
func (s *search) want() amounts {
	return amounts{s.need.cpus + s.borrow.CPUs, s.need.mem + s.borrow.Mem, s.need.disk, s.need.gpus}
}

// room returns what a node has for what a task wants. It has nothing of what is overcommitted.
func (s *search) room(slot int32) amounts {
	room := s.x.free[slot]
	room.mem -= s.x.slack[slot].Widening(s.gap)
	if s.borrow == (dcos.Size{}) {
		return room
	}
	lends := s.x.lendable(slot)
	if room.cpus >= 0 {
		room.cpus = lends.CPUs
	}
	if room.mem >= 0 {
		room.mem = lends.Mem
	}
	return room
}

// alone returns what a task needs of an empty node.
func (s *search) alone() amounts {
	need := s.want()
	need.mem += s.gap
	return need
}

// shortage says how much of a resource a task wants, and the most that some nodes have for it.
func (s *search) shortage(f Filter, most string) string {
	want := s.want().of(f).String() + " " + unit(f)
	switch {
	case s.borrow != dcos.Size{} && (f == FilterCPUs || f == FilterMem):
		return fmt.Sprintf("borrows %s as best-effort work, but %s idle to lend", want, most)
	case s.gap > 0 && f == FilterMem:
		return fmt.Sprintf("needs %s and room to grow to the %s that it asks for, but beside such room %s free",
			want, s.alone().mem, most)
	}
	return fmt.Sprintf("needs %s, but %s free", want, most)
}

// ask changes how much of a resource the tasks ask for, and returns how much that was. A
// right-sized app starts again from what it asks for.
func (r *Request) ask(f Filter, to resource.Scalar) (was resource.Scalar) {
	a := dcos.App{Need: r.Need}
	if r.Asked != (dcos.Size{}) {
		a.Need.CPUs, a.Need.Mem = r.Asked.CPUs, r.Asked.Mem
	}
	if r.BestEffort {
		a.Priority = dcos.PriorityBestEffort
	}
	was, a.Need = amountsOf(a.Need).of(f), with(a.Need, f, to)
	r.Allocate(a.Allocation(dcos.Size{}))
	return was
}
