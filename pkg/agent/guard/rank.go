package guard

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The kernel kills the process with the largest sum of its memory and its score, which is in
// thousandths of the machine.
const (
	// scoreMargin makes up for rounding, and for shared files that count as a process's memory.
	scoreMargin = 10
	// HighestScore is below that of best-effort tasks. A task with a guess has it until it is ranked.
	HighestScore = 999
)

// Reservation is the memory that a node keeps for a guaranteed task.
type Reservation struct {
	Task dcos.TaskID
	Mem  int64
	// Elastic means that the task's limit is higher.
	Elastic bool
	// Guessed means that it belongs to a run, and starts again if the kernel kills any part of it.
	Guessed bool
}

// Rank is the place of an elastic task among the victims of the kernel.
type Rank struct {
	Reservation
	// Level is how large the task is to look when it holds just its reservation.
	Level int64
}

// Ranks returns those of the elastic tasks, by id. All of them look equally large at their
// reservations, so the one that is furthest beyond goes first, however fast it has grown. Even their
// smallest process looks larger than any task that cannot outgrow its reservation.
func Ranks(all []Reservation) (out []Rank) {
	var fixed, elastic int64
	for _, r := range all {
		if r.Elastic {
			out, elastic = append(out, Rank{Reservation: r}), max(elastic, r.Mem)
		} else {
			fixed = max(fixed, r.Mem)
		}
	}
	for i := range out {
		out[i].Level = fixed + elastic
	}
	slices.SortFunc(out, func(a, b Rank) int { return cmp.Compare(a.Task, b.Task) })
	return out
}

// Score returns the oom_score_adj for the processes of a task that holds some bytes of a machine.
// Once it is seen beyond its reservation, each of them looks so, since the kernel does not add them up.
func (r Rank) Score(held, machine int64) int64 {
	added := r.Level
	if held <= r.Mem {
		added -= r.Mem
	}
	return min(added*1000/max(machine, 1)+scoreMargin, HighestScore)
}
