package cosmos

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/repository"
)

// packageDoc returns a package that sleeps.
func packageDoc(name, version, more string) string {
	template := base64.StdEncoding.EncodeToString([]byte(`{"id":"` + name + `","cmd":"sleep 1"}`))
	return `{"packagingVersion":"4.0","name":"` + name + `","version":"` + version + `","releaseVersion":7,"maintainer":"m","description":"d","tags":[],
 "marathon":{"v2AppMustacheTemplate":"` + template + `"}` + more + `}`
}

// withRepositories returns a cluster that can add repositories, for a user with these
// rights.
func withRepositories(t *testing.T, who api.Authenticator) (*apitest.Cluster, http.Handler) {
	t.Helper()
	cat, err := catalog.Load("bundled", repo())
	if err != nil {
		t.Fatal(err)
	}
	secrets, err := auth.NewClusterKeys("test", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := apitest.New()
	all := repository.New(repository.Config{
		Bundled: cat, Dir: t.TempDir(), Log: apitest.Quiet(),
		Open: func(sealed []byte) ([]byte, error) { return secrets.Open(auth.ForRepositories, sealed) },
	})
	return c, apitest.Handler(who, Routes(Config{State: c.State(), Repositories: all, ClusterKeys: func() *auth.ClusterKeys { return secrets }, Log: apitest.Quiet()}))
}

func TestRepositoriesAreAddedUsedAndRemoved(t *testing.T) {
	t.Parallel()
	doc := `{"packages":[` + packageDoc("db", "9.0", "") + `,` + packageDoc("extra", "1.0", "") + `,` + packageDoc("Bad", "1.0", "") + `,` +
		packageDoc("flagged", "1", `,"framework":true`) + `,` + packageDoc("managed", "1", `,"manager":{"packageName":"boss"}`) + `]}`
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); r.URL.Path == "/private" && password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_, _ = w.Write([]byte(doc))
	}))
	t.Cleanup(srv.Close)
	c, h := withRepositories(t, apitest.Admin())
	var list client.RepositoryList
	names := func() string {
		var out []string
		for _, r := range list.Repositories {
			out = append(out, r.Name+" "+strings.TrimPrefix(r.URI, srv.URL))
		}
		return strings.Join(out, ", ")
	}
	private := strings.Replace(srv.URL, "://", "://ann:secret@", 1) + "/private"
	w := apitest.Do(h, "POST", "/package/repository/add", `{"name":"u","uri":"`+srv.URL+`/repo"}`,
		"Accept: application/vnd.dcos.package.repository.add-response+json;charset=utf-8;version=v1")
	if got := w.Header().Get("Content-Type"); got != "application/vnd.dcos.package.repository.add-response+json;charset=utf-8;version=v1" {
		t.Errorf("media type %s", got)
	}
	post(t, h, 200, "repository/add", `{"name":"p","uri":"`+private+`","index":0}`, &list)
	if diff := cmp.Diff("p /private, Bundled bundled, u /repo", names()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if u := list.Repositories[2]; u.Packages != 4 || !strings.Contains(u.Problem, `package name "Bad"`) {
		t.Errorf("repository %+v", u)
	}
	for _, row := range c.View().Repositories() {
		if b, err := json.Marshal(row); err != nil || strings.Contains(string(b), "secret") {
			t.Errorf("the state holds the password: %s, %v", b, err)
		}
	}
	var installed client.PackageInstalled
	post(t, h, 200, "install", `{"packageName":"db"}`, &installed)
	row, _ := c.View().App("/db")
	if installed.PackageVersion != "9.0" || row == nil || row.App.Labels["DCOS_PACKAGE_SOURCE"] != srv.URL+"/private" {
		t.Errorf("installed %+v, app %+v", installed, row)
	}
	for name, want := range map[string]string{"managed": "[boss]"} {
		var e client.CosmosError
		if post(t, h, 400, "install", `{"packageName":"`+name+`"}`, &e); !strings.Contains(e.Message, want) {
			t.Errorf("%s: %+v", name, e)
		}
	}
	before := names()
	post(t, h, 200, "repository/move", `{"name":"p","index":0}`, &list)
	if !strings.HasPrefix(names(), "p ") {
		t.Errorf("p was moved to the front: %s", names())
	}
	for _, body := range []string{`{"name":"p","index":9}`, `{"name":"p"}`, `{"name":"Bundled","index":0}`, `{"name":"none","index":0}`} {
		if w := apitest.Do(h, "POST", "/package/repository/move", body); w.Code < 400 || w.Code >= 500 {
			t.Errorf("%s: %d %s", body, w.Code, w.Body)
		}
	}
	if after := names(); len(after) != len(before) {
		t.Errorf("repositories before %s, after %s", before, after)
	}
	post(t, h, 200, "repository/delete", `{"name":"p"}`, &list)
	post(t, h, 200, "repository/delete", `{"uri":"`+srv.URL+`/repo"}`, &list)
	post(t, h, 200, "repository/list", `null`, &list)
	if names() != "Bundled bundled" {
		t.Errorf("left: %s", names())
	}
	var described client.ServiceDescribed
	w = apitest.Do(h, "POST", "/cosmos/service/describe", `{"packageName":"db"}`)
	if err := json.Unmarshal(w.Body.Bytes(), &described); err != nil || !strings.Contains(string(described.Package), `"version":"9.0"`) {
		t.Errorf("the installed package is %s, %v", w.Body, err)
	}
}

