package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/workloads"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestNothingIsPrunedWhileAPartCannotBeRead(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.live()
	for want, spoil := range map[string]func(string) error{
		"common: it cannot be followed": func(name string) error { return os.Symlink("gone", name) },
		"common: this link":             func(name string) error { return os.Symlink(t.TempDir(), name) },
		"submodule is empty":            func(name string) error { return os.Mkdir(name, 0o700) },
		"common.yaml: it is blank":      func(name string) error { return os.WriteFile(name+".yaml", []byte("\n"), 0o600) },
	} {
		w.run(cmdline.ExitOK, idleApp("web")+"---\n"+idleApp("login"), "apply", "-", "--name", "shop")
		dir := folderOf(t, "web.yaml", idleApp("web"), ".gitmodules", "[submodule \"c\"]\n\tpath = common\n")
		if err := spoil(filepath.Join(dir, "common")); err != nil {
			t.Fatal(err)
		}
		_, errs := w.run(cmdline.ExitUsage, "", "apply", dir, "--name", "shop", "--prune")
		contains(t, errs, want, "--prune would remove /login")
		_, errs = w.run(cmdline.ExitOK, "", "apply", dir, "--name", "shop")
		contains(t, errs, want)
	}
	_, errs := w.run(cmdline.ExitUsage, idleApp("web"), "apply", "-", t.TempDir(), "--name", "shop", "--prune")
	contains(t, errs, "it holds no definitions")
}

func TestApplyNamesWhatPastingHasAdded(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	for text, want := range map[string]string{
		"id:\u00a0/a\ncmd: b": "no-break", "id: a\ncmd: b\nenv:\n\u00a0 A: b": "no-break", "```yaml\nid: a\n```": "fence",
		"services:\n  web:\n    image:\u00a0a": "no-break",
	} {
		if _, errs := w.run(cmdline.ExitUsage, text, "diff", "-"); strings.Count(errs, want) != 1 {
			t.Errorf("%q: %s", text, errs)
		}
	}
}

func TestTheFlagsAndVariablesOfComposeAreHonouredOrNamed(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	dir := folderOf(t, "compose.yaml", idleCompose, "compose.override.yaml", "services: {web: {image: dev}}", "prod.yaml", "services: {web: {image: prod}}",
		".env", "COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=compose.yaml,prod.yaml\nCOMPOSE_REMOVE_ORPHANS=1\n")
	out, errs := w.run(cmdline.ExitFailed, "", "diff", dir)
	contains(t, out+errs, "instances of prod", "COMPOSE_REMOVE_ORPHANS: has no effect")
	for flag, want := range map[string]string{"--remove-orphans": "use --prune", "-p": "use --name", "--nothing": "unknown flag"} {
		_, errs = w.run(cmdline.ExitUsage, "", "apply", dir, flag)
		contains(t, errs, want)
	}
	_, errs = w.run(cmdline.ExitFailed, idleApp("a"), "diff", "-", "--profile", "b")
	contains(t, errs, "--profile has no effect")
	_, errs = w.run(cmdline.ExitFailed, "", "diff", folderOf(t, "compose.yaml", idleCompose, "docker-compose.yml", idleCompose))
	contains(t, errs, "docker-compose.yml: it is not read")
}

func TestChangesByHandToAPackageAreNamedBeforeTheyAreReset(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.cluster.Do(state.PutNode{Node: apitest.Node("n1")})
	w.live()
	const hello = "id: /hello\npackage: hello-world\noptions:\n  service: {instances: 0}\n"
	w.run(cmdline.ExitOK, hello, "apply", "-")
	if _, errs := w.run(cmdline.ExitOK, hello, "diff", "-"); strings.Contains(errs, "by hand") {
		t.Error(errs)
	}
	w.run(cmdline.ExitOK, "", "marathon", "app", "update", "/hello", "mem=77", "cpus=0.7")
	_, errs := w.run(cmdline.ExitOK, hello, "diff", "-")
	contains(t, errs, "by hand (cpus, mem), and that stays")
	out, errs := w.run(cmdline.ExitFailed, hello+"  hello: {message: b}", "diff", "-")
	contains(t, out+errs, "~ app.mem: 77", "resets")
	_, errs = w.run(cmdline.ExitOK, `{"service": {"cpus": 0.7}}`, "package", "update", "hello-world", "--options", "-", "--yes")
	contains(t, errs, "reset what was changed by hand: mem", "were reset (mem)")
}

func TestAChangeAtTheEndOfALongValueIsShown(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.live()
	long := idleApp("a") + "env:\n  A: " + strings.Repeat("x", workloads.MaxShownValue)
	w.run(cmdline.ExitOK, long+"old", "apply", "-")
	out, _ := w.run(cmdline.ExitFailed, long+"new", "diff", "-")
	contains(t, out, "xold", "xnew")
}
