package sim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// In some runs the users' apps have GPUs or shares of one, and the first GPUs of machines fail and
// come back. There are enough for all, so the cluster still comes to rest.

const gpusOfMachine = 32

var gpuEvents = []string{"GPU shared", "GPU fails"}

// withGPUs gives a definition a GPU or a share, which changes with its revision.
func (c *client) withGPUs(a *userApp, def *dcos.App) {
	if c.w.rules.gpus && a.id != storeID && !a.pod {
		pick := int(a.id[len(a.id)-1])
		if !a.live { // only its size may change
			pick += a.rev
		}
		def.Need = def.Need.WithGPUs([]resource.Scalar{300, 500, 700, 1000}[pick%4])
	}
}

// gpus returns the GPUs of the machine. A device's number is that of its GPU.
func (m *machine) gpus() (all dcos.GPUs) {
	for i := 0; m.w.rules.gpus && i < gpusOfMachine; i++ {
		g := dcos.GPU{Index: i, Devices: []dcos.Device{{Minor: uint32(i)}}}
		if m.brokenGPU == i+1 {
			g.Fault = "it is lost"
		}
		all.All = append(all.All, g)
	}
	return all
}

// breakGPUs lets GPUs fail and come back until the faults are over.
func (w *world) breakGPUs() {
	if !w.rules.gpus {
		return
	}
	w.often(2*time.Second, 10*time.Second, "a GPU fails or is repaired", func() {
		m := w.machines[w.rng.below(len(w.machines))]
		if m.brokenGPU = w.rng.below(3); m.brokenGPU > 0 {
			m.failedGPUs[m.brokenGPU-1] = true
			w.count("GPU fails")
		}
		m.step(agent.GPUsSeen{GPUs: m.gpus()})
	})
}

// takeGPU records what a new container takes of its device, and checks that this is free.
func (r *containers) takeGPU(c *container, s dcos.Spec) {
	if len(s.Devices) == 0 {
		return
	}
	c.gpu = resource.Share{GPU: int32(s.Devices[0].Minor), Part: 1000}
	if i := slices.IndexFunc(s.Env, func(kv string) bool { return strings.HasPrefix(kv, "DCOS_GPU_SHARE=") }); i >= 0 {
		part, _ := strconv.ParseFloat(strings.TrimPrefix(s.Env[i], "DCOS_GPU_SHARE="), 64) // the agent has written it
		c.gpu.Part = resource.Scalar(part*1000 + 0.5)
	}
	taken := c.gpu.Part
	for _, o := range r.tasks { // the order does not matter
		if o.alive && o.gpu.GPU == c.gpu.GPU {
			taken += o.gpu.Part
		}
	}
	if taken > 1000 {
		r.m.w.fail("with task %s, %s of GPU %d of %s are taken", s.Task, taken, c.gpu.GPU, r.m.addr())
	} else if taken > c.gpu.Part {
		r.m.w.count("GPU shared")
	}
}

// addShares counts the shares of a task by their GPU. One that any task shares is not free.
func (a *account) addShares(k *dcos.Task, sign int64) {
	for _, h := range k.Need.Shares {
		if a.shared[h.GPU] += sign * int64(h.Part); a.shared[h.GPU] == 0 {
			delete(a.shared, h.GPU)
		}
	}
}

// checkGPUs compares the GPUs in the account of a node with those that the state has free.
func (c *checker) checkGPUs(n *dcos.Node, a *account, free resource.Set) {
	if free.GPUs != n.Total.GPUs-a.gpus-int64(len(a.shared)) {
		c.w.fail("node %s: %s of %s are free, but its tasks hold %d GPUs and share %v", n.ID, free, n.Total, a.gpus, a.shared)
	}
}
