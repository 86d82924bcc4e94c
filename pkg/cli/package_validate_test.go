package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

// packageCopy returns a folder with the example package, in one of whose files a text
// is replaced.
func packageCopy(t *testing.T, file, old, with string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/hello")); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(dir, file)
	text, err := os.ReadFile(name)
	if err != nil || !strings.Contains(string(text), old) {
		t.Fatalf("%s does not contain %q: %v", file, old, err)
	}
	if err := os.WriteFile(name, []byte(strings.Replace(string(text), old, with, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestAPackageIsValidatedWithoutACluster(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	out, _ := w.run(cmdline.ExitOK, "", "package", "validate", "testdata/hello")
	if !strings.Contains(out, "hello 1.0.0 is valid") || !strings.Contains(out, "http 8080") {
		t.Errorf("got %s", out)
	}
	golden, err := os.ReadFile("testdata/hello-web-1.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if out, _ := w.run(cmdline.ExitOK, `{"web":{"greeting":"a<b"}}`, "package", "validate", "testdata/hello", "--options", "-", "--show", "web-1"); out != string(golden) {
		t.Errorf("got %s\nwant %s", out, golden)
	}
	if out, _ := w.run(cmdline.ExitOK, "", "package", "validate", "../../packages/R/redis/0"); !strings.Contains(out, "is valid") {
		t.Errorf("a package with an app template: %s", out)
	}
}

func TestValidateNamesKeywordsWithoutEffect(t *testing.T) {
	t.Parallel()
	dir := packageCopy(t, "config.json", `"type": "integer"`, `"type": "integer", "const": 2`)
	if _, warned := newWorld(t, false).run(cmdline.ExitOK, "", "package", "validate", dir); !strings.Contains(warned, "count/const has no effect") {
		t.Errorf("got %q", warned)
	}
}

func TestMistakesInAPackageAreNamedWithFileAndLine(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	for _, tt := range []struct{ file, old, with, want string }{
		{"service.yaml", "image:", "imge:", `service.yaml:6: pods.web.imge: unknown key, did you mean "image"?`},
		{"service.yaml", "web.greeting", "web.greting", `service.yaml:21: pods.web.files./srv/index.html: there is no .options.web.greting, did you mean "greeting"?`},
		{"service.yaml", "count: 1", "count: 0", "with the options in small: options: /web/count"},
		{"service.yaml", "64MiB", "64MB", `service.yaml:8: pods.web.mem: got "64MB"`},
		{"config.json", `"default": 2,`, `"default": 0,`, "options: /web/count"},
		{"config.json", `"default": 2,`, `"default": 2,,`, "config.json: line 16 is not JSON"},
		{"config.json", `"type": "integer"`, `"type": "whole"`, `config.json: it is not a JSON schema: /properties/web/properties/count/type`},
		{"package.json", `"name": "hello"`, `"name": "Hello"`, `package name "Hello"`},
		{"package.json", `"version"`, `"vrsion"`, `unknown field "vrsion"`},
	} {
		_, got := w.run(cmdline.ExitFailed, "", "package", "validate", packageCopy(t, tt.file, tt.old, tt.with))
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s with %s:\n%s\nwant %s", tt.file, tt.with, got, tt.want)
		}
	}
	w.run(cmdline.ExitUsage, "", "package", "validate", "testdata/nothing")
	w.run(cmdline.ExitUsage, "", "package", "validate", "testdata/hello", "--show", "web")
	w.run(cmdline.ExitNotFound, "", "package", "validate", "testdata/hello", "--show", "db-0")
}

// The guide explains this package, so that its text is one that works.
func TestTheGuideShowsTheExamplePackage(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../docs/reference/packages.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"package.json", "config.json", "service.yaml"} {
		text, err := os.ReadFile(filepath.Join("testdata/hello", name))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(guide), string(text)) {
			t.Errorf("docs/reference/packages.md does not contain testdata/hello/%s", name)
		}
	}
}
