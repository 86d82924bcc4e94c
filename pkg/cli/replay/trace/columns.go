package trace

import (
	"fmt"
	"math"

	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Columns that several formats have. The later names are those of Alibaba's own files, and
// those that people are likely to type.
var (
	cpuMilli  = column("cpu_milli")
	memMiB    = column("mem_mib", "memory_mib")
	gpus      = column("num_gpu", "num_gpus", "gpu", "gpus")
	arrival   = column("arrive_s", "creation_time")
	duration  = column("dur_s")
	instances = column("instances")
)

// The largest values of columns.
const (
	mostAmount    = 1e9
	mostSeconds   = 1e11
	mostGPUs      = 1024
	mostInstances = 100_000
)

// row reads the cells of one row by the names of their columns. It keeps the first error.
type row struct {
	input.Row
	sheet *input.Sheet
	at    map[string]int
	err   error
}

// eachRow calls read for the rows below the headings, until one has an error.
func eachRow(s *input.Sheet, columns []input.Column, read func(*row)) error {
	at, below, err := s.Columns(columns...)
	if err != nil {
		return err
	}
	r := row{sheet: s, at: make(map[string]int)}
	for i, c := range columns {
		if at[i] >= 0 {
			r.at[c.Names[0]] = at[i]
		}
	}
	for _, r.Row = range below {
		if isComment(r.Row) {
			continue
		}
		if read(&r); r.err != nil {
			return fmt.Errorf("line %d: %w", r.Line, r.err)
		}
	}
	return nil
}

func isComment(r input.Row) bool {
	first := r.Cell(0)
	return first == "#" || len(first) > 1 && first[:2] == "# " // errors of formulas begin with # too
}

// has reports whether the file has a column.
func (r *row) has(c input.Column) bool {
	_, ok := r.at[c.Names[0]]
	return ok
}

// filled reports whether the file has a column, and the row a value in it.
func (r *row) filled(c input.Column) bool { return r.has(c) && r.Cell(r.at[c.Names[0]]) != "" }

// number returns a number from 0 to most. It is 0 if the file lacks the column.
func (r *row) number(c input.Column, most float64) float64 {
	if !r.has(c) || r.err != nil {
		return 0
	}
	n, err := within(r.sheet, r.Cell(r.at[c.Names[0]]), most)
	if err != nil {
		r.err = fmt.Errorf("%s: %w", c.Names[0], err)
	}
	return n
}

// whole is like number for what cannot be divided. It returns usual for an empty cell.
func (r *row) whole(c input.Column, most float64, usual int) int {
	if !r.filled(c) {
		return usual
	}
	n := r.number(c, most)
	if n != math.Trunc(n) {
		r.err = fmt.Errorf("%s: got %v, expected a whole number", c.Names[0], n)
	}
	return int(n)
}

// amount returns a number in a unit of which one is so many thousandths of a core or of a MiB.
func (r *row) amount(c input.Column, thousandths float64) resource.Scalar {
	return resource.Scalar(math.Round(r.number(c, mostAmount) * thousandths))
}

func within(s *input.Sheet, cell string, most float64) (float64, error) {
	n, err := s.Number(cell)
	switch {
	case err != nil:
		return 0, err
	case n < 0 || n > most:
		return 0, fmt.Errorf("got %.40s, expected 0 to %.0f", cell, most)
	}
	return n, nil
}

// tasksOf reads the columns that all lists of tasks share. size reads those of one format.
func tasksOf(s *input.Sheet, size func(*row, *Task), columns ...input.Column) (*Trace, error) {
	t := &Trace{Kind: Tasks}
	columns = append(columns, optional(gpus), optional(arrival), optional(duration), optional(instances))
	return t, eachRow(s, columns, func(r *row) {
		k := Task{Line: r.Line, Arrives: r.number(arrival, mostSeconds), Lasts: math.Inf(1), Instances: r.whole(instances, mostInstances, 1)}
		k.Need.GPUs = int64(r.whole(gpus, mostGPUs, 0))
		if r.filled(duration) {
			k.Lasts = r.number(duration, mostSeconds)
		}
		size(r, &k)
		t.Tasks = append(t.Tasks, k)
	})
}

func readTasks(s *input.Sheet) (*Trace, error) {
	return tasksOf(s, func(r *row, k *Task) {
		k.Need.CPUs, k.Need.Mem = r.amount(cpuMilli, 1), r.amount(memMiB, 1000)
	}, cpuMilli, memMiB)
}

func readMemoryShares(s *input.Sheet) (*Trace, error) {
	ppm := column("mem_ppm")
	return tasksOf(s, func(r *row, k *Task) {
		k.Need.CPUs, k.MemShare = r.amount(cpuMilli, 1), r.number(ppm, 1e6)/1e6
	}, cpuMilli, ppm)
}

func readWholeCPUs(s *input.Sheet) (*Trace, error) {
	cpus, mem, withMemory := column("cpus"), column("mem_mib", "memory_mib", "mem"), false
	t, err := tasksOf(s, func(r *row, k *Task) {
		k.Need.CPUs, k.Need.Mem, withMemory = r.amount(cpus, 1000), r.amount(mem, 1000), r.has(mem)
	}, cpus, optional(mem))
	if !withMemory {
		t.Assumed = append(t.Assumed, "It has no column mem_mib, so its tasks take no memory.")
	}
	return t, err
}

// How a job of MapReduce, of which only the bytes are known, becomes tasks.
const (
	mbPerTask   = 1024
	mostTasks   = 1000
	mbPerSecond = 10
	startupSecs = 10
	taskMiB     = 2048
)

func readMapReduce(s *input.Sheet) (*Trace, error) {
	stages := []input.Column{column("map_mb"), column("shuffle_mb"), column("reduce_mb")}
	t, err := tasksOf(s, func(r *row, k *Task) {
		mb := 0.0
		for _, c := range stages {
			mb += r.number(c, mostAmount)
		}
		k.Instances = min(max(1, int(math.Ceil(mb/mbPerTask))), mostTasks)
		k.Lasts = startupSecs + mb/mbPerSecond/float64(k.Instances)
		k.Need.CPUs, k.Need.Mem = resource.Whole(1), resource.Whole(taskMiB)
	}, stages...)
	t.Assumed = append(t.Assumed, fmt.Sprintf("It has only bytes. A job gets a task for every %d MB, at most %d. "+
		"A task has 1 CPU and %d MiB, starts in %d s and handles %d MB a second.", mbPerTask, mostTasks, taskMiB, startupSecs, mbPerSecond))
	return t, err
}

func readMachines(s *input.Sheet) (*Trace, error) {
	t := &Trace{Kind: Machines}
	return t, eachRow(s, []input.Column{cpuMilli, memMiB, gpus}, func(r *row) {
		t.Machines = append(t.Machines, resource.Set{CPUs: r.amount(cpuMilli, 1), Mem: r.amount(memMiB, 1000), GPUs: int64(r.whole(gpus, mostGPUs, 0))})
	})
}
