//go:build proof

package integration

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// releases are the commits whose command lines must work with every later master.
var releases = map[string]string{"promised": promised, "level3": "556ffe1ecb120113b472b23028e76b5a1cb79c69", "level4": level4}

func TestReleasedCommandLinesWorkWithThisMaster(t *testing.T) {
	parallel(t)
	for name, commit := range releases {
		t.Run(commit[:8], func(t *testing.T) {
			d := startDev(t, "--data-dir", t.TempDir())
			old := *d
			old.binary = binaryOf(t, name, commit)
			doesTheDaysWork(t, &old)
			keepsSecretVariables(t, &old, d)
			savesASnapshot(t, &old, d, strings.HasPrefix(commit, "aaa88295"))
			old.must(t, "marathon", "app", "remove", "/clock")
			d.allEnded(t)
			if err := d.stop(syscall.SIGTERM); err != nil {
				t.Error(err)
			}
		})
	}
}

// doesTheDaysWork runs the commands that scripts use most.
func doesTheDaysWork(t *testing.T, d *dev) {
	const app = `{"id": "/clock", "cmd": "echo tick; exec sleep 1000", "cpus": 0.1, "mem": 32}`
	if _, errs, code := d.run(t, app, "marathon", "app", "add", "--wait"); code != 0 {
		t.Fatalf("add an app: exit code %d: %s", code, errs)
	}
	for _, step := range [][2]string{
		{"marathon app update /clock mem=48 --wait", ""},
		{"marathon app restart /clock --wait", ""},
		{"marathon app list", "/clock"},
		{"marathon app show /clock", `"mem": 48`},
		{"marathon deployment list --json", "[]"},
		{"task list --json", `"/clock"`},
		{"task exec /clock echo inside", "inside"},
		{"task log /clock", "tick"},
		{"task ls /clock", "stdout"},
		{"why /clock", "runs as wanted"},
		{"node list", "ACTIVE"},
		{"master list --json", `"id"`},
		{"package search hello", "hello-world"},
		{"package describe redis", "redis"},
		{"package install hello-world --yes", ""},
		{"package list", "hello-world"},
		{"user list", "admin"},
		{"volume list --json", "[]"},
		{"events", "/clock"},
		{"package uninstall hello-world --yes", ""},
	} {
		if out := d.must(t, strings.Fields(step[0])...); !strings.Contains(out, step[1]) {
			t.Errorf("dcos %s printed no %q:\n%s", step[0], step[1], out)
		}
	}
	if _, errs, code := d.run(t, "", "marathon", "app", "show", "/none"); code != 3 {
		t.Errorf("show a missing app: exit code %d, want 3: %s", code, errs)
	}
}

// keepsSecretVariables checks that the old command line reads and changes an app that has a
// variable from a secret.
func keepsSecretVariables(t *testing.T, old, built *dev) {
	const app = `{"id": "/shop", "cmd": "true", "instances": 0, "env": {"KEY": {"secret": "k"}}, "secrets": {"k": {"source": "/key"}}}`
	if _, errs, code := built.run(t, app, "marathon", "app", "add", "--wait"); code != 0 {
		t.Fatalf("add an app: exit code %d: %s", code, errs)
	}
	old.must(t, "marathon", "app", "list")
	if _, errs, code := old.run(t, old.must(t, "marathon", "app", "show", "/shop"), "marathon", "app", "update", "/shop", "--wait"); code != 0 {
		t.Errorf("send back what was shown: exit code %d: %s", code, errs)
	}
	if out := built.must(t, "marathon", "app", "show", "/shop"); !strings.Contains(out, `"secret": "k"`) {
		t.Errorf("the variable is gone:\n%s", out)
	}
}

// savesASnapshot checks that the old command line saves a snapshot that this build
// restores, and that it refuses to restore itself. One that knows of later levels reads only their checksum.
func savesASnapshot(t *testing.T, old, built *dev, knowsOfLater bool) {
	dir := t.TempDir()
	file := filepath.Join(dir, "backup.snap")
	var saved, read struct {
		Level int `json:"feature_level"`
		Index int
		Rows  map[string]int
	}
	if err := json.Unmarshal([]byte(old.must(t, "master", "snapshot", "save", file, "--json")), &saved); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(built.must(t, "master", "snapshot", "inspect", file, "--json")), &read); err != nil {
		t.Fatal(err)
	}
	rows, advice := read.Rows, "restore it with a dcos of feature level"
	if knowsOfLater {
		rows, advice = nil, "install the version that the other masters run"
	}
	if read.Level != newestLevel || read.Index != saved.Index || read.Rows["apps"] == 0 || !maps.Equal(rows, saved.Rows) {
		t.Errorf("the old command line saved %+v, this one reads %+v", saved, read)
	}
	restore := []string{
		"master", "snapshot", "restore", file, "--secrets", filepath.Join(built.dataDir, "master", "secrets.pem"), "--data-dir", filepath.Join(dir, "data"),
	}
	if _, errs, code := old.run(t, "", restore...); code == 0 || !strings.Contains(errs, advice) {
		t.Errorf("restore with the old command line: exit code %d: %s", code, errs)
	}
	built.must(t, restore...)
}
