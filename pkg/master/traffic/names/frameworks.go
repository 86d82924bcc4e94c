package names

import (
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// taskRef names a task of a framework.
type taskRef struct {
	framework dcos.FrameworkID
	id        string
}

// taskPath returns TASK.FRAMEWORK for a task that has not ended, or "" if it has no name. As in
// Mesos-DNS, only the framework's name keeps its dots.
func taskPath(v state.View, ref taskRef) string {
	m, ok := v.FrameworkTask(ref.framework, ref.id)
	f, known := v.Framework(ref.framework)
	if !ok || !known || m.Ended() {
		return ""
	}
	name := m.Name
	if m.Discovery != "" {
		name = m.Discovery
	}
	parts := append([]string{name}, strings.Split(f.Name, ".")...)
	for i := range parts {
		if parts[i] = dcos.MesosLabel(parts[i]); parts[i] == "" {
			return ""
		}
	}
	return strings.Join(parts, ".")
}

// UpdateTask makes the index agree with a view about one task of a framework, which may be
// gone. It returns the keys of the names whose answers may have changed.
func (x *Index) UpdateTask(v state.View, framework dcos.FrameworkID, id string) (keys []string) {
	ref := taskRef{framework, id}
	if old, ok := x.taskPaths[ref]; ok {
		delete(x.taskPaths, ref)
		if delete(x.tasks[old], ref); len(x.tasks[old]) == 0 {
			delete(x.tasks, old)
		}
		keys = append(x.count(keys, old, -1), label(old))
	}
	path := taskPath(v, ref)
	if path == "" {
		return keys
	}
	if x.tasks[path] == nil {
		x.tasks[path] = map[taskRef]bool{}
	}
	x.taskPaths[ref], x.tasks[path][ref] = path, true
	return append(x.count(keys, path, 1), label(path))
}

// UpdateFramework is UpdateTask for all tasks of a framework whose name has changed.
func (x *Index) UpdateFramework(v state.View, id dcos.FrameworkID) (keys []string) {
	for m := range v.FrameworkTasks(id) {
		keys = append(keys, x.UpdateTask(v, id, m.ID)...)
	}
	return keys
}

// addFrameworkTasks adds the tasks of frameworks that the query stands for, and reports whether
// there are any.
func (x *Index) addFrameworkTasks(f *finder) bool {
	refs := x.tasks[f.q.path]
	if len(refs) == 0 && f.q.port != "" { // _TASK._PROTO.FRAMEWORK
		refs, f.q.port = x.tasks[f.q.port+"."+f.q.path], ""
	}
	if f.q.above {
		return len(refs) > 0 || x.below[f.q.path] > 0
	}
	for ref := range refs { // Answer sorts the hosts
		m, ok := f.v.FrameworkTask(ref.framework, ref.id)
		if !ok {
			continue
		}
		if k, ok := f.v.Task(m.Container.Row()); ok {
			f.addFrameworkTask(m, k)
		}
	}
	return len(refs) > 0
}

func (f *finder) addFrameworkTask(m *dcos.FrameworkTask, k *dcos.Task) {
	to := &f.others
	if m.State() == dcos.MesosRunning && m.Kill == nil && m.Latest.Checks&dcos.CheckUnhealthy == 0 {
		to = &f.ready
	}
	if f.q.proto == "" || f.q.port != "" || k.OverlayIP() != "" {
		f.addTask(to, k)
		return
	}
	for _, r := range dcos.SumPortions(m.Resources).Ports { // which have neither names nor protocols
		for port := int(r.First); port <= int(r.Last) && port < int(r.First)+wire.MaxHosts; port++ {
			f.addHost(to, k.Node, uint16(port))
		}
	}
}
