package replay

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Machine is the size of the machines of a replay.
type Machine struct {
	Size resource.Set
	// IgnoreGPUs drops the GPUs that tasks ask for.
	IgnoreGPUs bool
}

// ParseMachine reads a size in Mesos' form. If it does not name GPUs, they are ignored.
func ParseMachine(text string) (Machine, error) {
	size, err := resource.Set{GPUs: -1}.With(text)
	m := Machine{Size: size, IgnoreGPUs: size.GPUs < 0}
	m.Size.GPUs = max(size.GPUs, 0)
	switch {
	case err != nil:
		return m, err
	case size.CPUs == 0 || size.Mem == 0:
		return m, fmt.Errorf("%.80q lacks cpus or mem: expected a size like 'cpus:64;mem:262144', with mem in MiB", text)
	case size.Disk != 0 || size.Ports != nil:
		return m, fmt.Errorf("%.80q names disk or ports, which no trace has: expected cpus, mem and gpus", text)
	}
	return m, dcos.CheckSet(m.Size)
}

// need returns what an instance of a task asks for.
func (m Machine) need(k *trace.Task) resource.Set {
	need := k.On(m.Size)
	if m.IgnoreGPUs {
		need.GPUs = 0
	}
	return need
}

// notes returns what the user must know about how a trace is played on such machines.
func (m Machine) notes(t *trace.Trace) (notes []string) {
	for _, text := range t.Assumed {
		notes = append(notes, t.Name+": "+text)
	}
	if m.IgnoreGPUs && slices.ContainsFunc(t.Tasks, func(k trace.Task) bool { return k.Need.GPUs > 0 }) {
		notes = append(notes, t.Name+": Its GPUs are not counted, because --node names none. Add gpus:8 to count them.")
	}
	return notes
}

// Nowhere is the node of a task that is larger than an empty machine.
const Nowhere = -1

// Packing is the outcome of Pack.
type Packing struct {
	Tasks int `json:"tasks"`
	// TooLarge counts the tasks that fit on no machine. The other figures leave them out.
	TooLarge int `json:"tooLarge"`
	// Bound is the number of machines that it would take if tasks could be cut up.
	Bound int `json:"volumeBound"`
	// OnArrival is the number of machines before any move.
	OnArrival int      `json:"machinesOnArrival"`
	Moves     int      `json:"moves"`
	Machines  int      `json:"machines"`
	OverBound float64  `json:"overBound"`
	Notes     []string `json:"notes"`
	// Nodes has the machine of each task in the order of the file: 0 to Machines-1, or Nowhere.
	Nodes []int `json:"-"`
}

// Pack places each row of a trace as one task, in the order of arrival. No task ends. If
// rebalance is set, the planner then empties as many machines as it can.
func Pack(ctx context.Context, t *trace.Trace, m Machine, rebalance bool) (*Packing, error) {
	switch {
	case t.Kind != trace.Tasks:
		return nil, fmt.Errorf("%w: %s has %s, expected tasks with the columns cpu_milli, mem_mib and num_gpu", dcos.ErrInvalid, t.Name, content(t))
	case len(t.Tasks) > maxTasks:
		return nil, errTasks
	}
	p := &Packing{Tasks: len(t.Tasks), Nodes: slices.Repeat([]int{Nowhere}, len(t.Tasks)), Notes: append([]string{}, m.notes(t)...)}
	if slices.ContainsFunc(t.Tasks, func(k trace.Task) bool { return k.Instances != 1 }) {
		p.Notes = append(p.Notes, t.Name+": Each row is packed as one task, whatever its number of instances.")
	}
	c := newCluster(ctx, m.Size, nil)
	var rows []int
	var needs []resource.Set
	var sum volume
	for _, i := range byArrival(t.Tasks) {
		if need := m.need(&t.Tasks[i]); c.fits(need) {
			rows, needs = append(rows, i), append(needs, need)
			sum.add(need, 1)
		}
	}
	apps := c.arrive(needs, dcos.RightsizeUnset)
	p.OnArrival = c.used()
	if rebalance {
		p.Moves = c.compact()
	}
	if p.read(c, rows, apps); c.err != nil {
		return nil, c.err
	}
	if p.Machines > 0 {
		p.Bound = sum.machines(m.Size)
		p.OverBound = float64(p.Machines) / float64(p.Bound)
	}
	if p.TooLarge = len(t.Tasks) - len(rows); p.TooLarge > 0 {
		p.Notes = append(p.Notes, tooLarge(t, p.TooLarge, t.Tasks[slices.Index(p.Nodes, Nowhere)].Line))
	}
	return p, nil
}

// read notes where the state has the task of each row.
func (p *Packing) read(c *cluster, rows []int, apps []dcos.AppID) {
	numbers := make(map[dcos.NodeID]int)
	for n := range c.view.Nodes() {
		numbers[n.ID] = len(numbers)
	}
	p.Machines = len(numbers)
	for i, id := range apps {
		k := c.taskOf(id)
		if k == nil {
			c.fail(fmt.Errorf("the scheduler has not placed task %d, though an empty machine has room for it", rows[i]))
			return
		}
		p.Nodes[rows[i]] = numbers[k.Node]
	}
}

// byArrival returns the positions of tasks in the order of their arrival, and else of the file.
func byArrival(tasks []trace.Task) []int {
	order := make([]int, len(tasks))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(tasks[a].Arrives, tasks[b].Arrives) })
	return order
}

func tooLarge(t *trace.Trace, n, firstLine int) string {
	return fmt.Sprintf("%s: Left out as larger than a machine: %d of %d tasks, the first in line %d.", t.Name, n, len(t.Tasks), firstLine)
}

// content says what a trace holds.
func content(t *trace.Trace) string {
	return map[trace.Kind]string{
		trace.Tasks: "tasks", trace.CPU: "series of CPU use", trace.Memory: "series of memory use", trace.Machines: "a list of machines",
	}[t.Kind]
}
