package marathon

import (
	"bufio"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

const modern = `{"id":"/shop/a","cmd":"sleep 1","routes":[{"host":"a.example.com"}],"tty":true,"env":{"K":{"secret":"k"}},
	"healthChecks":[{"protocol":"COMMAND","command":{"argv":["test","a b"]}}],
	"secrets":{"k":{"source":"/key"},"f":{"source":"/file","onChange":"update"}},
	"container":{"type":"MESOS","volumes":[{"containerPath":"f","secret":"f"}],"linuxInfo":{"effectiveCapabilities":[]}}}`

var python = []string{"User-Agent: python-requests/2.32.3", "Accept: application/json"}

func TestOnlyAClientThatFailsAtNewFieldsGetsNone(t *testing.T) {
	t.Parallel()
	_, h := setup(t)
	must(t, h, http.StatusCreated, "POST", "/v2/apps", modern)
	for _, path := range []string{"/v2/apps", "/v2/apps/shop/a", "/v2/groups"} {
		for i, headers := range [][]string{python, python[:1], python[1:], {python[0], python[1], client.HeaderVariables + ": marathon"}} {
			got := string(must(t, h, http.StatusOK, "GET", path, "", headers...).body)
			for _, field := range []string{`"routes"`, `"tty"`, `"onChange"`, `"linuxInfo"`, `"argv"`, `"secret":"f"`} {
				if strings.Contains(got, field) != (i > 0) || !strings.Contains(got, `"K":{"secret":"k"}`) {
					t.Errorf("%s with %q is wrong about %s: %s", path, headers, field, got)
				}
			}
		}
	}
}

func TestWhatAClientCouldNotSeeSurvivesWhenItWritesBack(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	must(t, h, http.StatusCreated, "POST", "/v2/apps", modern)
	before, _ := c.View().App("/shop/a")
	var read struct{ App json.RawMessage }
	must(t, h, http.StatusOK, "GET", "/v2/apps/shop/a", "", python...).into(t, &read)
	doc := strings.Replace(string(read.App), "sleep 1", "sleep 2", 1)
	var would client.DryRun
	must(t, h, http.StatusOK, "PUT", "/v2/groups/shop?force=true&dryRun", `{"apps":[`+doc+`]}`, python...).into(t, &would)
	doc = string(rewritten([]byte(doc), func(doc any) bool {
		fields, ok := doc.(map[string]any)
		delete(fields, "versionInfo")
		delete(fields, "tasksRunning")
		return ok
	}))
	must(t, h, http.StatusOK, "PUT", "/v2/apps/shop/a?force=true", doc, python...)
	after, _ := c.View().App("/shop/a")
	for _, changed := range [][]string{would.Changed["/shop/a"], app.Changed(before.App, after.App)} {
		if strings.Join(changed, " ") != "cmd" {
			t.Errorf("it changes %q, want only cmd", changed)
		}
	}
}

func TestAClientThatKnowsOnlyShellsCanChangeACheck(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	read := must(t, h, http.StatusCreated, "POST", "/v2/apps", modern, python...)
	row, _ := c.View().App("/shop/a")
	failed := event{"healthCheck": app.Render(row.App).HealthChecks[0]}
	failed.complete()
	if text, _ := json.Marshal(failed); !strings.Contains(string(text), `"value":"'test' 'a b'"`) {
		t.Errorf("the event is %s", text)
	}
	must(t, h, http.StatusOK, "PUT", "/v2/apps/shop/a?force=true", strings.Replace(string(read.body), "'a b'", "c", 1), python...)
	if row, _ = c.View().App("/shop/a"); row.App.HealthChecks[0].Shell != "'test' c" {
		t.Errorf("the check is %+v", row.App.HealthChecks[0])
	}
}

func TestAnAppWithoutPortsGainsNoneWhenItIsWrittenBack(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	const bridged = `{"id":"/a","cmd":"true","networks":[{"mode":"container/bridge"}],"container":{"type":"MESOS"`
	must(t, h, http.StatusCreated, "POST", "/v2/apps", bridged+`,"portMappings":[]}}`)
	must(t, h, http.StatusOK, "PUT", "/v2/apps/a?force=true", bridged+`},"tasksRunning":0}`, python...)
	if row, _ := c.View().App("/a"); len(row.App.Ports) > 0 {
		t.Errorf("it has the ports %v", row.App.Ports)
	}
}

func TestPlansInEventsHaveGroupsForAClientThatNeedsThem(t *testing.T) {
	t.Parallel()
	for agent, needs := range map[string]bool{"python-requests/2.32.3": true, "curl/8": false} {
		_, h := setup(t)
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"/v2/events", http.NoBody)
		r.Header = http.Header{"User-Agent": {agent}, "Accept": {"text/event-stream"}}
		res, err := server.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		must(t, h, http.StatusCreated, "POST", "/v2/apps", modern)
		line := ""
		for lines := bufio.NewScanner(res.Body); !strings.Contains(line, `"plan"`) && lines.Scan(); {
			line = lines.Text()
		}
		res.Body.Close()
		if strings.Contains(line, `"original":{`) != needs || strings.Contains(line, `"target":{`) != needs {
			t.Errorf("%s gets %s", agent, line)
		}
	}
}

