package scheduler_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// worldAt returns a cluster of a feature level with three nodes of 4 CPUs.
func worldAt(t *testing.T, level uint64) *world {
	w := &world{store: state.New(), core: scheduler.New(), now: 1_700_000_000_000}
	w.fatal = func(format string, args ...any) { t.Helper(); t.Fatalf(format, args...) }
	w.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: level}})
	w.addNodes(3, 4)
	w.must(state.PutRole{Role: "dev"})
	return w
}

// database returns the app /db with one volume.
func (w *world) database(cpus int, volume string, size int, more string) dcos.App {
	a, err := app.Parse(fmt.Appendf(nil, `{"id":"/db","cmd":"serve","cpus":%d,"mem":10%s,
		"container":{"type":"MESOS","volumes":[{"containerPath":%q,"mode":"RW","persistent":{"size":%d}}]}}`, cpus, more, volume, size))
	if err != nil {
		w.fatal("parse: %v", err)
	}
	return a
}

// put stores a definition, and lets scheduler and agents get as far as they can.
func (w *world) put(a dcos.App) {
	w.must(state.PutApp{App: a, Force: true})
	w.proceed()
}

func (w *world) proceed() {
	for range 8 {
		w.now = w.now.Add(time.Second)
		w.rest()
		w.work()
	}
	w.rest()
}

func (w *world) removeDatabase() {
	w.must(state.DeleteApp{App: "/db", Force: true})
	w.settle()
}

// onlyTask returns the one task that runs /db.
func (w *world) onlyTask() *dcos.Task {
	all := w.runningOf("/db")
	if len(all) != 1 {
		w.fatal("%d tasks run: %s", len(all), w.whyDatabase())
	}
	return all[0]
}

func (w *world) whyDatabase() string {
	why, err := scheduler.Explain(w.store.View(), "/db", w.now)
	if err != nil {
		w.fatal("why: %v", err)
	}
	return fmt.Sprint(why.Summary, why.Holds)
}

