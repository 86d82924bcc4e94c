package group_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/state"
)

// world is the real state and scheduler. Runs end when a test says so.
type world struct {
	*apitest.Cluster
	t *testing.T
}

func newWorld(t *testing.T) world {
	t.Parallel()
	w := world{apitest.New(), t}
	w.Do(state.PutNode{Node: apitest.Node("n1")})
	t.Cleanup(func() {
		if err := invariants.Check(w.View()); err != nil {
			t.Error(err)
		}
	})
	return w
}

func app(id dcos.AppID, cmd string, needs ...dcos.AppID) state.Definition {
	return state.Definition{App: &dcos.App{
		ID: id, Cmd: cmd, Instances: 1, Need: resource.Set{CPUs: 1, Mem: resource.Whole(1)}, Dependencies: needs, Upgrade: dcos.Upgrade{MinHealth: 1, MaxOver: 1},
	}}
}

func with(d state.Definition, change func(*dcos.App)) state.Definition {
	change(d.App)
	return d
}

func tooLarge(a *dcos.App) { a.Need.CPUs = resource.Whole(100) }

func routed(a *dcos.App) {
	a.Ports, a.Routes = []dcos.PortDef{{Protocol: "tcp"}}, []dcos.Route{{Host: "shop.test"}}
}

func job(id dcos.JobID, cmd string, after, before []dcos.AppID) state.Definition {
	return state.Definition{Job: &dcos.Job{ID: id, After: after, Before: before, Work: dcos.Work{
		Task: dcos.App{ID: id.Path(), Cmd: cmd, Need: resource.Set{CPUs: 1, Mem: resource.Whole(1)}},
	}}}
}

func put(defs ...state.Definition) group.Wanted { return group.Wanted{Put: defs} }

func apps(ids ...dcos.AppID) (out []state.Target) {
	for _, id := range ids {
		out = append(out, state.Target{Kind: state.KindApp, ID: id})
	}
	return out
}

// shop returns a release of a group with a migration.
func shop(release string) group.Wanted {
	return put(app("/shop/db", "db"), app("/shop/web", release, "/shop/db"),
		job("shop.migrate", "migrate", []dcos.AppID{"/shop/db"}, []dcos.AppID{"/shop"}), job("shop.nightly", release, nil, nil))
}

// plan returns a plan, which must have the given steps.
func (w world) plan(want group.Wanted, steps string) group.Plan {
	w.t.Helper()
	p, err := group.Make(w.View(), want)
	if err != nil {
		w.t.Fatal(err)
	}
	var got strings.Builder
	for i := range p.Start.Actions {
		a := &p.Start.Actions[i]
		if i > 0 {
			got.WriteString(map[bool]string{true: ", ", false: "; "}[a.Step == p.Start.Actions[i-1].Step])
		}
		got.WriteString(group.RenderAction(a).Action + " " + string(a.Target.ID))
	}
	if got.String() != steps {
		w.t.Fatalf("the plan is\n%s\nwant\n%s", got.String(), steps)
	}
	return p
}

// deploy starts a plan with the given steps, and lets the cluster get as far as it can.
func (w world) deploy(want group.Wanted, steps string) dcos.DeploymentID {
	w.t.Helper()
	id := w.Do(w.plan(want, steps).Start).Items[0].Deployment
	w.Settle()
	return id
}

func (w world) try(cmd state.Command) error {
	_, res, _ := w.View().Try(w.View().Time(), cmd)
	return res.Err()
}

// endRun ends the one run that is under way.
func (w world) endRun(how dcos.TaskState) {
	w.t.Helper()
	runs := slices.Collect(w.View().ActiveRuns())
	if len(runs) != 1 {
		w.t.Fatalf("%d runs are under way", len(runs))
	}
	for k := range w.View().TasksOf(runs[0].App) {
		w.Status(k.ID, how)
	}
	w.Settle()
}

