package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestReplayRentPrintsTheBillOrWhatIsWrong(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	pool := func(name, types string) string {
		return file(name, "name: p\nmax: 5\nregion: eu-west-1\naws: {image: ami-1}\ntypes: ["+types+"]\n")
	}
	good, tasks := pool("good.yaml", "m5.xlarge"), file("tasks.csv", "cpu_milli,mem_mib,instances\n1500,100,4\n")
	w := newWorld(t, false)
	out, _ := w.run(cmdline.ExitOK, "", "replay", "rent", good, tasks)
	if !strings.Contains(out, "2 rented in 1 purchase, 0 returned") || !strings.Contains(out, "Cost:      0.38 USD") {
		t.Errorf("printed %q", out)
	}
	for want, args := range map[string][]string{
		"the size of m9.huge":       {pool("unknown.yaml", "m9.huge"), tasks},
		"larger than a machine":     {pool("tiny.yaml", "t3.medium"), tasks},
		"tasks.csv":                 {tasks, good},
		"is not a list of machines": {good, tasks, tasks},
		"at most 62 days":           {good, tasks, "--for", "2000h"},
		"--boot must not be negat":  {good, tasks, "--boot", "-1s"},
	} {
		if _, errs := w.run(cmdline.ExitUsage, "", append([]string{"replay", "rent"}, args...)...); !strings.Contains(errs, want) {
			t.Errorf("%q: printed %q, want %q", args, errs, want)
		}
	}
}
