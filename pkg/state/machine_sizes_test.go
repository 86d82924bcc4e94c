package state

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Priorities, sizes and idle figures in random logs.

func anyRightsize(t *rapid.T) dcos.Rightsize {
	return pick(t, "rightsize", dcos.RightsizeUnset, dcos.RightsizeAll, dcos.RightsizeAll, dcos.RightsizeCPU, dcos.RightsizeOff, dcos.RightsizeRole)
}

func anySize(t *rapid.T) dcos.Size {
	return size(pick[resource.Scalar](t, "size in cpus", 100, 50, 500, 0, 2500, -1), pick[int64](t, "size in MiB", 64, 100, 700, 0, 5000))
}

// drawSizing draws a command that bears on what is allocated.
func (m *machine) drawSizing(t *rapid.T) Command {
	id := pick[dcos.AppID](t, "app", "/a", "/b", "/g/c")
	row, exists := m.view().App(id)
	switch n := rapid.IntRange(0, 13).Draw(t, "sizing"); {
	case n < 4 && exists:
		return SetSizes{Items: []AppSize{{App: id, Config: row.App.LastConfigChange, Size: anySize(t)}}}
	case n == 4:
		return SetAppRightsize{App: id, Rightsize: anyRightsize(t)}
	case n == 5:
		return pick[Command](t, "role", SetRoleRightsize{Role: m.anyRole(t), Rightsize: anyRightsize(t)}, RemoveRole{Role: dcos.DefaultRole})
	case n == 6:
		return SetIdle{Items: []Idle{{Node: m.anyNode(t), Size: anySize(t)}}, Forget: []dcos.NodeID{m.anyNode(t)}}
	case n == 7 && exists:
		return ResizeTasks{Tasks: m.anyTasks(t), Version: row.App.Version}
	case n == 8:
		return CancelDeployment{ID: m.anyDeployment(t)}
	case n == 9:
		return RestartApp{App: id, Force: true}
	}
	a := sizedApp(string(id), uint32(rapid.IntRange(1, 6).Draw(t, "instances")), pick[int64](t, "mem", 1000, 128, 3000))
	a.Rightsize, a.Resize, a.Role = anyRightsize(t), dcos.ResizeInPlace, pick[dcos.RoleID](t, "role", "", "", "eng/db")
	a.Priority = pick(t, "priority", dcos.PriorityNormal, dcos.PriorityNormal, dcos.PriorityHigh, dcos.PriorityBestEffort)
	return PutApp{App: a, Force: true}
}

// placeSome adds the missing tasks, and places some. No placement may overcommit a node, or
// lend more than it has.
func (m *machine) placeSome(t *rapid.T) {
	for row := range m.view().Apps() {
		if have := m.view().Progress(row.App.ID); len(have.Versions) == 0 || have.Versions[len(have.Versions)-1].Version != row.App.Version {
			m.commit(t, encode(t, Proposal{Commands: []Command{AddTasks{App: row.App.ID, Version: row.App.Version, Count: 3, First: row.NextOrdinal}}}))
		}
	}
	for k := range m.view().Tasks() {
		if k.State != dcos.TaskWaiting {
			continue
		}
		node := pick[dcos.NodeID](t, "node", "n1", "n2", "")
		lendable := m.view().Lendable(node)
		m.commit(t, encode(t, Proposal{Commands: []Command{Place{Items: []Placement{{Task: k.ID, Node: node}}}}}))
		placed, _ := m.view().Task(k.ID)
		if placed.Live() && (m.view().Overcommitted(node) || placed.Allocation().Borrowed().Excess(lendable) != dcos.Size{}) {
			t.Fatalf("%+v is placed on %s, which had no room for it and %v to lend", placed.Allocation(), node, lendable)
		}
	}
}

func TestTheLedgerStaysExactWhileSizesChange(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m := &machine{stores: []*Store{New(), New()}, now: epoch0, given: map[dcos.AppID]dcos.Version{}}
		one := func(c Command) { m.commit(t, encode(t, Proposal{Commands: []Command{c}})) }
		for _, c := range []Command{
			InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: Level}},
			PutRole{Role: "eng"},
			PutRole{Role: "eng/db"},
			PutNode{Node: testNode("n1")},
			PutNode{Node: testNode("n2")},
			PutApp{App: sizedApp("/a", 3, 1000)},
			PutApp{App: sizedApp("/b", 3, 600)},
		} {
			one(c)
		}
		m.placeSome(t)
		sizing := func(t *rapid.T) { one(m.drawSizing(t)) }
		t.Repeat(map[string]func(*rapid.T){
			"": m.check, "sizing": sizing, "more sizing": sizing, "place": m.placeSome, "anything": m.single,
			"statuses": func(t *rapid.T) { one(m.drawStatuses(t)) },
			"restore":  func(t *rapid.T) { m.stores[1] = reread(t, m.stores[1].View()) },
			"an old view": func(t *rapid.T) {
				v := m.view()
				sizing(t)
				if err := Check(v); err != nil {
					t.Fatalf("a view has changed: %v", err)
				}
			},
		})
	})
}
