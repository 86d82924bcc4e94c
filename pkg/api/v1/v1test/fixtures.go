package v1test

import (
	"context"
	"iter"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// PassSeconds moves the clock on.
func (w *World) PassSeconds(n int) {
	for range n {
		w.Do(state.PutNode{Node: apitest.Node("n1")}) // each command takes a second
	}
}

// Problems returns what needs attention.
func (w *World) Problems(t *testing.T) []client.Attention {
	t.Helper()
	s, err := w.Admin.Cluster(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s.Attention
}

// Find returns the problem whose title begins so.
func Find(t *testing.T, rows []client.Attention, title string) client.Attention {
	t.Helper()
	i := slices.IndexFunc(rows, func(r client.Attention) bool { return strings.HasPrefix(r.Title, title) })
	if i < 0 {
		t.Fatalf("no problem %q in %+v", title, rows)
	}
	return rows[i]
}

// Definitions for tests of backups.
const (
	ToBucket   = `{"target":{"url":"s3://backups","secret":"/key"}`
	WithVolume = `{"id":"/db","cmd":"serve","cpus":0.1,"portDefinitions":[{"port":0,"labels":{"VIP_0":"/db:80"}}],
		"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":1}}]}}`
	SavingSpec = `
level: 4
pods: {node: {image: db, cpus: 0.1, commands: {save: [save], fetch: [fetch]}}}
backup: {save: [{command: save}], seed: {node: fetch}, continuous: [node]}`
)

// BackupWorld returns a world that is ready for backups.
func BackupWorld(t *testing.T) *World {
	t.Helper()
	w := NewWorld(t)
	w.Granted(t, "keeper", "/=full")(200, `PUT /dcos/v1/secrets/key {"generate":true}`)
	w.App(t, WithVolume)
	w.Settle()
	return w
}

// Settled returns a function that applies the result of a decision and lets the cluster work.
func (w *World) Settled(t *testing.T) func(state.Command, error) {
	return func(c state.Command, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		w.Do(c)
		w.Settle()
	}
}

// SavingConfig returns a service that can be backed up.
func SavingConfig() dcos.ServiceConfig {
	return dcos.ServiceConfig{Service: "/s", Package: "db", Version: "1", Spec: SavingSpec}
}

// Crash makes the only instance of a new app fail twice, after which the app is in its
// backoff.
func (w *World) Crash(t *testing.T, id dcos.AppID) {
	t.Helper()
	w.App(t, `{"id":"`+string(id)+`","cmd":"exit 1","cpus":0.1,"mem":10,"backoffSeconds":1,"backoffFactor":100}`)
	w.Run(id, "n1")
	w.crashAgain(id)
	w.Run(id, "n1")
	w.crashAgain(id)
}

func (w *World) crashAgain(id dcos.AppID) {
	for k := range w.View().TasksOf(id) {
		w.Status(k.ID, dcos.TaskFailed)
		w.Do(state.RetryTasks{Tasks: []dcos.TaskID{k.ID}, Version: k.Version})
	}
}

// Subscribe adds a framework.
func (w *World) Subscribe(id dcos.FrameworkID, name, owner string) {
	w.Do(state.SubscribeFramework{Framework: dcos.Framework{
		ID: id, Name: name, Owner: owner, Roles: []dcos.RoleID{dcos.DefaultRole}, Session: 1, FailoverMillis: 60_000,
		Capabilities: dcos.CapPartitionAware, WebUI: "javascript:alert(1)",
	}})
}

// Launch starts a task of a framework.
func (w *World) Launch(f dcos.FrameworkID, task string) {
	w.Do(state.Accept{Framework: f, Node: "n1", Role: dcos.DefaultRole, Operations: []state.Operation{{Launch: &state.Launch{
		App:   dcos.App{Cmd: "true", Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCommand, Executor: dcos.ExecutorID(task)}},
		Tasks: []dcos.FrameworkTask{{ID: task, Name: task, Resources: []dcos.Portion{{Resources: resource.Set{CPUs: 100, Mem: resource.Whole(32)}}}}},
	}}}})
}

// Burst is the file of a small pool.
const Burst = "name: burst\nmax: 3\ntypes: [small]\ncommand: {program: lab}\n"

// Told returns the sentences of a change, or its error, as one text.
func Told(c client.PoolChange, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	return strings.Join(slices.Concat(c.Changes, c.Warnings), "\n")
}

// AddPools stores the pools of a file, and checks the answer.
func (w *World) AddPools(t *testing.T, text string, want ...string) {
	t.Helper()
	Tells(t, Told(w.Admin.AddPools(t.Context(), client.PoolText{Name: "f.yaml", Text: text})), want...)
}

// Tells fails unless got contains every text.
func Tells(t *testing.T, got string, want ...string) {
	t.Helper()
	if strings.HasPrefix(got, "error: ") != slices.Contains(want, "error") {
		t.Fatalf("got %s\nexpected %q", got, want)
	}
	for _, part := range want {
		if !strings.Contains(got, part) {
			t.Errorf("%q is not in: %s", part, got)
		}
	}
}

// AppWithKey needs the secret /shop/key.
const AppWithKey = `{"id":"/shop/web","cmd":"serve","cpus":0.1,"secrets":{"k":{"source":"/shop/key"}},"env":{"KEY":{"secret":"k"}}}` //nolint:gosec // it only names one

// Granted makes a user with grants like "/apps=write", and returns a function that sends requests
// as that user and expects a status.
func (w *World) Granted(t *testing.T, user string, grants ...string) func(status int, request string, headers ...string) *httptest.ResponseRecorder {
	t.Helper()
	u := dcos.User{ID: user, PasswordHash: "x"}
	for _, g := range grants {
		path, action, _ := strings.Cut(g, "=")
		u.Grants = append(u.Grants, dcos.Grant{Path: path, Actions: []string{action}})
	}
	w.Do(state.PutUser{User: u})
	token, err := w.Gate.Issue(&u)
	if err != nil {
		t.Fatal(err)
	}
	return func(status int, request string, headers ...string) *httptest.ResponseRecorder {
		t.Helper()
		words := append(strings.SplitN(request, " ", 3), "")
		got := apitest.Do(w.Server.Config.Handler, words[0], words[1], words[2], append(headers, "Authorization: token="+token)...)
		if got.Code != status {
			t.Errorf("%s as %s: %d %s, want %d", request, user, got.Code, got.Body, status)
		}
		return got
	}
}

// Says fails unless the answer contains want.
func Says(t *testing.T, got *httptest.ResponseRecorder, want string) {
	t.Helper()
	if !strings.Contains(got.Body.String(), want) {
		t.Errorf("got %q, want %q in it", got.Body, want)
	}
}

// Listen opens a stream. next returns its next frame.
func Listen(t *testing.T, c *client.Client, topics client.Topics) (next func() client.Event, stop func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	pull, end := iter.Pull2(c.Stream(ctx, topics))
	stop = func() { cancel(); end() }
	t.Cleanup(stop)
	return func() client.Event {
		t.Helper()
		e, err, ok := pull()
		if err != nil || !ok {
			t.Fatalf("the stream ended: %v", err)
		}
		return e
	}, stop
}

// Until reads frames until one matches, and returns it.
func Until(t *testing.T, next func() client.Event, what string, match func(client.Event) bool) client.Event {
	t.Helper()
	for range 1000 {
		if e := next(); match(e) {
			return e
		}
	}
	t.Fatalf("no frame shows: %s", what)
	return client.Event{}
}

// Serve returns a client of a cluster's only master.
func Serve(t *testing.T, c endpoint.Config) *client.Client {
	t.Helper()
	c.Leader, c.Term, c.Log = func() dcos.MasterID { return 1 }, func() dcos.Term { return 1 }, apitest.Quiet()
	s := httptest.NewServer(apitest.Handler(apitest.Admin(), Routes(c)))
	t.Cleanup(s.Close)
	cl, err := client.New(client.Config{URL: s.URL})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// Kept is a UseHistory at a fixed time.
type Kept struct {
	*usage.Store
	Now time.Time
}

// Window implements endpoint.UseHistory.
func (k Kept) Window(key usage.Key, span usage.Span) (time.Time, []usage.Point) {
	return k.Store.Window(key, span, k.Now)
}

// Newest implements endpoint.UseHistory.
func (k Kept) Newest(key usage.Key) (usage.Point, bool) { return k.Store.Newest(key, k.Now) }

// Served implements endpoint.UseHistory.
func (Kept) Served(dcos.AppID) usage.Counts { return usage.Counts{} }

// EdgeUp implements endpoint.UseHistory.
func (Kept) EdgeUp(dcos.NodeID) bool { return false }

// BusyGPUs implements endpoint.UseHistory.
func (Kept) BusyGPUs(dcos.NodeID, dcos.AppID) (resource.Scalar, bool) { return 0, false }

// UseOf returns a point with a CPU use and a memory use in bytes.
func UseOf(cpus, mem float32) usage.Point {
	p := usage.Unknown()
	p[usage.CPUs], p[usage.Mem] = cpus, mem
	return p
}
