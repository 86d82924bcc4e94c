package access

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestASecretIsSetAndItsUsersAreToldOf(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	ask := w.Granted(t, "ann", "/=full")
	if warned := ask(201, "POST /service/marathon/v2/apps "+v1test.AppWithKey).Header().Get("Warning"); !strings.Contains(warned, "dcos secret set /shop/key") {
		t.Errorf("warning %q", warned)
	}
	w.Settle()
	v1test.Says(t, ask(200, "GET /dcos/v1/secrets"), `"status":"missing"`)
	v1test.Says(t, ask(200, "GET /dcos/v1/cluster"), "The secret /shop/key is missing")
	v1test.Says(t, ask(200, "GET /dcos/v1/services/shop/web"), "secret /shop/key does not exist")
	set := func(value string) client.SecretChange {
		t.Helper()
		out, err := w.Admin.SetSecret(ctx, "/shop/key", []byte(value))
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	if out := set("hunter1"); !out.Changed || len(out.Restarts) != 0 {
		t.Errorf("the first value: %+v", out)
	}
	w.Settle()
	if out := set("hunter2"); strings.Join(out.Restarts, " ") != "/shop/web" || out.Secret.Version != 2 || out.Secret.ChangedBy != "admin" {
		t.Errorf("the second value: %+v", out)
	}
	v1test.Says(t, ask(200, "GET /metrics"), "dcos_secret_stale_tasks 1\n")
	w.Settle()
	v1test.Says(t, ask(200, "GET /metrics"), "dcos_secret_stale_tasks 0\n")
	before := w.View().Index()
	kept, err := w.Admin.WriteSecret(ctx, "/shop/key", client.SecretWrite{Generate: true})
	if same := set("hunter2"); same.Changed || kept.Changed || err != nil || w.View().Index() != before {
		t.Errorf("the same value: %+v; generated: %+v, %v", same, kept, err)
	}
	if _, err := w.Admin.SetSecret(ctx, "/shop/key", []byte("a\x00")); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("a value that no variable holds: %v", err)
	}
	right, wrong := ask(200, `PUT /dcos/v1/secrets/shop/key?dryRun {"value":"hunter2"}`), ask(200, `PUT /dcos/v1/secrets/shop/key?dryRun {"value":"guess"}`)
	v1test.Says(t, right, wrong.Body.String())
	for _, got := range []*httptest.ResponseRecorder{
		ask(200, "GET /dcos/v1/secrets/shop/key"), ask(200, "GET /dcos/v1/events"), ask(200, "GET /service/marathon/v2/apps"), right,
		ask(422, `PUT /dcos/v1/secrets/shop/key {"value":hunter2}`), ask(422, `PUT /dcos/v1/secrets/shop/key {"hunter2":""}`),
		ask(422, `POST /dcos/v1/secrets/shop/key {"value":"hunter2"}`), ask(403, "GET /secrets/v1/secret/default/shop/key"),
	} {
		if strings.Contains(got.Body.String(), "hunter") {
			t.Errorf("a value is shown: %s", got.Body)
		}
	}
}

func TestGrantsOnSecretsAreLimitedToTheirPath(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	admin, keeper := w.Granted(t, "root", "/=full"), w.Granted(t, "keeper", "/secrets/shop=read", "/secrets/shop=write")
	admin(200, `PUT /dcos/v1/secrets/shopping/key {"generate":true}`)
	keeper(200, `PUT /dcos/v1/secrets/shop/key {"generate":true}`)
	for _, request := range []string{
		"GET /dcos/v1/secrets/shopping/key", `PUT /dcos/v1/secrets/key {"value":"x"}`, "DELETE /dcos/v1/secrets/shopping/key", "POST /dcos/v1/secrets/shopping/key",
		`PATCH /secrets/v1/secret/default/shopping/key {"value":"x"}`, "GET /secrets/v1/secret/default/shop/key",
	} {
		keeper(403, request)
	}
	v1test.Says(t, keeper(200, "GET /dcos/v1/secrets"), `"total":1`)
	v1test.Says(t, keeper(200, "GET /secrets/v1/secret/default/?list=true"), `{"array":["shop/key"]}`)

	plain, deployer := w.Granted(t, "plain", "/apps=full"), w.Granted(t, "deployer", "/apps=full", "/secrets/shop=exec")
	plain(403, "GET /secrets/v1/secret/default?list=true")
	v1test.Says(t, plain(403, "POST /service/marathon/v2/apps "+v1test.AppWithKey), "exec on /secrets/shop/key")
	deployer(201, "POST /service/marathon/v2/apps "+v1test.AppWithKey)
	deployer(403, "DELETE /dcos/v1/secrets/shop/key")
	plain(403, `PUT /service/marathon/v2/apps/shop/web?force=true {"cmd":"printenv"}`)
	plain(200, `PUT /service/marathon/v2/apps/shop/web?force=true {"instances":2}`)
}

func TestTheSecretsAPIOfDCOS(t *testing.T) {
	t.Parallel()
	const at, file = "/secrets/v1/secret/default/shop/", "Content-Type: application/octet-stream"
	w := v1test.NewWorld(t)
	ask := w.Granted(t, "ann", "/secrets=full", "/secret-values/shop=read", "/cluster=read")
	v1test.Says(t, ask(200, "GET /secrets/v1/store"), `"name":"default"`)
	ask(404, "PATCH "+at+`key {"value":"one"}`)
	ask(201, "PUT "+at+`key {"value":"one","author":"a framework"}`)
	ask(409, "PUT "+at+`key {"value":"one"}`)
	ask(204, "PATCH "+at+`key {"value":"two"}`)
	ask(422, "PATCH "+at+`key {}`)
	ask(201, "PUT "+at+"files/keytab \xff\x00\r\n", file)
	ask(422, "PUT "+at+"large "+strings.Repeat("x", dcos.MaxSecretBytes+1), file)
	ask(422, "PUT "+at+`__dcos_base64__key {"value":"not base64"}`)
	v1test.Says(t, ask(200, "GET "+at+"?list=true"), `{"array":["files/keytab","key"]}`)
	v1test.Says(t, ask(200, "GET "+at+"key"), `{"value":"two"}`)
	if got := ask(200, "GET "+at+"files/keytab").Body.String(); got != "\xff\x00\r\n" {
		t.Errorf("the file is %q", got)
	}
	v1test.Says(t, ask(200, "GET /dcos/v1/events"), "ann: read the value of secret /shop/key")
	ask(422, "GET "+at+"key?t=-1m")
	ask(403, "GET /secrets/v1/secret/default/other")
	ask(204, "DELETE "+at+"key")
	ask(404, "DELETE "+at+"key")
	ask(404, "GET "+at+"key")
	v1test.Says(t, ask(200, "GET "+at+"?list=true"), `{"array":["files/keytab"]}`)
}

func TestASecretOfOtherKeysIsShownAsUnreadableAndCanBeSet(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Do(state.SetSecret{ID: "/key", Sealed: []byte("sealed by another cluster, long ago")})
	ask := w.Granted(t, "ann", "/secrets=full")
	v1test.Says(t, ask(200, "GET /dcos/v1/secrets/key"), `"status":"unreadable"`)
	v1test.Says(t, ask(200, `PUT /dcos/v1/secrets/key {"value":"new"}`), `"status":"set"`)
}