func TestRepositoryErrorsHaveCosmosTypes(t *testing.T) {
	t.Parallel()
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/page":
			_, _ = w.Write([]byte("<html>"))
		case "/ftp":
			http.Redirect(w, r, "ftp://192.0.2.1/", http.StatusFound)
		case "/repo", "/repo2":
			_, _ = w.Write([]byte(`{"packages":[]}`))
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(srv.Close)
	off := httptest.NewServer(http.NotFoundHandler())
	off.Close()
	c, h := withRepositories(t, apitest.Admin())
	var list client.RepositoryList
	post(t, h, 200, "repository/add", `{"name":"u","uri":"`+srv.URL+`/repo"}`, &list)
	before := c.View().Index()
	for _, tt := range []struct{ verb, body, typ, want string }{
		{"add", `{"name":"u","uri":"SRV/repo2"}`, "RepositoryAlreadyPresent", `{"name":"u"}`},
		{"add", `{"name":"v","uri":"SRV/repo"}`, "RepositoryAlreadyPresent", `{"uri":"SRV/repo"}`},
		{"add", `{"name":"Bundled","uri":"SRV/repo2"}`, "RepositoryAlreadyPresent", `{"name":"Bundled"}`},
		{"add", `{"name":"v","uri":"SRV/repo2","index":3}`, "RepositoryAddIndexOutOfBounds", `{"attempted":3,"max":2}`},
		{"add", `{"name":"v","uri":"SRV/repo2","index":-1}`, "RepositoryAddIndexOutOfBounds", `{"attempted":-1,"max":2}`},
		{"add", `{"name":"v"}`, "RepoNameOrUriMissing", ""},
		{"add", `{"uri":"SRV/repo2"}`, "RepoNameOrUriMissing", ""},
		{"add", `{"name":"v","uri":"http://[::1"}`, "RepositoryUriSyntax", ""},
		{"add", `{"name":"v","uri":"file:///etc/passwd"}`, "UnsupportedRepositoryUri", `{"uri":"file:///etc/passwd"}`},
		{"add", `{"name":"v","uri":"SRV/missing"}`, "UniverseClientHttpError", "404"},
		{"add", `{"name":"v","uri":"SRV/page"}`, "UnsupportedContentType", "not a repository"},
		{"add", `{"name":"v","uri":"SRV/ftp"}`, "UnsupportedRedirect", "ftp"},
		{"add", `{"name":"v","uri":"` + off.URL + `"}`, "RepositoryUriConnection", "refused"},
		{"add", `{"name":"v","content":"eA=="}`, "UnsupportedContentType", "not a repository"},
		{"delete", `{}`, "RepoNameOrUriMissing", ""},
		{"delete", `{"name":"v"}`, "RepositoryNotPresent", `{"name":"v"}`},
		{"delete", `{"name":"u","uri":"SRV/other"}`, "RepositoryNotPresent", `"uri":"SRV/other"`},
		{"delete", `{"name":"Bundled"}`, "UnsupportedOperation", "index 0"},
	} {
		var e client.CosmosError
		post(t, h, 400, "repository/"+tt.verb, strings.ReplaceAll(tt.body, "SRV", srv.URL), &e)
		if text := e.Message + string(e.Data); e.Type != tt.typ || !strings.Contains(text, strings.ReplaceAll(tt.want, "SRV", srv.URL)) {
			t.Errorf("%s %s: %s %s, want %s with %s", tt.verb, tt.body, e.Type, text, tt.typ, tt.want)
		}
	}
	if c.View().Index() != before {
		t.Error("refused requests have changed the state")
	}
}

