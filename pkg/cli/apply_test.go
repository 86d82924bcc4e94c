package cli

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/workloads"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// folderOf writes files, each given as its name and its text, into a new folder.
func folderOf(t *testing.T, files ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "shop")
	saveFiles(t, dir, files...)
	return dir
}

func saveFiles(t *testing.T, dir string, files ...string) {
	t.Helper()
	for i := 0; i < len(files); i += 2 {
		if err := cmdline.ReplaceFile(filepath.Join(dir, files[i]), []byte(files[i+1])); err != nil {
			t.Fatal(err)
		}
	}
}

// idleApp returns a definition that is up at once.
func idleApp(id string) string { return "id: " + id + "\ncmd: serve\ninstances: 0\n" }

func applyWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, false)
	w.attach()
	return w
}

func TestApplyReadsAFolderWithoutItsLitter(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.live()
	dir := folderOf(t,
		"web.YAML", idleApp("/shop/web"), "more/db.json", "\uFEFF{\"id\": \"/shop/db\",\r\n\"cmd\": \"serve\", \"instances\": 0}",
		"README.md", "{", "web.yaml~", "{", ".#web.yaml", "{", "._web.yaml", "{", "~$web.yaml", "{", ".git/a.json", "{", "a.schema.json", "{}",
		"config/database.yml", "test: {}", "more/a.draft.yaml", "{", ".dcosignore", "# not ours\r\nconfig/\r\n*.draft.yaml\r\n")
	if err := os.Symlink("..", filepath.Join(dir, "more", "loop")); err != nil {
		t.Fatal(err)
	}
	out, _ := w.run(cmdline.ExitFailed, "", "diff", dir)
	if want := "+ app /shop/db (0 instances)\n+ app /shop/web (0 instances)\n"; out != want {
		t.Errorf("got %q, want %q", out, want)
	}
	w.run(cmdline.ExitOK, "", "apply", dir, filepath.Join(dir, "web.YAML"))
	w.run(cmdline.ExitOK, "", "apply", dir)
	before := w.cluster.View().Index()
	w.run(cmdline.ExitOK, "", "diff", dir)
	_, errs := w.run(cmdline.ExitOK, "", "apply", dir, "--prune")
	if contains(t, errs, "Nothing to change, 2 unchanged"); w.cluster.View().Index() != before {
		t.Error("unchanged files have written to the log")
	}
}

func TestApplyNamesEveryProblemByFileAndLine(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	dir := folderOf(t,
		"a.yaml", "id: a\ncmd: serve\nroutes:\n  - host: a.test\n    stickey: true\n", "b.yaml", "id: b\n\tcmd: serve\n", "c.yaml", idleApp("c")+"dependencies: [b]\n",
		"d.yaml", "\n"+idleApp("c"), "e.yaml", "", "package.json", `{"name": "shop"}`)
	before := w.cluster.View().Index()
	for _, command := range []string{"apply", "diff"} {
		_, errs := w.run(cmdline.ExitUsage, "", command, dir, filepath.Join(dir, "missing"))
		contains(t, strings.ReplaceAll(errs, dir+"/", ""),
			`a.yaml:5: routes[0].stickey: unknown field, did you mean "sticky"?`, "b.yaml:2: not YAML: it is indented with a tab", "d.yaml:2: id: /c is defined in c.yaml:1 too",
			"e.yaml: it is empty", "missing: no such file", "package.json:1: this is no definition", "6 problems; nothing was changed")
	}
	out, _ := w.run(cmdline.ExitUsage, "id: a\ncmd: serve\nmem: much", "apply", "-", "--json")
	var report workloads.ApplyReport
	if err := json.Unmarshal([]byte(out), &report); err != nil || len(report.Problems) != 1 || report.Problems[0].Line != 3 {
		t.Errorf("%v: %s", err, out)
	}
	_, errs := w.run(cmdline.ExitUsage, "", "apply", "--prune", folderOf(t, "README.md", "empty"))
	contains(t, errs, "no definitions")
	w.run(cmdline.ExitUsage, idleApp("a"), "apply", "--prune", "-")
	w.run(cmdline.ExitOK, idleApp("a"), "apply", "--dry-run", "-")
	if w.cluster.View().Index() != before {
		t.Error("something has changed")
	}
}

