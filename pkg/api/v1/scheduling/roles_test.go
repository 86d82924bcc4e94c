package scheduling

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestRolesAreMadeBoundedAndRemoved(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	two, one := 2.5, 1.0
	for _, put := range []struct {
		role   string
		in     client.RoleSettings
		status int
	}{
		{"eng", client.RoleSettings{Weight: 2, Limit: client.Limit{CPUs: &two}, Guarantee: client.Resources{CPUs: 1}}, 0},
		{"eng/search", client.RoleSettings{}, 0},
		{"*", client.RoleSettings{Weight: 0.5}, 0},
		{"ops/web", client.RoleSettings{}, http.StatusNotFound},
		{"a b", client.RoleSettings{}, http.StatusUnprocessableEntity},
		{"ops", client.RoleSettings{Weight: -1}, http.StatusUnprocessableEntity},
		{"ops", client.RoleSettings{Weight: 1e9}, http.StatusUnprocessableEntity},
		{"ops", client.RoleSettings{Limit: client.Limit{CPUs: &one}, Guarantee: client.Resources{CPUs: 2}}, http.StatusUnprocessableEntity},
		{"ops", client.RoleSettings{Guarantee: client.Resources{CPUs: 100}}, http.StatusConflict},
		{"ops", client.RoleSettings{Guarantee: client.Resources{Ports: "80-80"}}, http.StatusUnprocessableEntity},
	} {
		err := w.Admin.PutRole(ctx, put.role, put.in)
		status := 0
		if refusal := (*client.Error)(nil); errors.As(err, &refusal) {
			status = refusal.Status
		}
		if status != put.status {
			t.Errorf("put %s %+v: %v, want status %d", put.role, put.in, err, put.status)
		}
	}
	rows, err := w.Admin.Roles(ctx, client.Query{})
	if err != nil || len(rows.Items) != 3 {
		t.Fatalf("roles are %+v, %v", rows.Items, err)
	}
	if eng := rows.Items[1]; eng.ID != "eng" || eng.Weight != 2 || *eng.Limit.CPUs != 2.5 || eng.Limit.Mem != nil || eng.Guarantee.CPUs != 1 {
		t.Errorf("eng is %+v", eng)
	}
	if err := w.Admin.RemoveRole(ctx, "eng"); err == nil {
		t.Error("a role with a role below it was removed")
	}
	for _, role := range []string{"eng/search", "eng", "*"} {
		if err := w.Admin.RemoveRole(ctx, role); err != nil {
			t.Error(err)
		}
	}
}

func TestALimitOfARoleKeepsItsAppWaitingAndWhyTellsIt(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	web := []byte(`{"id":"/web","cmd":"sleep 100","cpus":1,"mem":32,"instances":3,"role":"eng"}`)
	var refusal *client.Error
	if _, err := w.Admin.CreateApp(ctx, web); !errors.As(err, &refusal) || refusal.Status != http.StatusUnprocessableEntity || !strings.Contains(err.Error(), "PUT /dcos/v1/roles/eng") {
		t.Errorf("an app with an unknown role: %v, want 422 and how to create the role", err)
	}
	limit := func(cpus float64) {
		t.Helper()
		if err := w.Admin.PutRole(ctx, "eng", client.RoleSettings{Limit: client.Limit{CPUs: &cpus}}); err != nil {
			t.Fatal(err)
		}
	}
	placed := func() (n int) {
		for range 4 { // one turn creates the tasks, the next places them
			if cmds, _ := scheduler.New().Turn(dcos.TimeOf(w.Now()), w.View(), nil); len(cmds) > 0 {
				w.Do(cmds...)
			}
		}
		for range w.View().TasksOn("n1") {
			n++
		}
		return n
	}
	limit(2)
	if made, err := w.Admin.CreateApp(ctx, web); err != nil || made.Role != "eng" {
		t.Fatalf("created with role %q, %v", made.Role, err)
	}
	if n := placed(); n != 2 {
		t.Errorf("%d instances of 1 CPU were placed, want 2: the limit of the role", n)
	}
	why, err := w.Admin.Why(ctx, "/web")
	if err != nil || !strings.Contains(why.Summary, "role eng uses 2 cpus and its limit is 2") || !strings.Contains(strings.Join(why.Suggest, "\n"), "raise the limit of role eng to 3 cpus") {
		t.Errorf("why says %q and suggests %q, %v", why.Summary, why.Suggest, err)
	}
	limit(3)
	if n := placed(); n != 3 {
		t.Errorf("%d instances were placed after the limit was raised, want 3", n)
	}
}

func TestRolesShowTheirSharesAndWhoWantsResources(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	if err := w.Admin.PutRole(ctx, "eng", client.RoleSettings{Weight: 3, Guarantee: client.Resources{CPUs: 1}}); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Admin.CreateApp(ctx, []byte(`{"id":"/huge","cmd":"serve","cpus":100,"mem":32,"instances":2,"role":"eng"}`)); err != nil {
		t.Fatal(err)
	}
	w.Do(state.SubscribeFramework{Framework: dcos.Framework{ID: "f1", Name: "toil", Roles: []dcos.RoleID{"batch/toil"}, Session: 1}})
	w.Settle()
	rows, err := w.Admin.Roles(ctx, client.Query{})
	want := []client.Role{
		{ID: "batch", Implicit: true, Weight: 1, FairShare: 0.25},
		{ID: "batch/toil", Implicit: true, Weight: 1, FairShare: 0.25, Work: &client.RoleWork{Frameworks: []client.RoleFramework{{ID: "f1", Name: "toil"}}}},
		{
			ID: "eng", Weight: 3, FairShare: 0.75, Guarantee: client.Resources{CPUs: 1}, Kept: client.Resources{CPUs: 1},
			WaitingTasks: 2, Waiting: client.Resources{CPUs: 200, Mem: 64}, Work: &client.RoleWork{Waiting: []string{"/huge"}},
		},
	}
	if diff := cmp.Diff(want, rows.Items); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	x := &endpoint.Exposition{}
	RoleMetrics(x, w.View())
	for name, want := range map[string]string{
		"dcos_role_fair_share": `{role="eng"} 0.75`, "dcos_role_guarantee_cpus": `{role="eng"} 1`, "dcos_role_frameworks": `{role="batch/toil"} 1`,
	} {
		if got := apitest.Do(x, "GET", "/metrics", "").Body.String(); !strings.Contains(got, name+want) {
			t.Errorf("no %s in %s", want, got)
		}
	}
}
