package v1

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestMain(m *testing.M) { v1test.Main(m, Routes) }

var update = flag.Bool("update", false, "rewrite the golden files")

// golden compares a document with testdata/name.json.
func golden(t *testing.T, name string, doc any) {
	t.Helper()
	got, err := json.MarshalIndent(doc, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join("testdata", name+".json")
	if *update {
		if err := os.WriteFile(file, append(got, '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(strings.TrimSpace(string(want)), string(got)); d != "" {
		t.Errorf("%s (-want +got):\n%s", name, d)
	}
}

func TestRowsHaveTheirShapes(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	w.App(t, `{"id":"/web","cmd":"sleep 1","instances":2,"cpus":1,"mem":64}`)
	ids := w.Run("/web", "n1")
	w.Status(ids[1], dcos.TaskFailed)
	w.App(t, `{"id":"/huge","cmd":"sleep 1","cpus":64}`)
	w.Do(state.AddTasks{App: "/huge", Version: v1test.MustApp(w, "/huge").Version, Count: 1})

	show := func(name string, v any, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		golden(t, name, v)
	}
	nodes, err := w.Admin.Nodes(ctx, client.Query{})
	show("nodes", nodes, err)
	tasks, err := w.Admin.Tasks(ctx, client.Query{Sort: "created", Filter: "app=/web"})
	show("tasks", tasks, err)
	services, err := w.Admin.Services(ctx, client.Query{})
	show("services", services, err)
	cluster, err := w.Admin.Cluster(ctx)
	show("cluster", cluster, err)
	why, err := w.Admin.Why(ctx, "/huge")
	show("why", why, err)
	events, err := w.Admin.Events(ctx, client.Query{})
	show("events", events, err)
	words, err := w.Admin.StateWords(ctx)
	show("enums", words, err)
}

func TestAMasterThatDoesNotFollowIsAProblem(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	since := dcos.TimeOf(apitest.Start)
	w.Do(state.PutMaster{Master: dcos.Master{ID: 2, Name: "m2", Peer: "10.0.0.2:7444", API: "10.0.0.2:8443", Voter: true, Level: state.Level, Behind: since}})
	s, err := w.Admin.Cluster(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	m := s.Masters[1]
	if !m.Alive || !strings.Contains(m.Problem, "has not followed the log since "+since.String()) || !strings.Contains(m.Problem, "10.0.0.2:7444") {
		t.Errorf("master: %+v", m)
	}
	if !slices.Contains(s.Problems, "master m2 (10.0.0.2:8443) "+m.Problem) {
		t.Errorf("problems: %q", s.Problems)
	}
	w.Do(state.PutMaster{Master: dcos.Master{ID: 2, Name: "m2", Voter: true, Level: state.Level, Behind: since, Low: true}})
	if s, err = w.Admin.Cluster(t.Context()); err != nil || !strings.Contains(s.Masters[1].Problem, "almost full") {
		t.Errorf("with a full disk, which may be the reason: %+v, %v", s.Masters[1], err)
	}
}

func TestTheClosedPortOfAnAgentIsNamedAsAProblem(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Closed = []dcos.NodeID{"gone", "n1"}
	s, err := w.Admin.Cluster(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	n, _ := w.View().Node("n1")
	if i := slices.IndexFunc(s.Problems, func(p string) bool { return strings.Contains(p, "node n1") }); i < 0 || !strings.Contains(s.Problems[i], "port "+n.Addr) {
		t.Errorf("problems: %q, want the port %s of n1 named", s.Problems, n.Addr)
	}
	if strings.Contains(strings.Join(s.Problems, "\n"), "gone") {
		t.Errorf("problems: %q, want none for a removed node", s.Problems)
	}
}

// The state cannot record this, because changes are refused.
func TestHealthSaysThatChangesAreRefused(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	c := apitest.New()
	c.Do(state.PutNode{Node: apitest.Node("n1")})
	cl := v1test.Serve(t, endpoint.Config{
		State: c.State(), LowDisk: func(dcos.MasterID) bool { return full.Load() },
		Refuses: func() error {
			if full.Load() {
				return fmt.Errorf("%w: free space", dcos.ErrUnavailable)
			}
			return nil
		},
	})
	next, _ := v1test.Listen(t, cl, client.Topics{Names: []string{"cluster"}})
	v1test.Until(t, next, "end of the snapshot", func(e client.Event) bool { return e.Op == "ping" })
	for _, want := range [][]string{{}, {"changes are refused: free space", "master m1 (10.0.0.1:8443) has a disk that is almost full"}, {}} {
		full.Store(len(want) > 0)
		s, err := cl.Cluster(t.Context())
		if err != nil || !slices.EqualFunc(s.Problems, want, strings.HasPrefix) {
			t.Errorf("full disks: %v: problems %q, %v", full.Load(), s.Problems, err)
		}
		if full.Load() {
			v1test.Until(t, next, "an open page is told", func(e client.Event) bool {
				row, err := client.Row[client.ClusterStatus](e)
				return e.Topic == "cluster" && err == nil && slices.EqualFunc(row.Problems, want, strings.HasPrefix)
			})
		}
	}
}

func TestLoginGivesATokenAndACookieThatWritesOnlyFromOurPage(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	if _, err := w.Anon.Login(ctx, "admin", "wrong"); !errors.Is(err, dcos.ErrUnauthenticated) {
		t.Errorf("wrong password: %v", err)
	}
	token, err := w.Anon.Login(ctx, "admin", v1test.Password)
	if err != nil {
		t.Fatal(err)
	}
	if me, err := w.Anon.As(token).Me(ctx); err != nil || me.ID != "admin" {
		t.Errorf("me: %+v, %v", me, err)
	}
	once := w.Gate.LoginLink("admin")
	if _, err := w.Anon.LoginOnce(ctx, once); err != nil {
		t.Errorf("login link: %v", err)
	}
	if _, err := w.Anon.LoginOnce(ctx, once); !errors.Is(err, dcos.ErrUnauthenticated) {
		t.Errorf("login link, the second time: %v", err)
	}

	h := w.Server.Config.Handler
	res := apitest.Do(h, "POST", "/acs/api/v1/auth/login", `{"uid":"admin","password":"`+v1test.Password+`"}`)
	set := res.Result().Cookies()[0]
	if !set.HttpOnly || set.SameSite != http.SameSiteStrictMode || set.Path != "/" || set.Name != auth.CookieName {
		t.Errorf("cookie %+v", set)
	}
	if res := apitest.Do(h, "POST", "/acs/api/v1/auth/login", `{"uid":"admin","password":"`+v1test.Password+`"}`, "Origin: null"); res.Code != 200 || len(res.Result().Cookies()) > 0 {
		t.Errorf("a login from sandboxed content: %d, cookies %v", res.Code, res.Result().Cookies())
	}
	cookie := "Cookie: " + set.Name + "=" + set.Value
	for _, tt := range []struct {
		method, path string
		headers      []string
		want         int
	}{
		{"GET", "/dcos/v1/nodes", []string{cookie}, 200},
		{"GET", "/dcos/v1/nodes", nil, 401},
		{"GET", "/dcos/v1/nodes", []string{cookie, "Sec-Fetch-Site: cross-site"}, 401},
		{"GET", "/dcos/v1/nodes", []string{"Authorization: token="}, 401},
		{"GET", "/dcos/v1/nodes", []string{"Authorization: Bearer " + token}, 200},
		{"GET", "/dcos/v1/nodes", []string{"Authorization: Basic eDp5"}, 401},
		{"DELETE", "/dcos/v1/nodes/nope", []string{cookie}, 401},
		{"DELETE", "/dcos/v1/nodes/nope", []string{cookie, "Origin: https://evil.example"}, 401},
		{"DELETE", "/dcos/v1/nodes/nope", []string{cookie, "Origin: null"}, 401},
		{"DELETE", "/dcos/v1/nodes/nope", []string{cookie, "Origin: https://example.com"}, 404}, // httptest's Host
		{"DELETE", "/dcos/v1/nodes/nope", []string{"Authorization: token=" + token, "Origin: https://evil.example"}, 404},
		{"GET", "/acs/api/v1/auth/logout", []string{cookie}, 204},
	} {
		if got := apitest.Do(h, tt.method, tt.path, "", tt.headers...); got.Code != tt.want {
			t.Errorf("%s %s %v: %d %s, want %d", tt.method, tt.path, tt.headers, got.Code, got.Body, tt.want)
		}
	}
}

func TestNobodyGivesMoreThanTheyHave(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	reader := w.As(t, "reader")
	grant := func(path, action string) []client.Grant {
		return []client.Grant{{Path: path, Actions: []string{action}}}
	}
	if _, err := reader.CreateUser(ctx, client.User{ID: "evil", Password: v1test.Password, Grants: grant("/", "full")}); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("full grant by a reader: %v", err)
	}
	if err := reader.SetPassword(ctx, "admin", v1test.Password+"!"); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("the administrator's password by a reader: %v", err)
	}
	if err := reader.RemoveUser(ctx, "admin"); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("removal of the administrator by a reader: %v", err)
	}
	made, err := reader.CreateUser(ctx, client.User{ID: "second", Password: v1test.Password, Grants: grant("/apps", "read")})
	if err != nil || made.ID != "second" || made.Password != "" {
		t.Errorf("made %+v, %v", made, err)
	}
	if _, err := w.Admin.CreateUser(ctx, client.User{ID: "second", Password: v1test.Password}); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("the same user again: %v", err)
	}
	second := w.As(t, "second")
	if err := w.Admin.SetPassword(ctx, "second", v1test.Password+"2"); err != nil {
		t.Fatal(err)
	}
	if _, err := second.Me(ctx); !errors.Is(err, dcos.ErrUnauthenticated) {
		t.Errorf("a token from before the new password: %v", err)
	}
	if err := w.Admin.RemoveUser(ctx, "admin"); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("removing oneself: %v", err)
	}
	users, err := w.Admin.Users(ctx, client.Query{})
	if text := fmt.Sprintf("%+v", users); err != nil || strings.Contains(text, "argon2") || users.Total != 3 {
		t.Errorf("users %s, %v", text, err)
	}
}

