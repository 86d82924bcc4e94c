package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestAnInterruptionEndsAQuestion(t *testing.T) {
	t.Parallel()
	in, out := io.Pipe() // nobody answers
	defer out.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	e := &cmdline.Env{Args: []string{"install", "init"}, In: in, Out: io.Discard, Err: io.Discard, Home: t.TempDir(), TTY: true}
	if code := Run(ctx, e); code != cmdline.ExitInterrupted {
		t.Errorf("exit code %d, want %d", code, cmdline.ExitInterrupted)
	}
}

func TestAWrongListOfMachinesOrBinaryIsAMistakeOfTheUser(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	dir := t.TempDir()
	bad, good := filepath.Join(dir, "bad.yaml"), filepath.Join(dir, "good.yaml")
	for name, text := range map[string]string{bad: "masters: [a, b]\n", good: "masters: [127.0.0.1]\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, stderr := w.run(cmdline.ExitUsage, "", "install", "--hosts", bad)
	contains(t, stderr, "expected 1, 3 or 5")
	_, stderr = w.run(cmdline.ExitUsage, "", "upgrade", "--hosts", good, "--to", good)
	contains(t, stderr, "is no program for Linux")
}

func TestCloudInitWarnsOfABinaryThatNothingChecks(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	w.run(cmdline.ExitOK, "", "install", "init", "10.0.0.1", "--output", file)
	for flags, want := range map[string]bool{
		"--url http://files.test/dcos":                                     true,
		"--url https://files.test/dcos":                                    false,
		"--url http://files.test/dcos --sha256 " + strings.Repeat("0", 64): false,
	} {
		_, said := w.run(cmdline.ExitOK, "", append([]string{"install", "cloud-init", "--hosts", file, "--role", "agent"}, strings.Fields(flags)...)...)
		if strings.Contains(said, "add --sha256") != want {
			t.Errorf("%s: %q", flags, said)
		}
	}
}
