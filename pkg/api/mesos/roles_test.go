package mesos

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestWeightsAndQuotasAreSetAndShownInMesosWords(t *testing.T) {
	t.Parallel()
	c := apitest.New()
	n := apitest.Node("n1")
	n.Total.CPUs = resource.Whole(8)
	c.Do(state.PutNode{Node: n}, state.PutRole{Role: "web"})
	c.Do(state.PutApp{App: dcos.App{ID: "/web", Cmd: "serve", Role: "web", Instances: 2, Need: resource.Set{CPUs: resource.Whole(1), Mem: resource.Whole(64)}}})
	c.Run("/web", "n1")
	c.Do(state.SubscribeFramework{Framework: dcos.Framework{ID: "f1", Name: "toil", Roles: []dcos.RoleID{"batch"}, Session: 1}})
	h := apitest.Handler(apitest.Admin(), Routes(Config{State: c.State(), Leader: func() dcos.MasterID { return 1 }, Log: apitest.Quiet()}))
	update := func(force, configs string) string {
		return `POST api/v1 {"type":"UPDATE_QUOTA","update_quota":{"force":` + force + `,"quota_configs":[` + configs + `]}}`
	}
	const cpus = `[{"name":"cpus","type":"SCALAR","scalar":{"value":3}}]`
	for _, step := range []struct {
		request string
		status  int
		want    string
	}{
		{`GET roles `, 200, `{"name":"batch","weight":1,"quota":{"role":"batch","guarantee":{},"limit":{},"consumed":{}},`},
		{`POST api/v1 {"type":"GET_ROLES"}`, 200, `"frameworks":[{"value":"f1"}]`},
		{`PUT weights [{"role":"a/b","weight":2.5},{"role":"a","weight":3}]`, 200, ""},
		{`PUT weights [{"role":"web","weight":9},{"role":"a","weight":0}]`, 400, "expected 0.001"},
		{`GET master/weights `, 200, `[{"weight":3,"role":"a"},{"weight":2.5,"role":"a/b"},{"weight":1,"role":"web"}]`},

		{update("false", `{"role":"web","guarantees":null,"limits":{"cpus":{"value":1}}}`), 400, "over the limit"},
		{update("true", `{"role":"web","guarantees":null,"limits":{"cpus":{"value":1},"gpus":{"value":0}}}`), 200, ""},
		{`GET roles `, 200, `"quota":{"role":"web","guarantee":{},"limit":{"cpus":1,"gpus":0},"consumed":{"cpus":2,"mem":128}}`},
		{update("false", `{"role":"a","guarantees":{"cpus":{"value":9}}}`), 400, "too little cpus"},
		{update("false", `{"role":"a","guarantees":{"cpus":{"value":8}}}`), 200, ""},
		{update("false", `{"role":"new","guarantees":{"cpus":{"value":5}}},{"role":"a","guarantees":{"cpus":{"value":3}}}`), 200, ""},
		{update("false", `{"role":"a"},{"role":"a"}`), 400, "twice"},
		{update("false", `{"role":"a","limits":{"ports":{"value":0}}}`), 400, "cannot be limited"},
		{update("false", `{"role":"a","limits":{"cpus":{"value":1e300}}}`), 400, "cpus"},
		{update("true", `{"role":"a","guarantees":{"cpus":{"value":2}},"limits":{"cpus":{"value":1}}}`), 400, "exceeds the limit"},
		{`POST api/v1 {"type":"GET_QUOTA"}`, 200, `{"role":"a","guarantees":{"cpus":{"value":3}}}`},

		{`POST quota {"role":"a","guarantee":` + cpus + `}`, 400, "has a quota already"},
		{`POST quota {"role":"old","guarantee":` + cpus + `}`, 409, "too little cpus"},
		{`DELETE quota/a?dryRun `, 200, "remove the limit and the guarantee of role a"},
		{`DELETE quota/a `, 200, ""},
		{`POST api/v1 {"type":"REMOVE_QUOTA","remove_quota":{"role":"a"}}`, 400, "no quota"},
		{`POST quota {"role":"old","guarantee":` + cpus + `}`, 200, ""},
		{`GET quota `, 200, `{"role":"old","guarantees":{"cpus":{"value":3}},"limits":{"cpus":{"value":3}}}`},
	} {
		words := strings.SplitN(step.request, " ", 3)
		r, w := httptest.NewRequest(words[0], "/mesos/"+words[1], strings.NewReader(words[2])), httptest.NewRecorder()
		if words[0] != http.MethodGet {
			r.Header.Set("Content-Type", "application/json")
		}
		h.ServeHTTP(w, r)
		if got := strings.ReplaceAll(w.Body.String(), ".0", ""); w.Code != step.status || !strings.Contains(got, strings.ReplaceAll(step.want, ".0", "")) {
			t.Errorf("%s: %d %s, want %d %s", step.request, w.Code, w.Body, step.status, step.want)
		}
	}
}
