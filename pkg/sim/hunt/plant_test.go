package hunt

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
	"testing"
	"testing/fstest"
)

// toy is a simulator whose violation is a sum: 111 without bugs.
const toy = `package main

import "os"

const hundred = 100

var sum int

func ten(_, five int) (n int) {
	defer func() { n *= 2 }()
	return five
}

func add() { sum += 1 }

func main() {
	add()
	sum += hundred + ten(0, 5)
	os.Stdout.WriteString("{\"Violation\":\"" + string([]byte{'0' + byte(sum/100), '0' + byte(sum/10%10), '0' + byte(sum%10)}) + "\"}")
}
`

func TestEachPlantedBugIsActiveAlone(t *testing.T) {
	bugs := []struct{ name, before, after, want string }{
		{"result", "return five", "return 2 * five", "caught .*: 121"},
		{"same-function", "n *= 2", "n *= 6", "caught .*: 131"},
		{"no-result", "sum += 1", "sum += 2", "caught .*: 112"},
		{"constant", "= 100", "= 200", "caught .*: 211"},
		{"outdated", "gone", "new", "NOT TESTED: .*update the mutant"},
	}
	tree := fstest.MapFS{"go.mod": {Data: []byte("module toy\n")}, "pkg/sim/simmain/main.go": {Data: []byte(toy)}}
	for _, b := range bugs {
		text := fmt.Appendf(nil, "file: pkg/sim/simmain/main.go\nbreaks: the sum\n--- before\n%s\n--- after\n%s\n", b.before, b.after)
		tree["pkg/sim/mutants/"+b.name+".txt"] = &fstest.MapFile{Data: text}
	}
	root := t.TempDir()
	if err := os.CopyFS(root, tree); err != nil {
		t.Fatal(err)
	}
	all, err := readMutants(root, "")
	if _, shared := dormant(root, all); err != nil || len(shared) != 3 {
		t.Errorf("one build has %v, want the three in functions: %v", shared, err)
	}
	var out bytes.Buffer
	if err := runMutants(t.Context(), Options{Self: []string{"sh", "-c", "echo {}"}, Source: root, From: 1}, &out); !errors.Is(err, ErrFound) {
		t.Errorf("got %v, although one bug was not tested", err)
	}
	for _, b := range bugs {
		if !regexp.MustCompile("mutant " + b.name + " +" + b.want).Match(out.Bytes()) {
			t.Errorf("%s: want %q in\n%s", b.name, b.want, &out)
		}
	}
}
