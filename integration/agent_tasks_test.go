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

	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/integration/leak"
	"github.com/dcos-go/dcos/pkg/client"
)

// param returns an option of `docker run` in the format of an app's parameters.
func param(key, value string) map[string]any { return map[string]any{"key": key, "value": value} }

// TestAgentProcessOptionsAreDockers checks how a task's process is set up. Each
// row is an option of `docker run` or a field of Mesos's linux_info, with the
// documented result.
func TestAgentProcessOptionsAreDockers(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	leak.Check(t, leak.Scope{Match: []string{dir}})
	reg := images.Serve(t, "127.0.0.1:0", "busybox:1")
	const caps = `grep -E '^Cap(Eff|Bnd|Amb)' /proc/self/status | tr -d '\n\t'; echo`
	text := func(eff, bnd, amb uint64) string {
		return fmt.Sprintf("CapEff:%016xCapBnd:%016xCapAmb:%016x\n", eff, bnd, amb)
	}
	const usual, kill, netAdmin = 0xa80425fb, 1 << 5, 1 << 12
	mesos := func(linux map[string]any) map[string]any {
		return map[string]any{"type": "MESOS", "linuxInfo": linux}
	}
	for i, group := range []struct {
		flags []string
		rows  []processRow
	}{{nil, []processRow{
		{name: "caps-default", cmd: caps, want: text(usual, usual, 0)},
		{name: "cap-drop", params: []any{param("cap-drop", "NET_RAW")}, cmd: caps, want: text(usual&^(1<<13), usual&^(1<<13), 0)},
		{name: "cap-drop-all", params: []any{param("cap-drop", "ALL")}, cmd: caps, want: text(0, 0, 0)},
		{name: "cap-drop-all-add", params: []any{param("cap-drop", "ALL"), param("cap-add", "CAP_KILL")}, cmd: caps, want: text(kill, kill, 0)},
		{name: "caps-of-a-user", params: []any{param("user", "7:7")}, cmd: caps, want: text(0, usual, 0)},
		{name: "cap-add-refused", params: []any{param("cap-add", "NET_ADMIN")}, cmd: caps, fails: "does not grant CAP_NET_ADMIN"},
		{name: "ulimit", params: []any{param("ulimit", "nofile=100:200")}, cmd: "ulimit -n; ulimit -Hn", want: "100\n200\n"},
		{name: "ulimit-of-a-user", params: []any{param("ulimit", "core=0"), param("user", "7")}, cmd: "ulimit -c; id -u", want: "0\n7\n"},
		{name: "workdir", params: []any{param("workdir", "/etc")}, cmd: "pwd", want: "/etc\n"},
		{name: "user", params: []any{param("user", "12:34")}, cmd: "id -u; id -g", want: "12\n34\n"},
		{name: "env", params: []any{param("env", "A=b=c")}, cmd: "echo $A", want: "b=c\n"},
		{name: "hostname", params: []any{param("hostname", "cache-1")}, cmd: "hostname", want: "cache-1\n"},
		{name: "read-only", params: []any{param("read-only", "true")}, cmd: "touch /x 2>/dev/null || echo refused; touch $MESOS_SANDBOX/x && echo written", want: "refused\nwritten\n"},
		{name: "shm-size", params: []any{param("shm-size", "16m")}, cmd: "df -k /dev/shm | tail -n 1 | awk '{print $2}'", want: "16384\n"},
		{name: "tty", params: []any{param("tty", "true")}, cmd: "tty; test -t 2 && echo error too", want: "/dev/pts/0\nerror too\n"},
		{name: "no-tty", cmd: "tty || true", want: "not a tty\n"},
		{name: "entrypoint", params: []any{param("entrypoint", "/bin/sh")}, args: stay("echo from the entry point")[1:], want: "from the entry point\n"},
		{name: "no-entrypoint", params: []any{param("entrypoint", "")}, args: stay("echo from args"), want: "from args\n"},
		{name: "pids-limit", params: []any{param("pids-limit", "20")}, cmd: `(i=0; while [ $i -lt 40 ]; do sleep 1000 & i=$((i+1)); done) >/tmp/out 2>&1; read x </tmp/out; case "$x" in *fork*) echo refused;; esac`, want: "refused\n"},
		{name: "mesos-effective", container: mesos(map[string]any{"effectiveCapabilities": []string{"KILL"}}), user: "7", cmd: caps, want: text(kill, kill, kill)},
		{name: "mesos-bounding", container: mesos(map[string]any{"boundingCapabilities": []string{"KILL"}}), cmd: caps, want: text(kill, kill, 0)},
		{name: "mesos-rlimits", container: mesos(map[string]any{"rlimits": []any{map[string]any{"type": "RLMT_NOFILE", "soft": 64, "hard": 128}}}), cmd: "ulimit -n; ulimit -Hn", want: "64\n128\n"},
		{name: "mesos-tty", container: mesos(map[string]any{}), tty: true, cmd: "test -t 0 && test -t 1 && echo yes", want: "yes\n"},
		{name: "mesos-shm", container: mesos(map[string]any{"ipcInfo": map[string]any{"mode": "PRIVATE", "shmSize": 8}}), cmd: "df -k /dev/shm | tail -n 1 | awk '{print $2}'", want: "8192\n"},
	}}, {[]string{"--task-capabilities", "NET_ADMIN"}, []processRow{
		{name: "cap-add", params: []any{param("cap-add", "NET_ADMIN")}, cmd: caps, want: text(usual|netAdmin, usual|netAdmin, 0)},
		{name: "cap-add-and-drop-all", params: []any{param("cap-add", "NET_ADMIN"), param("cap-drop", "ALL")}, cmd: caps, want: text(netAdmin, netAdmin, 0)},
		{name: "cap-add-refused", params: []any{param("cap-add", "SYS_ADMIN")}, cmd: caps, fails: "does not grant CAP_SYS_ADMIN"},
		{name: "cap-add-all-refused", params: []any{param("cap-add", "ALL")}, cmd: caps, fails: "task_capabilities"},
	}}} {
		own := filepath.Join(dir, fmt.Sprint(i))
		if err := os.Mkdir(own, 0o700); err != nil {
			t.Fatal(err)
		}
		d := startDev(t, append([]string{"--data-dir", own, "--image-mirrors", reg.URL()}, group.flags...)...)
		for _, r := range group.rows {
			d.define(t, r.app())
		}
		for _, r := range group.rows {
			r.check(t, d)
		}
		for _, r := range group.rows {
			d.must(t, "marathon", "app", "remove", "--no-wait", "/"+r.name)
		}
		d.allEnded(t)
		if err := d.stop(syscall.SIGTERM); err != nil {
			t.Errorf("end: %v", err)
		}
	}
}

