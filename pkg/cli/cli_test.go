package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestMistakesHaveTheirExitCodesAndSayWhatToDo(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	for _, tt := range []struct {
		code  int
		in    string
		args  string
		words []string
	}{
		{cmdline.ExitUsage, "", "nonsense", []string{`unknown command "nonsense"`, "--help"}},
		{cmdline.ExitUsage, "", "marathn", []string{"Try: dcos marathon"}},
		{cmdline.ExitUsage, "", "marathon app lst", []string{"Try: dcos marathon app list"}},
		{cmdline.ExitUsage, "", "task lst --help", []string{`unknown command "lst"`, "Try: dcos task list"}},
		{cmdline.ExitUsage, "", "calico --help", []string{`unknown command "calico"`}},
		{cmdline.ExitUsage, "", "help task lst", []string{`unknown command "lst"`, "Try: dcos task list"}},
		{cmdline.ExitUsage, "", "events --lines many", []string{`--lines "many": expected a whole number` + "\n"}},
		{cmdline.ExitUsage, "", "events --lines 99999999999999999999", []string{"at most 18 digits"}},
		{cmdline.ExitUsage, "", "marathon app restart /a --timeout 3", []string{`--timeout "3": expected a duration such as 3s`}},
		{cmdline.ExitUsage, "", "node list --nonsense", []string{"unknown flag: --nonsense"}},
		{cmdline.ExitUsage, "", "node list extra", []string{"takes no arguments"}},
		{cmdline.ExitUsage, "", "why", []string{"dcos why APP"}},
		{cmdline.ExitUsage, "", "task log a b c", []string{"expected: dcos task log TASK"}},
		{cmdline.ExitUsage, "", "task log a --lines 0", []string{"--lines 0"}},
		{cmdline.ExitUsage, "{bad", "marathon app add", []string{"standard input: line 1"}},
		{cmdline.ExitUsage, "", "marathon app add", []string{"standard input: it is empty"}},
		{cmdline.ExitUsage, "{\"id\": \"M\xfcller\"}", "marathon app add", []string{"standard input: not UTF-8: line 1", "Windows-1252", "save it as UTF-8"}},
		{cmdline.ExitFailed, `{"id":"/a","cmd":7}`, "marathon app add", []string{"Error: the definition is not valid\nWhy: /cmd: got 7, expected text in quotes\n"}},
		{cmdline.ExitUsage, "", "marathon app add /no/such/file", []string{"no such file"}},
		{cmdline.ExitUsage, "", "marathon app update /a instances", []string{"expected NAME=VALUE"}},
		{cmdline.ExitUsage, "", "marathon app start /a none", []string{"INSTANCES"}},
		{cmdline.ExitUsage, "", "package uninstall redis", []string{"--yes"}},
		{cmdline.ExitUsage, "", "package install redis --options /no/such/file", []string{"no such file"}},
		{cmdline.ExitUsage, "", "token create nobody", []string{"master or agent"}},
		{cmdline.ExitUsage, "", "user create ann --grant x", []string{"PATH=ACTION"}},
		{cmdline.ExitUsage, "", "user create ann", []string{"--password-file"}},
		{cmdline.ExitUsage, "", "cluster setup ftp://x", []string{"not the address of a cluster"}},
		{cmdline.ExitUsage, "", "cluster remove", []string{"--all"}},
		{cmdline.ExitUsage, "", "node list --at tomorrow", []string{"--at", "is not a time", "-10m"}},
		{cmdline.ExitUsage, "", "why /a --at -yesterday", []string{"--at", "is not a time ago"}},
		{cmdline.ExitFailed, "", "master snapshot inspect cli_test.go", []string{"cli_test.go: ", "damaged", "Try: ", "dcos master snapshot save"}},
		{cmdline.ExitNotFound, "", "why /nope", []string{"/nope"}},
		{cmdline.ExitNotFound, "", "task log nope", []string{`no task matches "nope"`, "dcos task list --all"}},
		{cmdline.ExitNotFound, "", "task kill nope", []string{`no live task matches "nope"`}},
		{cmdline.ExitNotFound, "", "marathon app show nope", []string{"/nope"}},
		{cmdline.ExitNotFound, "", "marathon app update nope instances=1", []string{"/nope"}},
		{cmdline.ExitNotFound, "", "marathon task list nope", []string{"dcos marathon app list"}},
		{cmdline.ExitNotFound, "", "package install nope --yes", []string{"nope"}},
		{cmdline.ExitNotFound, "", "package uninstall redis --yes", []string{"redis"}},
		{cmdline.ExitNotFound, "", "node show nope", []string{"nope"}},
		{cmdline.ExitFailed, `{"id": "/a", "cmd": "x", "cpus": -1}`, "marathon app add", []string{"/cpus"}},
		{cmdline.ExitFailed, `{"id": "/a", "cmd": "true", "whatever": 1}`, "marathon app add --strict", []string{"/whatever"}},
		{cmdline.ExitFailed, `{"nonsense": 1}`, "package install hello-world --yes --options -", []string{"nonsense"}},
	} {
		_, errs := w.run(tt.code, tt.in, strings.Fields(tt.args)...)
		contains(t, errs, tt.words...)
		contains(t, errs, "Error: ")
	}
}

