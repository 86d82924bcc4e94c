package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var twoSuites = []suite{{name: "one", dir: "pkg/one"}, {name: "two", dir: "pkg/two", tests: []string{"TestA", "TestB"}}}

// good is the report of a successful run.
const good = `=== SUITE one
=== RUN   TestX
--- PASS: TestX (0.10s)
PASS
=== EXIT 0
=== SUITE two
=== RUN   TestA
    --- PASS: TestA/row (0.10s)
--- PASS: TestA (0.20s)
--- PASS: TestB (0.20s)
PASS
=== EXIT 0
=== GUEST END
`

func judge(report string) (*verdict, string) {
	var out strings.Builder
	v := newVerdict(&out)
	s := &splitter{line: v.line}
	for len(report) > 0 { // in small parts and with CRLF, like a serial line
		n := min(7, len(report))
		fmt.Fprint(s, strings.ReplaceAll(report[:n], "\n", "\r\n"))
		report = report[n:]
	}
	s.end()
	return v, out.String()
}

func TestAWholeReportIsCounted(t *testing.T) {
	v, out := judge(good)
	if p := v.problems(twoSuites); len(p) > 0 {
		t.Errorf("problems: %q", p)
	}
	if got, want := v.counts(), "3 passed, 0 failed, 0 skipped (subtests: 1 passed, 0 failed, 0 skipped)"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if strings.Count(out, "PASS ") != 4 {
		t.Errorf("want four lines with PASS in the table:\n%s", out)
	}
}

func TestNothingThatIsMissingFailedOrSkippedLooksLikeSuccess(t *testing.T) {
	for name, row := range map[string]struct{ old, want string }{
		"no report":      {good, "the report is incomplete"},
		"cut off":        {good[strings.Index(good, "--- PASS: TestB"):], "two: TestB did not pass"},
		"no end":         {"=== GUEST END\n", "the report is incomplete"},
		"failed status":  {"PASS\n=== EXIT 0\n=== GUEST END", `two: exit status "2"`},
		"a failure":      {"--- PASS: TestX", "one: TestX: FAIL"},
		"a skip":         {"--- PASS: TestX", "tests were skipped"},
		"a skipped row":  {"--- PASS: TestA/row", "tests were skipped"},
		"a named test":   {"--- PASS: TestB (0.20s)\n", "two: TestB did not pass"},
		"a suite's test": {"--- PASS: TestX (0.10s)\n", "one: no test passed"},
	} {
		t.Run(name, func(t *testing.T) {
			by := ""
			switch name {
			case "failed status":
				by = "FAIL\n=== EXIT 2\n=== GUEST END"
			case "a failure":
				by = "--- FAIL: TestX"
			case "a skip":
				by = "--- SKIP: TestX"
			case "a skipped row":
				by = "--- SKIP: TestA/row"
			}
			report := strings.Replace(good, row.old, by, 1)
			if report == good {
				t.Fatal("the replacement did not change the report")
			}
			v, _ := judge(report)
			if all := strings.Join(v.problems(twoSuites), "\n"); !strings.Contains(all, row.want) {
				t.Errorf("problems %q, want %q", all, row.want)
			}
		})
	}
}

func TestOutputOfAFailedTestIsShown(t *testing.T) {
	_, out := judge(strings.Replace(good, "--- PASS: TestX", "    x_test.go:1: the reason\n--- FAIL: TestX", 1))
	if !strings.Contains(out, "the reason") {
		t.Errorf("want the output of the failed test in:\n%s", out)
	}
}

func TestPinsAreReadAndChecked(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pins")
	sum := strings.Repeat("0f", 32)
	for text, want := range map[string]string{
		"# x\nlinux-image-6 6.1 " + sum + "\n": "",
		"busybox 1 " + sum + "\n":              "no kernel package",
		"linux-image-6 6.1\n":                  "want name, version and sha256",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		pins, err := readPins(path)
		if want == "" && (err != nil || kernelOf(pins) != "linux-image-6") || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %+v, %v", text, pins, err)
		}
	}
	if _, err := readPins(filepath.Join("..", "..", "..", pinFile)); err != nil {
		t.Errorf("the pins of this checkout: %v", err)
	}
}

func TestSuitesNameTestsThatExist(t *testing.T) {
	for _, s := range suites {
		files, err := filepath.Glob(filepath.Join("..", "..", "..", s.dir, "*_test.go"))
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %d files, %v", s.dir, len(files), err)
		}
		var all strings.Builder
		for _, f := range files {
			text, err := os.ReadFile(f)
			if err != nil {
				t.Fatal(err)
			}
			all.Write(text)
		}
		for _, name := range append(s.tests, s.without...) {
			if !strings.Contains(all.String(), "func "+name+"(") {
				t.Errorf("%s has no test %s", s.dir, name)
			}
		}
	}
}

func TestInitramfsHasTheKernelsFormat(t *testing.T) {
	a := &archive{}
	a.add("bin", modeDir|0o755, nil)
	a.add("bin/x", modeFile|0o644, []byte("hello"))
	text := a.end()
	var got []string
	for at := 0; at < len(text); {
		var ino, mode, uid, gid, links, mtime, size, major, minor, rmajor, rminor, name, check int
		n, err := fmt.Sscanf(string(text[at:at+110]), "070701%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x",
			&ino, &mode, &uid, &gid, &links, &mtime, &size, &major, &minor, &rmajor, &rminor, &name, &check)
		if err != nil {
			t.Fatalf("entry at %d: %d fields, %v", at, n, err)
		}
		data := (at + 110 + name + 3) &^ 3
		got = append(got, fmt.Sprintf("%s %o %s", text[at+110:at+110+name-1], mode, text[data:data+size]))
		at = (data + size + 3) &^ 3
	}
	want := []string{"bin 40755 ", "bin/x 100644 hello", "TRAILER!!! 0 "}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestAPatternSelectsTestsOfEverySuite(t *testing.T) {
	all := suites
	defer func() { suites = all }()
	root := filepath.Join("..", "..", "..")
	if err := narrow(root, "MemoryHog|TestWindowKeeps|Sanitizers"); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range suites {
		got = append(got, s.name+" "+strings.Join(s.tests, " "))
	}
	want := []string{"container TestWindowKeepsTheNewestSamples", "integration TestAgentTellsWhichLimitAMemoryHogBroke"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if err := narrow(root, "NoSuchTest"); err == nil {
		t.Error("a pattern that matches nothing would pass")
	}
}
