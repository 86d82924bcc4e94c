package marathon

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// plain returns an app of a group. more are further fields.
func plain(id, more string) string {
	return fmt.Sprintf(`{"id":%q,"cmd":"serve","cpus":0.1%s}`, id, more)
}

func groupOf(id string, apps ...string) string {
	return fmt.Sprintf(`{"id":%q,"apps":[%s]}`, id, strings.Join(apps, ","))
}

func deployments(t *testing.T, h http.Handler) (all []client.DeploymentInfo) {
	t.Helper()
	must(t, h, 200, "GET", "/v2/deployments", "").into(t, &all)
	return all
}

func appIDs(c *apitest.Cluster) string {
	var ids []string
	for row := range c.View().Apps() {
		ids = append(ids, fmt.Sprintf("%s*%d", row.App.ID, row.App.Instances))
	}
	return strings.Join(ids, " ")
}

func taskIDs(c *apitest.Cluster, app dcos.AppID) (ids []dcos.TaskID) {
	for k := range c.View().TasksOf(app) {
		ids = append(ids, k.ID)
	}
	return ids
}

// deploymentEvents returns the kinds of the deployments' events after an index.
func deploymentEvents(t *testing.T, c *apitest.Cluster, from dcos.Index) string {
	t.Helper()
	commits, err := c.Watch(t.Context(), from)
	if err != nil {
		t.Fatal(err)
	}
	var kinds []string
	for commit, err := range commits {
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range eventsOf(&commit) {
			if kind, ok := strings.CutPrefix(e.kind(), "deployment_"); ok {
				kinds = append(kinds, kind)
			}
		}
		if commit.Index == c.View().Index() {
			break
		}
	}
	return strings.Join(kinds, " ")
}

func TestApplicationGroupStartsLeafFirstAsOneDeployment(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ doc, order string }{
		"absolute": {groupOf("/g", plain("a", `,"dependencies":["/g/b"]`), plain("b", `,"dependencies":["/g/c"]`), plain("c", "")), "/g/c /g/b /g/a"},
		"relative": {groupOf("/g", plain("a", `,"dependencies":["b"]`), plain("b", `,"dependencies":["../g/c"]`), plain("c", "")), "/g/c /g/b /g/a"},
		"of groups": {`{"id":"/g","groups":[{"id":"a","dependencies":["../b"],"apps":[` + plain("x", "") + `]},` +
			groupOf("b", plain("x", `,"dependencies":["/g/c"]`)) + "," + groupOf("c", plain("x", "")) + `]}`, "/g/c/x /g/b/x /g/a/x"},
	} {
		c, h := setup(t)
		var dry struct{ Steps []client.DeploymentStep }
		must(t, h, 200, "POST", "/v2/groups?dryRun=true", tt.doc).into(t, &dry)
		from, order := c.View().Index(), strings.Fields(tt.order)
		res := must(t, h, 201, "POST", "/v2/groups", tt.doc)
		all := deployments(t, h)
		if len(all) != 1 || all[0].ID != res.header.Get("Marathon-Deployment-Id") || res.header.Get("Location") != "/g" || appIDs(c) != order[0]+"*1" ||
			!slices.Equal(all[0].AffectedApps, order) || all[0].TotalSteps != 3 || all[0].CurrentActions[0].App != order[0] || dry.Steps[2].Actions[0].App != order[2] {
			t.Fatalf("%s: deployments %+v, apps %s, dry run %+v", name, all, appIDs(c), dry)
		}
		c.Settle()
		if got := deploymentEvents(t, c, from); got != "info step_success info step_success info step_success success" || len(deployments(t, h)) != 0 {
			t.Errorf("%s: events %s", name, got)
		}
	}
}

func TestApplicationGroupUpdateTouchesOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	doc := `{"id":"g","apps":[` + plain("a", "") + "," + plain("b", "") + `],"groups":[` + groupOf("sub", plain("c", "")) + `,{"id":"empty"}]}`
	must(t, h, 200, "PUT", "/v2/groups/g", doc)
	must(t, h, 201, "POST", "/v2/pods", strings.Replace(cart, "/shop/cart", "/g/cart", 1))
	c.Settle()
	a, b, index := taskIDs(c, "/g/a"), taskIDs(c, "/g/b"), c.View().Index()
	read := must(t, h, 200, "GET", "/v2/groups/g", "")
	for _, same := range []string{doc, string(read.body), `{"dependencies":null}`} {
		if res := must(t, h, 200, "PUT", "/v2/groups/g", same); res.header.Get("Marathon-Deployment-Id") == "" || c.View().Index() != index {
			t.Fatalf("%s changes the state, or has no deployment id", same)
		}
	}
	must(t, h, 200, "PUT", "/v2/groups/g", groupOf("/g", plain("a", ""), plain("b", `,"mem":64`)))
	if c.Settle(); !slices.Equal(a, taskIDs(c, "/g/a")) || slices.Equal(b, taskIDs(c, "/g/b")) {
		t.Errorf("tasks %v and %v, before %v and %v", taskIDs(c, "/g/a"), taskIDs(c, "/g/b"), a, b)
	}
	must(t, h, 200, "GET", "/v2/groups/g/empty", "")
	for _, tt := range [][2]string{
		{`{"scaleBy":2.1}`, "/g/a*3 /g/b*3 /g/cart*2 /g/sub/c*3"},
		{`{"apps":[` + plain("a", "") + `]}`, "/g/a*1 /g/cart*2 /g/sub/c*3"},
		{`{"groups":[]}`, "/g/a*1 /g/cart*2"},
	} {
		must(t, h, 200, "PUT", "/v2/groups/g", tt[0])
		if c.Settle(); appIDs(c) != tt[1] {
			t.Fatalf("after %s: %s, want %s", tt[0], appIDs(c), tt[1])
		}
	}
	must(t, h, 404, "GET", "/v2/groups/g/empty", "")
}

func TestApplicationGroupReturnsToAVersionEvenAfterItsRemoval(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	var first client.DeploymentResult
	must(t, h, 201, "POST", "/v2/groups", groupOf("/g", plain("a", ""), plain("b", `,"dependencies":["a"]`))).into(t, &first)
	c.Settle()
	must(t, h, 200, "PUT", "/v2/apps/g/a", `{"instances":2}`)
	c.Settle()
	must(t, h, 200, "PUT", "/v2/groups/g", groupOf("/g", plain("a", `,"instances":3`), plain("c", "")))
	c.Settle()
	var versions []string
	var then client.Group
	var apps []client.App
	must(t, h, 200, "GET", "/v2/groups/g/versions", "").into(t, &versions)
	must(t, h, 200, "GET", "/v2/groups/g/versions/"+versions[1], "").into(t, &then)
	must(t, h, 200, "GET", "/v2/groups/g/apps", "").into(t, &apps)
	if len(versions) != 3 || versions[2] != first.Version || len(then.Apps) != 2 || then.Apps[0].Instances != 2 || then.Apps[1].ID != "/g/b" || len(apps) != 2 {
		t.Fatalf("versions %v; the second is %+v", versions, then)
	}
	must(t, h, 200, "PUT", "/v2/groups/g", `{"version":"`+first.Version+`"}`)
	if c.Settle(); appIDs(c) != "/g/a*1 /g/b*1" {
		t.Errorf("at the first version: %s", appIDs(c))
	}
	must(t, h, 200, "DELETE", "/v2/groups/g", "")
	c.Settle()
	must(t, h, 404, "GET", "/v2/groups/g", "")
	must(t, h, 200, "PUT", "/v2/groups/g", `{"version":"`+versions[0]+`"}`)
	if c.Settle(); appIDs(c) != "/g/a*3 /g/c*1" {
		t.Errorf("after its removal: %s", appIDs(c))
	}
}

