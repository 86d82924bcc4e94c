package scheduling

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/state"
)

// sizedWorld has two apps in /shop that have used little for a day, and a client that knows it.
func sizedWorld(t *testing.T) (*v1test.World, *client.Client) {
	t.Helper()
	w, sizer, figures := v1test.NewWorld(t), size.New(), size.Figures{}
	for _, id := range []dcos.AppID{"/shop/db", "/shop/web"} {
		w.App(t, `{"id":"`+string(id)+`","cmd":"serve","cpus":2,"mem":1000}`)
		w.Run(id, "n1")
		figures.Add(id, size.Use{Tasks: 1, CPUMilli: 100, PeakMem: 100 << 20})
	}
	for i := range 97 {
		if cmds := sizer.Step(w.View(), w.View().Time().Add(time.Duration(i)*15*time.Minute), figures); len(cmds) > 0 {
			t.Fatalf("without a setting: %+v", cmds)
		}
	}
	server := httptest.NewServer(apitest.Handler(apitest.Admin(), v1test.Routes(endpoint.Config{State: w.State(), Sizes: sizer, Log: apitest.Quiet()})))
	t.Cleanup(server.Close)
	c, err := client.New(client.Config{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return w, c
}

func TestRightsizingAGroupFreesRoomAndHasAWayBack(t *testing.T) {
	t.Parallel()
	w, c := sizedWorld(t)
	ctx := t.Context()
	set := func(id, mode string, free float64, says string) {
		t.Helper()
		before := w.View().Index()
		would, err := c.Try(func(c *client.Client) error { _, err := c.Rightsize(ctx, id, mode); return err })
		if err != nil || w.View().Index() != before {
			t.Fatalf("dry run of %s %s: %v", id, mode, err)
		}
		out, err := c.Rightsize(ctx, id, mode)
		got, _ := w.View().Free("n1")
		if notes := strings.Join(out.Notes, "\n"); err != nil || got.CPUs.Float() != free || !strings.Contains(notes, says) || notes != strings.Join(would.Would, "\n") {
			t.Errorf("%s %s: %s CPUs are free, want %v; %v\n%s\n%q", id, mode, got.CPUs, free, err, notes, would.Would)
		}
	}
	set("/shop/db", "off", 0, "tasks reserve what they ask for")
	set("/shop", "all", 1.774, "/shop/db (off for /shop/db)")
	set("/shop/db", "inherit", 3.548, "0.226 CPUs and 139 MiB in place of 2 CPUs and 1000 MiB")
	if why, err := c.Why(ctx, "/shop/web"); err != nil || len(why.Size) != 4 || !strings.Contains(why.Size[0], "as set for /shop") {
		t.Errorf("why: %q, %v", why.Size, err)
	}
	w.App(t, `{"id":"/shop/new","cmd":"serve","cpus":3}`)
	w.Run("/shop/new", "n1")
	out, err := c.Rightsizing(ctx, "/shop/new", "")
	if err != nil || len(out.Apps) != 1 || out.Apps[0].Mode != "all" || out.Apps[0].Used != nil || len(out.Settings) != 1 {
		t.Errorf("a later app: %+v, %v", out, err)
	}
	set("/shop", "off", -3, "more is reserved than these nodes have, until instances move to others: n1.example")
	set("/shop", "inherit", -3, "no setting of its own")
	set("/", "cpu", 0.548, "memory is reserved as asked")
	set("/shop", "all", 0.548, "fall step by step until 10 hours of use are known: /shop/new")
	set("/shop/db", "cpu", 0.548, "memory is reserved as asked")
	set("/", "off", -3, "this removes the settings of /shop (all), /shop/db (cpu)")
}

func TestRightsizingByRoleAndItsRefusals(t *testing.T) {
	t.Parallel()
	w, c := sizedWorld(t)
	ctx := t.Context()
	w.Do(state.PutRole{Role: "eng"})
	w.App(t, `{"id":"/idle","cmd":"work","role":"eng","priority":"best-effort"}`)
	if out, err := c.RightsizeRole(ctx, "*", "cpu"); err != nil || len(out.Apps) != 2 || out.Apps[0].Reserved != (client.Size{CPUs: 0.226, Mem: 1000}) || out.Apps[0].SetBy != "role *" {
		t.Errorf("the default role: %+v, %v", out, err)
	}
	failure := func(_ client.Rightsizing, err error) error { return err }
	before, reader := w.View().Index(), w.As(t, "reader")
	for i, bad := range []struct{ got, want error }{
		{failure(c.Rightsizing(ctx, "/sho", "")), dcos.ErrNotFound},
		{failure(c.Rightsizing(ctx, "", "nobody")), dcos.ErrNotFound},
		{failure(c.Rightsize(ctx, "/sho", "all")), dcos.ErrNotFound},
		{failure(c.RightsizeRole(ctx, "nobody", "all")), dcos.ErrNotFound},
		{failure(c.Rightsize(ctx, "/Shop!", "all")), dcos.ErrInvalid},
		{failure(c.Rightsize(ctx, "/shop", "")), dcos.ErrInvalid},
		{failure(c.Rightsize(ctx, "/idle", "all")), dcos.ErrInvalid},
		{failure(reader.Rightsizing(ctx, "/shop", "")), nil},
		{failure(reader.Rightsize(ctx, "/shop", "all")), dcos.ErrDenied},
		{failure(reader.RightsizeRole(ctx, "eng", "all")), dcos.ErrDenied},
	} {
		if !errors.Is(bad.got, bad.want) {
			t.Errorf("request %d: got %v, want %v", i, bad.got, bad.want)
		}
	}
	if w.View().Index() != before {
		t.Error("a refused request has changed the state")
	}
}

func TestARollbackChangesTheProgramAndKeepsRightsizing(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	for _, doc := range []string{`{"cmd":"old","rightsize":"all"}`, `{"cmd":"new"}`, `{"instances":2}`} {
		if _, err := w.Admin.PutApp(ctx, "/web", []byte(doc), client.Write{Force: true}); err != nil {
			t.Fatal(err)
		}
	}
	w.Do(state.SetAppRightsize{App: "/web", Rightsize: dcos.RightsizeOff})
	s, err := w.Admin.Service(ctx, "/web")
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = w.Admin.Revert(ctx, s, "", client.Write{Force: true})
	if row, _ := w.View().App("/web"); err != nil || row.App.Cmd != "old" || row.App.Rightsize != dcos.RightsizeOff {
		t.Errorf("command %q, setting %q: %v", row.App.Cmd, row.App.Rightsize, err)
	}
}

func TestADeploymentThatGoesBackLeavesRightsizingOff(t *testing.T) {
	t.Parallel()
	for _, strategy := range []string{`{}`, `{"rollback":{}}`} {
		w := v1test.NewWorld(t)
		w.App(t, `{"id":"/web","cmd":"old","rightsize":"all"}`)
		w.Settle()
		if _, err := w.Admin.PutApp(t.Context(), "/web", []byte(`{"cmd":"new","upgradeStrategy":`+strategy+`}`), client.Write{}); err != nil {
			t.Fatal(err)
		}
		d, _ := w.View().DeploymentOf("/web")
		w.Do(state.SetAppRightsize{App: "/web", Rightsize: dcos.RightsizeOff}, state.CancelDeployment{ID: d.ID})
		if row, _ := w.View().App("/web"); row.App.Cmd != "old" || row.App.Rightsize != dcos.RightsizeOff {
			t.Errorf("%s: command %q, setting %q", strategy, row.App.Cmd, row.App.Rightsize)
		}
	}
}
