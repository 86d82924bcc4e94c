package move

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

// oldCluster answers as DC/OS does, or else as a Marathon with basic authentication.
func oldCluster(t *testing.T, isDCOS bool) http.Handler {
	mux, prefix := http.NewServeMux(), ""
	serve := func(path, file string) {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "testdata/"+file+".json") })
	}
	if isDCOS {
		prefix = marathonPath
		serve(metronomePath+"/v1/jobs", "jobs")
	}
	for _, kind := range []string{"apps", "pods", "groups"} {
		serve(prefix+"/v2/"+kind, kind)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var login struct{ UID, Password string }
		user, password, _ := r.BasicAuth()
		switch isLogin := r.URL.Path == "/acs/api/v1/auth/login"; {
		case r.Method != http.MethodGet && !isLogin:
			t.Errorf("%s %s", r.Method, r.URL)
		case isDCOS && isLogin && json.NewDecoder(r.Body).Decode(&login) == nil && login.UID+":"+login.Password == "ann:right":
			fmt.Fprint(w, `{"token":"t0ken"}`)
		case isDCOS && r.Header.Get("Authorization") == "token=t0ken", !isDCOS && user+":"+password == "ann:right":
			mux.ServeHTTP(w, r)
		default:
			http.Error(w, "<html>Unauthorized</html>", http.StatusUnauthorized)
		}
	})
}

func serve(t *testing.T, h http.Handler) string {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

func TestEachKindOfClusterAndLoginIsRead(t *testing.T) {
	t.Parallel()
	plain, secure := serve(t, oldCluster(t, false)), httptest.NewTLSServer(oldCluster(t, true))
	t.Cleanup(secure.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	for _, tt := range []struct {
		from Source
		jobs int
	}{
		{Source{URL: plain + "/ui/#/apps", User: "ann", Password: "right"}, 0},
		{Source{URL: strings.Replace(plain, "//", "//ann:right@", 1)}, 0},
		{Source{URL: secure.URL + "/#/services", User: "ann", Password: "right", CA: ca}, 1},
		{Source{URL: secure.URL + marathonPath + "/v2/apps", Token: "t0ken", Insecure: true}, 1},
		{Source{URL: secure.Listener.Addr().String(), Jobs: secure.URL + metronomePath, Token: "t0ken", CA: ca}, 1},
	} {
		all, err := Fetch(t.Context(), tt.from)
		if err != nil || len(all.Apps) != 5 || len(all.Pods) != 1 || len(all.Root.Groups) != 2 || len(all.Jobs) != tt.jobs || len(all.Unread) != 1-tt.jobs {
			t.Errorf("%s: %d apps, %d pods, %d jobs, unread %v, error %v", tt.from.URL, len(all.Apps), len(all.Pods), len(all.Jobs), all.Unread, err)
		}
	}
	if _, err := Fetch(t.Context(), Source{URL: secure.URL, Token: "t0ken"}); err == nil || !strings.Contains(err.Error(), "--ca-certs") {
		t.Errorf("with an unknown authority: %v", err)
	}
}

func TestWhatIsNoMarathonIsRefusedAndGetsNoCredentialsElsewhere(t *testing.T) {
	t.Parallel()
	answer := func(text string) string {
		return serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }))
	}
	elsewhere := serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was asked for", r.URL) }))
	for want, at := range map[string]string{
		"has refused the login":      serve(t, oldCluster(t, true)),
		"there is no Marathon at":    answer("<html>"),
		"is not Marathon's":          answer("pong"),
		"more than 50000":            answer(`{"apps":[` + strings.Repeat("1,", maxDefinitions) + "1]}"),
		"redirects are not followed": serve(t, http.RedirectHandler(elsewhere, http.StatusTemporaryRedirect)),
		"expected a URL":             "ftp://a",
	} {
		_, err := Fetch(t.Context(), Source{URL: strings.Replace(at, "//", "//ann:wr0ng@", 1)})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "wr0ng") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if _, err := Fetch(t.Context(), Source{URL: serve(t, oldCluster(t, false))}); !errors.Is(err, dcos.ErrUnauthenticated) {
		t.Errorf("without a login: %v", err)
	}
}

