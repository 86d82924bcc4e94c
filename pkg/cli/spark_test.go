package cli

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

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

	list, _ := w.run(exitOK, "", "spark", "list")
	contains(t, list, "ID", "main-", "failed", "3")
	id, _, _ := strings.Cut(strings.Split(list, "\n")[1], " ")
	for _, name := range []string{id, sparkFolder + id} {
		status, _ := w.run(exitOK, "", "spark", "status", name, "--json")
		contains(t, status, `"exitCode": 3`, `"state": "failed"`)
	}
	text, _ := w.run(exitOK, "", "spark", "log", id)
	contains(t, text, "first\nlast")
	all, _ := w.run(exitOK, "", "package", "list", "--json")
	if strings.TrimSpace(all) != "[]" {
		t.Errorf("a job is an installed package: %s", all)
	}
	w.run(exitOK, "", "spark", "kill", id)
	_, said := w.run(exitNotFound, "", "spark", "kill", "nope")
	contains(t, said, `no Spark job called "nope"`, "dcos spark list")
}

func TestASparkJobTakesOverTheOptionsOfTheInstalledPackage(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1", "n2", "n3")
	w.run(exitOK, `{"service": {"image": "own:1"}, "workers": {"count": 1}, "conf": {"spark.a": "1", "spark.b": "2"}}`,
		"package", "install", "spark", "--yes", "--no-wait", "--options", "-")
	id, _ := w.run(exitOK, "", "spark", "run", "--no-wait", "--conf", "spark.b=3", "--mem", "3g", "local:/opt/job.py")
	s, ok := w.cluster.View().Service(dcos.AppID(sparkFolder + strings.TrimSpace(id)))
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
	w.run(exitOK, "", "package", "install", "spark", "--yes", "--no-wait")
	out, _ := w.run(exitOK, "", "spark", "plan", "list")
	contains(t, out, "deploy")
	out, _ = w.run(exitOK, "", "spark", "pod", "list")
	contains(t, out, "master-0")
}

// sparkOptions returns the options for a command line of spark run.
func sparkOptions(t *testing.T, args ...string) (map[string]any, []sparkFile, error) {
	t.Helper()
	var a sparkArgs
	f := pflag.NewFlagSet("run", pflag.ContinueOnError)
	f.SetInterspersed(false)
	a.flags(f)
	text := f.String("submit-args", "", "")
	if err := f.Parse(args); err != nil {
		return nil, nil, explainFlag(err)
	}
	program := f.Args()
	if *text != "" {
		words, err := submitted(f, *text)
		if err != nil {
			return nil, nil, err
		}
		program = append(words, program...)
	}
	return a.options(f, program, map[string]any{"workers": map[string]any{"cpus": 2.0}})
}

func TestSparkSubmitsFlagsChangeWhatAJobGets(t *testing.T) {
	t.Parallel()
	workers := func(o map[string]any) any { return o["workers"] }
	driver := func(o map[string]any) any { return o["driver"] }
	conf := func(o map[string]any) any { return o["conf"] }
	for _, tt := range []struct {
		args string
		part func(map[string]any) any
		want map[string]any
	}{
		{"--workers 3 --cpus 1.5 --mem 2g", workers, map[string]any{"cpus": 1.5, "count": 3, "mem": 2048, "heap": 0}},
		{"--executor-memory 1g", workers, map[string]any{"cpus": 2.0, "heap": 1024, "mem": 1536}},
		{"--conf spark.executor.memory=8192m", workers, map[string]any{"cpus": 2.0, "heap": 8192, "mem": 10480}},
		{"--total-executor-cores 5", workers, map[string]any{"cpus": 2.0, "count": 3}},
		{"--total-executor-cores 5", conf, map[string]any{"spark.cores.max": "5"}},
		{"--num-executors 4 --executor-cores 3", workers, map[string]any{"cpus": 3.0, "count": 4}},
		{"-c spark.driver.memory=2g --driver-cores 2", driver, map[string]any{"cpus": 2, "heap": 2048, "mem": 2800}},
		{"--driver-memory 1g --conf spark.driver.memory=9g", driver, map[string]any{"heap": 1024, "mem": 1536}},
		{"--conf spark.x=a=b --packages g:a:1 --deploy-mode cluster", conf, map[string]any{"spark.x": "a=b", "spark.jars.packages": "g:a:1"}},
	} {
		args := strings.Fields(tt.args)
		for _, line := range [][]string{append(args, "local:/x.py"), {"--submit-args", tt.args + " local:/x.py"}} {
			got, _, err := sparkOptions(t, line...)
			if err != nil {
				t.Errorf("%q: %v", line, err)
				continue
			}
			if diff := cmp.Diff(tt.want, tt.part(got)); diff != "" {
				t.Errorf("%q (-want +got):\n%s", line, diff)
			}
		}
	}
}