func (w world) is(id dcos.DeploymentID, want state.GroupState, why string) {
	w.t.Helper()
	d, _ := w.View().GroupDeployment(id)
	if got := group.Summary(w.View(), d); d.State != want || !strings.Contains(got.Why, why) {
		w.t.Fatalf("the deployment is %s (%s), want %s (%s)", d.State, got.Why, want, why)
	}
}

func (w world) app(id dcos.AppID) *dcos.App {
	return w.View().Definition(apps(id)[0]).App
}

func (w world) tasks(id dcos.AppID) (out []dcos.TaskID) {
	for k := range w.View().TasksOf(id) {
		out = append(out, k.ID)
	}
	return out
}

func (w world) previous(id dcos.AppID) group.Wanted {
	w.t.Helper()
	want, err := group.Previous(w.View(), id)
	if err != nil {
		w.t.Fatal(err)
	}
	return want
}

const (
	firstRelease = "create /shop/db; create /shop/migrate, run /shop/migrate; create /shop/web; create /shop/nightly"
	nextRelease  = "run /shop/migrate; update /shop/web; update /shop/nightly"
)

func (w world) openShop() {
	w.t.Helper()
	id := w.deploy(shop("v1"), firstRelease)
	w.endRun(dcos.TaskFinished)
	w.is(id, state.GroupSucceeded, "")
}

func TestApplicationFailedMigrationLeavesTheOldVersionAndRunsAgain(t *testing.T) {
	w := newWorld(t)
	w.openShop()
	w.plan(shop("v1"), "")
	old := w.tasks("/shop/web")
	id := w.deploy(shop("v2"), nextRelease)
	w.is(id, state.GroupRunning, "step 1 of 3 waits for job /shop/migrate")
	w.endRun(dcos.TaskFailed)
	w.is(id, state.GroupFailed, "job /shop/migrate has failed")
	if nightly, _ := w.View().Job("shop.nightly"); w.app("/shop/web").Cmd != "v1" || nightly.Work.Task.Cmd != "v1" || !slices.Equal(old, w.tasks("/shop/web")) {
		t.Errorf("later steps have happened: %+v, %+v", w.app("/shop/web"), nightly)
	}
	if back := w.plan(w.previous("/shop"), ""); len(back.Warnings) != 1 { // not to the release before the one that serves
		t.Errorf("a rollback after it warns of %q", back.Warnings)
	}
	w.deploy(shop("v1"), "run /shop/migrate")
	w.endRun(dcos.TaskFinished)
	w.plan(shop("v1"), "")
	scaled := shop("v1")
	scaled.Put[1].App.Instances = 2
	w.plan(scaled, "scale /shop/web")
	w.plan(put(app("/shop/web", "v3", "/shop/db")), "run /shop/migrate; update /shop/web")
}

func TestApplicationRollbackRunsNoJobAndKeepsLaterScaling(t *testing.T) {
	w := newWorld(t)
	w.openShop()
	if _, err := group.Previous(w.View(), "/shop"); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("going back from the first deployment: %v", err)
	}
	v1 := group.Latest(w.View(), "/shop")
	next := shop("v2")
	next.Put, next.Remove = append(next.Put[1:], app("/shop/cache", "cache")), apps("/shop/db")
	next.Put[0].App.Dependencies, next.Put[1].Job.After = nil, nil
	w.deploy(next, "update /shop/migrate, run /shop/migrate; create /shop/cache, update /shop/web; update /shop/nightly; remove /shop/db")
	w.endRun(dcos.TaskFinished)
	w.Do(state.PutApp{App: *with(app("/shop/web", "v2"), func(a *dcos.App) { a.Instances = 3 }).App})
	w.Settle()
	const back = "create /shop/db; update /shop/web; update /shop/migrate, update /shop/nightly; remove /shop/cache"
	to, err := group.To(w.View(), "/shop", v1)
	if err != nil || w.plan(to, back).Start.Actions[1].Put.App.Instances != 1 {
		t.Errorf("a version has the instances of its time: %v", err)
	}
	w.is(w.deploy(w.previous("/shop"), back), state.GroupSucceeded, "")
	if web := w.app("/shop/web"); web.Cmd != "v1" || web.Instances != 3 || w.View().JobStatus("shop.migrate").Successes != 2 {
		t.Errorf("after the rollback: %+v, %+v", web, w.View().JobStatus("shop.migrate"))
	}
}

