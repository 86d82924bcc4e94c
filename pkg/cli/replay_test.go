package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestReplayPackWritesThePlacementOfEachRow(t *testing.T) {
	t.Parallel()
	const tasks = "cpu_milli;mem_mib;num_gpu\r\n6.000;1,5;0\r\n7000;1;0\r\n11000;1;0\r\n4000;1;0\r\n"
	dir := t.TempDir()
	in, out := filepath.Join(dir, "tasks.csv"), filepath.Join(dir, "out.csv")
	if err := os.WriteFile(in, []byte(tasks), 0o600); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t, false)
	figures, notes := w.run(cmdline.ExitOK, "", "replay", "pack", in, "--node", "cpus:10;mem:100", "--placements", out)
	if !strings.Contains(figures, "Machines:      2\n") || !strings.Contains(notes, "1 of 4 tasks, the first in line 4") {
		t.Errorf("printed %q and %q", figures, notes)
	}
	for want, args := range map[string][]string{
		"would overwrite the tasks": {"pack", in, "--placements", in},
		"is a folder":               {"pack", in, "--placements", dir},
		"lacks cpus or mem":         {"pack", in, "--placements", out, "--node", "cpus:4"},
		`"ram" is not one of`:       {"pack", in, "--placements", out, "--node", "cpus:4;ram:1"},
		"it is no trace":            {"pack", out, "--placements", out},
		"unknown command":           {"pakc", in},
		"unknown kind":              {"generate", "cpus"},
		"--copies 0":                {in, "--copies", "0"},
		"--step must be":            {in, "--step", "0s"},
		"neither sized nor moved":   {in, "--keep-sizing"},
	} {
		if _, errs := w.run(cmdline.ExitUsage, "", append([]string{"replay"}, args...)...); !strings.Contains(errs, want) {
			t.Errorf("%q: printed %q, want %q", args, errs, want)
		}
	}
	for name, want := range map[string]string{in: tasks, out: "index,node\n0,0\n1,1\n2,\n3,0\n"} {
		if got, err := os.ReadFile(name); err != nil || string(got) != want {
			t.Errorf("%s has %q, %v; want %q", name, got, err, want)
		}
	}
}
