package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// useData does one thing that the users of dataApp may want.
func (h *hybrid) useData() {
	g := &h.w.rng
	switch _, exists := h.view().App(dataApp); {
	case !exists || g.one(4):
		n := g.below(h.story.data + 1)
		h.w.data.wants(dataApp, n)
		h.putApp(dataApp, false, fmt.Sprintf(`"instances":%d,"cpus":0.1,"mem":64,"constraints":[["@pool","IS","p1"]],`+
			`"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":10}}]}`, n))
	case g.one(10):
		_ = h.write(state.DeleteApp{App: dataApp}) // it may be refused, as below
	default:
		if cmd := h.w.volumeAct(h.view(), dataApp); cmd != nil {
			_ = h.write(cmd)
		}
	}
}

func (h *hybrid) site(_, node dcos.NodeID) *site {
	m := h.hostOf(node)
	if m == nil || !m.online {
		return nil
	}
	written := func(id dcos.VolumeID) bool {
		return slices.Contains(slices.Concat(slices.Collect(maps.Values(m.disk().owns))...), id)
	}
	return &site{m.disk(), written, func(id dcos.VolumeID) agent.VolumeUse { return agent.VolumeUse{Owned: written(id)} }}
}

// disk returns the volumes of a machine. A slot of a rack keeps them while it is off.
func (m *vm) disk() *volumes {
	if m.h.disks[m.node] == nil {
		m.h.disks[m.node] = new(newVolumes(m.node))
	}
	return m.h.disks[m.node]
}

// doomedVolumes returns the volumes that end with a machine.
func (m *vm) doomedVolumes() []*volume {
	if m.slot != 0 {
		return nil
	}
	return m.disk().sorted()
}

// useVolumes has a task write as it starts and as it ends, and returns the state that it reaches.
func (m *vm) useVolumes(k *dcos.Task, next dcos.TaskState) dcos.TaskState {
	if k.Hold == nil {
		return next
	}
	mounts := []dcos.Mount{{Volume: k.Hold.Volumes[0], Size: resource.Whole(10)}}
	if r, ok := m.h.view().Reservation(k.Hold.Reservation); ok {
		mounts[0].Instance = r.Instance
	}
	if next == dcos.TaskRunning && m.disk().attach(agent.AttachVolumes{Task: k.ID, Epoch: k.Epoch, Mounts: mounts}) != nil {
		return dcos.TaskFailed
	}
	if m.disk().write(m.h.w.data, k.ID); next.Terminal() {
		m.disk().release(k.ID, k.Epoch, m.h.time())
	}
	return next
}

// compareVolumes does what a new session makes an agent do about volumes and their tasks.
func (m *vm) compareVolumes() {
	h, v := m.h, m.h.view()
	for id, own := range m.disk().owns { // the order does not matter
		epoch := m.disk().all[own[0]].Epoch
		if k, ok := v.Task(id); !ok || !k.Live() || k.Epoch != epoch {
			m.disk().release(id, epoch, h.time())
		}
	}
	for k := range v.TasksOn(m.node) {
		if k.Hold != nil && k.State == dcos.TaskRunning && m.disk().owns[k.ID] == nil {
			h.must(state.TaskStatuses{Node: m.node, Statuses: []dcos.Status{{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, At: h.time(), State: dcos.TaskFailed}}})
		}
	}
	for vol := range v.Volumes() {
		if vol.Node == m.node {
			h.destroy(vol)
		}
	}
}

// destroy has an agent destroy a volume, if it is to.
func (h *hybrid) destroy(v *dcos.Volume) {
	if !v.Dropped {
		return
	}
	h.w.after(time.Second, "volume", 0, func() {
		h.insist("volume", func() {
			now, ok := h.view().Volume(v.ID)
			if s := h.site("", v.Node); s != nil && ok && now.Dropped && !s.written(v.ID) {
				s.destroy(h.w.data, v.ID)
				h.must(state.VolumesGone{Node: v.Node, Volumes: []dcos.VolumeID{v.ID}})
			}
		})
	})
}

// dropVolumes destroys the volumes that nothing uses any more, and gives up those whose machine is gone.
func (h *hybrid) dropVolumes() {
	for v := range h.view().Volumes() {
		h.w.data.doomed[string(v.ID)] = true
		if h.view().Moving(v.Reservation) != nil {
			h.must(state.CancelVolumeMove{Home: v.Reservation, Force: true})
		}
		gone := h.hostOf(v.Node) == nil
		if h.write(state.DropVolume{ID: v.ID, Gone: gone}) == nil && gone && !h.view().KeepsData(v.Node) { // it may still be in use
			h.must(state.RetireNode{Node: v.Node, Gone: true})
		}
	}
}

// endUnknown ends those machines at their providers that the masters leave to the operator, since
// they may hold unknown volumes.
func (h *hybrid) endUnknown() {
	v := h.view()
	for _, p := range h.providers {
		for _, m := range p.live() {
			r := h.audit.rentalOf(m)
			named := func(t dcos.Trouble) bool {
				return strings.HasPrefix(t.Words, m.id+" is a machine of the pool but is unknown")
			}
			if slices.ContainsFunc(v.Troubles(p.pool.Name), named) || r != nil && r.Instance != "" && v.Unsurveyed(r) && !m.online {
				p.size = max(p.size-1, 0)
				m.vanish()
			}
		}
	}
}

// repairKept boots the installed machines that never came up, and that their pools keep on for their
// data (docs/pools.md#money). The status shows them as nodes that stopped answering.
func (h *hybrid) repairKept() {
	v := h.view()
	for _, m := range h.all() {
		if m.slot == 0 || m.joined || !m.runs() {
			continue
		}
		if r, ok := v.RentalOfNode(m.node); ok && r.Phase == dcos.RentalRunning && v.KeepsData(m.node) {
			h.w.note("%s is repaired", m.id)
			m.joined = true
			m.connect()
		}
	}
}