func TestApplicationStuckDeploymentIsSupersededAndRolledBack(t *testing.T) {
	w := newWorld(t)
	w.deploy(put(app("/g/a", "v1"), app("/g/b", "v1", "/g/a")), "create /g/a; create /g/b")
	old := w.tasks("/g/a")
	stuck := w.deploy(put(with(app("/g/a", "v2"), tooLarge), app("/g/b", "v2", "/g/a")), "update /g/a; update /g/b")
	w.is(stuck, state.GroupRunning, "app /g/a (0 of 1 instances are up)")
	for _, cmd := range []state.Command{
		state.PutApp{App: *app("/g/b", "other").App},
		state.DeleteApp{App: "/g/b"},
		state.RestartApp{App: "/g/a"},
		w.plan(put(app("/g/b", "other")), "update /g/b").Start,
		w.plan(put(app("/g/b", "v1", "/g/a")), "").Start, // as it is now, but not for long
	} {
		if locked := (state.ErrLocked{}); !errors.As(w.try(cmd), &locked) || !slices.Equal(locked.Deployments, []dcos.DeploymentID{stuck}) {
			t.Errorf("%T: %v", cmd, w.try(cmd))
		}
	}
	again := put(with(app("/g/a", "v3"), tooLarge), app("/g/b", "v3", "/g/a"))
	again.Force = true
	second := w.deploy(again, "update /g/a; update /g/b")
	w.is(stuck, state.GroupSuperseded, string(second))
	w.is(w.deploy(w.previous("/g"), "update /g/a"), state.GroupSucceeded, "")
	w.is(second, state.GroupSuperseded, "")
	if w.app("/g/a").Cmd != "v1" || w.app("/g/b").Cmd != "v1" || !slices.Equal(old, w.tasks("/g/a")) {
		t.Errorf("after the rollback: %+v with the tasks %v, before %v", w.app("/g/a"), w.tasks("/g/a"), old)
	}
}

func TestWhatHappensToAnAppEndsItsGroupDeployment(t *testing.T) {
	for why, tt := range map[string]struct {
		act  func(id, inner dcos.DeploymentID) state.Command
		want state.GroupState
	}{
		"changed app /g/b with force": {func(_, _ dcos.DeploymentID) state.Command {
			return state.PutApp{App: *app("/g/b", "v1").App, Force: true}
		}, state.GroupSuperseded},
		"given up, because a user cancelled": {func(_, inner dcos.DeploymentID) state.Command { return state.CancelDeployment{ID: inner} }, state.GroupFailed},
		"given up, because it is late": {func(_, inner dcos.DeploymentID) state.Command {
			return state.ReturnDeployment{App: "/g/a", ID: inner, Why: "it is late"}
		}, state.GroupFailed},
		"cancelled it": {func(id, _ dcos.DeploymentID) state.Command { return state.CancelGroupDeployment{ID: id} }, state.GroupCancelled},
	} {
		t.Run(why, func(t *testing.T) {
			w := newWorld(t)
			w.deploy(put(app("/g/a", "v1"), app("/g/b", "v1", "/g/a")), "create /g/a; create /g/b")
			careful := with(app("/g/a", "v2"), func(a *dcos.App) { a.Rollback = &dcos.Rollback{DeadlineMillis: 60_000, Failures: 1} })
			id := w.Do(w.plan(put(careful, app("/g/b", "v2", "/g/a")), "update /g/a; update /g/b").Start).Items[0].Deployment
			inner, _ := w.View().DeploymentOf("/g/a")
			w.Do(tt.act(id, inner.ID))
			w.Settle()
			if w.is(id, tt.want, why); w.app("/g/b").Cmd != "v1" {
				t.Error("a later step has happened")
			}
		})
	}
}

