package monitoring

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// holderOf returns the client of a new user who may do everything on some paths.
func holderOf(t *testing.T, w *v1test.World, name string, paths ...string) *client.Client {
	t.Helper()
	admin, _ := w.View().User("admin")
	u := dcos.User{ID: name, PasswordHash: admin.PasswordHash}
	for _, path := range paths {
		u.Grants = append(u.Grants, dcos.Grant{Path: path, Actions: []string{"full"}})
	}
	w.Do(state.PutUser{User: u})
	return w.As(t, name)
}

func sourceOfAlerts(c *apitest.Cluster) alertSource {
	return alertSource{&server{Server: endpoint.NewServer(endpoint.Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 },
		LowDisk: func(dcos.MasterID) bool { return false }, Refuses: func() error { return nil }, ClosedPorts: func() []dcos.NodeID { return nil },
		ClusterKeys: func() *auth.ClusterKeys { return nil },
	})}}
}

func TestTeamSeesOnlyItsPartOfASharedProblem(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	ann, bob := holderOf(t, w, "ann", "/apps/shop"), holderOf(t, w, "bob", "/apps/shop", "/cluster")
	failToStart(t, w, "/shop/web", "no such image")
	for i := range 5 {
		failToStart(t, w, dcos.AppID(fmt.Sprint("/shop-bank/", i)), "no such image")
	}
	own, err := ann.OwnStatus(ctx, false)
	if err != nil || own.Headline != "/shop/web is crashing." || own.Apps != 1 || !own.Partial || len(own.Masters)+len(own.Nodes) > 0 {
		t.Errorf("%+v, %v", own, err)
	}
	if all, err := w.Admin.Cluster(ctx); err != nil || all.Headline != "6 apps are crashing with the same error." {
		t.Errorf("%+v, %v", all, err)
	}
	more, err := bob.Cluster(ctx)
	if err != nil || more.Headline != own.Headline {
		t.Errorf("%+v, %v", more, err)
	}
	in := sourceOfAlerts(w.Cluster).Problems(w.View())
	if text := fmt.Sprint(own, more, in("/shop")); strings.Contains(text, "bank") || len(in("/shop")) != 1 || len(in("")[0].IDs) != 6 {
		t.Errorf("%s\n%+v", text, in(""))
	}
}

func TestTeamMembersSilenceTheirOwnAppsAndChooseNoAddress(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	ann, blind := holderOf(t, w, "ann", "/apps/shop"), holderOf(t, w, "blind", "/cluster")
	w.Crash(t, "/shop/web")
	to := func(team string) client.NewReceiver {
		return client.NewReceiver{Name: team + "chat", Team: team, Kind: "slack", URL: "https://u:hush@chat.test/hush"}
	}
	quiet := func(of string) client.NewSilence { return client.NewSilence{Of: of, Seconds: 3600} }
	if err := errors.Join(w.Admin.AddReceiver(ctx, to("shop")), w.Admin.AddReceiver(ctx, to("bank")), w.Admin.AddReceiver(ctx, to("")),
		w.Admin.Silence(ctx, quiet("/bank")), w.Admin.Silence(ctx, quiet("n1.example")), ann.Silence(ctx, quiet("/shop/"))); err != nil {
		t.Fatal(err)
	}
	for want, errs := range map[error][]error{
		dcos.ErrDenied: {
			ann.AddReceiver(ctx, to("shop")), ann.TestReceiver(ctx, "shopchat"), ann.RemoveReceiver(ctx, "shopchat"), ann.EndSilence(ctx, "/bank", ""),
			ann.Silence(ctx, quiet("*")), ann.Silence(ctx, quiet("n1")), ann.Silence(ctx, quiet("/shop/../bank")),
			blind.AddReceiver(ctx, to("")), blind.AddReceiver(ctx, to("other")),
		},
		dcos.ErrInvalid: {
			ann.Silence(ctx, quiet("")), ann.Silence(ctx, client.NewSilence{Of: "/shop", Seconds: 1e300}), ann.Silence(ctx, client.NewSilence{Of: "/shop", Seconds: 9, Kind: "crash"}),
		},
		dcos.ErrNotFound: {w.Admin.Silence(ctx, quiet("shop")), ann.EndSilence(ctx, "/shop", problem.Crashing)},
	} {
		for i, err := range errs {
			if !errors.Is(err, want) {
				t.Errorf("%d: %v, want %v", i, err, want)
			}
		}
	}
	stored, _ := w.View().Receiver("shopchat")
	if got, err := ann.Alerts(ctx); err != nil || len(got.Receivers) != 1 || len(got.Silences) != 1 || strings.Contains(fmt.Sprint(got, string(stored.Sealed)), "hush") {
		t.Errorf("%+v, %v", got, err)
	}
	if s, err := ann.OwnStatus(ctx, false); err != nil || v1test.Find(t, s.Attention, "/shop/web").SilencedUntil == "" {
		t.Errorf("%+v, %v", s, err)
	}
	nodes, now := &client.Attention{Kind: problem.NodesLost, Of: "node", IDs: []string{"n1", "n2"}}, w.State().Time()
	if p, later := forAlert(w.View(), nodes, now, false), forAlert(w.View(), nodes, now.Add(time.Hour), false); !p.Silenced["n1"] || p.Names != "n2" || len(later.Silenced) > 0 {
		t.Errorf("%+v, later %+v", p, later)
	}
}

