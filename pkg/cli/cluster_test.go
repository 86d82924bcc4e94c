package cli

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/cli/cluster"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/profile"
)

func TestClustersAreListedRenamedAttachedAndRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	known := profile.Dir(filepath.Join(w.home, ".dcos"))
	if err := known.Write(profile.Cluster{ID: "dead", Name: "dead", URL: "http://127.0.0.1:1"}); err != nil {
		t.Fatal(err)
	}
	var rows []cluster.ClusterRow
	out, _ := w.run(cmdline.ExitOK, "", "cluster", "list", "--json")
	if err := json.Unmarshal([]byte(out), &rows); err != nil || len(rows) != 2 {
		t.Fatalf("%v: %s", err, out)
	}
	want := []cluster.ClusterRow{
		{ID: "dead", Name: "dead", Status: "UNAVAILABLE", URL: "http://127.0.0.1:1"},
		{Attached: true, ID: "c0ffee00-0000-4000-8000-000000000001", Name: "test", Status: "AVAILABLE", URL: w.server.URL, Version: "0.1.0"},
	}
	if d := cmp.Diff(want, rows); d != "" {
		t.Errorf("(-want +got)\n%s", d)
	}
	out, _ = w.run(cmdline.ExitOK, "", "cluster", "list")
	contains(t, out, "*  test", "   dead")
	w.run(cmdline.ExitConflict, "", "cluster", "rename", "test", "dead")
	w.run(cmdline.ExitOK, "", "cluster", "rename", "test", "mine")
	w.run(cmdline.ExitOK, "", "cluster", "attach", "dead")
	w.run(cmdline.ExitUnreachable, "", "node", "list")
	w.run(cmdline.ExitOK, "", "cluster", "attach", "mine")
	w.run(cmdline.ExitOK, "", "cluster", "remove", "--unavailable")
	w.run(cmdline.ExitNotFound, "", "cluster", "remove", "dead")
	w.run(cmdline.ExitOK, "", "cluster", "remove", "mine")
	_, errs := w.run(cmdline.ExitNotFound, "", "node", "list")
	contains(t, errs, "no cluster is attached", "dcos cluster setup URL")
}

func TestSetupTrustsOnlyTheCertificateThatWasAgreedTo(t *testing.T) {
	t.Parallel()
	w := newWorld(t, true)
	sum := sha256.Sum256(w.secrets.CA.Cert().Raw)
	sha := hex.EncodeToString(sum[:])
	login := []string{"DCOS_USERNAME=admin", "DCOS_PASSWORD=" + password}
	setup := func(code int, in string, tty bool, args ...string) string {
		t.Helper()
		e, out, errs := w.env(in, append([]string{"cluster", "setup", w.server.URL}, args...)...)
		e.Environ, e.TTY = login, tty
		if got := Run(t.Context(), e); got != code {
			t.Fatalf("setup %v: exit code %d, want %d: %s%s", args, got, code, out, errs)
		}
		return errs.String()
	}
	contains(t, setup(cmdline.ExitUsage, "", false), sha, "--fingerprint "+sha)
	contains(t, setup(cmdline.ExitDenied, "", false, "--fingerprint", strings.Repeat("00", 32)), "does not have the given fingerprint")
	contains(t, setup(cmdline.ExitFailed, "n\n", true), "was not set up")
	if _, err := os.Stat(filepath.Join(w.home, ".dcos")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a failed setup left files behind: %v", err)
	}
	setup(cmdline.ExitOK, "", false, "--fingerprint", strings.ToUpper(sha))
	w.run(cmdline.ExitOK, "", "node", "list")
	setup(cmdline.ExitOK, "y\n", true, "--name", "mine")
	out, _ := w.run(cmdline.ExitOK, "", "cluster", "list")
	contains(t, out, "mine", "AVAILABLE")
	setup(cmdline.ExitOK, "", false, "--insecure")

	// The same address with another CA is a different cluster.
	setup(cmdline.ExitOK, "", false, "--no-check")
	other := newWorld(t, true)
	known := profile.Dir(filepath.Join(w.home, ".dcos"))
	one, err := known.Read("c0ffee00-0000-4000-8000-000000000001")
	if err != nil {
		t.Fatal(err)
	}
	one.URL = other.server.URL
	if err := known.Write(one); err != nil {
		t.Fatal(err)
	}
	_, errs := w.run(cmdline.ExitUnreachable, "", "node", "list")
	contains(t, errs, "is not trusted", "dcos cluster setup URL")
}
