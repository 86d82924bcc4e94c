package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

// writeRing writes the package ring below a folder.
func writeRing(t *testing.T, dir, version string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range ring {
		text := strings.Replace(string(text), `"version":"1.0"`, `"version":"`+version+`"`, 1)
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(name)), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestFoldersAreRepositoriesAndPackages(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1", "n2", "n3")
	dir := t.TempDir()
	writeRing(t, filepath.Join(dir, "R", "ring", "4"), "4.0")
	writeRing(t, filepath.Join(dir, "draft"), "5.0")
	out, errs := w.run(cmdline.ExitOK, "", "package", "repo", "add", "--index", "0", "mine", dir)
	contains(t, out, "Added repository mine with 1 package\n")
	if errs != "" {
		t.Errorf("warnings: %s", errs)
	}
	out, _ = w.run(cmdline.ExitOK, "", "package", "repo", "list")
	contains(t, out, "mine     uploaded:mine\nBundled  bundled\n")
	out, _ = w.run(cmdline.ExitOK, "", "package", "install", "ring", "--yes")
	contains(t, out, "Installed ring 4.0 as /ring")
	out, _ = w.run(cmdline.ExitOK, "", "package", "update", filepath.Join(dir, "draft"), "--yes")
	contains(t, out, "Updating /ring")
	out, _ = w.run(cmdline.ExitOK, "", "package", "list")
	contains(t, out, "5.0")
	w.run(cmdline.ExitOK, "", "package", "repo", "remove", "mine")
	_, errs = w.run(cmdline.ExitNotFound, "", "package", "repo", "remove", "mine")
	contains(t, errs, "there is no repository [mine]")
	out, _ = w.run(cmdline.ExitOK, "", "package", "repo", "pack", dir)
	contains(t, out, `{"packages":[`, `"releaseVersion":4`)
	_, errs = w.run(cmdline.ExitUsage, "", "package", "repo", "add", "empty", t.TempDir())
	contains(t, errs, "no folder there has a package.json")
	_, errs = w.run(cmdline.ExitUsage, "", "package", "repo", "add", "far", "repo.example")
	contains(t, errs, "begins with https://")
}
