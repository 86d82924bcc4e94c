package marathon

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestEveryClientGetsSecretVariablesInAFormThatItCanReadAndSendBack(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	const (
		env    = `{"A":"}\\","DB":{"secret":"k"},"Z":{"secret":"k"}}`
		shared = `"secrets":{"k":{"source":"/key"}}`
	)
	must(t, h, http.StatusCreated, "POST", "/v2/apps", `{"id":"/a","cmd":"sleep 1","env":`+env+`,`+shared+`}`)
	must(t, h, http.StatusCreated, "POST", "/v2/pods", `{"id":"/p","environment":`+env+`,`+shared+
		`,"containers":[{"name":"c","resources":{},"environment":`+env+`,"exec":{"command":{"shell":"sleep 1"}}}]}`)
	for path, want := range map[string]int{"/v2/apps": 1, "/v2/apps/a": 1, "/v2/pods/p": 2, "/v2/pods/::status": 2, "/v2/groups": 3} {
		var doc json.RawMessage
		must(t, h, http.StatusOK, "GET", path, "", "User-Agent: dcos-cli/1.2").into(t, &doc)
		if strings.Count(string(doc), env) != want {
			t.Errorf("%s for a client of Marathon: %s", path, doc)
		}
	}
	for _, header := range []string{"User-Agent: dcos", "User-Agent: dcos/1.0", client.HeaderVariables + ": text"} {
		var read struct {
			App struct{ Env map[string]string }
		}
		must(t, h, http.StatusOK, "GET", "/v2/apps/a", "", header).into(t, &read)
		read.App.Env["A"] = header
		change, err := json.Marshal(map[string]any{"env": read.App.Env})
		if err != nil {
			t.Fatal(err)
		}
		must(t, h, http.StatusOK, "PATCH", "/v2/apps/a?force=true", string(change), header)
		if row, _ := c.View().App("/a"); len(row.App.Env) != 1 || row.App.Env["A"] != header || row.App.SecretEnv["DB"] != "k" {
			t.Errorf("with %q: variables %q, from secrets %q", header, row.App.Env, row.App.SecretEnv)
		}
	}
}

func TestOnlyVariablesBecomeSecrets(t *testing.T) {
	t.Parallel()
	const doc = `{"env":{"A":"a"},"labels":{"env":"\u0000secret:k","x":"\"env\":{"},"y":"\u0000secret:k"}`
	if got := client.MarathonJSON([]byte(doc)); string(got) != doc {
		t.Errorf("got %s", got)
	}
}

func TestAStructThatEmbedsADefinitionKeepsItsOwnFields(t *testing.T) {
	t.Parallel()
	for _, def := range []any{&client.App{}, &client.Pod{}, &client.PodContainer{}} {
		_, writes := def.(json.Marshaler)
		if _, reads := def.(json.Unmarshaler); writes || reads {
			t.Errorf("%T has methods for JSON, which a struct that embeds it would inherit", def)
		}
	}
}