func TestApplicationGroupInProgressNeedsForceAndCanBeUndone(t *testing.T) {
	t.Parallel()
	stuck := groupOf("/g", plain("a", `,"mem":1e6`), plain("b", `,"dependencies":["a"]`))
	for _, tt := range []struct {
		method, path, body string
		status             int
		apps               string
	}{
		{"PUT", "/v2/groups/g", groupOf("/g", plain("a", `,"instances":2`)), 200, "/g/a*2"},
		{"DELETE", "/v2/groups/g", "", 200, ""},
		{"PUT", "/v2/apps/g/b", plain("/g/b", ""), 201, "/g/a*1 /g/b*1"},
		{"DELETE", "/v2/deployments/ID", "", 202, "/g/a*1"},
		{"DELETE", "/v2/deployments/ID?force=false&", "", 200, ""},
	} {
		c, h := setup(t)
		id := must(t, h, 201, "POST", "/v2/groups", stuck).header.Get("Marathon-Deployment-Id")
		c.Settle()
		from, path := c.View().Index(), strings.Replace(tt.path, "ID", id, 1)
		if path == tt.path {
			var refusal client.MarathonError
			if must(t, h, 409, tt.method, path, tt.body).into(t, &refusal); len(refusal.Deployments) != 1 || refusal.Deployments[0].ID != id {
				t.Errorf("%s %s: %+v", tt.method, path, refusal)
			}
		}
		if !strings.Contains(path, "?") {
			path += "?force=true"
		}
		must(t, h, tt.status, tt.method, path, tt.body)
		if c.Settle(); appIDs(c) != tt.apps || strings.Count(deploymentEvents(t, c, from), "failed") != 1 {
			t.Errorf("%s %s: apps %s, events %s", tt.method, path, appIDs(c), deploymentEvents(t, c, from))
		}
		must(t, h, 404, "DELETE", "/v2/deployments/"+id, "")
	}
}

func TestApplicationBadGroupWritesAreRefused(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	must(t, h, 201, "POST", "/v2/groups", `{"id":"/g","groups":[`+groupOf("h", plain("a", ""), plain("b", `,"dependencies":["a"]`))+`]}`)
	c.Settle()
	for _, tt := range []struct {
		request string
		status  int
		text    string
	}{
		{"POST /v2/groups " + groupOf("/c", plain("a", `,"dependencies":["b"]`), plain("b", `,"dependencies":["a"]`)), 422, "cyclic dependencies: /c/a"},
		{`PUT /v2/apps/g/h/a {"dependencies":["b"]}`, 422, "cyclic dependencies"},
		{`POST /v2/groups {"id":"/g"}`, 409, "Use PUT"},
		{`POST /v2/groups/g/h {"id":"a"}`, 409, "is an app"},
		{"POST /v2/apps " + plain("/g/h", ""), 409, "is a group"},
		{"POST /v2/groups " + groupOf("/c", plain("a", `,"role":"none"`)), 422, "role none does not exist"},
		{"POST /v2/groups?strict " + groupOf("/c", plain("a", `,"dependencies":["/none"]`)), 422, "refers to /none"},
		{`PUT /v2/groups/g {"id":"/other"}`, 422, "expected /g"},
		{`PUT /v2/groups/g {"scaleBy":2,"apps":[]}`, 422, "only field"},
		{`PUT /v2/groups/g {"version":"2001-01-01T00:00:00Z"}`, 422, "has no version"},
		{`PUT /v2/groups/g {"version":"2001-01-01T00:00:00Z","apps":[]}`, 422, "together with other fields"},
		{`PUT /v2/groups/none {"scaleBy":2}`, 404, "does not exist"},
		{`DELETE /v2/groups/none `, 404, "Group '/none' does not exist"},
		{`GET /v2/groups/none/versions `, 404, "Group '/none' does not exist"},
		{`PATCH /v2/groups/g/h {"enforceRole":true}`, 422, "top level"},
		{`PATCH /v2/groups/g {"apps":[]}`, 422, "only sets enforceRole"},
	} {
		words := strings.SplitN(tt.request, " ", 3)
		if res := must(t, h, tt.status, words[0], words[1], words[2]); !strings.Contains(string(res.body), tt.text) || len(c.View().GroupDeployments()) != 1 {
			t.Errorf("%s: %s", tt.request, res.body)
		}
	}
	var g client.Group
	res := must(t, h, 200, "PATCH", "/v2/groups/g", `{"enforceRole":true}`)
	if must(t, h, 200, "GET", "/v2/groups/g", "").into(t, &g); !g.EnforceRole || len(deployments(t, h)) != 0 || res.header.Get("Warning") != "" {
		t.Errorf("after PATCH: %+v, warning %q", g, res.header.Get("Warning"))
	}
}