func TestDefinitionsLoseTheirDefaultsAndGetTheirDecisions(t *testing.T) {
	t.Parallel()
	all, err := Fetch(t.Context(), Source{URL: serve(t, oldCluster(t, true)), Token: "t0ken"})
	if err != nil {
		t.Fatal(err)
	}
	r := Convert(all, "/", 1767225600000)
	names := func(docs []client.Document) (out []string) {
		for _, d := range docs {
			out = append(out, d.Kind+" "+d.Origin)
			for _, field := range []string{`"version"`, "tasksRunning", "backoffFactor", "slave_public", "nextRunAt", "log-driver"} {
				if strings.Contains(string(d.Definition), field) {
					t.Errorf("%s still has %s: %s", d.Origin, field, d.Definition)
				}
			}
		}
		return out
	}
	if d := cmp.Diff([][]string{{"group /shop", "app /shop/db", "job /shop/nightly", "app /shop/web", "pod /tools/pair"}, {"app /files", "app /kafka"}},
		[][]string{names(r.Ready), names(r.Held)}); d != "" {
		t.Fatal(d, r.Decisions)
	}
	if web, err := app.Parse(r.Ready[3].Definition); err != nil || web.Instances != 2 || web.Ports[0].Port != 10101 || web.HealthChecks[0].Path != "/up" {
		t.Errorf("%s: %v", r.Ready[3].Definition, err)
	}
	var got []string
	for _, d := range r.Decisions {
		if got = append(got, fmt.Sprintf("%s %s %.24s", d.Topic, d.ID, d.Text)); strings.Contains(d.Text, "hunter2") || d.Topic.Advice() == "" {
			t.Errorf("%+v has a password, or no advice", d)
		}
	}
	if d := cmp.Diff([]string{
		"unread  a definition is left out", "package /kafka the package kafka 2.3.0-", "external-volume /files /container/volumes(0)/ex",
		"privileges /files /container/docker/privil", "dependency /shop depends on /kafka", "secret /shop/web /shop/db-password",
		"password /shop/web QUEUE", "password /shop/web SMTP_PASSWORD", "password /tools/pair API_KEY", "data /shop/db rows, 100 MiB for each i",
		"schedule /shop/nightly 0 3 * * * (UTC)", "role /tools/pair tools", "machines /shop/db the constraint rack LIKE",
		"left-out /shop/web /container/docker/parame",
	}, got); d != "" {
		t.Error(d)
	}
	if some := Convert(all, "tools", 1767225600000); len(some.Ready) != 1 || len(some.Held) != 0 {
		t.Errorf("the group /tools has %v", names(some.Ready))
	}
}

func FuzzConvert(f *testing.F) {
	for _, name := range []string{"apps", "pods", "jobs", "groups"} {
		text, err := os.ReadFile("testdata/" + name + ".json")
		if err != nil {
			f.Fatal(err)
		}
		f.Add([]byte(strings.TrimSuffix(strings.TrimPrefix(string(text), `{"apps": `), "}\n")))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var docs list
		var root Group
		_, _ = json.Unmarshal(text, &docs), json.Unmarshal(text, &root)
		r := Convert(Definitions{Apps: docs, Pods: docs, Jobs: docs, Root: root}, "/", 1767225600000)
		for _, d := range append(r.Ready, r.Held...) {
			if dcos.AppID(d.Origin).Check() != nil || !json.Valid(d.Definition) {
				t.Errorf("%s: %s", d.Origin, d.Definition)
			}
		}
	})
}

func TestEnforceRoleIsKeptOrNamed(t *testing.T) {
	all := Definitions{Root: Group{ID: "/", Groups: []Group{{ID: "/a", EnforceRole: true, Groups: []Group{{ID: "/a/b", EnforceRole: true}}}}}}
	if got := Convert(all, "/", 0).Ready; len(got) != 1 || string(got[0].Definition) != `{"enforceRole":true,"id":"/a"}` {
		t.Errorf("of everything: %+v", got)
	}
	if got := Convert(all, "/a/b", 0); len(got.Ready) != 0 || len(got.Decisions) != 1 || got.Decisions[0].ID != "/a" {
		t.Errorf("of an inner group: %+v", got)
	}
}
