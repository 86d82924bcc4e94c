package integration

import (
	"bufio"
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/leak"
)

// The page leads from the login link to a first service, and shows the same as the
// command line. With DCOS_TEST_SHOTS=DIR the tests of the page save screenshots in DIR.
func TestPageOfANewCluster(t *testing.T) {
	dir := t.TempDir()
	leak.Check(t, leak.Scope{Match: []string{dir}})
	d := startDev(t, "--data-dir", dir)
	d.browse(t, "whole")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("stop dcos dev: %v", err)
	}
}

// browse runs a story of browser.mjs against a cluster on this machine.
func (d *dev) browse(t *testing.T, story string) {
	t.Helper()
	browse(t, story, append([]string{"DCOS_URL=" + d.url, "DCOS_LOGIN=" + d.url + "/#/login?token=" + d.login, "DCOS_BIN=" + d.binary}, d.env...), nil)
}

// browse runs a story of browser.mjs. asked is called for each line in which the story
// asks for something. The test must not be parallel: Chromium drops its connections when
// this machine's addresses change, as they do when test hosts start.
func browse(t *testing.T, story string, env []string, asked func(line string)) {
	t.Helper()
	browserTools(t)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	script := exec.CommandContext(ctx, "node", "browser.mjs")
	script.Env = append([]string{"STORY=" + story, "SHOTS=" + os.Getenv("DCOS_TEST_SHOTS")}, env...)
	var failures bytes.Buffer
	script.Stderr = &failures
	script.Cancel = func() error { return script.Process.Signal(os.Interrupt) } // on SIGINT it closes its browser
	script.WaitDelay = 10 * time.Second
	out, err := script.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := script.Start(); err != nil {
		t.Fatal(err)
	}
	passed := false
	for lines := bufio.NewScanner(out); lines.Scan(); {
		t.Log(lines.Text())
		passed = passed || lines.Text() == "the page passed"
		if asked != nil && strings.HasPrefix(lines.Text(), "please ") {
			asked(lines.Text())
		}
	}
	if err := script.Wait(); err != nil || !passed {
		t.Fatalf("the page failed in the story %s: %v\n%s", story, err, failures.String())
	}
}

// browserTools installs the tools pinned in ui/package-lock.json unless they are
// up to date.
func browserTools(t *testing.T) {
	t.Helper()
	ui := filepath.Join(root, "ui")
	have, err := os.Stat(filepath.Join(ui, "node_modules", ".package-lock.json"))
	want, werr := os.Stat(filepath.Join(ui, "package-lock.json"))
	if werr != nil {
		t.Fatal(werr)
	}
	if err == nil && !have.ModTime().Before(want.ModTime()) {
		return
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "npm", "--prefix", ui, "ci", "--no-audit", "--no-fund").CombinedOutput(); err != nil {
		t.Fatalf("install the page's tools (npm --prefix ui ci): %v\n%s", err, out)
	}
}