func TestAReleasedGoClientGetsTextsWhateverItCallsItself(t *testing.T) {
	t.Parallel()
	_, h := setup(t)
	must(t, h, http.StatusCreated, "POST", "/v2/apps", modern)
	for other, texts := range map[string]bool{
		"User-Agent: my-tool/1.0": true, "User-Agent: Go-http-client/1.1": false, "User-Agent: dcos-cli/1.2": false, "Accept: */*": false,
		"Authorization: Bearer t": false, "Content-Type: application/json": false, "Accept-Encoding: gzip, deflate": false,
	} {
		got := must(t, h, http.StatusOK, "GET", "/v2/apps", "", "User-Agent: mine", "Accept: application/json", "Authorization: token=t", "Accept-Encoding: gzip", other).body
		if strings.Contains(string(got), `"K":"`) != texts {
			t.Errorf("with %s: %s", other, got)
		}
	}
}

func TestWhatAnOldGoClientsTypesLackSurvivesWhenItWritesBack(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	must(t, h, http.StatusCreated, "POST", "/v2/apps", modern)
	row, _ := c.View().App("/shop/a")
	a := app.Render(row.App)
	changes := func(want string) {
		t.Helper()
		doc, _ := json.Marshal(a)
		var would client.DryRun
		must(t, h, http.StatusOK, "PUT", "/v2/apps/shop/a?force=true&partialUpdate=false&dryRun", string(doc), "User-Agent: dcos/0.3").into(t, &would)
		if got := strings.Join(would.Changed["/shop/a"], " "); got != want {
			t.Errorf("it changes %q, want %q", got, want)
		}
	}
	a.Routes = nil
	changes("routes")
	a.Secrets, a.Container.Volumes[0].Secret, a.HealthChecks[0].Command.Argv = nil, "", nil
	changes("")
}

func FuzzHiddenFieldsAreRestoredIntoAnyDocument(f *testing.F) {
	f.Add(modern)
	f.Add(`{"container":{"volumes":[null,{"containerPath":{}}]},"secrets":[]}`)
	var stored any
	if err := json.Unmarshal([]byte(modern), &stored); err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got := rewritten([]byte(text), func(doc any) bool {
			hide("app", doc)
			restore("app", doc, stored)
			eachNewer("", doc, stored, func(sent map[string]any, name string, old any) { sent[name] = old })
			return true
		})
		if json.Valid(got) != json.Valid([]byte(text)) {
			t.Errorf("%q became %q", text, got)
		}
	})
}
