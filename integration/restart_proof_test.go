//go:build proof

package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// promised is a commit whose stored data all later builds must be able to read.
const promised = "b2694114bc29e35063993d225bd31ae9547ea5df"

// belongings is what must survive a restart.
type belongings struct {
	task   client.Task
	volume string
	lines  string // content of the volume
}

const (
	someone  = "ann"
	password = "correct horse battery"
)

// devOf starts `dcos dev` of another build with a data directory.
func devOf(t *testing.T, binary, dir string) *dev {
	t.Helper()
	d := &dev{dataDir: dir, binary: binary, env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir()}}
	d.program = start(t, "", d.env, binary, "dev", "--data-dir", dir)
	d.url = d.says(t, time.Minute, urlLine)[1]
	d.api = d.admin(t)
	return d
}

// moveIn creates a user and an app that writes to its volume.
func (d *dev) moveIn(t *testing.T) belongings {
	t.Helper()
	grants := []client.Grant{{Path: "/apps", Actions: []string{"read"}}}
	if _, err := d.api.CreateUser(t.Context(), client.User{ID: someone, Password: password, Grants: grants}); err != nil {
		t.Fatal(err)
	}
	d.define(t, keeper("/keeper", 1, nil))
	b := belongings{task: d.runningTasks(t, "/keeper", 1)[0]}
	eventually(t, time.Minute, "the task has written to its volume", func() (err error) {
		b.volume, b.lines, err = d.volume(t)
		return err
	})
	return b
}

// volume returns the id and the content of the only volume.
func (d *dev) volume(t *testing.T) (id, lines string, err error) {
	t.Helper()
	all, err := client.All(t.Context(), d.api.Volumes, client.Query{})
	if err != nil || len(all) != 1 || all[0].State != "attached" {
		return "", "", fmt.Errorf("volumes %+v, want an attached one: %w", all, errors.Join(err, errors.New("not yet")))
	}
	files, err := filepath.Glob(filepath.Join(d.dataDir, "agent", "volumes", "*", "data", "lines"))
	if err != nil || len(files) != 1 {
		return "", "", fmt.Errorf("files %v, %w", files, errors.Join(err, errors.New("want one")))
	}
	b, err := os.ReadFile(files[0])
	if err == nil && len(b) == 0 {
		err = errors.New("the volume is empty")
	}
	return all[0].ID, string(b), err
}

// finds checks that the same task runs with its volume and that the user can log
// in.
func (d *dev) finds(t *testing.T, want belongings) {
	t.Helper()
	if k := d.runningTasks(t, "/keeper", 1)[0]; k.ID != want.task.ID {
		t.Errorf("task %s is running, want %s", k.ID, want.task.ID)
	}
	eventually(t, time.Minute, "the volume is unchanged", func() error {
		volume, lines, err := d.volume(t)
		if err == nil && (volume != want.volume || lines != want.lines) {
			err = fmt.Errorf("volume is %s with %q, was %s with %q", volume, lines, want.volume, want.lines)
		}
		return err
	})
	if _, err := d.api.As("").Login(t.Context(), someone, password); err != nil {
		t.Errorf("log in as the user: %v", err)
	}
}

// moveOut removes the app and stops dev.
func (d *dev) moveOut(t *testing.T) {
	t.Helper()
	d.must(t, "marathon", "app", "remove", "/keeper")
	d.allEnded(t)
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
}

// The feed of changes covers ten minutes, so it lacks most of the log of an older
// cluster when that restarts.
func TestRestartOfAClusterElevenMinutesOld(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	d := startDev(t, "--data-dir", dir)
	all := d.moveIn(t)
	throughout(t, 11*time.Minute, "the task keeps running", func() error {
		k, err := d.api.Task(t.Context(), all.task.ID)
		if err == nil && k.State != "running" {
			err = fmt.Errorf("it is %s", k.State)
		}
		return err
	})
	d.define(t, map[string]any{"id": "/late", "cmd": "sleep 1000", "instances": 0})
	for range 8 { // the outcome depends on timing, so repeat it
		if err := d.stop(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		d = startDev(t, "--data-dir", dir)
		d.finds(t, all)
	}
	d.moveOut(t)
}

func TestUpgradeKeepsAppVolumeAndUser(t *testing.T) {
	dir := t.TempDir()
	t.Cleanup(func() { noGroups(t, dir) })
	d := devOf(t, binaryOf(t, "promised", promised), dir)
	all := d.moveIn(t)
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	d = startDev(t, "--data-dir", dir)
	d.finds(t, all)
	if out := d.must(t, "cluster", "status"); !strings.Contains(out, "1 of 1 healthy") {
		t.Errorf("status:\n%s", out)
	}
	d.moveOut(t)
}
