package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

func TestEverythingInThisTreeHasAPart(t *testing.T) {
	if _, err := readParts(os.DirFS("../../..")); err != nil {
		t.Error(err)
	}
}

func TestWhatHasNoPartOrSelectsNothingIsNamed(t *testing.T) {
	_, err := readParts(fstest.MapFS{
		partsFile:               {Data: []byte("a test Old Kept # a comment\nb test KeptToo\n")},
		"integration/a_test.go": {Data: []byte("\nfunc TestNew(\n\tt *testing.T,\n) {}\nfunc TestKeptToo(*testing.T) {}")},
		"pkg/x/x_test.go":       {Data: []byte("\nfunc FuzzX(f *testing.F) {}")},
	})
	if err == nil {
		t.Fatal("no error")
	}
	mustMatch(t, err.Error(), "test New is in no part", "fuzz pkg/x is in no part", "Old selects nothing", "Kept selects nothing")
}

func TestOnlyAnOrdinaryFailureOfAnIntegrationTestIsRepeated(t *testing.T) {
	enterProject(t)
	out := mustEnd(t, nil, options{parts: []string{"flaky"}})
	mustMatch(t, out, `flaky +\w{8} +1 +0 +0`, `bad +- +0 +0 +6`, `repeated, mend it first: flaky: TestFlaky\n$`)
	for range 2 { // a second run would pass most of them
		out = mustEnd(t, errUnproven, options{parts: []string{"bad", "crash", "dirty", "mixed"}})
		mustMatch(t, out, `bad +\w{8} +0 +6 +0`, "crash: "+testProgram, "dirty: "+testProgram, "mixed: "+testProgram)
	}
}

func TestAnInterruptedProofGoesOnUntilTheTreeChanges(t *testing.T) {
	enterProject(t)
	slow := options{parts: []string{"slow"}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := prove(ctx, slow, interrupter(cancel)); !errors.Is(err, errInterrupted) {
		t.Fatal(err)
	}
	mustMatch(t, mustEnd(t, errUnproven, options{table: true}), `slow +\w{8} +2 +0 +1`)

	t.Setenv("GO_ON", "1")
	mustMatch(t, mustEnd(t, nil, slow), `^== slow: 1 tests\nPASS TestSlowSecond`, `slow +\w{8} +3 +0 +0`)

	mustEnd(t, errChanged, options{parts: []string{"edit"}})
	mustMatch(t, mustEnd(t, nil, slow), `^== slow: make good`, `slow +\w{8}\+ +3 +0 +0`)
}

func TestAShortenedRunDoesNotCountAsAWholeOne(t *testing.T) {
	enterProject(t)
	t.Setenv("SEEDS", "1")
	mustMatch(t, mustEnd(t, nil, options{parts: []string{"good"}}), "hold only for .*SEEDS=1")
	t.Setenv("SEEDS", "")
	mustEnd(t, errUnproven, options{parts: []string{"good"}, table: true})
}

func TestTwoRunsDoNotOverwriteEachOther(t *testing.T) {
	enterProject(t)
	p, other := &part{name: "good"}, results{of: map[string][]result{}}
	if err := other.open(t.Context(), []*part{p}); err != nil {
		t.Fatal(err)
	}
	mustEnd(t, nil, options{parts: []string{p.name}})
	log, err := other.take(p)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if got := other.verdict(p, "make good"); got != passed {
		t.Errorf("got %q, want the result of the run in between", got)
	}
	mustEnd(t, errBusy, options{parts: []string{p.name}})
}

func TestAnInterruptionDoesNotHideAFailedCleanupOrSeed(t *testing.T) {
	for _, name := range []string{"dirty", "hunt"} {
		t.Run(name, func(t *testing.T) {
			enterProject(t)
			o := options{parts: []string{name}}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if err := prove(ctx, o, interrupter(cancel)); !errors.Is(err, errInterrupted) {
				t.Fatal(err)
			}
			mustEnd(t, errUnproven, o)
		})
	}
}

func TestNoChangeOfTheTreeGoesUnseen(t *testing.T) {
	enterProject(t)
	mustEnd(t, nil, options{parts: []string{"good"}})
	if err := errors.Join(os.Chmod("Makefile", 0o755), os.CopyFS("bin/archive/integration", os.DirFS("integration"))); err != nil {
		t.Fatal(err)
	}
	mustEnd(t, errUnproven, options{parts: []string{"good"}, table: true})
	t.Chdir("bin/archive")
	mustEnd(t, errNoClone, options{})
}

type interrupter func()

func (f interrupter) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("PASS ")) {
		f()
	}
	return len(b), nil
}

// enterProject makes a repository of testdata/project, and works in it.
func enterProject(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/project")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for _, args := range []string{"init -q -b main", "add .", "-c user.name=test -c user.email=test@example.com commit -m first"} {
		if _, err := git(t.Context(), strings.Fields(args)...); err != nil {
			t.Fatal(err)
		}
	}
}

func mustEnd(t *testing.T, want error, o options) string {
	t.Helper()
	var out strings.Builder
	if err := prove(t.Context(), o, &out); !errors.Is(err, want) {
		t.Fatalf("got %v, want %v:\n%s", err, want, &out)
	}
	return out.String()
}

func mustMatch(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(text) {
			t.Errorf("want %q in:\n%s", p, text)
		}
	}
}