// processRow is a row of TestAgentProcessOptionsAreDockers.
type processRow struct {
	name      string
	params    []any          // container.docker.parameters
	container map[string]any // instead of an image
	user      string
	tty       bool
	cmd       string
	args      []string
	want      string // output
	fails     string // part of the reason, if the task must fail
}

func (r processRow) app() map[string]any {
	app := imageApp("/"+r.name, "busybox:1")
	if r.container != nil {
		app["container"] = r.container
	} else if r.params != nil {
		app["container"] = map[string]any{"type": "DOCKER", "docker": map[string]any{"image": "busybox:1", "parameters": r.params}}
	}
	if r.cmd != "" {
		app["cmd"] = stay(r.cmd)[2]
	}
	if r.args != nil {
		app["args"] = r.args
	}
	if r.user != "" {
		app["user"] = r.user
	}
	if r.tty {
		app["tty"] = true
	}
	return app
}

func (r processRow) check(t *testing.T, d *dev) {
	t.Helper()
	if r.fails == "" {
		if got := strings.ReplaceAll(d.logged(t, "/"+r.name), "\r", ""); got != r.want {
			t.Errorf("%s: output is %q, want %q", r.name, got, r.want)
		}
		return
	}
	eventually(t, time.Minute, r.name+" fails", func() error {
		if why := d.lastFailure(t, "/"+r.name); !strings.Contains(why, r.fails) {
			return fmt.Errorf("the last failure is %q, want %q in it", why, r.fails)
		}
		return nil
	})
}

