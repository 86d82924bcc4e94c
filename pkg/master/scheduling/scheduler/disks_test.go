package scheduler_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/state"
)

func onDisk(fields string) string { return strings.Replace(withData, `"size":100`, fields, 1) }

func nodeWithDisks(i int) dcos.Node {
	n := node(i, 16)
	n.Total.Disk = resource.Whole(500)
	n.Disks = []dcos.Disk{
		{Path: "/big", Whole: true, Size: resource.Whole(9000), Profile: "ssd"},
		{Path: "/small", Whole: true, Size: resource.Whole(1000)},
		{Path: "/unmounted", Whole: true},
		{Path: "/shared", Size: resource.Whole(2000)},
	}
	return n
}

func (w *world) usedDisks() string {
	var all []string
	for _, v := range w.volumes() {
		all = append(all, v.Disk+":"+v.Capacity().String())
	}
	slices.Sort(all)
	if err := invariants.Check(w.store.View()); err != nil {
		w.fatal("%v", err)
	}
	return strings.Join(all, " ")
}

func (w *world) whyHas(id dcos.AppID, want string) {
	why, err := scheduler.Explain(w.store.View(), id, w.now)
	if err != nil || !strings.Contains(why.Summary, want) {
		w.fatal("why: %s, %v; want %q", why.Summary, err, want)
	}
}

func TestVolumesGetTheDisksThatTheyAskFor(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]string{
		`"size":900,"type":"path"`:                                         "/shared:900 /shared:900",
		`"size":900,"type":"mount"`:                                        "/big:9000 /small:1000",
		`"size":1001,"type":"mount"`:                                       "/big:9000",
		`"size":1,"type":"mount","maxSize":1000`:                           "/small:1000",
		`"size":1,"profileName":"ssd"`:                                     "/big:9000",
		`"size":1,"type":"path","profileName":"ssd"`:                       "",
		`"size":1,"type":"mount","constraints":[["path","UNLIKE","/b.*"]]`: "/small:1000",
	} {
		w := newWorld(t)
		w.must(state.PutNode{Node: nodeWithDisks(0)}, state.PutNode{Node: node(1, 4)})
		w.define("/a", 3, onDisk(fields))
		w.define("/b", 3, onDisk(fields))
		if w.rest(); w.usedDisks() != want {
			t.Errorf("%s: got %q, want %q", fields, w.usedDisks(), want)
		}
		w.whyHas("/a", "has no free")
	}
}

func TestVolumeGrowsOnlyWithinItsDisk(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{"path": "/shared:1000", "mount": "/small:1000"} {
		w := newWorld(t)
		w.must(state.PutNode{Node: nodeWithDisks(0)})
		for _, size := range []string{"10", "1000"} {
			w.define("/db", 1, onDisk(`"type":"`+kind+`","size":`+size))
			w.settle()
		}
		w.define("/db", 1, onDisk(`"type":"`+kind+`","size":2001`))
		if w.rest(); w.usedDisks() != want || !w.store.View().Ready(w.runningOf("/db")[0].ID) {
			t.Errorf("%s: got %q, want %q and a task that runs on", kind, w.usedDisks(), want)
		}
	}
}

func TestChoiceOfDiskCountsOnceThereAreDisksAndLeavesDataWhereItIs(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for i, n := range []dcos.Node{node(0, 4), nodeWithDisks(0)} {
		w.must(state.PutNode{Node: n})
		how := app.Reading{State: new(w.store.View())}
		a, err := how.Parse("", []byte(`{"id":"/db","cmd":"serve"`+onDisk(`"size":100,"type":"MOUNT"`)+`}`))
		if err != nil || len(how.Warnings) != 1-i || a.ChoosesDisks() != (i == 1) {
			t.Fatalf("with %d disks: %v, %q", len(n.Disks), err, how.Warnings)
		}
		w.must(state.PutApp{App: a, Force: true})
		if w.settle(); w.usedDisks() != ":100" {
			t.Fatalf("with %d disks: %s", len(n.Disks), w.usedDisks())
		}
	}
	m := w.startMove(w.runningOf("/db")[0].Hold.Volumes[0], 0)
	w.advance(m, state.VolumesFinishing)
	w.work()
	w.rest()
	w.whyHas("/db", "is being moved")
	w.advance(m, state.VolumesMoved)
	w.must(state.VolumesGone{Node: m.From, Volumes: m.Volumes})
	if w.settle(); w.usedDisks() != "/small:1000" {
		t.Errorf("after a move: %s", w.usedDisks())
	}
}
