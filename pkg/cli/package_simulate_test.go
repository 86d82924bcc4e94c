package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestAPackageIsSimulatedWithoutACluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"package.json": `{"packagingVersion":"4.0","name":"ring","version":"1","maintainer":"a@example.org","description":"a ring"}`,
		"config.json":  `{"type":"object","properties":{"count":{"type":"integer","default":2,"maximum":3}}}`,
		"service.yaml": "small: {count: 1}\npods:\n  node: {count: \"{{ .options.count }}\", image: \"busybox:1\", command: serve}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	w := newWorld(t, false)
	out, _ := w.run(cmdline.ExitOK, "", "package", "simulate", dir)
	for _, want := range []string{"The service is deployed\n", "node-1 works on host-2", "One more instance: count from 2 to 3", "The service is uninstalled\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in:\n%s", want, out)
		}
	}
	if out, _ := w.run(cmdline.ExitOK, "", "package", "simulate", dir, "--nodes", "1"); strings.Contains(out, "node-1 ") {
		t.Errorf("a single machine has the small form:\n%s", out)
	}
	if out, _ := w.run(1, "", "package", "simulate", dir, "--mem", "64"); !strings.Contains(out, "It does not end: plan deploy, node-0") {
		t.Errorf("what does not fit:\n%s", out)
	}
	if _, errs := w.run(cmdline.ExitUsage, "", "package", "simulate", dir, "--nodes", "0"); !strings.Contains(errs, "--nodes") {
		t.Errorf("error %q", errs)
	}
}
