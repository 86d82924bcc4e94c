package workloads

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

// sparkOptions returns the options for a command line of spark run.
func sparkOptions(t *testing.T, args ...string) (map[string]any, []sparkFile, error) {
	t.Helper()
	var a sparkArgs
	f := pflag.NewFlagSet("run", pflag.ContinueOnError)
	f.SetInterspersed(false)
	a.flags(f)
	text := f.String("submit-args", "", "")
	if err := f.Parse(args); err != nil {
		return nil, nil, cmdline.ExplainFlag(err)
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