func TestConflictsAndDeploymentsInTheWayAreTold(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false) // without a scheduler deployments never end
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	_, errs := w.run(cmdline.ExitConflict, clock, "marathon", "app", "add", "--no-wait")
	contains(t, errs, "already exists")
	_, errs = w.run(cmdline.ExitConflict, "", "marathon", "app", "update", "clock", "instances=2")
	contains(t, errs, "blocked by deployment", "--force")
	out, _ := w.run(cmdline.ExitOK, "", "marathon", "deployment", "list")
	contains(t, out, "APP     ACTION", "/clock")
	w.run(cmdline.ExitOK, "", "marathon", "app", "update", "clock", "instances=2", "--force", "--no-wait")
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "deployment", "list", "--quiet")
	w.run(cmdline.ExitOK, "", "marathon", "deployment", "stop", strings.TrimSpace(out))
	_, errs = w.run(cmdline.ExitOK, "", "marathon", "deployment", "list")
	contains(t, errs, "no deployments")
}

func TestAnAppThatIsBeingDeletedIsWaitedForNotForced(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	w.cluster.Run("/clock", "n1")
	w.run(cmdline.ExitOK, "", "marathon", "app", "remove", "clock", "--force", "--no-wait")
	_, errs := w.run(cmdline.ExitConflict, clock, "marathon", "app", "add", "--no-wait")
	contains(t, errs, "blocked by deployment", "wait until it has finished")
	if strings.Contains(errs, "--force") {
		t.Errorf("`app add` has no --force:\n%s", errs)
	}
}

func TestWhoIsNotLoggedInIsToldHow(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, "", "auth", "logout")
	_, errs := w.run(cmdline.ExitDenied, "", "node", "list")
	contains(t, errs, "Try: log in: dcos auth login")
	e, _, _ := w.env("", "auth", "login", "--username", "admin", "--password", "wrong")
	if code := Run(t.Context(), e); code != cmdline.ExitDenied {
		t.Errorf("a wrong password: exit code %d, want %d", code, cmdline.ExitDenied)
	}
	e, _, out := w.env("admin\nwrong\nadmin\n"+password+"\n", "auth", "login")
	e.TTY = true
	if code := Run(t.Context(), e); code != cmdline.ExitOK {
		t.Errorf("after one wrong password: exit code %d: %s", code, out)
	}
	w.run(cmdline.ExitOK, "", "node", "list")
	text, _ := w.run(cmdline.ExitOK, "", "auth", "list-providers")
	contains(t, text, "PROVIDER ID", "dcos-users")
}

func TestAKeptTokenIsNotSentToAnotherAddress(t *testing.T) {
	t.Parallel()
	w, other := newWorld(t, false), newWorld(t, false)
	w.attach()
	one, err := cmdline.Target(&cmdline.Env{Home: w.home})
	if err != nil || one.Token == "" {
		t.Fatalf("%+v, %v", one, err)
	}
	e := &cmdline.Env{Home: w.home, Environ: []string{"DCOS_URL=" + other.server.URL}}
	if one, err = cmdline.Target(e); err != nil || one.Token != "" || one.URL != other.server.URL {
		t.Errorf("with DCOS_URL: %+v, %v, want no token", one, err)
	}
	e.Environ = append(e.Environ, "DCOS_ACS_TOKEN=t", "DCOS_SSL_VERIFY=false")
	if one, err = cmdline.Target(e); err != nil || one.Token != "t" || one.SSLVerify != "false" {
		t.Errorf("with a token: %+v, %v", one, err)
	}
	e.Environ = []string{"DCOS_URL=" + w.server.URL}
	if one, err = cmdline.Target(e); err != nil || one.Token == "" {
		t.Errorf("the same address: %+v, %v, want the stored token", one, err)
	}
}