func TestTeamSilenceLeavesTheOperatorsTheirAlerts(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	ann := holderOf(t, w, "ann", "/apps/shop")
	w.Crash(t, "/shop/web")
	after := func(err error, team, operators bool) {
		t.Helper()
		in := sourceOfAlerts(w.Cluster).Problems(w.View())
		if err != nil || in("/shop")[0].Silenced["/shop/web"] != team || in("")[0].Silenced["/shop/web"] != operators {
			t.Errorf("%v; the team gets %+v, operators %+v", err, in("/shop"), in(""))
		}
		if s, err := w.Admin.OwnStatus(ctx, false); err != nil || (v1test.Find(t, s.Attention, "/shop/web").SilencedUntil != "") != operators {
			t.Errorf("%+v, %v", s, err)
		}
	}
	for kind, listed := range map[string]string{"": "team:all", problem.Crashing: "team:crashing"} {
		quiet := client.NewSilence{Of: "/shop", Kind: kind, Seconds: 3600}
		after(ann.Silence(ctx, quiet), true, false)
		after(w.Admin.Silence(ctx, quiet), true, true)
		after(ann.EndSilence(ctx, "/shop", kind), true, true)
		after(w.Admin.EndSilence(ctx, "/shop", kind), false, false)
		for _, c := range []*client.Client{ann, w.Admin} {
			after(errors.Join(ann.Silence(ctx, quiet), c.EndSilence(ctx, "/shop", listed)), false, false)
		}
	}
}

func TestTeamIsToldOfItsFullQuotaAndOfInstancesOnLostNodes(t *testing.T) {
	t.Parallel()
	w, limit := v1test.NewWorld(t), resource.Whole(1)
	w.Do(state.PutRole{Role: "shop"}, state.PutQuota{Role: "shop", Quota: dcos.Quota{Limit: resource.Limit{CPUs: &limit}}})
	w.App(t, `{"id":"/shop/db","role":"shop","cmd":"serve","cpus":1,"unreachableStrategy":"disabled"}`)
	w.Run("/shop/db", "n1")
	w.App(t, `{"id":"/shop/web","role":"shop","cmd":"serve","cpus":0.1}`)
	w.Do(state.AddTasks{App: "/shop/web", Version: v1test.MustApp(w, "/shop/web").Version, Count: 1})
	w.Do(state.SetNodeState{Node: "n1", Boot: "b1", State: dcos.NodeLost})
	for _, c := range []*client.Client{w.Admin, holderOf(t, w, "ann", "/apps/shop")} {
		s, err := c.OwnStatus(t.Context(), false)
		if err != nil || v1test.Find(t, s.Attention, "/shop/db waits for lost nodes").Severity != "bad" ||
			!strings.Contains(v1test.Find(t, s.Attention, "/shop/web has no room").Cause, "quota of role shop for cpus") {
			t.Errorf("%+v, %v", s.Attention, err)
		}
	}
}

// BenchmarkAlertLook measures what the leader does each second for 200 teams with a receiver each, if the
// state has changed and none of their 50,000 tasks has room on 5,000 nodes.
func BenchmarkAlertLook(b *testing.B) {
	c := apitest.New()
	for i := range 2000 {
		id := dcos.AppID(fmt.Sprintf("/team%d/app%d", i%200, i))
		c.Do(state.PutApp{App: dcos.App{ID: id, Cmd: "sleep 1", Instances: 25, Need: resource.Set{CPUs: resource.Whole(100)}}})
		row, _ := c.View().App(id)
		c.Do(state.AddTasks{App: id, Version: row.App.Version, Count: 25})
	}
	for i := range 5000 {
		c.Do(state.PutNode{Node: apitest.Node(fmt.Sprint("n", i))})
	}
	for b.Loop() {
		in := sourceOfAlerts(c).Problems(c.View())
		for i := range 200 {
			if len(in("")) == 0 || len(in(dcos.AppID(fmt.Sprint("/team", i)))) == 0 {
				b.Fatal("no problem")
			}
		}
	}
}