// TestAgentTellsWhichLimitAMemoryHogBroke covers case 30 for one task. It must
// fail with Mesos's reason and a message that states the limit and the memory
// used.
func TestAgentTellsWhichLimitAMemoryHogBroke(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	leak.Check(t, leak.Scope{Match: []string{dir}})
	d := startDev(t, "--data-dir", dir)
	d.define(t, map[string]any{"id": "/hog", "cmd": "x=0123456789abcdef; while :; do x=$x$x; done", "cpus": 0.1, "mem": 32, "portDefinitions": []any{}})
	eventually(t, time.Minute, "the task is killed", func() error {
		all, err := d.api.Tasks(t.Context(), client.Query{Filter: "app=/hog,state=failed"})
		if err != nil {
			return err
		}
		if len(all.Items) == 0 {
			return errors.New("no task has failed")
		}
		k := all.Items[0]
		if k.Reason != "CONTAINER_LIMITATION_MEMORY" || k.Exit == nil || !k.Exit.OOM || !strings.Contains(k.Message, "the limit is 32.0 MiB") || !strings.Contains(k.Message, "the task held at most 32.0 MiB") {
			return fmt.Errorf("%s failed with reason %s, exit status %+v: %s", k.ID, k.Reason, k.Exit, k.Message)
		}
		return nil
	})
	d.must(t, "marathon", "app", "remove", "/hog")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("end: %v", err)
	}
}

// TestAgentMeasuresWhatTasksUse checks usage in the API and on the command line,
// for tasks whose limits are higher than their reservations.
func TestAgentMeasuresWhatTasksUse(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	leak.Check(t, leak.Scope{Match: []string{dir}})
	d := startDev(t, "--data-dir", dir)
	d.define(t, map[string]any{
		"id": "/busy", "cmd": `x=$(head -c 20000000 /dev/zero | tr '\0' x); while :; do :; done`, "cpus": 0.1, "mem": 64, "portDefinitions": []any{},
		"resourceLimits": map[string]any{"cpus": 0.3, "mem": 128},
	})
	d.define(t, map[string]any{"id": "/calm", "cmd": "sleep 100000", "cpus": 0.1, "mem": 32, "portDefinitions": []any{}, "resourceLimits": map[string]any{"cpus": "unlimited"}})
	busy, calm := d.runningTasks(t, "/busy", 1)[0], d.runningTasks(t, "/calm", 1)[0]
	nodes, err := d.api.Nodes(t.Context(), client.Query{})
	if err != nil || len(nodes.Items) != 1 {
		t.Fatalf("nodes: %+v, %v", nodes, err)
	}
	reserved := int64(64 << 20)
	if strings.Contains(strings.Join(nodes.Items[0].NotEnforced, "\n"), "mem below resourceLimits:") {
		reserved = 0
	}
	eventually(t, time.Minute, "usage of the busy task", func() error {
		u, err := d.api.TaskUsage(t.Context(), busy.Node, busy.ID)
		if err != nil {
			return err
		}
		if len(u.Window) < 2 || u.CPULimit != 0.3 || u.MemLimit != 128<<20 || u.MemReserved != reserved || u.DiskBytes == nil {
			return fmt.Errorf("usage is %+v", u)
		}
		if last := u.Window[len(u.Window)-1]; last.CPUs < 0.05 || last.CPUs > 1 || last.MemBytes < 19<<20 || last.Pids != 1 {
			return fmt.Errorf("the newest sample is %+v", last)
		}
		return nil
	})
	if u, err := d.api.TaskUsage(t.Context(), calm.Node, calm.ID); err != nil || u.CPULimit != 0 || u.MemLimit != 32<<20 {
		t.Errorf("usage of the calm task: %+v, %v", u, err)
	}
	if out := d.must(t, "task", "usage"); !strings.Contains(out, busy.ID) || !strings.Contains(out, calm.ID) {
		t.Errorf("dcos task usage printed\n%s", out)
	}
	if out := d.must(t, "task", "usage", "/busy"); !strings.Contains(out, "0.30") || !strings.Contains(out, "128.0 MiB") {
		t.Errorf("dcos task usage /busy printed\n%s", out)
	}
	d.must(t, "marathon", "app", "remove", "/busy")
	d.must(t, "marathon", "app", "remove", "/calm")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("end: %v", err)
	}
}

