package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// frameworkCluster returns a cluster with the node n1 and the framework f, whose role is eng.
// At the end of the test its state must survive a snapshot.
func frameworkCluster(t testing.TB, capabilities dcos.Capabilities) *cluster {
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: Level}})
	c.must(PutNode{Node: testNode("n1")})
	c.must(SubscribeFramework{Framework: testFramework("f", capabilities)})
	t.Cleanup(c.checkSnapshot)
	return c
}

func (c *cluster) checkSnapshot() {
	c.t.Helper()
	v := reread(c.t, c.s.View()).View()
	if err := Check(v); err != nil || dump(v) != dump(c.s.View()) {
		c.t.Errorf("the state differs after a snapshot: %v", err)
	}
}

func testFramework(id dcos.FrameworkID, capabilities dcos.Capabilities) dcos.Framework {
	return dcos.Framework{ID: id, Name: "My_Framework", Owner: "ann", Roles: []dcos.RoleID{"eng", "eng/web"}, Capabilities: capabilities, Session: 1}
}

// populateFrameworks writes a row into each table of frameworks.
func (c *cluster) populateFrameworks() {
	c.t.Helper()
	for i := range MaxCompletedFrameworks + 1 {
		id := dcos.FrameworkID(fmt.Sprint("old-", i))
		c.do(SubscribeFramework{Framework: testFramework(id, 0)}, TeardownFramework{ID: id})
	}
	c.must(SubscribeFramework{Framework: testFramework("f", 0)})
	small := dcos.Portion{Stack: reservedFor("eng"), Resources: resource.Set{CPUs: 10}}
	c.must(c.accept(Operation{Kind: dcos.OperationReserve, Resources: []dcos.Portion{small}, ID: "op"},
		commandTask("done", milliCPUs(1)), inExecutor("e", "t", small)))
	c.report(c.task("done").Container, dcos.TaskFinished)
	c.updates("done")
}

func milliCPUs(milli resource.Scalar) dcos.Portion {
	return dcos.Portion{Resources: resource.Set{CPUs: milli}}
}

func reservedFor(roles ...dcos.RoleID) (s dcos.Stack) {
	for _, r := range roles {
		s = append(s, dcos.Reserver{Role: r, Principal: "p"})
	}
	return s
}

// mountsOf returns a mount for each volume.
func mountsOf(portions []dcos.Portion) (out []dcos.VolumeMount) {
	for _, p := range portions {
		if p.Volume != nil {
			out = append(out, dcos.VolumeMount{ContainerPath: p.Volume.Path, Persistent: &dcos.PersistentVolume{Size: p.Resources.Disk}})
		}
	}
	return out
}

func commandTask(id string, portions ...dcos.Portion) Operation {
	a := dcos.App{Cmd: "true", Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCommand}}
	if mounts := mountsOf(portions); mounts != nil {
		a.Container = &dcos.Container{Volumes: mounts}
	}
	return Operation{Launch: &Launch{App: a, Tasks: []dcos.FrameworkTask{{ID: id, Name: "name of " + id, Resources: portions, Info: []byte("info")}}}}
}

// inExecutor launches a task with a custom executor, which takes 0.1 cpus.
func inExecutor(executor dcos.ExecutorID, id string, portions ...dcos.Portion) Operation {
	op := commandTask(id, portions...)
	op.Launch.App.Framework = &dcos.FrameworkOf{Kind: dcos.ExecutorCustom, Executor: executor, Info: []byte("e"), Resources: []dcos.Portion{milliCPUs(100)}}
	op.Launch.Tasks[0].Data = []byte("data")
	return op
}

// taskGroup launches tasks of one cpu with a default executor, which has the portions.
func taskGroup(executor []dcos.Portion, ids ...string) Operation {
	l := &Launch{App: dcos.App{
		Pod:       &dcos.Pod{Volumes: mountsOf(executor)},
		Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorDefault, Executor: "default", Resources: executor},
	}}
	for i, id := range ids {
		l.App.Pod.Containers = append(l.App.Pod.Containers, dcos.PodContainer{Name: fmt.Sprint("t", i), Cmd: "true", Need: resource.Set{CPUs: 1000}})
		l.Tasks = append(l.Tasks, dcos.FrameworkTask{ID: id, Resources: []dcos.Portion{milliCPUs(1000)}})
	}
	l.App.Need = l.App.Pod.Need()
	return Operation{Launch: l}
}

// accept returns a new Accept of the framework f on n1.
func (c *cluster) accept(ops ...Operation) Accept {
	return Accept{Framework: "f", ID: fmt.Sprint("offer-", c.index), Node: "n1", Role: "eng", Operations: ops}
}

func (c *cluster) task(id string) *dcos.FrameworkTask {
	c.t.Helper()
	m, ok := c.s.View().FrameworkTask("f", id)
	if !ok {
		c.t.Fatalf("the framework has no task %s", id)
	}
	return m
}

func (c *cluster) container(id string) *dcos.Task {
	c.t.Helper()
	k, ok := c.s.View().Task(c.task(id).Container.Row())
	if !ok {
		c.t.Fatalf("task %s has no container", id)
	}
	return k
}

// status sends the next status of a task's container.
func (c *cluster) status(id string, s dcos.Status) {
	c.t.Helper()
	k := c.container(id)
	s.Task, s.Epoch, s.Seq = k.ID, k.Epoch, k.StatusSeq+1
	c.must(TaskStatuses{Node: k.Node, Statuses: []dcos.Status{s}})
}

// says returns an update of a task's custom executor, whose uuid begins with a byte.
func (c *cluster) says(id string, uuid byte, state dcos.MesosState) ExecutorReports {
	c.t.Helper()
	u := dcos.TaskUpdate{ID: dcos.UpdateID{uuid}, State: state, Source: dcos.SourceExecutor, Status: []byte{uuid}}
	return ExecutorReports{Node: "n1", Reports: []ExecutorReport{{Container: c.task(id).Container, Task: id, Update: u}}}
}

// updates acknowledges all updates of a task, and returns them as "RUNNING KILLED/REASON".
func (c *cluster) updates(id string) string {
	c.t.Helper()
	var words []string
	for _, u := range c.task(id).Updates {
		words = append(words, strings.TrimSuffix(strings.TrimPrefix(u.State.String(), "TASK_")+"/"+string(u.Reason), "/"))
		c.must(Acknowledge{Framework: "f", Tasks: []Ack{{ID: id, Update: u.ID}}})
	}
	return strings.Join(words, " ")
}

func (c *cluster) wantUpdates(id, want string) {
	c.t.Helper()
	if got := c.updates(id); got != want {
		c.t.Errorf("task %s has the updates %q, want %q", id, got, want)
	}
}

func (c *cluster) wantFreeCPUs(milli resource.Scalar) {
	c.t.Helper()
	if free, _ := c.s.View().Free("n1"); free.CPUs != milli {
		c.t.Errorf("%s cpus are free, want %s", free.CPUs, milli)
	}
}

// wantUnused compares what is reserved and unused on n1 with lines like "eng: cpus:1".
func (c *cluster) wantUnused(want ...string) {
	c.t.Helper()
	var got []string
	for _, p := range c.s.View().UnusedPortions("n1") {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s: %s %s", p.Stack.Role(), p.Resources, cmp.Or(p.Volume, &dcos.PortionVolume{}).Name)))
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("unused are %q, want %q", got, want)
	}
}
