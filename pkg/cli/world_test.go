package cli

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/cosmos"
	"github.com/dcos-go/dcos/pkg/api/marathon"
	"github.com/dcos-go/dcos/pkg/api/metronome"
	"github.com/dcos-go/dcos/pkg/api/sdk"
	v1 "github.com/dcos-go/dcos/pkg/api/v1"
	"github.com/dcos-go/dcos/pkg/api/v1/agents"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/master/workloads/repository"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// world is a cluster without machines: the real API, state and scheduler, and an
// agent that only reports tasks as running.
type world struct {
	t       *testing.T
	cluster *apitest.Cluster
	server  *httptest.Server
	boxes   *sandbox.Sandboxes
	secrets *auth.ClusterKeys
	home    string
	then    state.View          // the state at every earlier time
	tags    func(*apply.Lookup) // the registries; nil leaves tags as they are
}

const password = "correct-horse-battery"

func newWorld(t *testing.T, https bool) *world {
	t.Helper()
	w := &world{t: t, cluster: apitest.New(), home: t.TempDir()}
	var err error
	if w.secrets, err = auth.NewClusterKeys("c0ffee00-0000-4000-8000-000000000001", time.Now(), rand.Reader); err != nil {
		t.Fatal(err)
	}
	if w.boxes, err = sandbox.New(filepath.Join(t.TempDir(), "boxes")); err != nil {
		t.Fatal(err)
	}
	admin := apitest.User("admin", password, []dcos.Grant{{Path: "/", Actions: []string{auth.ActionFull}}})
	w.cluster.Do(state.PutUser{User: admin, Create: true}, state.PutNode{Node: apitest.Node("n1")})
	h := w.handler()
	w.server = httptest.NewUnstartedServer(h)
	w.server.Config.ErrorLog = log.New(io.Discard, "", 0) // discards errors of handshakes that a client aborts
	if https {
		cert, err := w.secrets.CA.IssueServing([]string{"127.0.0.1"}, time.Now(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		w.server.TLS = &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*cert}}
		w.server.StartTLS()
	} else {
		w.server.Start()
	}
	t.Cleanup(w.server.Close)
	w.master(1, w.server) // the cluster only names addresses of the test's own servers
	return w
}

// master adds a server to the cluster's masters.
func (w *world) master(id dcos.MasterID, at *httptest.Server) {
	w.cluster.Do(state.PutMaster{Master: dcos.Master{ID: id, Name: fmt.Sprintf("m%d", id), Peer: "10.0.0.1:7444", API: at.Listener.Addr().String(), Voter: true, Level: state.Level}})
}

var testCatalog = sync.OnceValues(func() (*catalog.Catalog, error) {
	files := packages.Files()
	maps.Copy(files, ring)
	return catalog.Load(packages.Source, files)
})

func (w *world) handler() http.Handler {
	cat, err := testCatalog()
	if err != nil {
		w.t.Fatal(err)
	}
	secrets := func() *auth.ClusterKeys { return w.secrets }
	gate := auth.NewGate(secrets, nil)
	st := w.cluster.State()
	st.Past = func(context.Context, dcos.Time) (state.View, error) { return w.then, nil }
	leader := func() dcos.MasterID { return 1 }
	mara := marathon.Routes(marathon.Config{State: st, Leader: leader, Scheme: "http", Log: apitest.Quiet()})
	logs := agents.Dialect(agents.Config{Node: "n1", Logs: w.boxes, Files: w.boxes, Usage: meter{w}, Log: apitest.Quiet()})
	agent := httptest.NewServer(apitest.Handler(apitest.Admin(), logs))
	w.t.Cleanup(agent.Close)
	manager := cosmos.Config{State: st, Repositories: w.repositories(cat), ClusterKeys: secrets, Log: apitest.Quiet()}
	return apitest.Handler(api.Credentials{Bearers: gate, Feed: w.cluster},
		mara, mara.Mount("/service/marathon"), logs,
		cosmos.Routes(manager),
		metronome.Routes(metronome.Config{State: st, Leader: leader, Log: apitest.Quiet()}),
		sdk.Routes(sdk.Config{State: st, Log: apitest.Quiet()}),
		v1.Routes(v1.Config{
			State: st, Leader: leader, Term: func() dcos.Term { return 1 }, Gate: gate, ClusterKeys: secrets, Agents: agentAt(agent.Listener.Addr().String()),
			LookUpTags: w.lookUpTags, Providers: emptyCloud{}, Packages: manager.Define, Version: client.Version{Version: "0.1.0", Level: 1}, Log: apitest.Quiet(),
		}))
}