func TestAClusterThatDoesNotAnswerIsUnreachable(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.server.Close()
	_, errs := w.run(cmdline.ExitUnreachable, "", "node", "list")
	contains(t, errs, "Error: the cluster cannot be reached", "Why: ", "Try: is it running?", "`dcos cluster setup https://ADDRESS` connects to another master")
	// Completion prints nothing.
	out, errs := w.run(cmdline.ExitOK, "", "__complete", "why", "")
	if out != ":4\n" || strings.Contains(errs, "Error") {
		t.Errorf("completion printed %q to standard output, %q to standard error", out, errs)
	}
}

func TestAnotherMasterIsAskedWhenOneIsDown(t *testing.T) {
	t.Parallel()
	for _, https := range []bool{true, false} {
		w := newWorld(t, https)
		asked := false
		other := httptest.NewUnstartedServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			asked = true
			w.server.Config.Handler.ServeHTTP(rw, r)
		}))
		if other.TLS = w.server.TLS; https {
			other.StartTLS()
		} else {
			other.Start()
		}
		t.Cleanup(other.Close)
		w.master(2, other)
		e, _, errs := w.env("", "cluster", "setup", w.server.URL, "--no-check")
		e.Environ = []string{"DCOS_USERNAME=admin", "DCOS_PASSWORD=" + password}
		if code := Run(t.Context(), e); code != cmdline.ExitOK {
			t.Fatalf("cluster setup: exit code %d: %s", code, errs)
		}
		w.server.Close()
		if https {
			out, _ := w.run(cmdline.ExitOK, "", "node", "list")
			contains(t, out, "n1")
		} else if w.run(cmdline.ExitUnreachable, "", "node", "list"); asked {
			t.Error("a token was sent to an address without proof that it belongs to the cluster")
		}
	}
}

func TestNamesAreCompleted(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	for line, name := range map[string]string{"why /cl": "/clock", "package install red": "redis"} {
		// Completion gives up on a slow answer, so on a busy machine it can take several presses of the tab key.
		const nothing = ":4\n"
		out := nothing
		for end := time.Now().Add(time.Minute); out == nothing && time.Now().Before(end); {
			out, _ = w.run(cmdline.ExitOK, "", strings.Fields("__complete "+line)...)
		}
		if out != name+"\n"+nothing {
			t.Errorf("completion of %s: %q", line, out)
		}
	}
	for _, shell := range []string{"bash", "zsh", "fish"} {
		if out, _ := w.run(cmdline.ExitOK, "", "completion", shell); !strings.Contains(out, "dcos") {
			t.Errorf("no completion for %s", shell)
		}
	}
}

func TestAnInterruptWhileWaitingLeavesTheWorkGoingOn(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false) // without a scheduler the command would wait forever
	w.attach()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e, _, errs := w.env(clock, "marathon", "app", "add", "--wait")
	e.Err = &hook{errs, "/clock: ", cancel}
	if code := Run(ctx, e); code != cmdline.ExitTimeout {
		t.Errorf("exit code %d, want %d", code, cmdline.ExitTimeout)
	}
	contains(t, errs.String(), "the cluster keeps working on it", "dcos why /clock")
	_, out := w.run(cmdline.ExitTimeout, "", "marathon", "app", "restart", "clock", "--force", "--wait", "--timeout", "1ms")
	contains(t, out, "the deployment of /clock has not ended in time")
}

// hook calls a function when word is written.
type hook struct {
	*bytes.Buffer
	word string
	then func()
}

func (h *hook) Write(b []byte) (int, error) {
	if strings.Contains(string(b), h.word) {
		h.then()
	}
	return h.Buffer.Write(b)
}

