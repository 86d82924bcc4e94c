package cli

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// ring is a package of a service with several pods.
var ring = map[string][]byte{
	"R/ring/0/package.json": []byte(`{"packagingVersion":"4.0","name":"ring","version":"1.0","maintainer":"m","description":"a ring","tags":[],
 "postInstallNotes":"The ring is closed."}`),
	"R/ring/0/config.json": []byte(`{"type":"object","properties":{"nodes":{"type":"object","properties":{
 "count":{"type":"integer","default":3},"cpus":{"type":"number","default":0.5}}}}}`),
	"R/ring/0/service.yaml": []byte(`
small: {nodes: {count: 1}}
client-files: {ring.conf: "port = {{ .ports.node.cql }}\n"}
pods:
  node:
    count: "{{ .options.nodes.count }}"
    cpus: "{{ .options.nodes.cpus }}"
    mem: 64
    image: ring:1
    command: [ring]
    ports: {cql: 9042}
    commands: {repair: {run: [ring, repair]}}
plans:
  repair: {params: {depth: {description: how deep}}, phases: [{command: repair, pod: node}]}
`),
}

// newRing returns a world with so many machines that can run the ring.
func newRing(t *testing.T, machines ...string) *world {
	t.Helper()
	w := newWorld(t, false)
	for _, name := range machines {
		n := apitest.Node(name)
		n.Total.Ports[0].First = 1025
		w.cluster.Do(state.PutNode{Node: n})
	}
	w.attach()
	w.live()
	return w
}

func TestAServiceIsOperatedFromTheCommandLine(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1", "n2", "n3", "n4")
	out, errs := w.run(cmdline.ExitOK, "", "package", "install", "ring", "--yes")
	contains(t, out, "Installed ring 1.0 as /ring")
	contains(t, errs, "deploy: node-2:[run] (COMPLETE)", "The ring is closed.")
	out, _ = w.run(cmdline.ExitOK, "", "service", "list")
	contains(t, out, "NAME  PACKAGE  VERSION  STATE    READY", "ring  ring         1.0  running  3/3")
	out, _ = w.run(cmdline.ExitOK, "", "service", "plan", "status", "ring")
	if want := "deploy (COMPLETE)\n└─ node (COMPLETE)\n   ├─ node-0:[run] (COMPLETE)\n   ├─ node-1:[run] (COMPLETE)\n   └─ node-2:[run] (COMPLETE)\n"; out != want {
		t.Errorf("plan:\n%swant:\n%s", out, want)
	}
	out, _ = w.run(cmdline.ExitOK, "", "ring", "plan", "list")
	contains(t, out, "deploy", "repair", "it has not run yet")
	out, _ = w.run(cmdline.ExitOK, "", "service", "endpoints", "ring", "cql")
	if strings.Count(out, ":9042") != 3 || strings.Count(out, ",") != 2 {
		t.Errorf("endpoint %q", out)
	}
	out, _ = w.run(cmdline.ExitOK, "", "service", "endpoints", "ring")
	contains(t, out, "ENDPOINT", "cql", "node-1.ring.dcos:9042", "ring.conf", "a file for clients")
	if out, _ = w.run(cmdline.ExitOK, "", "service", "endpoints", "ring", "ring.conf"); out != "port = 9042\n" {
		t.Errorf("file for clients %q", out)
	}
	out, _ = w.run(cmdline.ExitOK, "", "service", "pod", "list", "ring")
	if out != "node-0\nnode-1\nnode-2\n" {
		t.Errorf("pods %q", out)
	}
	out, _ = w.run(cmdline.ExitOK, "", "service", "pod", "status", "ring", "node-1")
	contains(t, out, "POD", "node-1  yes", "(RUNNING)")
	out, _ = w.run(cmdline.ExitOK, "", "service", "pod", "info", "ring", "node-1")
	contains(t, out, "TASK_RUNNING")
	out, _ = w.run(cmdline.ExitOK, "", "why", "ring")
	contains(t, out, "/ring: 3 of 3 running", "it runs as wanted")

	out, errs = w.run(cmdline.ExitOK, `{"nodes":{"count":4}}`, "package", "update", "ring", "--options", "-")
	contains(t, out, "Updating /ring")
	contains(t, errs, "start: node-3", "keep running: node-0, node-1, node-2", "update: node-3:[run] (COMPLETE)")
	out, _ = w.run(cmdline.ExitOK, "", "service", "plan", "start", "ring", "repair", "-p", "depth=1")
	contains(t, out, "plan repair has been started")
	out, _ = w.run(cmdline.ExitOK, "", "service", "plan", "stop", "ring", "repair")
	contains(t, out, "plan repair has been stopped")

	out, errs = w.run(cmdline.ExitOK, "", "package", "uninstall", "ring", "--yes")
	contains(t, out, "Uninstalled ring 1.0 (/ring)")
	contains(t, errs, "/ring has been removed")
	_, errs = w.run(cmdline.ExitOK, "", "service", "list")
	contains(t, errs, "nothing is installed")
}

func TestASingleMachineIsToldAboutTheSmallestForm(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1")
	_, errs := w.run(cmdline.ExitOK, "", "package", "install", "ring", "--yes")
	contains(t, errs, "smallest form", "node-0:[run] (COMPLETE)")
}

