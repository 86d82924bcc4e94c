package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestSecretsAreSetShownRemovedAndRestored(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	run := func(code int, in, args string, want ...string) {
		t.Helper()
		out, errs := w.run(code, in, append([]string{"secret"}, strings.Fields(args)...)...)
		if contains(t, out+errs, want...); strings.Contains(out+errs, "hunter") {
			t.Errorf("secret %s shows a value: %s%s", args, out, errs)
		}
	}
	run(cmdline.ExitUsage, "", "set /key hunter2", "only the secret's path")
	run(cmdline.ExitUsage, "", "set /key=hunter2", "only the secret's path")
	run(cmdline.ExitUsage, "", "set /key --file hunter2", "cannot be read")
	run(cmdline.ExitUsage, "\n", "set /key", "the value is empty")
	run(cmdline.ExitUsage, "", "set /key --length 20", "need --generate")
	run(cmdline.ExitUsage, strings.Repeat("x", 1<<20), "set /key", "larger than 64 KiB")
	run(cmdline.ExitOK, "", "list", "no secrets")
	run(cmdline.ExitOK, "hunter2\r\n", "set key", "/key is set, as version 1")
	run(cmdline.ExitOK, "hunter2", "set /key --file -", "has this value already")
	run(cmdline.ExitOK, "", "set /key --generate", "keeps its value")
	run(cmdline.ExitOK, "", "set /key --generate --replace --dry-run", "a random value, as version 2")
	run(cmdline.ExitOK, "", "set /key --generate --replace", "version 2")
	run(cmdline.ExitOK, "", "restore /key", "the value of version 1 again, as version 3")
	w.run(cmdline.ExitOK, `{"id":"/web","cmd":"serve","secrets":{"k":{"source":"key"}},"env":{"KEY":{"secret":"k"}}}`, "marathon", "app", "add", "--no-wait")
	run(cmdline.ExitOK, "", "show /key", "restored from 1", "generated", "variable KEY")
	run(cmdline.ExitOK, "", "list /shop --json", "[]")
	run(cmdline.ExitConflict, "", "remove /key", "is used by app /web")
	run(cmdline.ExitOK, "", "remove /key --force", "`dcos secret restore /key` brings it back")
	run(cmdline.ExitOK, "", "list", "removed", "/web")
	run(cmdline.ExitOK, "", "restore /key", "version 3")
	run(cmdline.ExitUsage, "", "remove /key --force --purge", "its 3 values", "--yes")
	run(cmdline.ExitOK, "", "remove /key --force --purge --yes", "with all its values")
	run(cmdline.ExitOK, "", "show /key", "is missing")
}