func (w *world) lookUpTags(_ context.Context, all []*apply.Lookup) {
	for _, q := range all {
		if w.tags != nil {
			w.tags(q)
		}
	}
}

func (w *world) repositories(bundled *catalog.Catalog) *repository.Repositories {
	return repository.New(repository.Config{
		Bundled: bundled, Dir: w.t.TempDir(), Log: apitest.Quiet(),
		Open: func(sealed []byte) ([]byte, error) { return w.secrets.Open(auth.ForRepositories, sealed) },
	})
}

// agentAt is the address of the only agent.
type agentAt string

func (a agentAt) Ask(node dcos.NodeID, r *http.Request) (*http.Response, error) {
	if node != "n1" {
		return nil, fmt.Errorf("%w: no route to %s", dcos.ErrUnavailable, node)
	}
	r.URL.Host = string(a)
	return http.DefaultTransport.RoundTrip(r)
}

// live runs scheduler and agent until the test ends.
func (w *world) live() {
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	s := scheduler.NewScheduler(w.cluster, w.cluster, leads{}, apitest.Quiet())
	group.Go(func() { _ = s.Run(ctx) }) // only returns the error of ctx
	from := w.cluster.View().Index()    // the goroutine may start after the first task is placed
	group.Go(func() { w.agent(ctx, from) })
	w.t.Cleanup(func() { cancel(); group.Wait() })
}

type leads struct{}

func (leads) Lead(ctx context.Context) (context.Context, error) { return ctx, ctx.Err() }

// agent starts placed tasks and stops those whose goal is to stop.
func (w *world) agent(ctx context.Context, from dcos.Index) {
	changes, err := w.cluster.Watch(ctx, from)
	if err != nil {
		w.t.Error(err)
		return
	}
	for _, err := range changes {
		if err != nil {
			return // the test has ended
		}
		for k := range w.cluster.View().Tasks() {
			switch {
			case k.Node == "" || k.State.Terminal():
			case k.Goal == dcos.GoalStop:
				w.cluster.Status(k.ID, dcos.TaskKilled)
			case k.State != dcos.TaskRunning:
				w.cluster.Status(k.ID, dcos.TaskRunning)
			}
		}
	}
}

// env returns an Env for a command line with the cluster's profile.
func (w *world) env(in string, args ...string) (*cmdline.Env, *bytes.Buffer, *bytes.Buffer) {
	var out, errs bytes.Buffer
	return &cmdline.Env{Args: args, In: strings.NewReader(in), Out: &out, Err: &errs, Home: w.home}, &out, &errs
}

// attach connects the command line to the cluster and logs in.
func (w *world) attach() {
	w.t.Helper()
	e, _, errs := w.env("", "cluster", "setup", w.server.URL)
	e.Environ = []string{"DCOS_USERNAME=admin", "DCOS_PASSWORD=" + password}
	if code := Run(w.t.Context(), e); code != cmdline.ExitOK {
		w.t.Fatalf("cluster setup: exit code %d: %s", code, errs)
	}
}

// run runs a command and returns its output. It fails unless the exit code is
// code.
func (w *world) run(code int, in string, args ...string) (out, errs string) {
	w.t.Helper()
	e, o, x := w.env(in, args...)
	if got := Run(w.t.Context(), e); got != code {
		w.t.Fatalf("dcos %s: exit code %d, want %d\nout: %s\nerr: %s", strings.Join(args, " "), got, code, o, x)
	}
	return o.String(), x.String()
}

// contains fails unless text contains all parts.
func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("%q is not in:\n%s", p, text)
		}
	}
}

// writeLog writes a task's output in the format of its shim.
func (w *world) writeLog(id dcos.TaskID, stream, text string) {
	w.t.Helper()
	dir, err := w.boxes.Create(id, "")
	if err != nil {
		w.t.Fatal(err)
	}
	for name, content := range map[string]string{stream: text, sandbox.IndexName(stream): "0 0 1700000000000\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			w.t.Fatal(err)
		}
	}
}

// appendLog adds to the output that writeLog created.
func (w *world) appendLog(id dcos.TaskID, stream, text string) {
	w.t.Helper()
	dir, err := w.boxes.Create(id, "")
	if err != nil {
		w.t.Fatal(err)
	}
	f, err := os.OpenFile(filepath.Join(dir, stream), os.O_APPEND|os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteString(text)
		f.Close()
	}
	if err != nil {
		w.t.Fatal(err)
	}
}
