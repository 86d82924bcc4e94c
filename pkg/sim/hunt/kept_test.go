package hunt

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/sim"
)

func TestWhatHoldsAKeptSeedExists(t *testing.T) {
	kept, err := parseKept(sim.Kept)
	if err != nil || len(kept) == 0 {
		t.Fatalf("%d seeds: %v", len(kept), err)
	}
	const root = "../../.."
	tests := map[string]bool{}
	collect := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, rest := range strings.Split(string(text), "\nfunc Test")[1:] {
			name, _, _ := strings.Cut(rest, "(")
			tests["Test"+name] = true
		}
		return err
	}
	if err := errors.Join(filepath.WalkDir(root+"/pkg", collect), filepath.WalkDir(root+"/integration", collect)); err != nil {
		t.Fatal(err)
	}
	for _, k := range kept {
		for _, name := range k.holders {
			if _, err := readMutants(root, name); err != nil && !tests[name] {
				t.Errorf("%s names %s, which is neither a test nor a planted bug", keptFile, name)
			}
		}
	}
}

func TestAKeptSeedNeedsACauseAndARealBugAHolder(t *testing.T) {
	for _, line := range []string{"7", "7 | simulator | |", "7 | product | why |", "7 | nobody | why |", "x | unknown | why |", "7 --fast | unknown | why |", "| unknown | why |"} {
		if _, err := parseKept("# head\n" + line); err == nil || !strings.Contains(err.Error(), "kept.txt:2") {
			t.Errorf("%q: got %v", line, err)
		}
	}
}

// faulty is a child process in which seed 2 crashes, and seeds 3 and 30 fail and tell their flags.
var faulty = []string{"sh", "-c", `for seed in $(seq $3 $(($3 + $5 - 1))); do case $seed in
	2) echo 'fatal error: stack overflow' >&2; exit 2;;
	3|30) printf '{"Seed":%s,"Violation":"a|b with %s\\nmore"}' $seed "$6$7";;
	*) printf '{"Seed":%s}' $seed;;
esac; done`, "sim"}

func TestAHuntGoesOnAfterFailuresAndPrintsLinesThatRunThemAgain(t *testing.T) {
	for flag, want := range map[string]string{
		"--minutes=10": "2, 3, 30",
		"--minutes=5":  "2 --minutes 5, 3 --minutes 5, 30 --minutes 5",
		"--clouds":     "2 --clouds, 3 --clouds, 30 --clouds",
	} {
		var hunt, again bytes.Buffer
		err := Command(t.Context(), faulty, []string{"--seeds", "40", "--jobs", "2", flag}, &hunt)
		end := "sim: failed seeds: " + want + "\n"
		text, named := strings.CutSuffix(hunt.String(), end)
		if !errors.Is(err, ErrFound) || !named || !strings.Contains(text, "sim: 40 seeds") {
			t.Fatalf("got %v\n%s", err, &hunt)
		}
		_, lines, _ := strings.Cut(text, "once it is known:\n")
		err = runKept(t.Context(), Options{Self: faulty, Jobs: 2}, lines+"4 | simulator | mended |\n- | unknown | no number |", &again)
		for _, want := range []string{end, "4 kept seeds", "stack overflow", "a|b with " + strings.ReplaceAll(flag, "=", "")} {
			if !errors.Is(err, ErrFound) || !strings.Contains(again.String(), want) {
				t.Errorf("got %v, want %q in\n%s", err, want, &again)
			}
		}
	}
}

func TestASeedThatFailsAnywayCatchesNoPlantedBug(t *testing.T) {
	for seed, catches := range map[uint64]bool{1: true, 2: false, 3: false} {
		if err := passesUnplanted(t.Context(), faulty, failure{Outcome: sim.Outcome{Seed: seed}}); (err == nil) != catches {
			t.Errorf("seed %d: got %v", seed, err)
		}
	}
}