func TestPruneKnowsFoldersAndTheirParts(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.live()
	dir := folderOf(t, "web.yaml", idleApp("web"), "db.yaml", idleApp("db"))
	w.run(cmdline.ExitOK, "", "apply", dir)
	w.run(cmdline.ExitOK, "", "apply", "--prune", folderOf(t, "blog.yaml", idleApp("blog")))
	w.run(cmdline.ExitOK, "", "apply", "--prune", filepath.Join(dir, "db.yaml"))
	if err := os.Remove(filepath.Join(dir, "db.yaml")); err != nil {
		t.Fatal(err)
	}
	out, _ := w.run(cmdline.ExitOK, "", "apply", dir)
	contains(t, out, "? app /db (no longer in the files; --prune removes it)")
	if out, _ := w.run(cmdline.ExitOK, "", "apply", dir, "--prune"); out != "- app /db\n" {
		t.Errorf("got %q", out)
	}
	if out, _ := w.run(cmdline.ExitOK, "", "marathon", "app", "list", "-q"); out != "/blog\n/web\n" {
		t.Errorf("left are %q", out)
	}
}

func TestApplyFailsWhileSomethingIsNotUpAndTakesMendedFiles(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.live()
	dir := folderOf(t, "web.yaml", "id: web\ncmd: serve\nmem: 99999999\n")
	w.run(cmdline.ExitOK, "", "apply", dir, "--no-wait")
	ctx, cancel := context.WithCancel(t.Context())
	e, _, errs := w.env("", "apply", dir)
	e.Err = onText{errs, "waits for", cancel}
	if code := Run(ctx, e); code != cmdline.ExitTimeout {
		t.Errorf("after Ctrl-C: exit code %d", code)
	}
	contains(t, errs.String(), "making these changes already", "To follow it again: dcos apply "+dir)
	d := w.cluster.View().GroupDeployments()[0]
	w.cluster.Do(state.FailGroupDeployment{ID: d.ID, Why: "given up"})
	_, text := w.run(cmdline.ExitTimeout, "", "apply", dir)
	contains(t, text, "Nothing to change", "/web is not running")
	saveFiles(t, dir, "web.yaml", idleApp("web"))
	w.run(cmdline.ExitOK, "", "apply", dir)
}

// onText calls a function when a text is written.
type onText struct {
	to   io.Writer
	text string
	do   func()
}

func (o onText) Write(p []byte) (int, error) {
	if strings.Contains(string(p), o.text) {
		o.do()
	}
	return o.to.Write(p)
}

func TestApplyInstallsAndUpdatesPackages(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	node := apitest.Node("n1")
	node.Total.Ports = resource.Ranges{{First: 1025, Last: 32000}}
	w.cluster.Do(state.PutNode{Node: node})
	apply := func(code int, text string, want ...string) {
		t.Helper()
		out, errs := w.run(code, text, "apply", "-", "--no-wait", "--name", "tools", "--prune")
		w.cluster.Settle()
		contains(t, out+errs, want...)
	}
	const hello, zookeeper = "{id: /a/hello, package: hello-world, dependencies: [zk]}\n---\n", "id: /a/zk\npackage: zookeeper\n"
	apply(cmdline.ExitOK, hello+zookeeper, "+ package /a/zk (zookeeper ", "+ package /a/hello (hello-world ", "smallest form")
	apply(cmdline.ExitOK, hello+zookeeper, "Nothing to change, 2 unchanged")
	exported, _ := w.run(cmdline.ExitOK, "", "export", "/a")
	apply(cmdline.ExitOK, exported, "Nothing to change, 2 unchanged")
	apply(cmdline.ExitOK, hello+zookeeper+"options: {nodes: {cpus: 0.75}}", "+ options.nodes.cpus: 0.75")
	apply(cmdline.ExitOK, "{id: /a/hello, package: hello-world, options: {hello: {message: 1.10}}}\n---\n"+zookeeper, `+ options.hello.message: "1.10"`, "- options.nodes.cpus")
	apply(cmdline.ExitUsage, zookeeper+"options:\n  nodes:\n    cpus: many\n---\n{id: b, package: nothing}\n---\n"+idleApp("/a/hello"),
		"input:5: options.nodes.cpus: ", "input:7: package: ", "/a/hello is installed from the package hello-world")
	apply(cmdline.ExitOK, idleApp("other"), "- package /a/hello", "? package /a/zk (no longer in the files, and stays; it has data")
	if _, ok := w.cluster.View().Service("/a/zk"); !ok {
		t.Error("the service was removed")
	}
}

