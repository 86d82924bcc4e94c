package cli

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/workloads"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// driverRuns waits until the driver of the only job runs, and returns its task.
func (w *world) driverRuns() *dcos.Task {
	w.t.Helper()
	from := w.cluster.View().Index()
	changes, err := w.cluster.Watch(w.t.Context(), from)
	if err != nil {
		w.t.Fatal(err)
	}
	find := func() *dcos.Task {
		for k := range w.cluster.View().Tasks() {
			if strings.HasSuffix(string(k.App), "/driver-0") && k.State == dcos.TaskRunning {
				return k
			}
		}
		return nil
	}
	if k := find(); k != nil {
		return k
	}
	for _, err := range changes {
		if err != nil {
			w.t.Fatal(err)
		}
		if k := find(); k != nil {
			return k
		}
	}
	return nil
}

func TestASparkJobPrintsItsOutputAndReturnsItsExitCode(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1")
	e, out, errs := w.env("", "spark", "run", "--class", "org.example.Main", "https://host/app.jar", "100")
	code := make(chan int, 1)
	go func() { code <- Run(t.Context(), e) }() // ends with the job
	k := w.driverRuns()
	if _, err := w.boxes.Create(k.ID, ""); err != nil { // it contains the container's sandbox
		t.Fatal(err)
	}
	program := dcos.ContainerTaskID(k.ID, "server")
	w.writeLog(program, "stdout", "first\nlast")
	w.cluster.Do(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
		Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: dcos.TaskFailed, Reason: dcos.ReasonCommand, Message: "exited with code 3",
		Containers: []dcos.ContainerState{{State: dcos.TaskFailed, Code: 3, Since: 1}},
	}}})
	if got := <-code; got != 3 || strings.TrimSpace(out.String()) != "first\nlast" {
		t.Errorf("exit code %d, output %q\n%s", got, out, errs)
	}
	contains(t, errs.String(), "Started job main-", "has failed with exit code 3")

	list, _ := w.run(cmdline.ExitOK, "", "spark", "list")
	contains(t, list, "ID", "main-", "failed", "3")
	id, _, _ := strings.Cut(strings.Split(list, "\n")[1], " ")
	for _, name := range []string{id, workloads.SparkFolder + id} {
		status, _ := w.run(cmdline.ExitOK, "", "spark", "status", name, "--json")
		contains(t, status, `"exitCode": 3`, `"state": "failed"`)
	}
	text, _ := w.run(cmdline.ExitOK, "", "spark", "log", id)
	contains(t, text, "first\nlast")
	all, _ := w.run(cmdline.ExitOK, "", "package", "list", "--json")
	if strings.TrimSpace(all) != "[]" {
		t.Errorf("a job is an installed package: %s", all)
	}
	w.run(cmdline.ExitOK, "", "spark", "kill", id)
	_, said := w.run(cmdline.ExitNotFound, "", "spark", "kill", "nope")
	contains(t, said, `no Spark job called "nope"`, "dcos spark list")
}

func TestASparkJobTakesOverTheOptionsOfTheInstalledPackage(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1", "n2", "n3")
	w.run(cmdline.ExitOK, `{"service": {"image": "own:1"}, "workers": {"count": 1}, "conf": {"spark.a": "1", "spark.b": "2"}}`,
		"package", "install", "spark", "--yes", "--no-wait", "--options", "-")
	id, _ := w.run(cmdline.ExitOK, "", "spark", "run", "--no-wait", "--conf", "spark.b=3", "--mem", "3g", "local:/opt/job.py")
	s, ok := w.cluster.View().Service(dcos.AppID(workloads.SparkFolder + strings.TrimSpace(id)))
	if !ok {
		t.Fatalf("there is no job %q", id)
	}
	cfg, _ := w.cluster.View().ServiceConfig(s.ID, s.Target)
	type options struct {
		Service struct{ Name, Image string }
		Workers struct{ Count, Mem int }
		Conf    map[string]string
	}
	var got, want options
	if err := json.Unmarshal(cfg.Options, &got); err != nil {
		t.Fatal(err)
	}
	want.Service.Name, want.Service.Image = "spark", "own:1"
	want.Workers.Count, want.Workers.Mem = 1, 3072
	want.Conf = map[string]string{"spark.a": "1", "spark.b": "3"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the job's options (-want +got):\n%s", diff)
	}
}

func TestTheServiceSparkIsOperatedLikeOthers(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1", "n2", "n3")
	w.run(cmdline.ExitOK, "", "package", "install", "spark", "--yes", "--no-wait")
	out, _ := w.run(cmdline.ExitOK, "", "spark", "plan", "list")
	contains(t, out, "deploy")
	out, _ = w.run(cmdline.ExitOK, "", "spark", "pod", "list")
	contains(t, out, "master-0")
}

func TestAnInterruptedCommandLeavesAJobThatWorks(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e, out, errs := w.env("", "spark", "run", "local:/opt/job.py")
	e.Out = &hook{out, "first", cancel}
	code := make(chan int, 1)
	go func() { code <- Run(ctx, e) }() // ends with the word
	k := w.driverRuns()
	if _, err := w.boxes.Create(k.ID, ""); err != nil {
		t.Fatal(err)
	}
	w.writeLog(dcos.ContainerTaskID(k.ID, "server"), "stdout", "first\n")
	if got := <-code; got != cmdline.ExitTimeout {
		t.Errorf("exit code %d", got)
	}
	contains(t, errs.String(), "Stopped waiting for job job-", "the cluster keeps working on it", "dcos spark log job-", "dcos spark kill job-")
	list, _ := w.run(cmdline.ExitOK, "", "spark", "list")
	contains(t, list, "running")
}

func TestAJobWhoseFilesWereNotSentIsRemoved(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1")
	file := filepath.Join(t.TempDir(), "job.py")
	if err := os.WriteFile(file, make([]byte, workloads.MaxInline+1), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e, _, errs := w.env("", "spark", "run", file)
	e.Err = &hook{errs, "Started job", cancel}
	if got := Run(ctx, e); got != cmdline.ExitInterrupted {
		t.Errorf("exit code %d: %s", got, errs)
	}
	contains(t, errs.String(), "has been removed, since its files could not be sent")
}