func TestATokenOfARemovedUserStaysVoid(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	var old *client.Client
	for range 2 {
		if _, err := w.Admin.CreateUser(ctx, client.User{ID: "ann", Password: v1test.Password}); err != nil {
			t.Fatal(err)
		}
		if old != nil {
			break
		}
		old = w.As(t, "ann")
		if err := w.Admin.RemoveUser(ctx, "ann"); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := old.Me(ctx); !errors.Is(err, dcos.ErrUnauthenticated) {
		t.Errorf("a token of the removed user ann: %v", err)
	}
	if _, err := w.As(t, "ann").Me(ctx); err != nil {
		t.Errorf("a token of the new user ann: %v", err)
	}
}

func TestJoinTokensAreShownOnce(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	token, err := w.Admin.CreateToken(ctx, "agent")
	if err != nil || !strings.HasPrefix(token.Token, token.ID+".") || !strings.Contains(token.Command, "--join 10.0.0.1:7444 --token "+token.Token) {
		t.Fatalf("%+v, %v", token, err)
	}
	if _, err := auth.ParseToken(token.Token); err != nil {
		t.Error(err)
	}
	rows, err := w.Admin.Tokens(ctx, client.Query{})
	secret := strings.Split(token.Token, ".")[1]
	if err != nil || rows.Total != 1 || strings.Contains(fmt.Sprint(rows), secret) {
		t.Errorf("%v, %v", rows, err)
	}
	if _, err := w.Admin.CreateToken(ctx, "king"); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("role king: %v", err)
	}
	if err := w.Admin.RemoveToken(ctx, token.ID); err != nil {
		t.Error(err)
	}
	if err := w.Admin.RemoveToken(ctx, token.ID); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("removed again: %v", err)
	}
}