// Whatever an app comes back as, it runs on its data or says why it waits.
func TestAppThatIsAddedAgainNeverGetsEmptyVolumes(t *testing.T) {
	t.Parallel()
	const finish = "dcos upgrade finish"
	pod, err := (&app.Reading{Strict: true}).ParsePod([]byte(`{"id":"/db","volumes":[{"name":"data","persistent":{"size":100}}],"containers":[{"name":"c",
		"resources":{"cpus":2,"mem":64},"exec":{"command":{"shell":"serve"}},"volumeMounts":[{"name":"data","mountPath":"d"}]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	w := worldAt(t, 3)
	for name, tt := range map[string]struct {
		def dcos.App
		// What it waits for at levels 3 and 4, and why it is refused there.
		waits, refused [2]string
	}{
		"more CPUs":        {w.database(3, "data", 100, ""), [2]string{finish}, [2]string{finish}},
		"fewer CPUs":       {def: w.database(1, "data", 100, "")},
		"too many CPUs":    {w.database(5, "data", 100, ""), [2]string{finish, "needs 3 more cpus, 2 are free"}, [2]string{finish}},
		"a larger volume":  {w.database(2, "data", 200, ""), [2]string{finish}, [2]string{finish}},
		"a smaller volume": {def: w.database(2, "data", 50, ""), refused: [2]string{"cannot shrink", "cannot shrink"}},
		"another name":     {w.database(2, "files", 100, ""), [2]string{"[data]", "[data]"}, [2]string{"keep their names", "keep their names"}},
		"another role":     {w.database(2, "data", 100, `,"role":"dev"`), [2]string{finish}, [2]string{finish}},
		"a constraint":     {def: w.database(2, "data", 100, `,"constraints":[["hostname","IS","elsewhere"]]`)},
		"a port":           {def: w.database(2, "data", 100, `,"requirePorts":true,"portDefinitions":[{"port":80}]`), waits: [2]string{"host ports", "host ports"}},
		"a pod":            {pod, [2]string{finish}, [2]string{finish}},
	} {
		for i, level := range []uint64{3, 4} {
			t.Run(fmt.Sprint(name, " at level ", level), func(t *testing.T) {
				t.Parallel()
				w := worldAt(t, level)
				w.put(w.database(2, "data", 100, ""))
				volume := w.onlyTask().Hold.Volumes[0]
				w.removeDatabase()
				if err := app.CheckVolumes(w.store.View(), &tt.def); (err == nil) != (tt.refused[i] == "") || !strings.Contains(fmt.Sprint(err), tt.refused[i]) {
					t.Errorf("the check says %v, want %q", err, tt.refused[i])
				}
				w.put(tt.def)
				if len(w.volumes()) != 1 {
					t.Fatalf("volumes: %v", w.volumes())
				}
				if want := tt.waits[i]; want != "" {
					if why := w.whyDatabase(); len(w.runningOf("/db")) != 0 || !strings.Contains(why, want) {
						t.Errorf("why: %s, want %q", why, want)
					}
					return
				}
				if k := w.onlyTask(); k.Hold.Volumes[0] != volume {
					t.Errorf("it runs on %v", k.Hold.Volumes)
				}
			})
		}
	}
}

func TestAppWithVolumesChangesItsSizeInPlace(t *testing.T) {
	t.Parallel()
	w := worldAt(t, 4)
	w.put(w.database(1, "data", 100, ""))
	first := w.onlyTask()
	for _, def := range []dcos.App{w.database(3, "data", 300, ""), w.database(2, "data", 300, "")} {
		w.put(def)
		k := w.onlyTask()
		r, _ := w.store.View().Reservation(k.Hold.Reservation)
		if k.Need.CPUs != def.Need.CPUs || !r.Resources.Equal(def.ReservedResources()) || w.volumes()[first.Hold.Volumes[0]].Size != resource.Whole(300) {
			t.Errorf("the task has %s, reserved are %s, want %s", k.Need, r.Resources, def.ReservedResources())
		}
	}
	if len(w.volumes()) != 1 || w.done() != "" {
		t.Errorf("volumes: %v; %s", w.volumes(), w.done())
	}
	w.put(w.database(1, "data", 100, "")) // as a rollback does
	next := w.database(2, "data", 100, "")
	if err := app.CheckVolumes(w.store.View(), &next); err != nil {
		t.Errorf("more CPUs after a rollback: %v", err)
	}
}

func TestInstanceRunsOnUntilThereIsRoomToGrow(t *testing.T) {
	t.Parallel()
	w := worldAt(t, 4)
	w.put(w.database(1, "data", 100, ""))
	first := w.onlyTask()
	n, _ := w.store.View().Node(first.Node)
	w.define("/neighbour", 2, fmt.Sprintf(`,"constraints":[["hostname","IS",%q]]`, n.Hostname))
	w.settle()
	w.put(w.database(3, "data", 100, ""))
	if k := w.onlyTask(); k.ID != first.ID || k.Goal != dcos.GoalRun {
		t.Fatalf("it was stopped, though its successor cannot start: %+v", k)
	}
	w.must(state.DeleteApp{App: "/neighbour"})
	w.proceed()
	if k := w.onlyTask(); k.Need.CPUs != resource.Whole(3) || k.Hold.Volumes[0] != first.Hold.Volumes[0] {
		t.Errorf("with room it has %s and %v", k.Need, k.Hold.Volumes)
	}
}

func TestReservationMovesToAnotherRoleWithinItsLimit(t *testing.T) {
	t.Parallel()
	w := worldAt(t, 4)
	limit := func(cpus int64) {
		n := resource.Whole(cpus)
		w.must(state.PutQuota{Role: "dev", Quota: dcos.Quota{Limit: resource.Limit{CPUs: &n}}})
		w.proceed()
	}
	w.put(w.database(2, "data", 100, ""))
	w.removeDatabase()
	limit(1)
	w.put(w.database(2, "data", 100, `,"role":"dev"`))
	if why := w.whyDatabase(); !strings.Contains(why, "over its limit") {
		t.Errorf("why: %s", why)
	}
	limit(2)
	w.onlyTask()
	if _, reserved := w.store.View().Consumed("dev"); reserved.CPUs != resource.Whole(2) {
		t.Errorf("the role has reserved %s", reserved)
	}
}

// The volumes of an instance that was scaled away are newer, but they are not the data of
// the one that stayed.
func TestInstanceThatStayedKeepsItsVolumesAfterScalingDown(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{3, 4} {
		w := worldAt(t, level)
		w.put(w.database(3, "data", 100, ""))
		first := w.onlyTask()
		w.put(w.database(3, "data", 100, `,"instances":2`))
		w.put(w.database(3, "data", 100, ""))
		check := func(after string) {
			t.Helper()
			w.proceed()
			if k := w.onlyTask(); k.Hold.Volumes[0] != first.Hold.Volumes[0] {
				t.Fatalf("level %d, after %s: it has %v, want %v", level, after, k.Hold.Volumes, first.Hold.Volumes)
			}
		}
		w.must(state.RestartApp{App: "/db"})
		check("a restart")
		w.must(state.DrainNode{Node: first.Node})
		w.proceed()
		w.must(state.ActivateNode{Node: first.Node})
		check("a drain")
		if level >= 4 {
			w.must(state.RestartApp{App: "/db"})
			w.put(w.database(3, "data", 100, `,"instances":2`))
			w.put(w.database(3, "data", 100, ""))
			first = w.onlyTask()
			w.removeDatabase()
			w.put(w.database(3, "data", 100, ""))
			check("it was added again")
		}
	}
}
