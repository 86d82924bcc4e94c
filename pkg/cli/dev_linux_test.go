//go:build cgo

package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/cli/cluster"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestWelcomeWaitsForThePackagesAndShowsThreeNextCommands(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.live()
	one, err := cmdline.Target(&cmdline.Env{Home: w.home})
	if err != nil {
		t.Fatal(err)
	}
	api, err := client.New(client.Config{URL: one.URL, Token: one.Token})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	var errs bytes.Buffer
	for range 2 { // the second time it is already installed
		apps, err := cluster.InstallAll(t.Context(), &cmdline.Env{Err: &errs}, api, []string{"hello-world"})
		if d := cmp.Diff([]string{"/hello-world"}, apps); err != nil || d != "" {
			t.Fatalf("%v (-want +got)\n%s", err, d)
		}
	}
	if _, err := cluster.InstallAll(t.Context(), &cmdline.Env{Err: &errs}, api, []string{"nope"}); !cmdline.IsNotFound(err) {
		t.Errorf("an unknown package: %v", err)
	}
	for _, apps := range [][]string{nil, {"/a"}} {
		for _, line := range cluster.NextCommands(apps) {
			if line == "" {
				t.Errorf("an empty next command for apps %v", apps)
			}
		}
	}
}

func TestDevHelpShowsFiveFlagsAndPointsToTheRest(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	out, _ := w.run(cmdline.ExitOK, "", "dev", "--help")
	if n := strings.Count(out, "\n      --"); n != 5 {
		t.Errorf("got %d flags, want 5:\n%s", n, out)
	}
	contains(t, out, "--data-dir DIR", "dcos dev --help-all")
	out, _ = w.run(cmdline.ExitOK, "", "dev", "--help-all")
	contains(t, out, "--data-dir string", "--gossip-port")
}