func TestMistakesWithServicesSayWhatToDo(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1", "n2", "n3")
	_, errs := w.run(cmdline.ExitConflict, `{"nodes":{"cpus":40}}`, "package", "install", "ring", "--yes", "--options", "-")
	contains(t, errs, "ring has no place for node-0", "Nothing was changed")
	w.run(cmdline.ExitOK, "", "package", "install", "ring", "--yes")
	w.run(cmdline.ExitOK, "", "package", "install", "redis", "--yes", "--no-wait")
	for _, tt := range []struct {
		code  int
		args  string
		words []string
	}{
		{cmdline.ExitNotFound, "service plan list nope", []string{`no service called "nope"`, "dcos service list"}},
		{cmdline.ExitConflict, "service plan list redis", []string{"/redis is a single app", "dcos marathon app show /redis"}},
		{cmdline.ExitNotFound, "service plan status ring nope", []string{"only deploy, repair"}},
		{cmdline.ExitFailed, "service plan start ring repair", []string{"needs the parameter depth"}},
		{cmdline.ExitUsage, "service plan start ring repair --param depth", []string{"NAME=VALUE"}},
		{cmdline.ExitUsage, "service plan force-complete ring", []string{"PLAN [PHASE [STEP]]"}},
		{cmdline.ExitNotFound, "service pod restart ring node-7", []string{"node-7"}},
		{cmdline.ExitNotFound, "service endpoints ring nope", []string{"only cql"}},
		{cmdline.ExitUsage, "package update ring", []string{"--options"}},
		{cmdline.ExitUsage, "ring nonsense", []string{`unknown command "ring"`}},
		{cmdline.ExitUsage, "package uninstall ring", []string{"Its data is destroyed", "--yes"}},
	} {
		_, errs := w.run(tt.code, "", strings.Fields(tt.args)...)
		contains(t, errs, tt.words...)
	}
}

func TestATreeIsDrawnAnewOnATerminal(t *testing.T) {
	t.Parallel()
	e, _, errs := (&world{t: t}).env("")
	e.TTY, e.Width = true, 40
	v := cmdline.TreeView{E: e}
	p := client.ServicePlan{Name: "deploy", Status: "IN_PROGRESS", Phases: []client.ServicePhase{{Name: "node", Status: "IN_PROGRESS", Steps: []client.ServiceStep{
		{Name: "node-0:[run]", Status: "STARTING", Message: "it waits for a machine\x1b[31m and says so at length"},
	}}}}
	v.Update(&p)
	v.Update(&p)
	first := errs.String()
	if strings.Count(first, "deploy") != 1 || strings.Contains(first, "\x1b") || !strings.Contains(first, "…\n") {
		t.Errorf("the first tree: %q", first)
	}
	for range 40 {
		p.Phases[0].Steps = append(p.Phases[0].Steps, client.ServiceStep{Name: "node", Status: "PENDING"})
	}
	v.Update(&p)
	second := strings.TrimPrefix(errs.String(), first)
	if !strings.HasPrefix(second, "\x1b[3A\x1b[J") || strings.Count(second, "\n") != cmdline.MaxTree || !strings.HasSuffix(second, "and 24 more\n") {
		t.Errorf("the second tree: %q", second)
	}
}

func TestAServiceShowsItsOptionsAndUpdatesToTheNextRelease(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1", "n2", "n3")
	w.run(cmdline.ExitOK, `{"nodes":{"count":2}}`, "package", "install", "ring", "--yes", "--options", "-")
	out, _ := w.run(cmdline.ExitOK, "", "service", "options", "ring")
	contains(t, out, `"count": 2`, `"cpus": 0.5`)
	if out, _ = w.run(cmdline.ExitOK, "", "service", "options", "ring", "--given"); !strings.Contains(out, `"count": 2`) || strings.Contains(out, "cpus") {
		t.Errorf("the options that were given: %s", out)
	}
	dir := t.TempDir()
	writeRing(t, filepath.Join(dir, "R", "ring", "1"), "1.0-1")
	w.run(cmdline.ExitOK, "", "package", "repo", "add", "--index", "0", "mine", dir)
	_, errs := w.run(cmdline.ExitOK, "", "service", "list")
	_, command, found := strings.Cut(errs, "ring has an update: dcos ")
	if !found {
		t.Fatalf("no word of the update: %q", errs)
	}
	w.run(cmdline.ExitOK, "", strings.Fields(command)...)
	if out, errs = w.run(cmdline.ExitOK, "", "service", "list"); errs != "" {
		t.Errorf("after the update: %s", errs)
	}
	contains(t, out, "1.0-1", "2/2")
}

func TestTheInstallationOfAJobEndsAsTheJobDoes(t *testing.T) {
	t.Parallel()
	for end, code := range map[dcos.TaskState]int{dcos.TaskFinished: cmdline.ExitOK, dcos.TaskFailed: cmdline.ExitFailed} {
		w, dir := newRing(t, "n1"), t.TempDir()
		writeRing(t, dir, "2.0")
		if err := os.WriteFile(filepath.Join(dir, "service.yaml"), []byte("job: work\npods: {work: {image: i}}"), 0o600); err != nil {
			t.Fatal(err)
		}
		changes, err := w.cluster.Watch(t.Context(), w.cluster.View().Index())
		if err != nil {
			t.Fatal(err)
		}
		var ended sync.WaitGroup
		ended.Go(func() { // the job ends only after it has been deployed
			for _, err := range changes {
				v := w.cluster.View()
				if s, ok := v.Service("/ring"); err != nil || ok && s.Deployed != 0 {
					for k := range v.Tasks() {
						w.cluster.Status(k.ID, end)
					}
					return
				}
			}
		})
		_, errs := w.run(code, "", "package", "install", dir, "--yes")
		ended.Wait()
		contains(t, errs, "job /ring has "+strings.ToLower(strings.TrimPrefix(end.String(), "TASK_")))
	}
}