func TestATokenForAMasterTakesEveryRight(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	grants := []client.Grant{{Path: "/tokens", Actions: []string{"write"}}}
	if _, err := w.Admin.CreateUser(ctx, client.User{ID: "scaler", Password: v1test.Password, Grants: grants}); err != nil {
		t.Fatal(err)
	}
	scaler := w.As(t, "scaler")
	if _, err := scaler.CreateToken(ctx, "agent"); err != nil {
		t.Errorf("for an agent: %v", err)
	}
	if _, err := scaler.CreateToken(ctx, "master"); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("for a master: %v", err)
	}
	if _, err := w.Admin.CreateToken(ctx, "master"); err != nil {
		t.Errorf("by the administrator: %v", err)
	}
}

func TestJoinTokensAreGoodForADayAndForgottenThen(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	w.Do(state.PutToken{Token: dcos.JoinToken{ID: "agent-k3x9ab", Role: dcos.RoleAgent, SecretHash: []byte{1}}}, // of version 0.1
		state.PutToken{Token: dcos.JoinToken{ID: "agent-20200101t0000-k3x9ab", Role: dcos.RoleAgent, SecretHash: []byte{1}}})
	for _, tt := range []struct {
		ask  client.TokenRequest
		life time.Duration
	}{
		{client.TokenRequest{Role: "agent"}, 24 * time.Hour},
		{client.TokenRequest{Role: "master", LifetimeSeconds: 90, Once: true}, 90 * time.Second},
	} {
		before := w.Now()
		token, err := w.Admin.NewToken(ctx, tt.ask)
		if err != nil {
			t.Fatal(err)
		}
		ends, err := time.Parse(time.RFC3339, token.ExpiresAt)
		if over := ends.Sub(before) - tt.life; err != nil || over < 0 || over > 2*time.Minute || token.Once != tt.ask.Once {
			t.Errorf("%+v: %v, ends at %s, asked at %s, once %v", tt.ask, err, token.ExpiresAt, before, token.Once)
		}
	}
	for _, life := range []float64{-1, 1e12} {
		if _, err := w.Admin.NewToken(ctx, client.TokenRequest{Role: "agent", LifetimeSeconds: life}); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("a lifetime of %v s: %v", life, err)
		}
	}
	all, err := w.Admin.Tokens(ctx, client.Query{})
	if err != nil || len(all.Items) != 3 || all.Items[2].ID != "agent-k3x9ab" && all.Items[1].ID != "agent-k3x9ab" {
		t.Errorf("%v, tokens %+v; want the two new ones and the one of version 0.1, which does not expire", err, all.Items)
	}
}