func TestLaterStepsWaitUntilACanaryIsPromoted(t *testing.T) {
	w := newWorld(t)
	release := func(cmd string) group.Wanted {
		return put(app("/g/b", cmd, "/g/a"), with(app("/g/a", cmd), func(a *dcos.App) {
			a.Canary, a.Rollback = &dcos.Canary{Instances: 1, Share: 10}, &dcos.Rollback{DeadlineMillis: 60_000, Failures: 1}
		}))
	}
	w.deploy(release("v1"), "create /g/a; create /g/b")
	id := w.deploy(release("v2"), "update /g/a; update /g/b")
	w.is(id, state.GroupRunning, "step 1 of 2 waits for app /g/a")
	inner, _ := w.View().DeploymentOf("/g/a")
	w.Do(state.PromoteDeployment{App: "/g/a", ID: inner.ID})
	w.Settle()
	w.is(id, state.GroupSucceeded, "")

	old := w.tasks("/g/a")
	id = w.deploy(release("v3"), "update /g/a; update /g/b")
	w.is(w.deploy(w.previous("/g"), "update /g/a"), state.GroupSucceeded, "")
	w.is(id, state.GroupSuperseded, "")
	if w.app("/g/a").Cmd != "v2" || w.app("/g/b").Cmd != "v2" || !slices.Equal(old, w.tasks("/g/a")) {
		t.Errorf("after a rollback during the trial: %+v with the tasks %v, before %v", w.app("/g/a"), w.tasks("/g/a"), old)
	}
}

func TestAServiceIsInstalledUpdatedAndRemovedAtItsTurn(t *testing.T) {
	w := newWorld(t)
	release := func(cmd string, cpus int) group.Wanted {
		spec := fmt.Sprintf(`pods: {node: {image: "busybox:1", cpus: %d, mem: 100, command: %q}}`, cpus, cmd)
		db := &dcos.ServiceConfig{Service: "/g/db", Package: "db", Version: "1", Spec: spec}
		return put(app("/g/web", cmd, "/g/db"), state.Definition{Service: db})
	}
	w.is(w.deploy(release("v1", 1), "create /g/db; create /g/web"), state.GroupSucceeded, "")
	w.plan(release("v1", 1), "")
	w.is(w.deploy(release("v2", 1), "update /g/db; update /g/web"), state.GroupSucceeded, "")
	w.is(w.deploy(release("v3", 100), "update /g/db; update /g/web"), state.GroupRunning, "step 1 of 2 waits for service /g/db")
	if cmd := w.app("/g/web").Cmd; cmd != "v2" {
		t.Errorf("the app has %s before its service is up", cmd)
	}
	gone := group.Wanted{Remove: append(apps("/g/web"), state.Target{Kind: state.KindService, ID: "/g/db"}), Force: true}
	w.is(w.deploy(gone, "remove /g/web; remove /g/db"), state.GroupSucceeded, "")
	if group.Exists(w.View(), "/g") {
		t.Errorf("left: %v", group.Contents(w.View(), "/g"))
	}
}

func TestACancelledMigrationEndsBeforeTheNextOneBegins(t *testing.T) {
	w := newWorld(t)
	w.openShop()
	w.deploy(shop("v2"), nextRelease)
	if err := w.try(state.DeleteJob{ID: "shop.nightly"}); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("removing a job that waits for its turn: %v", err)
	}
	forced := shop("v3")
	forced.Force = true
	id := w.Do(w.plan(forced, nextRelease).Start).Items[0].Deployment
	w.is(id, state.GroupRunning, "the run of an earlier deployment is ending")
	w.Settle()
	w.endRun(dcos.TaskFinished)
	w.is(id, state.GroupSucceeded, "")
}