func TestJSONIsWhatTheAPIAnswers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	ids := w.cluster.Run("/clock", "n1")
	var tasks []client.Task
	var nodes []client.Node
	var apps []client.App
	var status client.ClusterStatus
	var why client.Why
	for _, tt := range []struct {
		args string
		into any
	}{
		{"task list --json", &tasks},
		{"node list --json", &nodes},
		{"marathon app list --json", &apps},
		{"cluster status --json", &status},
		{"why /clock --json", &why},
		{"package search --json", &client.PackageSearch{}},
		{"package describe redis", &client.PackageDescribe{}},
		{"package list --json", &[]client.PackageListed{}},
		{"token list --json", &[]client.TokenRow{}},
		{"user list --json", &[]client.User{}},
		{"master list --json", &[]client.MasterStatus{}},
		{"events --json", &[]client.Event{}},
		{"version --json", &client.Version{}},
		{"package describe redis --config", &map[string]any{}},
		{"package describe redis --render", &map[string]any{}},
		{"package describe redis --package-versions", &[]string{}},
		{"package repo list --json", &client.RepositoryList{}},
		{"auth list-providers --json", &map[string]client.Provider{}},
	} {
		out, _ := w.run(cmdline.ExitOK, "", strings.Fields(tt.args)...)
		d := json.NewDecoder(strings.NewReader(out))
		d.DisallowUnknownFields()
		if err := d.Decode(tt.into); err != nil {
			t.Errorf("%s: %v in %s", tt.args, err, out)
		}
	}
	version, _ := w.run(cmdline.ExitOK, "", "version")
	if flag, _ := w.run(cmdline.ExitOK, "", "--version"); flag != version {
		t.Errorf("--version prints %q, version prints %q", flag, version)
	}
	if len(tasks) != 1 || tasks[0].ID != string(ids[0]) || len(nodes) != 1 || len(apps) != 1 || status.Apps != 1 || why.Running != 1 {
		t.Errorf("tasks %v, nodes %v, apps %v, status %+v, why %+v", tasks, nodes, apps, status, why)
	}
}

func TestWithoutALeaderTheStatusIsAMastersOwn(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.cluster.Fail(dcos.NotLeader{})
	known := w.cluster.View().Time().String()
	out, _ := w.run(cmdline.ExitOK, "", "cluster", "status")
	contains(t, out, "Stale     as of "+known, "no master leads", w.server.Listener.Addr().String(), "Nodes     1 active")
	out, errs := w.run(cmdline.ExitOK, "", "master", "list")
	contains(t, out, w.server.Listener.Addr().String())
	contains(t, errs, "as of "+known)
	for _, args := range []string{"node list", "marathon app list", "marathon app remove /clock"} {
		_, errs := w.run(cmdline.ExitUnreachable, "", strings.Fields(args)...)
		contains(t, errs, "no master leads", "docs/ops/lost-quorum.md", "dcos cluster status")
	}
	w.attach() // as when connecting to another master
	out, _ = w.run(cmdline.ExitOK, "", "cluster", "list")
	contains(t, out, "*  test ")
}

func TestUsersAndTokensAreManaged(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("another long secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.run(cmdline.ExitOK, "", "user", "create", "ann", "--password-file", file, "--grant", "/nodes=read")
	out, _ := w.run(cmdline.ExitOK, "", "user", "list")
	contains(t, out, "ID     GRANTS", "ann    /nodes=read", "admin")
	w.run(cmdline.ExitOK, "yet another secret", "user", "passwd", "ann", "--password-file", "-")
	w.run(cmdline.ExitOK, "", "auth", "login", "--username", "ann", "--password", "yet another secret")
	w.run(cmdline.ExitDenied, "", "user", "list")
	w.run(cmdline.ExitOK, "", "auth", "login", "--username", "admin", "--password", password)
	w.run(cmdline.ExitOK, "", "user", "remove", "ann")
	out, _ = w.run(cmdline.ExitOK, "", "token", "create", "agent")
	contains(t, out, " | dcos install --role agent --join 10.0.0.1:7444 --token-file -")
	out, _ = w.run(cmdline.ExitOK, "", "token", "list", "--json")
	var rows []client.TokenRow
	if err := json.Unmarshal([]byte(out), &rows); err != nil || len(rows) != 1 {
		t.Fatalf("%v: %s", err, out)
	}
	w.run(cmdline.ExitOK, "", "token", "remove", rows[0].ID)
	_, errs := w.run(cmdline.ExitOK, "", "token", "list")
	contains(t, errs, "no join tokens")
}

func TestArgumentsInOtherCodePagesChangeNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	w.cluster.Run("/clock", "n1")
	before := w.cluster.View().Index()
	for _, args := range [][]string{
		{"marathon", "app", "update", "clock", "cmd=echo Gr\xfc\xdfe"},
		{"marathon", "app", "update", "clock", "env={\"A\": \"Gr\xfc\xdfe\"}"},
		{"node", "drain", "n1", "--why", "Gr\xfc\xdfe"},
		{"task", "exec", "clock", "echo", "Gr\xfc\xdfe"},
		{"user", "create", "ann", "--grant", "/apps/M\xfcller=read"},
	} {
		_, errs := w.run(cmdline.ExitUsage, "", args...)
		contains(t, errs, "not UTF-8")
	}
	if now := w.cluster.View().Index(); now != before {
		t.Errorf("the state changed: index %d, then %d", before, now)
	}
}
