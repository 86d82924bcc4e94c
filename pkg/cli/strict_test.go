package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestStrictRefusesWhatIsOtherwiseAWarning(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	const doc = `{"id":"/a","cmd":"sleep 1","instances":0,"owner":"x"}`
	if _, said := w.run(cmdline.ExitFailed, doc, "marathon", "app", "add", "--strict"); !strings.Contains(said, "/owner: unknown field") {
		t.Errorf("strict: %s", said)
	}
	if _, said := w.run(cmdline.ExitOK, doc, "marathon", "app", "add", "--no-wait"); !strings.Contains(said, "Warning: /a: /owner is an unknown field") {
		t.Errorf("not strict: %s", said)
	}
	dir := packageCopy(t, "package.json", `"version"`, `"support": "none", "version"`)
	for _, command := range []string{"validate", "install"} {
		if _, said := w.run(cmdline.ExitFailed, "", "package", command, dir, "--strict"); !strings.Contains(said, `unknown field "support"`) {
			t.Errorf("package %s: %s", command, said)
		}
	}
}