func TestAnUnchangedDependencyIsAwaitedAndKeepsTheOrder(t *testing.T) {
	w := newWorld(t)
	w.Do(state.PutApp{App: *with(app("/db", "v1"), tooLarge).App})
	id := w.deploy(put(app("/web", "v1", "/db")), "await /db; create /web")
	w.is(id, state.GroupRunning, "waits for app /db")
	w.Do(state.PutApp{App: *app("/db", "v2").App, Force: true})
	w.Settle()
	w.is(id, state.GroupSucceeded, "")
	w.plan(put(app("/db", "v3"), app("/front", "v1", "/web")), "update /db; create /front")
	tasks := w.tasks("/web")
	if w.deploy(put(app("/web", "v1")), "scale /web"); !slices.Equal(tasks, w.tasks("/web")) || w.app("/web").Dependencies != nil {
		t.Errorf("a change of dependencies: tasks %v, then %v", tasks, w.tasks("/web"))
	}
}

func TestRemovalsGoFromDependentsToDependencies(t *testing.T) {
	w := newWorld(t)
	w.deploy(put(app("/a", "x"), app("/b", "x", "/a"), app("/c", "x", "/b")), "create /a; create /b; create /c")
	want := group.Wanted{Put: []state.Definition{app("/d", "x")}, Remove: apps("/a", "/b", "/c", "/none")}
	w.plan(want, "create /d; remove /c; remove /b; remove /a")
	want.RemoveFirst = true
	w.is(w.deploy(want, "remove /c; remove /b; remove /a; create /d"), state.GroupSucceeded, "")
}

func TestBadPlansAreRefusedByNameAndChangeNothing(t *testing.T) {
	w := newWorld(t)
	strict := put(app("/a", "x", "/none"))
	strict.Strict = true
	for text, want := range map[string]group.Wanted{
		"cyclic dependencies: /a -> /b -> /a":     put(app("/a", "x", "/b"), app("/b", "x", "/a")),
		"cyclic dependencies: /g/a -> /g -> /g/a": put(app("/g/a", "x", "/g")),
		"/a -> /j -> /b -> /a":                    put(app("/a", "x"), app("/b", "x", "/a"), job("j", "x", []dcos.AppID{"/b"}, []dcos.AppID{"/a"})),
		"app /a is defined twice":                 put(app("/a", "x"), app("/a", "y")),
		"app /a refers to /none":                  strict,
	} {
		var blamed state.ErrAction
		if _, err := group.Make(w.View(), want); !errors.Is(err, dcos.ErrInvalid) || !errors.As(err, &blamed) || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %s", err, text)
		}
	}
	late := w.plan(put(with(app("/a", "x"), routed), with(app("/b", "x", "/a"), routed)), "create /a; create /b")
	after, res, changes := w.View().Try(w.View().Time(), late.Start)
	if blamed := (state.ErrAction{}); !errors.As(res.Err(), &blamed) || blamed.Target.ID != "/b" || len(changes) > 0 || after.Hash() != w.View().Hash() {
		t.Errorf("a route that an earlier step takes: %v, with %d changes", res.Err(), len(changes))
	}
	stale := w.plan(put(app("/a", "x")), "create /a")
	if w.deploy(put(app("/a", "y")), "create /a"); !errors.Is(w.try(stale.Start), state.ErrOutdated) {
		t.Errorf("a plan from an old state: %v", w.try(stale.Start))
	}
}

func TestAnActionThatIsRefusedLaterFailsTheDeployment(t *testing.T) {
	w := newWorld(t)
	id := w.Do(w.plan(put(app("/a", "x"), with(app("/b", "x", "/a"), routed)), "create /a; create /b").Start).Items[0].Deployment
	w.Do(state.PutApp{App: *with(app("/rival", "x"), routed).App})
	w.Settle()
	w.is(id, state.GroupFailed, "/b cannot have the route shop.test")
}

