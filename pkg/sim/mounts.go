package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// simDriver is the driver of network volumes. The first machine lacks it.
const simDriver = "san"

// mountEvents are the names of what must happen in runs with network volumes.
var mountEvents = []string{"network volume mounted", "network volume moved", "network volume changed its app", "writer cut off", "network volume of a pod"}

// mountsVolumes makes a run one of apps on network volumes. Masters are restored at once, without
// the wait that the runbook demands for other fenced apps.
func (r *rules) mountsVolumes() {
	r.onlyApps(2 * (dcos.LeaseFor + dcos.LeaseMargin))
	r.mounts, r.store = true, false
	r.faults = append(r.faults, slices.Repeat(restoreFaults, 1+len(r.faults)/12)...)
}

// mountingApps returns an app and a pod with a volume each, and two that want the same until the faults are over.
func mountingApps() []*userApp {
	var all []*userApp
	for i, name := range []string{"a", "b", "a", "b/part"} {
		all = append(all, &userApp{
			id: dcos.AppID(fmt.Sprintf("/writer-%d", i)), cpus: "0.5", most: 1, pod: i == 1, excess: i > 1,
			extra: fmt.Sprintf(`,"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","external":{"name":%q,"options":{"dvdi/driver":%q}}}]}`, name, simDriver),
		})
	}
	return all
}

func (m *machine) drivers() []string {
	if !m.w.rules.mounts || m.number == 0 {
		return nil
	}
	return []string{simDriver}
}

// writer is a process that has got a network volume.
type writer struct {
	*container
	on *machine
}

func (r *containers) mount(e agent.MountVolumes, took time.Duration) {
	r.add(e.Task, job{took: took, do: func(abandoned bool) agent.Event {
		if r.m.drivers() == nil {
			r.m.w.fail("%s is on %s, which has no driver for its volume", e.Task, r.m.addr())
		}
		r.m.w.count("network volume mounted")
		m := e.Mounts[0]
		return agent.VolumesAttached{Task: e.Task, Dirs: map[dcos.VolumeID]string{m.Key(): m.Network.Name}, Err: r.trouble(abandoned)}
	}})
}

// soleWriter checks that the last process on each network volume of a new one has ended.
func (r *containers) soleWriter(c *container, s dcos.Spec) {
	w := r.m.w
	for _, b := range s.Binds {
		if !b.Network {
			continue
		}
		if c.id.Row() != c.id {
			w.count("network volume of a pod")
		}
		volume, _, _ := strings.Cut(b.Dir, "/")
		switch last := w.writers[volume]; {
		case last.container == nil:
		case last.alive:
			w.fail("network volume %s has two writers: %s on %s, and %s on %s", volume, last.id, last.on.addr(), c.id, r.m.addr())
		case last.id.App() != c.id.App():
			w.count("network volume changed its app")
		case last.on != r.m:
			w.count("network volume moved")
		}
		if w.writers[volume] = (writer{c, r.m}); w.rng.one(4) {
			w.outlastLease(r.m)
		}
	}
}

// outlastLease cuts a machine off for about as long as a lease, or longer.
func (w *world) outlastLease(m *machine) {
	length := w.rng.between(dcos.LeaseFor/2, 2*dcos.LeaseFor)
	if w.now+length >= w.length-w.rules.calm {
		return
	}
	w.count("writer cut off")
	w.note("machine %s is cut off for %v", m.addr(), length)
	for _, o := range w.masters {
		w.net.part(m.host, o.host)
		w.after(length, "heal", m.host, func() { w.net.join(m.host, o.host) })
	}
}
