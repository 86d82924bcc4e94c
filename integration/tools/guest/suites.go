package main

import (
	"fmt"
	"go/build"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// suite selects the tests of a package that run in the guest.
type suite struct {
	name    string   // name of the test program in the guest
	dir     string   // directory of the package; the tests run there
	tests   []string // top-level tests; all tests if empty
	without []string // top-level tests to leave out
	reason  string   // why they are left out
}

// suites run in this order. Other tests do not depend on the kernel's interfaces,
// or need several hosts.
var suites = []suite{
	{
		name: "container", dir: "pkg/agent/container",
		without: []string{
			"TestShimIsCleanUnderTheSanitizers", "TestImageProgramThatHandlesItsStopSignalGetsItAlone",
			"TestTheStopSignalReachesAProgramInAnotherGroupOrOnATerminal",
		},
		reason: "they need a compiler, and do not depend on control groups",
	},
	{name: "sandbox", dir: "pkg/agent/sandbox"},
	{
		name: "integration", dir: "integration",
		tests: []string{
			"TestAgentImageSemanticsAreDockers",
			"TestAgentLiveResizeKeepsTheTasks",
			"TestAgentTellsWhichLimitAMemoryHogBroke",
			"TestEfficiencyAJobRunsInIdleReservationsUntilTheirOwnerWakes",
			"TestQueueColdMemoryIsCompressedAndNeverReachesADisk",
		},
	},
}

// choose restricts suites to the named one. "" selects all.
func choose(name string) error {
	if name == "" {
		return nil
	}
	i := slices.IndexFunc(suites, func(s suite) bool { return s.name == name })
	if i < 0 {
		return fmt.Errorf("no such suite: %s", name)
	}
	suites = suites[i : i+1]
	return nil
}

// narrow restricts suites to the tests whose names match a pattern, and drops the suites
// that have none. It reads the sources below root. "" selects all.
func narrow(root, pattern string) error {
	if pattern == "" {
		return nil
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	var kept []suite
	for _, s := range suites {
		names := slices.Clone(s.tests)
		if len(names) == 0 {
			if names, err = testsIn(filepath.Join(root, s.dir)); err != nil {
				return err
			}
		}
		s.tests = slices.DeleteFunc(names, func(n string) bool { return !re.MatchString(n) || slices.Contains(s.without, n) })
		if len(s.tests) > 0 {
			kept = append(kept, s)
		}
	}
	if suites = kept; len(kept) == 0 {
		return fmt.Errorf("-run: no test of the guest matches %s", pattern)
	}
	return nil
}

// testsIn returns the top-level tests of a package that need no other build tag than root.
func testsIn(dir string) ([]string, error) {
	tagged := build.Default
	tagged.BuildTags = []string{"root"}
	p, err := tagged.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	var names []string
	test := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)
	for _, file := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
		text, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			return nil, err
		}
		for _, m := range test.FindAllSubmatch(text, -1) {
			names = append(names, string(m[1]))
		}
	}
	return names, nil
}

// flags returns the flags that select the tests of the suite.
func (s suite) flags() string {
	run := "^Test"
	if len(s.tests) > 0 {
		run = "^(" + strings.Join(s.tests, "|") + ")$"
	}
	f := "-test.v -test.count=1 -test.parallel=2 -test.run='" + run + "'"
	if len(s.without) > 0 {
		f += " -test.skip='^(" + strings.Join(s.without, "|") + ")$'"
	}
	return f
}
