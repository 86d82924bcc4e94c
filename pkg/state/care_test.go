package state

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// carefulApp returns a revision of an app with a canary.
func carefulApp(revision int, instances uint32) dcos.App {
	a := testApp("/a", instances)
	a.Cmd = fmt.Sprint("serve ", revision)
	a.Canary, a.Rollback = &dcos.Canary{Instances: 1, Share: 10}, &dcos.Rollback{DeadlineMillis: 60_000, Failures: 3}
	return a
}

func (c *cluster) deployment() *dcos.Deployment {
	c.t.Helper()
	d, ok := c.s.View().DeploymentOf("/a")
	if !ok {
		c.t.Fatal("no deployment")
	}
	return d
}

func (c *cluster) appRow() *AppRow {
	row, _ := c.s.View().App("/a")
	return row
}

// complete takes the app's deployment through all its steps.
func (c *cluster) complete() {
	c.t.Helper()
	for d := c.deployment(); d != nil; d, _ = c.s.View().DeploymentOf("/a") {
		c.must(AdvanceDeployment{ID: d.ID, Step: d.Step})
	}
}

func (c *cluster) fail() {
	c.t.Helper()
	c.must(ReturnDeployment{App: "/a", ID: c.deployment().ID, Cause: dcos.ReturnDeadline, Why: "it is late"})
}

// provenCluster has an app whose first deployment is complete.
func provenCluster(t *testing.T, first dcos.App) *cluster {
	t.Helper()
	c, _ := pinCluster(t, Level)
	c.must(PutApp{App: first})
	c.complete()
	return c
}

func TestAReturnGoesToTheLastGoodVersionAndIsNeverTakenBackItself(t *testing.T) {
	t.Parallel()
	plain := func(revision int, instances uint32) dcos.App {
		a := carefulApp(revision, instances)
		a.Canary, a.Rollback = nil, nil
		return a
	}
	for name, between := range map[string]func(c *cluster){
		"nothing":           func(*cluster) {},
		"an unfinished one": func(c *cluster) { c.must(PutApp{App: plain(2, 3)}) },
		"a halted one": func(c *cluster) {
			c.must(PutApp{App: plain(2, 3)})
			c.must(CancelDeployment{ID: c.deployment().ID, Force: true})
		},
		"one that never had instances": func(c *cluster) {
			c.must(PutApp{App: plain(2, 0)})
			c.complete()
			c.must(PutApp{App: plain(2, 3)})
		},
		"a deletion that was cancelled": func(c *cluster) {
			c.must(PutApp{App: carefulApp(2, 3)})
			c.must(DeleteApp{App: "/a", Force: true})
			c.must(CancelDeployment{ID: c.deployment().ID})
			if c.deployment().Trial == nil {
				c.t.Error("the canary has got past its trial")
			}
		},
		"more versions than are kept": func(c *cluster) {
			for i := range maxVersions + 5 {
				c.must(PutApp{App: carefulApp(100+i, 3), Force: true})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := provenCluster(t, plain(1, 3))
			good := c.appRow().App
			between(c)
			bad := c.must(PutApp{App: carefulApp(3, 5), Force: true})
			if before := c.s.View(); dump(reread(t, before).View()) != dump(before) {
				t.Error("a snapshot loses something")
			}
			c.fail()
			row := reread(t, c.s.View()).View()
			got, _ := row.App("/a")
			if a := got.App; a.Cmd != good.Cmd || a.Instances != 3 || a.LastConfigChange != good.LastConfigChange || a.Version <= bad.Version {
				t.Errorf("returned to %+v", a)
			}
			want := dcos.Return{Deployment: bad.Deployment, From: bad.Version, To: good.Version, At: c.now, Cause: dcos.ReturnDeadline, Why: "it is late"}
			if got.Return == nil || *got.Return != want {
				t.Errorf("recorded %+v, want %+v", got.Return, want)
			}
			c.refuse(dcos.ErrNotFound, ReturnDeployment{App: "/a", ID: bad.Deployment})
			c.refuse(dcos.ErrConflict, ReturnDeployment{App: "/a", ID: c.deployment().ID})
		})
	}
}

