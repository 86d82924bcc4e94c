package marathon

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestTheResponseToAnUpdateNamesTheChangedFields(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	must(t, h, 201, "POST", "/v2/apps", `{"id":"/web","instances":0,"networks":[{"mode":"container/bridge"}],"container":{
		"docker":{"image":"lab/web:1","parameters":[{"key":"workdir","value":"/srv"}]},"portMappings":[{"containerPort":80,"hostPort":31555,"name":"http"}]}}`)
	finish(c)
	// A top-level field is replaced as a whole. The response also names the
	// fields that this removes.
	const image = `{"container":{"docker":{"image":"lab/web:2"}}}`
	want := map[string][]string{"/web": {"container.docker.image", "container.docker.parameters", "container.portMappings"}}
	var tried client.DryRun
	must(t, h, 200, "PUT", "/v2/apps/web?dryRun=1", image).into(t, &tried)
	if d := cmp.Diff(want, tried.Changed); d != "" || !strings.Contains(strings.Join(tried.Would, "\n"), "container.portMappings") {
		t.Errorf("dry run: would %q, changed differs:\n%s", tried.Would, d)
	}
	for _, tt := range []struct {
		path, body string
		want       map[string][]string
	}{
		{"/v2/apps/web", image, want},
		{"/v2/apps/web", image, map[string][]string{"/web": {}}},
		{"/v2/apps", `[{"id":"/web","cmd":"sleep 1"},{"id":"/new","cmd":"sleep 1"}]`, map[string][]string{"/web": {"cmd"}}},
	} {
		var got client.DeploymentResult
		must(t, h, 200, "PUT", tt.path, tt.body).into(t, &got)
		if d := cmp.Diff(tt.want, got.Changed); d != "" {
			t.Errorf("%s %s: changed differs:\n%s", tt.path, tt.body, d)
		}
		finish(c)
	}
	must(t, h, 200, "PUT", "/v2/apps?dryRun=1", `[{"id":"/web","cmd":"sleep 1"},{"id":"/new","cmd":"sleep 2"}]`)
}

// Clients often send back the document that they have read, including its
// version. If somebody else has changed the app since then, their change must
// not be lost.
func TestAnEarlierVersionTogetherWithOtherFieldsIsRefused(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	must(t, h, 201, "POST", "/v2/apps", `{"id":"/a","cmd":"sleep 1","instances":0}`)
	finish(c)
	row, _ := c.View().App("/a")
	first := row.App.Version.String()
	must(t, h, 200, "PUT", "/v2/apps/a", `{"cmd":"sleep 2","version":"`+first+`"}`)
	finish(c)
	if r := must(t, h, 422, "PUT", "/v2/apps/a", `{"instances":2,"version":"`+first+`"}`); !strings.Contains(string(r.body), `"path":"/version"`) {
		t.Errorf("refused with %s", r.body)
	}
	must(t, h, 200, "PUT", "/v2/apps/a", `{"version":"`+first+`"}`)
	if row, _ := c.View().App("/a"); row.App.Cmd != "sleep 1" {
		t.Errorf("cmd is %q after restoring the first version", row.App.Cmd)
	}
}

func TestSettingsWithoutEffectCauseWarnings(t *testing.T) {
	t.Parallel()
	_, h := setup(t)
	const vip = `{"id":"/vip","cmd":"sleep 1","portDefinitions":[{"port":0,"labels":{"VIP_0":"/vip"}}]}`
	for _, path := range []string{"/v2/apps?dryRun=1", "/v2/apps"} {
		if got := must(t, h, map[bool]int{true: 200, false: 201}[strings.Contains(path, "dry")], "POST", path, vip).header.Get("Warning"); !strings.Contains(got, "VIP_0") {
			t.Errorf("%s: warning %q", path, got)
		}
	}
	if got := must(t, h, 200, "PUT", "/v2/apps/vip?force=true", `{"instances":2}`).header.Values("Warning"); got != nil {
		t.Errorf("the warning is repeated when the app is scaled: %q", got)
	}
}