// Not parallel, because AllocsPerRun counts the allocations of the whole process.
func TestAPageOfTasksCostsItsOwnRows(t *testing.T) {
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/web","cmd":"sleep 1","instances":10000}`)
	w.Do(state.AddTasks{App: "/web", Version: v1test.MustApp(w, "/web").Version, Count: 10000})
	first, err := w.Admin.Tasks(t.Context(), client.Query{Limit: 1})
	if err != nil || first.Total != 10000 || len(first.Items) != 1 || first.Items[0].App != "/web" {
		t.Fatalf("%+v, %v", first, err)
	}
	var next client.List[client.Task]
	made := testing.AllocsPerRun(5, func() { next, err = w.Admin.Tasks(t.Context(), client.Query{Limit: 1, Cursor: first.Cursor}) })
	if err != nil || len(next.Items) != 1 || next.Items[0].ID <= first.Items[0].ID {
		t.Errorf("after %s: %+v, %v", first.Cursor, next.Items, err)
	}
	if made > 5000 {
		t.Errorf("a page of one row of 10,000 allocates %.0f times", made)
	}
}

func TestATaskIsKilledOnce(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/web","cmd":"sleep 1"}`)
	id := string(w.Run("/web", "n1")[0])
	k, err := w.Admin.KillTask(t.Context(), id)
	if err != nil || k.State != "stopping" || k.Goal != "stop" || k.Message != "killed by admin" {
		t.Errorf("%+v, %v", k, err)
	}
	w.Status(dcos.TaskID(id), dcos.TaskKilled)
	if _, err := w.Admin.KillTask(t.Context(), id); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("an ended task: %v", err)
	}
	if _, err := w.Admin.KillTask(t.Context(), "nope"); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("an unknown task: %v", err)
	}
}