func TestApplyNeedsAGrantForAllThatItTouches(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.run(cmdline.ExitOK, "{id: s, generate: true}", "apply", "-")
	user := apitest.User("ann", password, []dcos.Grant{{Path: "/apps", Actions: []string{auth.ActionFull}}, {Path: "/packages", Actions: []string{auth.ActionRead}}})
	w.cluster.Do(state.PutUser{User: user, Create: true})
	e, _, errs := w.env("", "auth", "login")
	if e.Environ = []string{"DCOS_USERNAME=ann", "DCOS_PASSWORD=" + password}; Run(t.Context(), e) != cmdline.ExitOK {
		t.Fatal(errs)
	}
	const uses = "secrets: {s: {source: s}}, env: {S: {secret: s}}"
	for text, grant := range map[string]string{
		"{id: t, generate: true}":                                     "write on /secrets/t",
		"{id: a, cmd: serve, " + uses + "}":                           "exec on /secrets/s",
		"{id: j, run: {cmd: serve, " + uses + "}}":                    "exec on /secrets/s",
		"{id: a, package: hello-world}":                               "write on /packages",
		"{id: a, cmd: serve, routes: [{listen: 25, protocol: tcp}]}":  "write on /edges",
		"{id: a, cmd: serve, networks: [{mode: container, name: n}]}": "write on /networks/n",
	} {
		_, errs := w.run(cmdline.ExitDenied, text, "apply", "-")
		contains(t, errs, grant)
	}
	w.run(cmdline.ExitOK, idleApp("a"), "apply", "-", "--no-wait")
}

func TestExportWritesAFolderAndOverwritesNothing(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.live()
	w.run(cmdline.ExitOK, idleApp("/shop/compose")+"---\n"+idleApp("/shop/a/web")+"---\n{id: shop.a.web, run: {cmd: date}}\n---\n"+idleApp("/other"), "apply", "-")
	dir := t.TempDir()
	w.run(cmdline.ExitOK, "", "export", "/shop", "-o", dir)
	text, err := os.ReadFile(filepath.Join(dir, "a", "web.yaml"))
	if want := "# yaml-language-server: $schema=../.schemas/app.json\nkind: app\n" + idleApp("/shop/a/web"); err != nil || string(text) != want {
		t.Errorf("got %q, %v", text, err)
	}
	schema, _ := w.run(cmdline.ExitOK, "", "schema", "app")
	if text, err := os.ReadFile(filepath.Join(dir, ".schemas", "app.json")); err != nil || string(text) != schema {
		t.Errorf("the schema is another one: %v", err)
	}
	_, errs := w.run(cmdline.ExitOK, "", "diff", dir)
	contains(t, errs, "3 unchanged")
	w.run(cmdline.ExitOK, "", "export", "/shop", "-o", dir)
	saveFiles(t, dir, "a/web.yaml", "# mine\n"+string(text))
	_, errs = w.run(cmdline.ExitConflict, "", "export", "/shop", "-o", dir)
	contains(t, errs, "1 file would be overwritten", "web.yaml")
	w.run(cmdline.ExitOK, "", "export", "/shop", "-o", dir, "--force")
	w.run(cmdline.ExitNotFound, "", "export", "/nothing")
	w.run(cmdline.ExitNotFound, "", "schema", "nothing")
}

