package sim

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The containers of a pod: an init container, the app's command, and a sidecar.
const setup, serve, sidecar = "setup", "serve", "sidecar"

// podOf converts an app to a pod with the same resources.
func podOf(a dcos.App) dcos.App {
	all := a.NetworkVolumes()
	need, little := a.Need, a.Need
	little.CPUs, little.Mem = 100, 1000
	need.CPUs, need.Mem = need.CPUs-little.CPUs, need.Mem-little.Mem
	a.Pod = &dcos.Pod{Containers: []dcos.PodContainer{
		{Name: sidecar, Kind: dcos.ContainerSidecar, Cmd: sidecar, Need: little},
		{Name: serve, Cmd: a.Cmd, Need: need, Endpoints: []dcos.Endpoint{{Name: "web", Protocol: "tcp", Mapped: true}}, KillGraceMillis: a.KillGraceMillis},
		{Name: setup, Kind: dcos.ContainerInit, Cmd: setup, Need: need},
	}}
	if all != nil {
		a.Container, a.Pod.Volumes = nil, all
		a.Pod.Containers[1].Mounts = []dcos.PodMount{{Volume: all[0].ContainerPath, Path: all[0].ContainerPath}}
	}
	a.Cmd, a.Need, a.Ports, a.RequirePorts = "", a.Pod.Need(), a.Pod.Ports(), false
	return a
}

func containerOf(id dcos.TaskID) string {
	_, name, _, _ := id.Parts()
	return name
}

// setupFate decides when and how an init container exits.
func (c *client) setupFate() (after time.Duration, code int, ends bool) {
	g := &c.w.rng
	if !c.w.calm && g.one(10) {
		code = 1
	}
	return g.between(time.Millisecond, 3*time.Second), code, true
}

// find returns the container of a task, or a container of a pod.
func (r *containers) find(id dcos.TaskID) *container {
	if c := r.tasks[id]; c != nil {
		return c
	}
	return r.parts[id]
}

// removeParts removes one container of a pod, all containers of a pod, or with
// "" those of all pods.
func (r *containers) removeParts(of dcos.TaskID) {
	for id, c := range r.parts { // the order does not matter
		if of != "" && id != of && id.Row() != of {
			continue
		}
		if c.alive {
			r.m.w.check.died(r.m, id)
		}
		c.alive = false
		delete(r.parts, id)
	}
}

// container returns the seat of a container of a pod.
func (s seat) container(name string) seat { return seat{s.node, dcos.ContainerTaskID(s.task, name)} }

// joined checks that a container of a pod starts only once, after its pod, and
// in order.
func (c *checker) joined(m *machine, id dcos.TaskID) {
	w, name := c.w, containerOf(id)
	pod, this := seat{m.id, id.Row()}, seat{m.id, id}
	if !m.durable[pod.task] || c.procs[pod] == nil || c.procs[pod].on != m {
		w.fail("agent %s starts %s without its pod", m.addr(), id)
	}
	placed := c.placed[pod]
	if p := c.procs[this]; p != nil && !p.elsewhere(m, placed) && (p.alive || !c.forgot(m.id, placed) && p.epoch == placed) {
		w.fail("agent %s starts %s, which was started on %s before", m.addr(), id, p.on.addr())
	}
	ofUser := !c.isMember(pod.task) && !c.services.former[pod.task] && !c.frameworks.containers[pod.task]
	if c.isMember(pod.task) {
		c.instanceStarts(m, pod.task)
	} else if ofUser && name == serve && c.procs[pod.container(sidecar)] == nil {
		w.fail("agent %s starts %s before its sidecar", m.addr(), id)
	}
	if p := c.procs[pod.container(setup)]; name != setup && ofUser && (p == nil || p.exit == nil || p.exit.Code != 0) {
		w.fail("agent %s starts %s, but %s has not succeeded", m.addr(), id, setup)
	}
	c.pods[pod] = append(c.pods[pod], this)
	c.procs[this] = &proc{on: m, epoch: placed, alive: true}
	w.count("container started")
}

// podEnded checks that no container of an ended pod runs, and that its result
// follows from theirs.
func (c *checker) podEnded(k *dcos.Task) {
	failed := false
	exits := map[int]bool{}
	pod := seat{k.Node, k.ID}
	for _, part := range c.pods[pod] {
		p := c.procs[part]
		switch {
		case p.alive && p.epoch < k.Epoch:
			continue // of an earlier pod with the same id, before the masters were restored
		case p.alive:
			c.w.fail("pod %s is %s, but %s runs", k.ID, k.State, part.task)
		case p.exit == nil:
			return // its exit is unknown
		}
		exits[p.exit.Code] = true
		failed = failed || containerOf(part.task) != sidecar && (p.exit.Code != 0 || p.exit.Signal != 0)
	}
	done := c.procs[pod.container(serve)]
	if (c.isMember(k.ID) || c.frameworks.containers[k.ID]) && len(c.pods[pod]) > 0 { // it has no container of that name
		done = c.procs[c.pods[pod][0]]
	}
	switch {
	case k.State == dcos.TaskFinished && (failed || done == nil):
		c.w.fail("pod %s has finished, but its containers have not", k.ID)
	case k.Exit != nil && !k.Exit.Unknown && !exits[k.Exit.Code]:
		c.w.fail("pod %s is reported to have %s, but none of its containers has", k.ID, k.Exit)
	}
	c.w.count("pod ended")
}
