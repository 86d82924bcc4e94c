package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/leak"
	"github.com/dcos-go/dcos/pkg/client"
)

// root is the top directory of the checkout.
const root = ".."

func TestDevCircle(t *testing.T) {
	dir := t.TempDir()
	leak.Check(t, leak.Scope{Match: []string{dir}})
	d := startDev(t, "--data-dir", dir)

	// The request passes through command line, API, raft, scheduler and agent.
	out, errs, code := d.run(t, `{"id":"/web","cmd":"echo started $MESOS_TASK_ID; sleep 1000","cpus":0.1,"mem":32,"instances":2}`, "marathon", "app", "add")
	if code != 0 {
		t.Fatalf("app add: %d %s%s", code, out, errs)
	}
	tasks := d.runningTasks(t, "/web", 2)
	eventually(t, 20*time.Second, "the log contains the task's output", func() error {
		if text := d.must(t, "task", "log", tasks[0].ID); !strings.Contains(text, "started "+tasks[0].ID) {
			return fmt.Errorf("log is %q", text)
		}
		return nil
	})
	d.must(t, "marathon", "app", "update", "/web", "instances=3")
	d.runningTasks(t, "/web", 3)

	// The doctor needs no SSH server here.
	if text := d.must(t, "doctor", "--json"); !strings.Contains(text, `"rent"`) {
		t.Errorf("the doctor names no controller: %s", text)
	}

	// An app that cannot run has a reason.
	if _, errs, code := d.run(t, `{"id":"/giant","cmd":"sleep 1","cpus":1000,"mem":32}`, "marathon", "app", "add", "--no-wait"); code != 0 {
		t.Fatalf("app add: %d %s", code, errs)
	}
	eventually(t, 20*time.Second, "dcos why mentions the missing cpus", func() error {
		if text := d.must(t, "why", "/giant"); !strings.Contains(text, "1000 cpus") {
			return fmt.Errorf("dcos why printed %q", text)
		}
		return nil
	})

	// Only one process can use the data directory.
	cmd := exec.CommandContext(t.Context(), d.binary, "dev", "--data-dir", dir)
	cmd.Env = d.env
	second, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(second), "process "+strconv.Itoa(d.cmd.Process.Pid)) {
		t.Errorf("second start: %v %s, want an error with pid %d", err, second, d.cmd.Process.Pid)
	}

	// Clean up and stop.
	d.must(t, "marathon", "app", "remove", "/web")
	d.must(t, "marathon", "app", "remove", "/giant")
	d.runningTasks(t, "/web", 0)
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("end: %v", err)
	}
}

func TestDevEndsWithAllItsTasks(t *testing.T) {
	d := startDev(t, "--with", "hello-world")
	tasks := d.runningTasks(t, "/hello-world", 1)
	eventually(t, 20*time.Second, "hello-world answers", func() error {
		text, err := page(t.Context(), tasks[0].Ports[0])
		if err == nil && !strings.Contains(text, tasks[0].ID) {
			err = fmt.Errorf("the page is %q", text)
		}
		return err
	})
	if err := d.stop(syscall.SIGINT); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
	if _, err := page(t.Context(), tasks[0].Ports[0]); err == nil {
		t.Error("hello-world still answers")
	}
	clusters, err := filepath.Glob(filepath.Join(d.home(), ".dcos", "clusters", "*"))
	if err != nil || len(clusters) != 0 {
		t.Errorf("the command line is still configured for %v, %v", clusters, err)
	}
	for _, v := range d.env {
		if tmp, ok := strings.CutPrefix(v, "TMPDIR="); ok {
			if entries, err := os.ReadDir(tmp); err != nil || len(entries) != 0 {
				t.Errorf("left in %s: %v, %v", tmp, entries, err)
			}
		}
	}
}

