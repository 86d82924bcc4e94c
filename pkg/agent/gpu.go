package agent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// gpuUse adds up the samples of how much of its GPUs a task keeps busy.
type gpuUse struct {
	sum     resource.Scalar
	samples int64
}

// sharedGPU returns the masters' number of the GPU that a task shares, or 0, and how much it takes
// of each GPU that it has.
func (t *task) sharedGPU() (number int32, part resource.Scalar) {
	if all := t.rec.Launch.Need.Shares; len(all) > 0 {
		return all[0].GPU, all[0].Part
	}
	return 0, resource.Whole(1)
}

// gpuHolders returns the tasks that hold each GPU, by its index.
func (c *Core) gpuHolders() map[int][]*task {
	holders := make(map[int][]*task)
	for _, t := range c.sorted() {
		if !t.freed {
			for _, i := range t.rec.GPUs {
				holders[i] = append(holders[i], t)
			}
		}
	}
	return holders
}

func takenBy(tasks []*task) (sum resource.Scalar) {
	for _, t := range tasks {
		_, part := t.sharedGPU()
		sum += part
	}
	return sum
}

// pickGPUs returns working GPUs for a task, or nil if there are not enough. Tasks to which the
// masters have given the same shared GPU get the same device, and no others do. No device is
// ever given out more than once over.
func (c *Core) pickGPUs(t *task, holders map[int][]*task) []int {
	number, part := t.sharedGPU()
	isMate := func(o *task) bool { n, _ := o.sharedGPU(); return number != 0 && n == number }
	var empty []int
	for _, g := range c.cfg.GPUs.All {
		switch on := holders[g.Index]; {
		case g.Fault != "":
		case len(on) == 0:
			empty = append(empty, g.Index)
		case !slices.ContainsFunc(on, isMate):
		case takenBy(on)+part <= resource.Whole(1):
			return []int{g.Index}
		default:
			return nil
		}
	}
	if n := max(int(t.rec.Launch.Need.GPUs), 1); n <= len(empty) {
		return empty[:n]
	}
	return nil
}

// awaitGPUs gives a task the GPUs that it needs, until nothing of it runs. It reports
// whether the task must wait: the master reuses a task's GPUs as soon as its end is
// reported, but its processes may hold them longer. A task is ended if it asks for more
// GPUs than the node has, or was placed before the masters knew that one has failed.
func (c *Core) awaitGPUs(now time.Time, t *task) bool {
	need := t.rec.Launch.Need.AllGPUs()
	if need <= 0 || len(t.rec.GPUs) > 0 {
		return false
	}
	all := c.cfg.GPUs.All
	if need > resource.Whole(int64(len(all))) {
		c.failStart(now, t, &t.own, dcos.ReasonInvalid, fmt.Errorf("%w: the task needs %s GPUs, but this node has %d", dcos.ErrInvalid, need, len(all)))
		return true
	}
	holders := c.gpuHolders()
	if t.rec.GPUs = c.pickGPUs(t, holders); t.rec.GPUs != nil {
		t.wantsGPUs = false
		c.putTask(t)
		return false
	}
	for i, on := range holders {
		holders[i] = slices.DeleteFunc(on, func(o *task) bool { return o.ended() || o.rec.Stop != "" })
	}
	failed := slices.IndexFunc(all, func(g dcos.GPU) bool { return g.Fault != "" })
	if t.wantsGPUs = failed < 0 || c.pickGPUs(t, holders) != nil; !t.wantsGPUs {
		c.notStarted(now, t, &t.own, verdict{State: dcos.TaskFailed, Reason: dcos.ReasonGPU, Message: all[failed].Failure()})
	}
	return true
}

// freeGPUs lets tasks that wait for GPUs have those of a freed task.
func (c *Core) freeGPUs(now time.Time, freed *task) {
	if len(freed.rec.GPUs) > 0 {
		c.offerGPUs(now)
	}
}

func (c *Core) offerGPUs(now time.Time) {
	for _, t := range c.sorted() {
		if t.wantsGPUs {
			t.wantsGPUs = false
			c.advance(now, t)
		}
	}
}