func TestAGroupNeedsTheGrantsThatItsAppsNeed(t *testing.T) {
	t.Parallel()
	c, _ := setup(t)
	ann := auth.Principal{ID: "ann", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: "/apps", Actions: []string{auth.ActionWrite}}}}
	h := apitest.Handler(api.Trusted(ann), dialect(c))
	for _, more := range []string{`,"networks":[{"mode":"container","name":"inner"}]`, `,"secrets":{"k":{"source":"key"}},"env":{"K":{"secret":"k"}}`} {
		for _, query := range []string{"", "?dryRun"} {
			must(t, h, 403, "POST", "/v2/groups"+query, groupOf("/g", plain("a", ""), plain("b", `,"dependencies":["a"]`+more)))
		}
	}
	must(t, h, 201, "POST", "/v2/groups", groupOf("/g", plain("a", "")))
}

func TestAGroupEnforcesItsRoleOnNewDefinitions(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	c.Do(state.PutRole{Role: "ops"}, state.PutRole{Role: "eng"}, state.PutRole{Role: "eng/search"})
	const rest = `"cmd":"serve","instances":0`
	must(t, h, 201, "POST", "/v2/apps", `{"id":"/eng/old",`+rest+`}`)
	must(t, h, 200, "PATCH", "/v2/groups/eng", `{"enforceRole":true}`)
	for _, tt := range []struct {
		request string
		status  int
		id      dcos.AppID
		role    dcos.RoleID
	}{
		{`POST /v2/apps {"id":"/eng/deep/web",` + rest + `}`, 201, "/eng/deep/web", "eng"},
		{`POST /v2/apps {"id":"/eng/moved","role":"slave_public",` + rest + `}`, 201, "/eng/moved", "eng"},
		{`POST /v2/apps {"id":"/eng/part","role":"eng/search",` + rest + `}`, 201, "/eng/part", "eng/search"},
		{`POST /v2/apps {"id":"/eng/other","role":"ops",` + rest + `}`, 422, "", ""},
		{`POST /v2/apps {"id":"/eng/other","role":"*",` + rest + `}`, 422, "", ""},
		{`POST /v2/apps {"id":"/engine/free",` + rest + `}`, 201, "/engine/free", "*"},
		{`POST /v2/pods {"id":"/eng/pod","containers":[{"name":"a","exec":{"command":{"shell":"serve"}},"resources":{"cpus":0.1,"mem":32}}]}`, 201, "/eng/pod", "eng"},
		{`PUT /v2/apps/eng/old?force=true {"cmd":"other"}`, 200, "/eng/old", "*"},
		{`PUT /v2/apps/eng/old?force=true&partialUpdate=false {"role":"*",` + rest + `}`, 200, "/eng/old", "*"},
		{`PUT /v2/apps/eng/old?force=true {"role":"ops"}`, 422, "/eng/old", "*"},
		{`PUT /v2/apps/eng/old?force=true {"role":"eng"}`, 200, "/eng/old", "eng"},
		{`POST /v2/groups {"id":"/new","apps":[{"id":"a",` + rest + `}],"enforceRole":true}`, 201, "/new/a", "new"},
	} {
		words := strings.SplitN(tt.request, " ", 3)
		res := must(t, h, tt.status, words[0], words[1], words[2])
		if tt.status == 422 && !strings.Contains(string(res.body), "the group /eng enforces its role") {
			t.Errorf("%s: %s", tt.request, res.body)
		}
		if row, ok := c.View().App(tt.id); tt.id != "" && (!ok || row.App.EffectiveRole() != tt.role) {
			t.Errorf("%s: got %+v, want role %s", tt.request, row, tt.role)
		}
	}
}