func TestDevCleansUpAfterAKilledOne(t *testing.T) {
	d := startDev(t, "--with", "hello-world")
	port := d.runningTasks(t, "/hello-world", 1)[0].Ports[0]
	_ = d.stop(syscall.SIGKILL)
	if _, err := page(t.Context(), port); err != nil {
		t.Fatalf("the task ended with dev: %v, want it running", err)
	}
	next := start(t, "", d.env, d.binary, "dev")
	next.says(t, time.Minute, "Press Ctrl-C")
	if _, err := page(t.Context(), port); err == nil {
		t.Error("hello-world still answers")
	}
	if err := next.stop(syscall.SIGINT); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
	for _, v := range d.env {
		if tmp, ok := strings.CutPrefix(v, "TMPDIR="); ok {
			if entries, err := os.ReadDir(tmp); err != nil || len(entries) != 0 {
				t.Errorf("left in %s: %v, %v", tmp, entries, err)
			}
		}
	}
}

func TestDevWithoutRootSaysWhatIsNotEnforced(t *testing.T) {
	d := userDev(t)
	d.startThrough(t, withoutRoot, "--with", "hello-world")
	d.says(t, 10*time.Second, `(?i)without root`)
	routesAwait(t, d.says(t, time.Minute, `answers at (http://hello-world\.localhost:\d+)`)[1], "Hello, world")
	tasks := d.runningTasks(t, "/hello-world", 1)
	eventually(t, 20*time.Second, "hello-world answers", func() error {
		_, err := page(t.Context(), tasks[0].Ports[0])
		return err
	})
	nodes, err := d.api.Nodes(t.Context(), client.Query{})
	if err != nil || len(nodes.Items) != 1 || nodes.Items[0].Isolation != "process" || len(nodes.Items[0].NotEnforced) == 0 {
		t.Errorf("nodes are %+v, %v", nodes.Items, err)
	}
	if err := d.stop(syscall.SIGINT); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
	if _, err := page(t.Context(), tasks[0].Ports[0]); err == nil {
		t.Error("hello-world still answers")
	}
}

func TestRouteTable(t *testing.T) {
	d := startDev(t)
	status, body := d.send(t, http.MethodGet, "/dcos/v1/meta/routes", d.token(t), "")
	var routes []client.Route
	if err := json.Unmarshal([]byte(body), &routes); err != nil || status != http.StatusOK || len(routes) < 60 {
		t.Fatalf("routes: %d, %d of them, %v", status, len(routes), err)
	}
	const password = "correct horse battery"
	logins := map[string]string{}
	for _, name := range []string{"nobody", "reader"} {
		u := client.User{ID: name, Password: password}
		if name == "reader" {
			u.Grants = []client.Grant{{Path: "/", Actions: []string{"read"}}}
		}
		if _, err := d.api.CreateUser(t.Context(), u); err != nil {
			t.Fatal(err)
		}
		token, err := d.api.As("").Login(t.Context(), name, password)
		if err != nil {
			t.Fatal(err)
		}
		logins[name] = token
	}
	wildcard := regexp.MustCompile(`\{[^}]*\}`)
	for _, r := range routes {
		path := wildcard.ReplaceAllString(strings.TrimSuffix(r.Path, "{$}"), "x")
		method := r.Method
		if method == "" {
			method = http.MethodGet
		}
		want := func(who, token string, ok func(int) bool) {
			if status, body := d.send(t, method, path, token, ""); !ok(status) {
				t.Errorf("%s %s (%s %s %s) as %s: %d %.200s", method, path, r.Access, r.Action, r.Permission, who, status, body)
			}
		}
		is := func(code int) func(int) bool { return func(got int) bool { return got == code } }
		if r.Access == "public" {
			want("anonymous", "", func(got int) bool { return got != http.StatusForbidden })
			continue
		}
		want("anonymous", "", is(http.StatusUnauthorized))
		want("a client with an invalid token", "not.a.token", is(http.StatusUnauthorized))
		if r.Access != "permitted" {
			continue
		}
		want("a user without grants", logins["nobody"], is(http.StatusForbidden))
		if r.Action == "write" {
			want("a reader", logins["reader"], is(http.StatusForbidden))
		}
	}
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
}

// token logs in as the admin and returns the token. It works once.
func (d *dev) token(t *testing.T) string {
	t.Helper()
	token, err := d.api.As("").LoginOnce(t.Context(), d.login)
	if err != nil {
		t.Fatal(err)
	}
	d.login = ""
	return token
}