func TestWhichDeploymentsAreWatched(t *testing.T) {
	t.Parallel()
	put := func(revision int, instances uint32, change func(*dcos.App)) Command {
		a := carefulApp(revision, instances)
		if change != nil {
			change(&a)
		}
		return PutApp{App: a, Force: true}
	}
	half := func(a *dcos.App) { a.Canary.Share = 50 }
	volume := func(a *dcos.App) {
		a.Canary, a.Container = nil, &dcos.Container{Volumes: []dcos.VolumeMount{{ContainerPath: "data", Persistent: &dcos.PersistentVolume{Size: 1000}}}}
	}
	next, promote := put(2, 3, nil), PromoteDeployment{App: "/a"}
	for name, row := range map[string]struct {
		then []Command
		want string
	}{
		"a new version":                  {[]Command{next}, "Restart, returns to 3, 10 %"},
		"a restart":                      {[]Command{RestartApp{App: "/a"}}, "Restart, returns to 3, 10 %"},
		"a new version with more":        {[]Command{put(2, 9, nil)}, "Restart, returns to 3, 10 %"},
		"a scaling":                      {[]Command{put(1, 9, nil)}, "Scale"},
		"other options":                  {[]Command{put(1, 3, half)}, "Scale"},
		"a scaling in a trial":           {[]Command{next, put(2, 9, nil)}, "Restart, returns to 9, 10 %"},
		"another share in a trial":       {[]Command{put(2, 9, nil), put(2, 9, half)}, "Restart, returns to 3, 50 %"},
		"a scaling after a promotion":    {[]Command{next, promote, put(2, 9, nil)}, "Restart, returns to 9"},
		"a new version after that":       {[]Command{next, promote, put(3, 3, nil)}, "Restart, returns to 3, 10 %"},
		"the good definition in a trial": {[]Command{next, put(1, 3, nil)}, "Restart"},
		"a stop in a trial":              {[]Command{next, put(2, 0, nil)}, "Scale"},
		"a deletion in a trial":          {[]Command{next, DeleteApp{App: "/a", Force: true}}, "Stop"},
		"a new version of a stopped app": {[]Command{put(1, 0, nil), next}, "Restart, returns to 0"},
		"a new app under the same id":    {[]Command{DeleteApp{App: "/a"}, next}, "Restart, watched"},
		"a version with a new volume":    {[]Command{put(2, 3, volume)}, "Restart, watched"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := provenCluster(t, carefulApp(1, 3))
			for _, cmd := range row.then {
				if p, ok := cmd.(PromoteDeployment); ok {
					p.ID = c.deployment().ID
					cmd = p
				}
				c.must(cmd)
			}
			d := c.deployment()
			got := strings.TrimSuffix(string(d.Steps[0]), "Application")
			if d.Care != nil && d.Care.Returns {
				got += fmt.Sprint(", returns to ", d.Care.Instances)
			} else if d.Care != nil {
				got += ", watched"
			}
			if d.Trial != nil {
				got += fmt.Sprint(", ", d.Trial.Share, " %")
			}
			if got != row.want {
				t.Errorf("got %q, want %q", got, row.want)
			}
		})
	}
}

func TestCancellingATrialTakesItBackAndTheReasonStaysUntilTheNextVersion(t *testing.T) {
	t.Parallel()
	c := provenCluster(t, carefulApp(1, 3))
	config := c.appRow().App.LastConfigChange
	c.must(RestartApp{App: "/a"})
	c.must(PutApp{App: carefulApp(1, 4), Force: true})
	c.apply(encode(t, Proposal{Principal: "ann", Commands: []Command{CancelDeployment{ID: c.deployment().ID}}}))
	if row := c.appRow(); row.App.LastConfigChange != config || row.App.Instances != 4 || row.Return.Why != "ann cancelled it" || c.deployment().Care != nil {
		t.Errorf("after the cancellation: %+v, %+v", row.App, row.Return)
	}
	c.complete()
	if c.must(PutApp{App: carefulApp(1, 5)}); c.appRow().Return == nil {
		t.Error("a scaling has removed the reason")
	}
	if c.must(PutApp{App: carefulApp(2, 5), Force: true}); c.appRow().Return != nil {
		t.Error("a new version keeps the reason")
	}
}

func TestAPromotionNeedsTheObservationThatItRestsOn(t *testing.T) {
	t.Parallel()
	c := provenCluster(t, carefulApp(1, 3))
	id := c.must(PutApp{App: carefulApp(2, 3)}).Deployment
	c.must(ReadyTrial{App: "/a", ID: id, Ready: true})
	first := c.deployment().Trial.Since
	c.must(CountTrial{App: "/a", ID: id, Void: first})
	c.refuse(dcos.ErrConflict, PromoteDeployment{App: "/a", ID: id, Since: first})
	c.now += 5000
	c.must(PromoteDeployment{App: "/a", ID: id, Since: c.deployment().Trial.Since})
	if d := c.deployment(); d.Trial != nil || d.Care.Since != c.now {
		t.Errorf("after the promotion: %+v, %+v", d, d.Care)
	}
	c.refuse(dcos.ErrConflict, PromoteDeployment{App: "/a", ID: id})
}

func TestTheImageOfTheGoodVersionOutlastsThoseThatFail(t *testing.T) {
	t.Parallel()
	c, says := pinCluster(t, Level)
	run := func(revision int, digest string) {
		a := carefulApp(revision, 1)
		a.Need.CPUs, a.Container = 100, pinnedApp(1).Container
		c.must(AddTasks{App: "/a", Version: c.must(PutApp{App: a, Force: true}).Version, Count: 1, First: uint32(revision)})
		if err := says(c.place(c.tasks("/a")[revision].ID, "n1"), digest); err != nil {
			t.Fatal(err)
		}
	}
	run(0, digestA)
	c.complete()
	for revision := 1; revision < 8; revision++ {
		run(revision, digestB)
	}
	if c.fail(); c.pin() != digestA {
		t.Errorf("the app returns to the image %q", c.pin())
	}
}

func TestCarefulDeploymentsBeginWithTheirFeatureLevel(t *testing.T) {
	t.Parallel()
	c, _ := pinCluster(t, careLevel-1)
	c.refuse(dcos.ErrConflict, PutApp{App: carefulApp(1, 3)})
	c.must(PutApp{App: testApp("/a", 3)})
	c.complete()
	c.must(RestartApp{App: "/a"})
	if d := c.deployment(); d.Good != 0 {
		t.Errorf("an older build would not have written %+v", d)
	}
	c.must(RaiseLevel{Level: careLevel})
	c.complete()
	c.must(PutApp{App: carefulApp(2, 3)})
	if c.fail(); c.appRow().App.Cmd != "sleep 1" {
		t.Errorf("returned to %+v", c.appRow().App)
	}
}