func TestFilesOfThisMachineAreSentAndAddressesAreNot(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"app.jar", "lib.jar", "data.txt", "a,b.txt", "other/lib.jar"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	at := func(name string) string { return filepath.Join(dir, name) }
	got, files, err := sparkOptions(t, "--class", "A", "--jars", at("lib.jar")+",hdfs://hdfs/x.jar", "--files", at("data.txt"), at("app.jar"), "--jars", "{{ . }}")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]any{
		"class": "A", "name": "", "file": "app.jar", "arguments": []string{"--jars", "{{ . }}"}, "env": map[string]any{},
		"jars": []string{"lib.jar", "hdfs://hdfs/x.jar"}, "py_files": []string{}, "files": []string{"data.txt"}, "wait": true,
	}
	if diff := cmp.Diff(want, got["job"]); diff != "" {
		t.Errorf("options (-want +got):\n%s", diff)
	}
	var names []string
	for _, f := range files {
		names = append(names, f.path)
	}
	if want := []string{at("app.jar"), at("lib.jar"), at("data.txt")}; !slices.Equal(names, want) {
		t.Errorf("sent: %q, want %q", names, want)
	}
	for args, words := range map[string]string{
		"--class A " + at("none.jar"): "there is no file",
		at("app.jar"):                 "--class",
		"--class A " + dir:            "is not a file",
		"--files " + at("other") + "/lib.jar --jars " + at("lib.jar") + " local:/x.py": "the same name",
		"--class A --master yarn x":                         "a cluster of its own",
		"--class A --supervise x":                           "not started again",
		"--conf spark.driver.extraClassPath=/x local:/x.py": "--jars",
		"--mem 1g --executor-memory 1g local:/x.py":         "1536 MiB in all",
		"--driver-memory much local:/x.py":                  "512m or 2g",
		"--env X local:/x.py":                               "NAME=VALUE",
		"--env A;x=1 local:/x.py":                           "letters, digits and _",
		"--conf X local:/x.py":                              "NAME=VALUE",
		"--workers 3":                                       "give the program",
		"--workers=0 local:/x.py":                           "expected 1 or more",
		"--nonsense x":                                      "nonsense",
	} {
		if _, _, err := sparkOptions(t, strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %v, want %q", args, err, words)
		}
	}
}

func TestSubmitArgsAreSplitAsAShellDoes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		" a  b\tc\n":          {"a", "b", "c"},
		`'a  b' "c 'd'" e"f"`: {"a  b", "c 'd'", "ef"},
		`"\"\$x" '\' \ y`:     {`"$x`, `\`, " y"},
		`"\n" ''`:             {`\n`, ""},
		"a \\\n  b":           {"a", "b"},
		"":                    nil,
	} {
		if got, err := splitWords(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q, %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{`a "b`, "'", `a\`} {
		if got, err := splitWords(text); err == nil {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func FuzzSplitWords(f *testing.F) {
	f.Add(`--conf "a=b c" x`)
	f.Fuzz(func(t *testing.T, text string) {
		words, err := splitWords(text)
		if err != nil {
			return
		}
		quoted := make([]string, len(words))
		for i, w := range words {
			quoted[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
		if again, err := splitWords(strings.Join(quoted, " ")); err != nil || !slices.Equal(again, words) {
			t.Errorf("%q: %q, then %q, %v", text, words, again, err)
		}
	})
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
	if got := <-code; got != exitTimeout {
		t.Errorf("exit code %d", got)
	}
	contains(t, errs.String(), "the job goes on", "dcos spark log job-", "dcos spark kill job-")
	list, _ := w.run(exitOK, "", "spark", "list")
	contains(t, list, "running")
}

func TestAJobWhoseFilesWereNotSentIsRemoved(t *testing.T) {
	t.Parallel()
	w := newRing(t, "n1")
	file := filepath.Join(t.TempDir(), "job.py")
	if err := os.WriteFile(file, make([]byte, maxInline+1), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e, _, errs := w.env("", "spark", "run", file)
	e.Err = &hook{errs, "Started job", cancel}
	if got := Run(ctx, e); got != exitInterrupted {
		t.Errorf("exit code %d: %s", got, errs)
	}
	contains(t, errs.String(), "has been removed, since its files could not be sent")
}
