package state

import (
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Framework returns a framework, which may have been removed.
func (v View) Framework(id dcos.FrameworkID) (*dcos.Framework, bool) {
	return lookUp(v, frameworkRows.in(v.t), string(id))
}

// Frameworks yields the frameworks in the order of their ids, with the newest of those that
// were removed.
func (v View) Frameworks() iter.Seq[*dcos.Framework] { return visible(v, frameworkRows.in(v.t).All()) }

// FrameworkRemoved reports whether an id was torn down, even if its framework is no longer kept.
func (v View) FrameworkRemoved(id dcos.FrameworkID) bool {
	if f, ok := v.Framework(id); ok {
		return f.Removed()
	}
	_, ok := removedFrameworkRows.in(v.t).Get(string(id))
	return ok
}

// FrameworkTask returns a task that has not ended, or whose end is not acknowledged yet.
func (v View) FrameworkTask(f dcos.FrameworkID, id string) (*dcos.FrameworkTask, bool) {
	return frameworkTaskRows.in(v.t).Get(frameworkKey(f, id))
}

// FrameworkTasks yields the tasks that FrameworkTask finds, in the order of their ids.
func (v View) FrameworkTasks(f dcos.FrameworkID) iter.Seq[*dcos.FrameworkTask] {
	return ofFramework(frameworkTaskRows.in(v.t), f)
}

// CompletedFrameworkTasks yields the history of a framework's tasks, oldest first.
func (v View) CompletedFrameworkTasks(f dcos.FrameworkID) iter.Seq[*dcos.FrameworkTask] {
	return ofFramework(completedRows.in(v.t), f)
}

// Operation returns an operation whose feedback is not acknowledged yet.
func (v View) Operation(f dcos.FrameworkID, id string) (*dcos.Operation, bool) {
	return operationRows.in(v.t).Get(frameworkKey(f, id))
}

// Operations yields the operations that Operation finds, in the order of their ids.
func (v View) Operations(f dcos.FrameworkID) iter.Seq[*dcos.Operation] {
	return ofFramework(operationRows.in(v.t), f)
}

// frameworkKey returns the key of a row that belongs to a framework, whose id has no slash.
func frameworkKey(f dcos.FrameworkID, id string) string { return string(f) + "/" + id }

func ofFramework[T any](rows *table[T], f dcos.FrameworkID) iter.Seq[*T] {
	prefix := frameworkKey(f, "")
	return func(yield func(*T) bool) {
		rows.Ascend(prefix, func(key string, row *T) bool { return strings.HasPrefix(key, prefix) && yield(row) })
	}
}

// FrameworkOf returns what makes a task the container of a framework, or nil if it is none.
func (v View) FrameworkOf(k *dcos.Task) *dcos.FrameworkOf { return v.t.frameworkOf(k) }

// TasksIn yields the tasks of a framework that a container runs or has run, as far as
// FrameworkTask finds them. Those of a custom executor come in the order of their launch.
func (v View) TasksIn(k *dcos.Task) iter.Seq[*dcos.FrameworkTask] {
	return func(yield func(*dcos.FrameworkTask) bool) {
		of := v.t.frameworkOf(k)
		if of == nil {
			return
		}
		if of.Kind == dcos.ExecutorCustom {
			v.t.frameworks.inExecutor.Ascend(&dcos.FrameworkTask{Container: k.ID}, func(m *dcos.FrameworkTask) bool {
				return m.Container == k.ID && yield(m)
			})
		}
		for _, id := range of.Tasks {
			if m, ok := v.FrameworkTask(of.ID, id); ok && m.App == k.App && !yield(m) {
				return
			}
		}
	}
}

// Executor returns the live container of a custom executor, or that of a default executor's
// oldest group.
func (v View) Executor(f dcos.FrameworkID, n dcos.NodeID, id dcos.ExecutorID) (*dcos.Task, bool) {
	for k := range v.t.containersOf(f, n, id) {
		return k, true
	}
	return nil, false
}

// Executors yields what Executor finds for a framework, by node and id.
func (v View) Executors(f dcos.FrameworkID) iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) {
		var last executorKey
		v.t.frameworks.executors.Ascend(executorKey{framework: f}, func(e executorKey) bool {
			if e.framework != f || e.node == last.node && e.executor == last.executor {
				return e.framework == f
			}
			last = e
			k, ok := v.Task(e.task)
			return !ok || yield(k)
		})
	}
}

// ExecutorsOn returns the ids of the executors that Executor finds on a node, sorted.
func (v View) ExecutorsOn(f dcos.FrameworkID, n dcos.NodeID) (ids []dcos.ExecutorID) {
	v.t.frameworks.executors.Ascend(executorKey{framework: f, node: n}, func(e executorKey) bool {
		if e.framework != f || e.node != n {
			return false
		}
		ids = append(ids, e.executor)
		return true
	})
	return slices.Compact(ids)
}

// FrameworkUse is what a framework has in the state.
type FrameworkUse struct {
	// Holds is what its live containers hold, reserved or not, without ports and volumes.
	Holds resource.Set
	// Containers counts those, and Tasks the tasks that have not ended.
	Containers, Tasks int
	// Unacknowledged counts the ended tasks and the operations that wait for the framework.
	Unacknowledged int
	// Completed counts the tasks in its history.
	Completed int
	// Bytes is the size of the opaque fields of its tasks and updates, without the history.
	Bytes int
}

// Behind reports whether the framework may launch nothing until it has acknowledged updates.
func (u FrameworkUse) Behind() bool { return u.Unacknowledged >= MaxUnacknowledged }

// FrameworkUse returns what a framework has in the state.
func (v View) FrameworkUse(f dcos.FrameworkID) FrameworkUse {
	u, _ := v.t.frameworks.use.Get(f)
	return u
}

// FrameworkHolds is FrameworkUse.Holds for exactly one role.
func (v View) FrameworkHolds(f dcos.FrameworkID, role dcos.RoleID) resource.Set {
	a, _ := v.t.frameworks.holds.Get(frameworkKey(f, string(role)))
	return a.set()
}

// FrameworkRoles yields the roles in which a framework holds something, with what it holds.
// It may have left some of them.
func (v View) FrameworkRoles(f dcos.FrameworkID) iter.Seq2[dcos.RoleID, resource.Set] {
	prefix := frameworkKey(f, "")
	return func(yield func(dcos.RoleID, resource.Set) bool) {
		v.t.frameworks.holds.Ascend(prefix, func(key string, a amounts) bool {
			role, ok := strings.CutPrefix(key, prefix)
			return ok && yield(dcos.RoleID(role), a.set())
		})
	}
}

// UnusedPortions returns what frameworks can use on a node besides View.Free: the unused
// part of each reservation that is not an app's, and its volumes that are unused or shared.
// A role may use a portion if Stack.Role covers it.
func (v View) UnusedPortions(n dcos.NodeID) []dcos.Portion { return v.t.portions(n, true) }

// ReservedPortions is like UnusedPortions, but includes what tasks use.
func (v View) ReservedPortions(n dcos.NodeID) []dcos.Portion { return v.t.portions(n, false) }