func TestAPackageOfOnesOwnIsInstalledAndUpdated(t *testing.T) {
	t.Parallel()
	c, h := withRepositories(t, apitest.Admin())
	var ok any
	post(t, h, 200, "install", `{"package":`+packageDoc("own", "1.0", "")+`}`, &ok)
	w := apitest.Do(h, "POST", "/cosmos/service/update", `{"packageName":"own","package":`+packageDoc("own", "1.1", "")+`}`)
	if p, there := c.View().Package("/own"); w.Code != 200 || !there || p.Version != "1.1" {
		t.Errorf("update: %d %s, package %+v", w.Code, w.Body, p)
	}
	w = apitest.Do(h, "POST", "/cosmos/service/update", `{"packageName":"own","package":`+packageDoc("other", "1.1", "")+`}`)
	if w.Code != 400 || !strings.Contains(w.Body.String(), "contains package other") {
		t.Errorf("update to another package: %d %s", w.Code, w.Body)
	}
}

// A package can contain any app.
func TestOnlyThoseWhoMayCreateAppsInstallUpdateAndBringPackages(t *testing.T) {
	t.Parallel()
	c, admin := setup(t)
	var ok any
	post(t, admin, 200, "install", `{"packageName":"db"}`, &ok)
	cat, err := catalog.Load("bundled", repo())
	if err != nil {
		t.Fatal(err)
	}
	ann := api.Trusted(auth.Principal{ID: "ann", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: "/packages", Actions: []string{auth.ActionFull}}}})
	h := apitest.Handler(ann, Routes(Config{State: c.State(), Repositories: only(cat), Log: apitest.Quiet()}))
	post(t, h, 200, "render", `{"packageName":"db"}`, &ok)
	for _, path := range []string{"/package/install", "/package/install?dryRun=1", "/cosmos/service/update", "/cosmos/service/update?dryRun=1"} {
		if w := apitest.Do(h, "POST", path, `{"packageName":"db","options":{"service":{"count":2}}}`); w.Code != 403 || !strings.Contains(w.Body.String(), "/apps") {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
	post(t, h, 403, "install", `{"package":`+packageDoc("own", "1.0", "")+`}`, &ok)
	post(t, h, 403, "repository/add", `{"name":"x","content":"eA=="}`, &ok)
}

func TestRenderingEndsWhenItsClientHasLeft(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cat, err := catalog.Load("bundled", repo())
	if err != nil {
		t.Fatal(err)
	}
	r := &request{http: httptest.NewRequestWithContext(ctx, "POST", "/", nil), body: client.PackageRequest{PackageName: "db"}, packages: cat}
	cancel()
	if _, err := (&server{Config{State: apitest.New().State()}}).render(r); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the end of the request", err)
	}
}