// giveGPUs adds the devices of a process's GPUs to its spec, and names them in its environment.
// Only an image needs the driver: any other task sees the node's files.
func (c *Core) giveGPUs(t *task, p *process, s *dcos.Spec) {
	var numbers, names []string
	driver := c.cfg.GPUs.Driver
	for _, g := range c.cfg.GPUs.All {
		if slices.Contains(t.gpusOf(p), g.Index) {
			number := strconv.Itoa(g.Index)
			numbers, names = append(numbers, number), append(names, cmp.Or(g.Name, number))
			s.Devices, driver = append(s.Devices, g.Devices...), driver.Plus(g.Driver)
		}
	}
	if numbers == nil {
		return
	}
	s.Devices = append(s.Devices, c.cfg.GPUs.Shared...)
	env := []string{"NVIDIA_VISIBLE_DEVICES=" + strings.Join(numbers, ",")}
	if number, part := t.sharedGPU(); number != 0 {
		env = append(env, "DCOS_GPU_SHARE="+part.String())
	}
	if _, own := t.launchOf(p).Env["CUDA_VISIBLE_DEVICES"]; s.Kind == dcos.KindProcess && !own { // it can open all devices
		env = append(env, "CUDA_VISIBLE_DEVICES="+strings.Join(names, ","))
	}
	if s.Kind == dcos.KindImage {
		s.Driver, env = &driver, slices.Concat(driver.Env, env)
	}
	for _, kv := range env {
		name, _, _ := strings.Cut(kv, "=")
		s.Env = append(slices.DeleteFunc(s.Env, func(old string) bool { return strings.HasPrefix(old, name+"=") }), kv)
	}
	slices.Sort(s.Env)
}

// onGPUs takes in a new look at the GPUs. It stops the tasks of those that have failed. The masters
// hear of the failure first, so they do not give the same GPU to the tasks that follow.
func (c *Core) onGPUs(now time.Time, ev GPUsSeen) {
	before := c.described()
	c.cfg.GPUs = ev.GPUs
	if n := c.described(); !slices.Equal(n.GPUFaults, before.GPUFaults) || !maps.Equal(n.Attributes, before.Attributes) {
		c.onCapacityChanged(now, CapacityChanged{Total: c.cfg.Node.Total})
	}
	holders, busy := c.gpuHolders(), map[*task]resource.Scalar{}
	for _, g := range ev.GPUs.All {
		for _, t := range holders[g.Index] {
			if _, part := t.sharedGPU(); g.Measured {
				busy[t] += g.Busy * part / takenBy(holders[g.Index])
			}
			if g.Fault != "" && !t.ended() && t.rec.Stop == "" {
				t.rec.StopReason = dcos.ReasonGPU
				c.stop(now, t, g.Failure())
			}
		}
	}
	for t, sample := range busy {
		if t.rec.Phase == phaseRunning {
			t.gpuUse = gpuUse{t.gpuUse.sum + sample, t.gpuUse.samples + 1}
		}
	}
	c.offerGPUs(now)
}

// described returns the node as the masters are to know it: with the GPUs that work, and with
// their model and memory unless the configuration has these attributes.
func (c *Core) described() dcos.Node {
	n := c.cfg.Node
	var models []string
	var working, least int64
	for _, g := range c.cfg.GPUs.All {
		if g.Model != "" {
			models, least = append(models, g.Model), min(cmp.Or(least, g.MemMiB), g.MemMiB)
		}
		if g.Fault == "" {
			working++
		}
	}
	for _, fault := range c.cfg.GPUs.Faults() {
		n.GPUFaults = append(n.GPUFaults, cut(fault))
	}
	if n.GPUFaults != nil {
		n.Total.GPUs, n.GPUFaults = min(n.Total.GPUs, working), n.GPUFaults[:min(len(n.GPUFaults), dcos.MaxGPUFaults)]
	}
	if slices.Sort(models); models != nil {
		n.Attributes = map[string]string{
			dcos.AttributeGPUModel: strings.Join(slices.Compact(models), dcos.ModelSeparator), dcos.AttributeGPUMem: strconv.FormatInt(least, 10),
		}
		maps.Copy(n.Attributes, c.cfg.Node.Attributes)
	}
	return n
}