func TestARouteMovesWithinADeploymentButIsNeverTakenBack(t *testing.T) {
	w := newWorld(t)
	w.deploy(put(with(app("/g/old", "x"), routed), app("/g/other", "x")), "create /g/old, create /g/other")
	w.plan(put(app("/g/old", "x"), with(app("/g/new", "x"), routed)), "update /g/old; create /g/new")
	renamed := group.Wanted{Put: []state.Definition{with(app("/g/new", "x"), routed)}, Remove: apps("/g/old")}
	w.is(w.deploy(renamed, "remove /g/old; create /g/new"), state.GroupSucceeded, "")
	w.deploy(put(app("/g/new", "y")), "update /g/new")
	w.Do(state.PutApp{App: *with(app("/rival", "x"), routed).App})
	back := w.previous("/g")
	w.is(w.deploy(back, "update /g/new"), state.GroupSucceeded, "")
	if now := w.app("/g/new"); now.Cmd != "x" || now.Routes != nil || len(back.Warnings) != 1 {
		t.Errorf("after the rollback: %+v; warnings %q", now, back.Warnings)
	}
}

func TestApplicationThousandAppsDeployWithoutRewritingThePlan(t *testing.T) {
	w := newWorld(t)
	var want group.Wanted
	for i := range 1000 {
		want.Put = append(want.Put, with(app(dcos.AppID(fmt.Sprintf("/big/tier%d/a%d", i%4, i)), "x"), func(a *dcos.App) {
			a.Env, a.Instances = map[string]string{"LONG": strings.Repeat("settings ", 200)}, uint32(max(0, 1-i/8))
		}))
	}
	for i := 1; i < 4; i++ {
		want.Put = append(want.Put, state.Definition{Group: &state.Group{ID: dcos.AppID(fmt.Sprint("/big/tier", i)), Dependencies: []dcos.AppID{dcos.AppID(fmt.Sprint("/big/tier", i-1))}}})
	}
	p, err := group.Make(w.View(), want)
	if err != nil {
		t.Fatal(err)
	}
	id := w.Do(p.Start).Items[0].Deployment
	_, _, changes := w.View().Try(w.View().Time(), state.FinishGroupActions{ID: id, Actions: []uint32{10}})
	w.Settle()
	w.is(id, state.GroupSucceeded, "")
	if d, _ := w.View().GroupDeployment(id); d.Steps != 4 || len(changes) != 2 || len(slices.Collect(w.View().AppsBelow("/big"))) != 1000 {
		t.Errorf("%+v; one action changes %d rows", d, len(changes))
	}
	w.plan(want, "")
}

func TestARollbackWakesAnAppThatLosesItsAutoscaleAndKeepsRightsizingOff(t *testing.T) {
	w := newWorld(t)
	w.deploy(put(with(app("/shop/web", "v1"), func(a *dcos.App) { a.Rightsize = dcos.RightsizeAll })), "create /shop/web")
	w.deploy(put(with(app("/shop/web", "v2"), func(a *dcos.App) { a.Autoscale = &dcos.Autoscale{Max: 1, CalmMillis: 1000} })), "update /shop/web")
	w.Do(state.ScaleApp{App: "/shop/web", Version: w.app("/shop/web").Version, From: 1, Cause: dcos.ScaleSleep},
		state.SetAppRightsize{App: "/shop/web", Rightsize: dcos.RightsizeOff})
	w.Settle()
	w.Do(w.plan(w.previous("/shop"), "update /shop/web").Start)
	w.Settle()
	if web := w.app("/shop/web"); web.Cmd != "v1" || web.Instances != 1 || web.Rightsize != dcos.RightsizeOff {
		t.Errorf("after the rollback: %+v", web)
	}
}