const idleCompose = "services:\n  web: {image: a, scale: 0, network_mode: host}\n"

func TestAComposeFileDoesNotTakeThePlaceOfAFoldersDefinitions(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.live()
	dir := folderOf(t, "db.yaml", idleApp("/shop/db"), "realm.json", `{"id": "master"}`, ".dcosignore", "realm.json")
	w.run(cmdline.ExitOK, "", "apply", dir)
	saveFiles(t, dir, "compose.dev.yaml", idleCompose)
	_, errs := w.run(cmdline.ExitUsage, "", "apply", dir, "--prune")
	contains(t, errs, "db.yaml: this definition lies beside the compose file compose.dev.yaml", "1 problem")
	saveFiles(t, dir, ".dcosignore", "db.yaml")
	out, _ := w.run(cmdline.ExitFailed, "", "diff", dir)
	contains(t, out, "+ app /shop/web")
}

func TestPruneSparesAServiceWhoseProfileIsOff(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.live()
	dir := folderOf(t, "compose.yaml", idleCompose+"  admin: {image: a, scale: 0, network_mode: host, profiles: [tools]}\n")
	w.run(cmdline.ExitOK, "", "apply", dir, "--profile", "tools")
	if out, _ := w.run(cmdline.ExitOK, "", "apply", dir); out != "" {
		t.Errorf("without the profile: %q", out)
	}
	_, errs := w.run(cmdline.ExitUsage, "", "apply", dir, "--prune")
	contains(t, errs, "compose.yaml:3: --prune would remove /shop/admin only because its profile is off")
	saveFiles(t, dir, "compose.yaml", idleCompose)
	out, _ := w.run(cmdline.ExitOK, "", "apply", dir, "--prune")
	contains(t, out, "- app /shop/admin")
}

func TestAnApplyThatChangesNothingAsksTheRegistryOnce(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	var asked atomic.Int32
	var digit atomic.Value // of the digest, or "" while the registry is down
	w.tags = func(q *apply.Lookup) {
		asked.Add(1)
		if d, _ := digit.Load().(string); d != "" {
			q.Digest = "sha256:" + strings.Repeat(d, 64)
		} else {
			q.Err = dcos.ErrUnavailable
		}
	}
	w.live()
	for _, c := range []struct {
		digit, says, stored string
		lookups             int32
	}{
		{"1", `"create"`, "1", 2},
		{"1", `"unchanged"`, "1", 1},
		{"", "could not be looked up", "1", 1},
		{"2", "has moved", "2", 2},
	} {
		digit.Store(c.digit)
		out, _ := w.run(cmdline.ExitOK, idleApp("a")+"container: {docker: {image: 'shop:1'}}", "apply", "-", "--json")
		contains(t, out, c.says)
		if n := asked.Swap(0); n != c.lookups {
			t.Errorf("%+v: %d lookups", c, n)
		}
		out, _ = w.run(cmdline.ExitOK, "", "marathon", "app", "show", "/a")
		contains(t, out, "shop:1@sha256:"+c.stored)
	}
}

func TestAnApplyThatChangesNothingWorksWithMastersThatDoNotKnowKeepImages(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	current := w.server.Config.Handler
	w.server.Config.Handler = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		r.Body = io.NopCloser(strings.NewReader(strings.ReplaceAll(string(body), "keepImages", "notAField_")))
		current.ServeHTTP(rw, r)
	})
	w.attach()
	w.live()
	w.run(cmdline.ExitOK, idleApp("a"), "apply", "-")
	_, errs := w.run(cmdline.ExitOK, idleApp("a"), "apply", "-")
	contains(t, errs, "Nothing to change")
	_, errs = w.run(cmdline.ExitFailed, idleApp("a"), "apply", "-", "--keep-images")
	contains(t, errs, "unknown field")
}