func TestBadInputChangesNothing(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	h, before := w.Server.Config.Handler, w.View().Index()
	u, _ := w.View().User("admin")
	token, err := w.Gate.Issue(u)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{"POST", "/dcos/v1/users", `{"id":"x","password":"p","grant":[]}`, 422, "grant"},
		{"POST", "/dcos/v1/users", `{"id":7}`, 422, "id: got a number, expected text"},
		{"POST", "/dcos/v1/users", `{"id":"x"`, 422, "JSON"},
		{"POST", "/dcos/v1/users", `{"id":"../x","password":"` + v1test.Password + `"}`, 422, "user id"},
		{"POST", "/dcos/v1/users", `{"id":"x","password":"short"}`, 422, "password"},
		{"POST", "/dcos/v1/users", `{"id":"x","password":"` + v1test.Password + `","grants":[{"path":"x","actions":["fly"]}]}`, 422, "grant on"},
		{"POST", "/dcos/v1/users", strings.Repeat("x", api.MaxBody+1), 413, "too_large"},
		{"POST", "/dcos/v1/tokens", `{"role":1e309}`, 422, "role"},
		{"POST", "/acs/api/v1/auth/login", `[]`, 422, `"description":"`},
		{"GET", "/dcos/v1/nodes?filter=cpus", "", 422, "filter"},
		{"GET", "/dcos/v1/nodes?limit=-1", "", 422, "limit"},
		{"GET", "/dcos/v1/why/A%20B", "", 422, "app id"},
		{"GET", "/dcos/v1/why/x", "", 404, "not found"},
		{"GET", "/dcos/v1/stream", "", 422, "topics"},
		{"GET", "/dcos/v1/stream?topics=nodes,secrets", "", 422, "secrets"},
		{"POST", "/dcos/v1/tokens?dryRun=perhaps", `{"role":"agent"}`, 422, "dryRun"},
		{"POST", "/dcos/v1/tokens?dryRun=1", `{"role":"agent"}`, 200, `"dryRun":true`},
		{"GET", "/system/v1/logs/v2/task/nope", "", 404, "not found"},
	} {
		got := apitest.Do(h, tt.method, tt.path, tt.body, "Authorization: token="+token)
		if got.Code != tt.status || !strings.Contains(got.Body.String(), tt.want) {
			t.Errorf("%s %s: %d %s, want %d with %q", tt.method, tt.path, got.Code, got.Body, tt.status, tt.want)
		}
	}
	if w.View().Index() != before {
		t.Error("the state has changed")
	}
}

func TestWaitingForADeploymentEndsWithIt(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	a := w.App(t, `{"id":"/web","cmd":"sleep 1"}`)
	id := (*a.Deployments)[0].ID
	steps := make(chan int, 16)
	done := make(chan error, 1)
	go func() {
		done <- w.Admin.WaitDeployment(ctx, id, func(d client.DeploymentInfo) { steps <- d.CurrentStep })
	}()
	if n := <-steps; n != 1 {
		t.Errorf("first step %d, want 1", n)
	}
	w.End()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if err := w.Admin.WaitDeployment(ctx, id, nil); err != nil {
		t.Errorf("one that has ended: %v", err)
	}
}
