package cli

import (
	"strings"
	"testing"
)

func TestOneLineOfInputLosesWhatShellsAdd(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"word": "word", "word\n": "word", "word\r\n": "word", " two words \n": " two words ", "\uFEFFword\r\n": "word", "\xff\xfew\x00\r\x00\n\x00": "w",
		"two\nlines\n": "two\nlines\n", "word\n\n": "word\n\n", "\xffbytes\n": "\xffbytes\n", "zero\x00 byte\n": "zero\x00 byte\n",
	} {
		if got := string(singleLine([]byte(in))); got != want {
			t.Errorf("%q becomes %q, want %q", in, got, want)
		}
	}
}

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
	run(exitUsage, "", "set /key hunter2", "only the secret's path")
	run(exitUsage, "", "set /key=hunter2", "only the secret's path")
	run(exitUsage, "", "set /key --file hunter2", "cannot be read")
	run(exitUsage, "\n", "set /key", "the value is empty")
	run(exitUsage, "", "set /key --length 20", "need --generate")
	run(exitUsage, strings.Repeat("x", 1<<20), "set /key", "larger than 64 KiB")
	run(exitOK, "", "list", "no secrets")
	run(exitOK, "hunter2\r\n", "set key", "/key is set, as version 1")
	run(exitOK, "hunter2", "set /key --file -", "has this value already")
	run(exitOK, "", "set /key --generate", "keeps its value")
	run(exitOK, "", "set /key --generate --replace --dry-run", "a random value, as version 2")
	run(exitOK, "", "set /key --generate --replace", "version 2")
	run(exitOK, "", "restore /key", "the value of version 1 again, as version 3")
	w.run(exitOK, `{"id":"/web","cmd":"serve","secrets":{"k":{"source":"key"}},"env":{"KEY":{"secret":"k"}}}`, "marathon", "app", "add", "--no-wait")
	run(exitOK, "", "show /key", "restored from 1", "generated", "variable KEY")
	run(exitOK, "", "list /shop --json", "[]")
	run(exitConflict, "", "remove /key", "is used by app /web")
	run(exitOK, "", "remove /key --force", "`dcos secret restore /key` brings it back")
	run(exitOK, "", "list", "removed", "/web")
	run(exitOK, "", "restore /key", "version 3")
	run(exitUsage, "", "remove /key --force --purge", "its 3 values", "--yes")
	run(exitOK, "", "remove /key --force --purge --yes", "with all its values")
	run(exitOK, "", "show /key", "is missing")
}
