package state

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func putAction(step uint32, d Definition) GroupAction {
	return GroupAction{Step: step, Verb: VerbPut, Target: d.Target(), Put: d}
}

func TestGroupDeploymentsNeedLevelFourAndGoOnAfterASnapshot(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, 3)
	c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: 4}})
	db, web := testApp("/shop/db", 1), testApp("/shop/web", 1)
	start := StartGroupDeployment{Group: "/shop", Actions: ActionList{
		putAction(1, Definition{Group: &Group{ID: "/shop"}}), putAction(1, Definition{App: &db}), putAction(2, Definition{App: &web}),
	}}
	if err := c.refusal(dcos.ErrConflict, start); !strings.Contains(err.Error(), "dcos upgrade finish") {
		t.Errorf("below level 4: %v", err)
	}
	c.must(RaiseLevel{Level: 4})
	item := c.must(start)
	c.s = reread(t, c.s.View())
	c.refuse(dcos.ErrConflict, PutApp{App: web})
	c.refuse(dcos.ErrConflict, PutApp{App: testApp("/shop", 1)})
	c.refuse(dcos.ErrConflict, BeginGroupAction{ID: item.Deployment, Action: 2})
	for range 2 { // a repeat finishes no other action
		c.must(FinishGroupActions{ID: item.Deployment, Actions: []uint32{1}})
	}
	d, _ := c.s.View().GroupDeployment(item.Deployment)
	if row, ok := c.s.View().App(web.ID); !ok || row.App.Version != item.Version || d.Step != 2 || d.State != GroupRunning {
		t.Errorf("after the first step: %+v, %+v", d, row)
	}
}

func TestPasswordsOfAServiceThatWaitsForItsTurnAreResealed(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, Level)
	db := Definition{Service: &dcos.ServiceConfig{Service: "/db"}, Values: map[string]string{"admin": base64.StdEncoding.EncodeToString([]byte("old"))}}
	c.must(StartGroupDeployment{Group: "/", Actions: ActionList{putAction(1, db)}})
	c.must(ResealWithCopies{Values: []Reseal{{Old: SealedValue{Table: TableServiceConfigs, Bytes: []byte("old")}, New: []byte("new")}}})
	if left := c.s.View().Resealable(); len(left) != 1 || string(left[0].Bytes) != "new" {
		t.Errorf("the state has %v", left)
	}
}

func TestPlansBeyondTheLimitsAreRefused(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, Level)
	a := testApp("/a", 1)
	for _, actions := range []ActionList{
		{putAction(0, Definition{App: &a})},
		{putAction(2, Definition{App: &a})},
		{{Step: 1, Verb: VerbPut, Target: Target{KindGroup, "/g"}}},
		{{Step: 1, Verb: VerbRun, Target: Target{KindApp, "/a"}}},
		make(ActionList, MaxGroupActions+1),
	} {
		c.refuse(dcos.ErrInvalid, StartGroupDeployment{Group: "/", Actions: actions})
	}
	a.Cmd = strings.Repeat("x", MaxGroupBytes)
	_, err := EncodeProposal(Proposal{Commands: []Command{StartGroupDeployment{Actions: ActionList{putAction(1, Definition{App: &a})}}}})
	if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "deploy them in parts") {
		t.Errorf("a plan of %d bytes: %v", MaxGroupBytes, err)
	}
}

func TestTheHistoryOfGroupsIsBoundedAndKeepsWhatRuns(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, Level)
	a := testApp("/a", 1)
	running := c.must(StartGroupDeployment{Group: "/", Actions: ActionList{putAction(1, Definition{App: &a})}})
	v := c.s.View()
	for i := range maxGroupHistory + 10 {
		g := &Group{ID: "/g", Dependencies: []dcos.AppID{dcos.AppID(fmt.Sprint("/d", i))}}
		v, _, _ = v.Try(v.Time(), StartGroupDeployment{Group: "/g", Actions: ActionList{putAction(1, Definition{Group: g})}})
	}
	_, kept := v.GroupDeployment(running.Deployment)
	if n := len(v.GroupDeployments()); !kept || n != maxGroupHistory+1 || groupActionRows.in(v.t).Len() != n || groupLockRows.in(v.t).Len() != 1 {
		t.Errorf("%d deployments with %d actions; the running one is kept: %v", n, groupActionRows.in(v.t).Len(), kept)
	}
}

func TestTheWayBackTakesNoRouteFromAnotherApp(t *testing.T) {
	t.Parallel()
	routed := func(id string, labels bool, hosts ...string) dcos.App {
		a := testApp(id, 1)
		a.Ports = []dcos.PortDef{{Protocol: "tcp"}}
		if labels {
			a.Labels = map[string]string{"HAPROXY_GROUP": dcos.DefaultEdgeGroup, "HAPROXY_0_VHOST": strings.Join(hosts, ",")}
			return a
		}
		for _, host := range hosts {
			a.Routes = append(a.Routes, dcos.Route{Host: host})
		}
		return a
	}
	for _, labels := range []bool{false, true} {
		for _, way := range []string{"cancel", "return", "undelete"} {
			c := secretCluster(t, Level)
			first := c.must(PutApp{App: routed("/old", labels, "shop.test", "own.test")})
			c.must(AdvanceDeployment{ID: first.Deployment, Step: 1})
			c.must(AdvanceDeployment{ID: first.Deployment, Step: 2})
			next := routed("/old", labels, "own.test")
			if next.Cmd = "v2"; way == "return" {
				next.Rollback = &dcos.Rollback{DeadlineMillis: 1000, Failures: 1}
			}
			var change Command = PutApp{App: next}
			if way == "undelete" {
				change = DeleteApp{App: "/old"}
			}
			id := c.must(change).Deployment
			c.must(PutApp{App: routed("/new", false, "shop.test")})
			c.must(CancelDeployment{ID: id})
			v := c.s.View()
			shop, own := v.Claimants(dcos.DefaultEdgeGroup, "shop.test"), v.Claimants(dcos.DefaultEdgeGroup, "own.test")
			if row, _ := v.App("/old"); len(shop) != 1 || shop[0].App != "/new" || len(own) != 1 || row.App.Cmd == "v2" || row.Deleting {
				t.Errorf("%s, labels %v: claims %v and %v, app %+v", way, labels, shop, own, row.App)
			}
		}
	}
}

func FuzzActionList(f *testing.F) {
	a := testApp("/a", 1)
	f.Add(encodeRow(ActionList{putAction(1, Definition{App: &a})}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var actions ActionList
		if actions.UnmarshalCBOR(b) != nil {
			return
		}
		v := secretCluster(t, Level).s.View()
		if after, res, _ := v.Try(v.Time(), StartGroupDeployment{Group: "/", Actions: actions}); res.Err() != nil && after.Hash() != v.Hash() {
			t.Errorf("a refused plan has changed the state: %v", res.Err())
		}
	})
}
