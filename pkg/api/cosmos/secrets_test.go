package cosmos

import (
	"bytes"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAServiceFollowsTheSecretThatItsOptionNames(t *testing.T) {
	t.Parallel()
	c, h := rings(t, "n1", "n2", "n3")
	c.Do(state.SetSecret{ID: "/ring/password", Sealed: []byte("first")}, state.SetSecret{ID: "/bank/password", Sealed: []byte("other")})
	for options, want := range map[string]string{
		`{"ring":{"password":{"secret":"/none"}}}`:          "dcos secret set /none",
		`{"ring":{"password":{"secret":"/bank/password"}}}`: "only for what lies in /bank",
		`{"nodes":{"word":{"secret":"/ring/password"}}}`:    "option nodes.word cannot name a secret",
	} {
		var refusal client.CosmosError
		if post(t, h, 400, "install", `{"packageName":"ring","options":`+options+`}`, &refusal); !strings.Contains(refusal.Message, want) {
			t.Errorf("%s: %q, want %q", options, refusal.Message, want)
		}
	}
	post(t, h, 200, "install", `{"packageName":"ring","options":{"ring":{"password":{"secret":"ring/password"}}}}`, &client.PackageInstalled{})
	c.Settle()
	first := running(c)
	if w := apitest.Do(h, "POST", "/cosmos/service/update", `{"appId":"/ring","options":{"service":{"name":"ring"}}}`); w.Code != 200 {
		t.Fatal(w.Body)
	}
	if c.Settle(); running(c)["/ring/node-0"] != first["/ring/node-0"] {
		t.Error("an update that leaves the option out restarts the service")
	}
	if w := apitest.Do(h, "POST", "/cosmos/service/describe", `{"appId":"/ring"}`); !strings.Contains(w.Body.String(), `"password":{"secret":"ring/password"}`) {
		t.Errorf("described as %s", w.Body)
	}
	if _, res, _ := c.View().Try(0, state.RemoveSecret{ID: "/ring/password"}); res.Err() == nil {
		t.Error("the secret can be removed although the service uses it")
	}
	c.Do(state.SetSecret{ID: "/ring/password", Sealed: []byte("second")})
	c.Settle()
	now := running(c)
	for id, task := range first {
		row, _ := c.View().App(id)
		if sealed := row.App.Pod.Containers[0].Files[0].Parts[1].Secret; now[id] == task || now[id] == "" || !bytes.HasSuffix(sealed, []byte("second")) {
			t.Errorf("%s runs as %s, before as %s, with %q", id, now[id], task, sealed)
		}
	}
}

func TestAVersionThatKeepsAnOptionInClearDoesNotInheritIt(t *testing.T) {
	t.Parallel()
	meta := func(version string) []byte {
		return []byte(`{"packagingVersion":"4.0","name":"ring","version":"` + version + `","maintainer":"m","description":"a ring","tags":[]}`)
	}
	cat, err := catalog.Load("bundled", map[string][]byte{
		"R/ring/0/package.json": meta("1.0"), "R/ring/0/config.json": []byte(ringConfig), "R/ring/0/service.yaml": []byte(ringService),
		"R/ring/1/package.json": meta("2.0"), "R/ring/1/config.json": []byte(strings.Replace(ringConfig, "x-secret+string", "text", 1)),
		"R/ring/1/service.yaml": []byte(strings.Replace(ringService, `secret \"ring.password\"`, ".options.ring.password", 1)),
	})
	if err != nil {
		t.Fatal(err)
	}
	_, h := machines(t, cat, "n1")
	post(t, h, 200, "install", `{"packageName":"ring","packageVersion":"1.0","options":{"ring":{"password":"hunter2"}}}`, &client.PackageInstalled{})
	if w := apitest.Do(h, "POST", "/cosmos/service/update", `{"appId":"/ring","packageVersion":"2.0"}`); w.Code != 200 || strings.Contains(w.Body.String(), "hunter2") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestAnOptionOfAnAppsPackageNamesASecretOnlyForAVariable(t *testing.T) {
	t.Parallel()
	cat, err := catalog.Load("bundled", map[string][]byte{
		"D/db/0/package.json": []byte(`{"packagingVersion":"4.0","name":"db","version":"1","maintainer":"m","description":"a database","tags":[]}`),
		"D/db/0/config.json": []byte(`{"type":"object","properties":{"password":{"type":"string","maxLength":8},"flag":{"type":"string","default":""},
			"group":{"type":"object","properties":{"secret":{"type":"string"}}}}}`),
		"D/db/0/marathon.json.mustache": []byte(`{"id":"db","cmd":"serve {{flag}}","env":{"PASSWORD":"{{password}}","WORD":"{{group.secret}}"}}`),
	})
	if err != nil {
		t.Fatal(err)
	}
	c, h := machines(t, cat, "n1")
	var refusal client.CosmosError
	if post(t, h, 400, "install", `{"packageName":"db","options":{"flag":{"secret":"/key"}}}`, &refusal); !strings.Contains(refusal.Message, "into cmd") {
		t.Errorf("a secret in the command: %q", refusal.Message)
	}
	post(t, h, 200, "install", `{"packageName":"db","options":{"password":{"secret":"/key"},"group":{"secret":"word"}}}`, &client.PackageInstalled{})
	row, _ := c.View().App("/db")
	if a := row.App; a.Secrets[a.SecretEnv["PASSWORD"]].ID() != "/key" || len(a.Env) != 1 || a.Env["WORD"] != "word" {
		t.Errorf("variables %v and %v, secrets %v", a.Env, a.SecretEnv, a.Secrets)
	}
	if w := apitest.Do(h, "POST", "/cosmos/service/describe", `{"appId":"/db"}`); strings.Count(w.Body.String(), `"password":{"secret":"/key"}`) != 2 {
		t.Errorf("described as %s", w.Body)
	}
}