// TestAgentLiveResizeKeepsTheTasks changes the limits of running tasks. A limit
// that cannot be lowered must be reported.
func TestAgentLiveResizeKeepsTheTasks(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	leak.Check(t, leak.Scope{Match: []string{dir}})
	reg := images.Serve(t, "127.0.0.1:0", "busybox:1")
	d := startDev(t, "--data-dir", dir, "--image-mirrors", reg.URL())
	const holds = "x=$(head -c 20000000 /dev/zero | tr '\\0' x); echo row-end; sleep 100000; echo ${#x}"
	image := imageApp("/image", "busybox:1")
	image["cmd"] = "echo row-end; exec sleep 100000"
	for _, app := range []map[string]any{image, {"id": "/command", "cmd": holds, "portDefinitions": []any{}}} {
		app["resize"], app["cpus"], app["mem"], app["instances"] = "live", 0.1, 64, 2
		d.define(t, app)
	}
	for _, app := range []string{"/image", "/command"} {
		before := d.runningTasks(t, app, 2)
		d.logged(t, app)
		d.must(t, "marathon", "app", "update", app, "cpus=0.2", "mem=96", `resourceLimits={"cpus": 0.5}`)
		for i, k := range d.runningTasks(t, app, 2) {
			if k.ID != before[i].ID || k.Need.Mem != 96 || k.Need.CPUs != 0.2 {
				t.Errorf("task %s is now %s with %+v, want the same task with 0.2 cpus and 96 MiB", before[i].ID, k.ID, k.Need)
			}
			d.isLimited(t, k, 0.5, 96<<20)
		}
	}
	d.must(t, "marathon", "app", "update", "/command", "mem=8")
	eventually(t, time.Minute, "the message reports that the memory limit cannot be lowered", func() error {
		for _, k := range d.runningTasks(t, "/command", 2) {
			if !strings.Contains(k.Message, "more memory than the new limit of 8.0 MiB") {
				return fmt.Errorf("the message of %s is %q", k.ID, k.Message)
			}
			d.isLimited(t, k, 0.5, 96<<20)
		}
		return nil
	})
	d.must(t, "marathon", "app", "update", "/command", "mem=48")
	for _, k := range d.runningTasks(t, "/command", 2) {
		d.isLimited(t, k, 0.5, 48<<20)
	}
	d.must(t, "marathon", "app", "remove", "/image")
	d.must(t, "marathon", "app", "remove", "/command")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("end: %v", err)
	}
}

// isLimited waits until these limits apply to a task.
func (d *dev) isLimited(t *testing.T, k client.Task, cpus float64, mem int64) {
	t.Helper()
	eventually(t, 30*time.Second, "the new limits apply to "+k.ID, func() error {
		u, err := d.api.TaskUsage(t.Context(), k.Node, k.ID)
		if err == nil && (u.CPULimit != cpus || u.MemLimit != mem) {
			err = fmt.Errorf("limits are %v cpus and %d bytes, want %v and %d", u.CPULimit, u.MemLimit, cpus, mem)
		}
		return err
	})
}

// TestAgentStopsTasksByTheirSignalWithinTheirGrace checks that a task gets the
// app's stop signal, and SIGKILL after the grace period (case 34).
func TestAgentStopsTasksByTheirSignalWithinTheirGrace(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	leak.Check(t, leak.Scope{Match: []string{dir}})
	reg := images.Serve(t, "127.0.0.1:0", "busybox:1")
	d := startDev(t, "--data-dir", dir, "--image-mirrors", reg.URL())
	stops := func(id, cmd string, params ...any) {
		app := processRow{name: id, params: params, cmd: "true"}.app()
		app["cmd"] = cmd
		d.define(t, app)
	}
	stops("polite", `trap 'exit 7' USR1; echo ready; while :; do sleep 0.1; done`, param("stop-signal", "SIGUSR1"), param("stop-timeout", "10"))
	stops("deaf", `trap '' TERM; echo ready; while :; do sleep 0.1; done`, param("stop-timeout", "1"))
	for _, id := range []string{"polite", "deaf"} {
		task := d.runningTasks(t, "/"+id, 1)[0]
		eventually(t, time.Minute, id+" is ready", func() error {
			if out, _, _ := d.run(t, "", "task", "log", task.ID); !strings.Contains(out, "ready") {
				return fmt.Errorf("its output is %q", out)
			}
			return nil
		})
		d.must(t, "task", "kill", task.ID)
		eventually(t, time.Minute, id+" is killed", func() error {
			k, err := d.api.Task(t.Context(), task.ID)
			if err != nil {
				return err
			}
			if k.State != "killed" || k.Exit == nil {
				return fmt.Errorf("state %s, exit status %+v", k.State, k.Exit)
			}
			if id == "polite" && k.Exit.Code != 7 || id == "deaf" && k.Exit.Signal != int(syscall.SIGKILL) {
				t.Errorf("%s has exit status %+v", id, k.Exit)
			}
			return nil
		})
		d.must(t, "marathon", "app", "remove", "/"+id)
	}
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("end: %v", err)
	}
}
