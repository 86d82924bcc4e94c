package dcos

import "github.com/dcos-go/dcos/pkg/resource"

// Size is an amount of the resources that can be allocated otherwise than asked.
type Size struct {
	CPUs resource.Scalar `cbor:"1,keyasint,omitempty"` // cores
	Mem  resource.Scalar `cbor:"2,keyasint,omitempty"` // MiB
}

// SizeOf returns the CPUs and the memory of a set.
func SizeOf(s resource.Set) Size { return Size{s.CPUs, s.Mem} }

// Set returns the size as a set.
func (s Size) Set() resource.Set { return resource.Set{CPUs: s.CPUs, Mem: s.Mem} }

// Plus returns the sum of both sizes.
func (s Size) Plus(o Size) Size { return Size{s.CPUs + o.CPUs, s.Mem + o.Mem} }

// Minus returns s without o. Amounts may be negative.
func (s Size) Minus(o Size) Size { return Size{s.CPUs - o.CPUs, s.Mem - o.Mem} }

// Max returns the larger of each amount.
func (s Size) Max(o Size) Size { return Size{max(s.CPUs, o.CPUs), max(s.Mem, o.Mem)} }

// Excess returns by how much s exceeds o.
func (s Size) Excess(o Size) Size { return Size{max(s.CPUs-o.CPUs, 0), max(s.Mem-o.Mem, 0)} }

// RunUse is the most that any task of a run has used: CPUs on average, and memory at its peak.
type RunUse struct {
	Run  RunID `cbor:"1,keyasint" since:"5"`
	Used Size  `cbor:"2,keyasint" since:"5"`
}

// Allocation is what a task takes of its node.
type Allocation struct {
	// Need is what the ledger books.
	Need resource.Set
	// Asked is what the task may use, if that differs from Need. Otherwise it is zero.
	Asked Size
	// BestEffort means that Need has no CPUs and no memory: the task borrows Asked.
	BestEffort bool
}

// Allocation returns what a task of the app takes at a size. An amount of size that is zero,
// or more than the app asks for, stands for what it asks for.
func (a *App) Allocation(size Size) Allocation {
	b, asked := Allocation{Need: a.Need}, SizeOf(a.Need)
	if a.BestEffort() {
		b.Need.CPUs, b.Need.Mem, b.Asked, b.BestEffort = 0, 0, asked, true
		return b
	}
	if size.CPUs > 0 && size.CPUs < asked.CPUs {
		b.Need.CPUs, b.Asked = size.CPUs, asked
	}
	if size.Mem > 0 && size.Mem < asked.Mem {
		b.Need.Mem, b.Asked = size.Mem, asked
	}
	return b
}

// Gap returns how much memory the task may use beyond what is allocated for it. Its node keeps
// the largest gap free, see Slack.Burst. Best-effort tasks have none.
func (b Allocation) Gap() resource.Scalar {
	if b.BestEffort {
		return 0
	}
	return max(b.Asked.Mem-b.Need.Mem, 0)
}

// Borrowed returns what a best-effort task borrows; zero for any other.
func (b Allocation) Borrowed() Size {
	if !b.BestEffort {
		return Size{}
	}
	return b.Asked
}

// Allocation returns what the task takes of its node. A task that waits is not allocated yet: its
// Need is what it asks for.
func (t *Task) Allocation() Allocation {
	if t.Hold == nil {
		return Allocation{Need: t.Need}
	}
	return Allocation{Need: t.Need, Asked: t.Hold.Asked, BestEffort: t.Hold.BestEffort}
}

// Allocate gives the task the CPUs and the memory of an allocation. It replaces Hold if that changes,
// and never modifies it.
func (t *Task) Allocate(b Allocation) {
	t.Need.CPUs, t.Need.Mem = b.Need.CPUs, b.Need.Mem
	if was := t.Allocation(); was.Asked == b.Asked && was.BestEffort == b.BestEffort {
		return
	}
	var h TaskHold
	if t.Hold != nil {
		h = *t.Hold
	}
	h.Asked, h.BestEffort = b.Asked, b.BestEffort
	if t.Hold = &h; h.Asked == (Size{}) && !h.BestEffort && h.onlyBooks() {
		t.Hold = nil
	}
}

// onlyBooks reports whether the hold has nothing but Asked and BestEffort.
func (h *TaskHold) onlyBooks() bool {
	return h.Reservation == "" && len(h.Volumes) == 0 && h.IP == "" && !h.Overlay && len(h.Containers) == 0 &&
		len(h.Draws) == 0 && h.KillGraceMillis == nil && !h.Guest && h.Claim == nil
}

// Asked returns what the task has asked for, which makes its limits. It is Need unless the
// task is right-sized or best-effort.
func (t *Task) Asked() resource.Set {
	asked := t.Need
	if h := t.Hold; h != nil && h.Asked != (Size{}) {
		asked.CPUs, asked.Mem = h.Asked.CPUs, h.Asked.Mem
	}
	return asked
}

// BestEffort reports whether the task was placed in what others leave idle.
func (t *Task) BestEffort() bool { return t.Hold != nil && t.Hold.BestEffort }

// Slack is what a node's ledger holds besides what is free. It is zero on a node without
// right-sized tasks, best-effort tasks and an idle figure.
type Slack struct {
	// Burst is the largest Gap of the node's tasks. That much memory is not free, so that
	// any one task can take all that it has asked for. Only best-effort tasks may borrow it.
	Burst resource.Scalar
	// Borrowed is what the node's best-effort tasks have asked for together.
	Borrowed Size
	// Idle is how much they may have together, by the agent's word. It counts if Measured.
	Idle     Size
	Measured bool
}

// Lendable returns what further best-effort tasks may borrow, given what is free on the node.
// Without the agent's word, they may have what is not allocated.
func (s *Slack) Lendable(free Size) Size {
	if s.Measured {
		return s.Idle.Excess(s.Borrowed)
	}
	return Size{free.CPUs, free.Mem + s.Burst}.Excess(s.Borrowed)
}

// Widening returns by how much a task with that gap would widen Burst. It needs that much
// free memory besides what it books.
func (s *Slack) Widening(gap resource.Scalar) resource.Scalar { return max(gap-s.Burst, 0) }
