package state

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func scaledApp(cmd string) dcos.App {
	a := testApp("/web", 2)
	a.Cmd, a.Autoscale = cmd, &dcos.Autoscale{Max: 50, CPU: 70, CalmMillis: 1000}
	return a
}

func (c *cluster) web() *dcos.App {
	row, _ := c.s.View().App("/web")
	return row.App
}

func (c *cluster) scaling(to uint32) ScaleApp {
	return ScaleApp{App: "/web", Version: c.web().Version, From: c.web().Instances, To: to, Cause: dcos.ScaleCPU, Why: "busy"}
}

func (c *cluster) finishWeb() {
	for d, ok := c.s.View().DeploymentOf("/web"); ok; d, ok = c.s.View().DeploymentOf("/web") {
		c.must(AdvanceDeployment{ID: d.ID, Step: d.Step})
	}
}

func TestScalingsNeedLevelFourAreBoundedAndSurviveASnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: 3}})
	if err := c.refusal(dcos.ErrConflict, PutApp{App: scaledApp("a")}); !strings.Contains(err.Error(), "dcos upgrade finish") {
		t.Error(err)
	}
	c.must(RaiseLevel{Level: 4})
	version := c.must(PutApp{App: scaledApp("a")}).Version
	c.refuse(dcos.ErrConflict, c.scaling(0)) // not during a deployment
	c.finishWeb()
	for n := range uint32(30) {
		c.must(c.scaling(n + 3))
	}
	again := c.scaling(40)
	c.must(again)
	c.refuse(dcos.ErrConflict, again) // a former leader's decision that arrives late
	c.refuse(dcos.ErrConflict, c.scaling(51))
	v := c.s.View()
	if _, deploying := v.DeploymentOf("/web"); deploying || c.web().Version != version {
		t.Error("a scaling has made a version or a deployment")
	}
	restored, last := reread(t, v).View(), v.Scalings("/web")
	if len(last) != MaxScalings || last[0].To != 40 || !reflect.DeepEqual(last, restored.Scalings("/web")) || restored.Hash() != v.Hash() {
		t.Errorf("the last scalings: %+v, restored %+v", last, restored.Scalings("/web"))
	}
	c.must(DeleteApp{App: "/web"})
	c.must(RemoveApp{App: "/web"})
	if left := c.s.View().Scalings("/web"); left != nil {
		t.Errorf("left behind: %+v", left)
	}
}

func TestAScalingOutlastsTheEndOfADeployment(t *testing.T) {
	t.Parallel()
	for _, careful := range []bool{false, true} {
		c := newCluster(t)
		c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: Level}})
		c.must(PutApp{App: scaledApp("a")})
		c.finishWeb()
		next := scaledApp("b") // planned before the scaling
		if careful {
			next.Canary, next.Rollback = &dcos.Canary{Instances: 1, Share: 10}, &dcos.Rollback{DeadlineMillis: 1000, Failures: 1}
		}
		c.must(c.scaling(5))
		id := c.must(PutApp{App: next}).Deployment
		if n := c.web().Instances; n != 5 {
			t.Fatalf("the write has set %d instances", n)
		}
		c.must(c.scaling(9))
		if d, _ := c.s.View().Deployment(id); careful && (d.Trial == nil || d.Care.Instances != 9) {
			t.Errorf("the old version has not grown beside its canary: %+v", d.Care)
		}
		c.must(CancelDeployment{ID: id})
		if a := c.web(); a.Cmd != "a" || a.Instances != 9 {
			t.Errorf("careful %v: back at %q with %d instances", careful, a.Cmd, a.Instances)
		}
	}
}

func TestScaledAppsFollowDefinitionsAndSurviveASnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: Level}})
	c.must(PutApp{App: testApp("/other", 1)})
	for i, a := range []dcos.App{scaledApp("a"), scaledApp("b"), testApp("/web", 1), scaledApp("c")} {
		c.must(PutApp{App: a, Force: true})
		for _, v := range []View{c.s.View(), reread(t, c.s.View()).View()} {
			if n := len(slices.Collect(v.ScaledApps())); (n == 1) != a.Scaled() || n != v.t.autoscaled {
				t.Errorf("definition %d: %d apps are scaled, and %d counted", i, n, v.t.autoscaled)
			}
		}
	}
}
