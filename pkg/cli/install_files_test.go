package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestAPackageGetsUnitsCompletionsAndAPageForEachVisibleCommand(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	dir := t.TempDir()
	w.run(cmdline.ExitOK, "", "install", "files", dir)
	for name, want := range map[string]string{
		"units/dcos.service":       "ExecStart=/usr/bin/dcos master --config /etc/dcos/config.yaml\n",
		"units/dcos-agent.service": "ExecStart=/usr/bin/dcos agent --config /etc/dcos/config.yaml\n",
		"completions/dcos":         "complete -o default -F __start_dcos dcos",
		"completions/_dcos":        "#compdef dcos",
		"completions/dcos.fish":    "complete -c dcos",
		"man/dcos.1.gz":            "\x1f\x8b",
		"man/dcos-install.1.gz":    "\x1f\x8b",
	} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s: %v, want %q in:\n%.400s", name, err, want, text)
		}
	}
	if found, err := filepath.Glob(filepath.Join(dir, "man", "dcos-install-files*")); err != nil || len(found) > 0 {
		t.Errorf("hidden commands have pages: %v, %v", found, err)
	}
}
