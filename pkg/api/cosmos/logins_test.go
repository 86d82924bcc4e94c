package cosmos

import (
	"maps"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestRedisStaysAnAppUnlessItsOptionsAskForAService(t *testing.T) {
	t.Parallel()
	cat, err := catalog.Load("bundled", packages.Files())
	if err != nil {
		t.Fatal(err)
	}
	c, h := machines(t, cat, "n1")
	for _, step := range []struct{ path, body, want string }{
		{"/package/install", `"appId":"/old","packageVersion":"7.0.15","options":{"redis":{"appendonly":true}}`, `"/old"`},
		{"/cosmos/service/update", `"appId":"/old","packageVersion":"7.2"`, `"resolvedOptions"`},
		{"/cosmos/service/update", `"appId":"/old","options":{"security":{"enabled":true}}`, "only be set at the installation"},
		{"/package/install", `"appId":"/new","options":{"security":{"enabled":true}}`, `"/new"`},
	} {
		if w := apitest.Do(h, "POST", step.path, `{"packageName":"redis",`+step.body+`}`); !strings.Contains(w.Body.String(), step.want) {
			t.Fatalf("%s: %s", step.body, w.Body)
		}
	}
	_, isApp := c.View().App("/old")
	if _, isService := c.View().Service("/new"); !isApp || !isService {
		t.Errorf("/old is an app: %t, /new is a service: %t", isApp, isService)
	}
}

func TestAServiceProvidesItsLoginsAsSecrets(t *testing.T) {
	t.Parallel()
	cat, err := catalog.Load("bundled", map[string][]byte{
		"D/db/0/package.json": []byte(`{"packagingVersion":"4.0","name":"db","version":"1","maintainer":"m","description":"d","tags":[]}`),
		"D/db/0/config.json":  []byte(`{"type":"object","properties":{"lock":{"type":"boolean","default":false},"users":{"type":"string","default":""}}}`),
		"D/db/0/service.yaml": []byte(`
level: 4
security: {enabled: "{{ .options.lock }}"}
logins: [admin, "{{ .options.users }}"]
pods: {node: {image: db, files: {/key: '{{ login "admin" }}{{ tls "key" }}'}}}
`),
	})
	if err != nil {
		t.Fatal(err)
	}
	c, h := machines(t, cat, "n1")
	c.Do(state.SetSecret{ID: "/taken.ca", Sealed: []byte("other")}, state.SetSecret{ID: "/shop/db.web", Sealed: []byte("mine")})
	const install, update = "/package/install", "/cosmos/service/update"
	ask := func(path, id, options string, code int, want string) {
		t.Helper()
		w := apitest.Do(h, "POST", path, `{"packageName":"db","appId":"`+id+`","options":`+options+`}`)
		if got := w.Body.String() + w.Header().Get("Warning"); w.Code != code || !strings.Contains(got, want) {
			t.Fatalf("%s %s: %d %s, want %d with %q", id, options, w.Code, got, code, want)
		}
		c.Settle()
	}
	ask(install+"?dryRun=true", "/dry", `{}`, 200, "create the secret /dry.admin")
	ask(install, "/bad", `{"users":"../x"}`, 400, "the name of a login")
	ask(install, "/taken", `{"lock":true}`, 409, "/taken.ca")
	ask(install, "/open", `{}`, 200, "/open is open")
	ask(update, "/open", `{"lock":true}`, 409, "security.enabled cannot be changed")
	ask(install, "/shop/db", `{"lock":true}`, 200, "")
	before := running(c)
	ask(update, "/shop/db", `{"users":"web jobs"}`, 200, "")
	if len(before) != 2 || !maps.Equal(before, running(c)) {
		t.Errorf("new logins changed the tasks from %v to %v", before, running(c))
	}
	versions := map[dcos.SecretID]int{}
	for s := range c.View().KeptSecrets() {
		versions[s.ID] = len(s.Versions)
	}
	want := map[dcos.SecretID]int{"/taken.ca": 1, "/open.admin": 1, "/shop/db.admin": 1, "/shop/db.ca": 1, "/shop/db.web": 1, "/shop/db.jobs": 1}
	if !maps.Equal(versions, want) {
		t.Errorf("secrets %v, want %v", versions, want)
	}
	c.Do(state.SetSecret{ID: "/shop/db.admin", Sealed: []byte("next")})
	if c.Settle(); running(c)["/shop/db/node-0"] == before["/shop/db/node-0"] {
		t.Error("a new password does not reach the instance")
	}
}
