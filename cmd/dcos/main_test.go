package main

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Every command and every helper of a task pays for these allocations. See pkg/lazy.
func TestInitializationKeepsItsBudget(t *testing.T) {
	t.Parallel()
	const budget = 11_000
	self := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	self.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := self.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, trace)
	}
	total := 0
	for _, m := range regexp.MustCompile(`(?m)^init (\S+) .* (\d+) allocs$`).FindAllStringSubmatch(string(trace), -1) {
		n, _ := strconv.Atoi(m[2]) // it is digits
		if total += n; n > budget/50 {
			t.Log(m[1], n)
		}
	}
	if total == 0 || total > budget {
		t.Errorf("the packages allocate %d times before main, want 1 to %d", total, budget)
	}
}

// A new importer would find such a library uninitialized. Call its function in pkg/lazy on every
// way to the importer, and then list it here.
func TestPostponedLibrariesHaveOnlyKnownImporters(t *testing.T) {
	t.Parallel()
	const compose, own = "github.com/compose-spec/compose-go/v2/", "github.com/dcos-go/dcos/pkg/"
	want := map[string][]string{
		"github.com/santhosh-tekuri/jsonschema/v6": {compose + "schema", own + "catalog"},
		"github.com/distribution/reference":        {compose + "types"},
		compose + "schema":                         {compose + "loader"},
		compose + "loader":                         {own + "manifest/compose"},
	}
	list, err := exec.CommandContext(t.Context(), "go", "list", "-buildvcs=false", "-deps", "-f", `{{.ImportPath}} {{join .Imports " "}}`).Output()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string][]string{}
	for _, line := range slices.Sorted(strings.Lines(string(list))) {
		paths := strings.Fields(line)
		for _, imported := range paths[1:] {
			if want[imported] != nil {
				got[imported] = append(got[imported], paths[0])
			}
		}
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("importers (-want +got):\n%s", d)
	}
}
