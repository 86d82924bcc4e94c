package batch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func directives(lines string) string {
	return "#!/bin/sh\n#SBATCH " + strings.ReplaceAll(lines, "\n", "\n#SBATCH ") + "\ntrue\n"
}

func TestDirectivesDecideWhatEachNodeGets(t *testing.T) {
	for lines, want := range map[string]string{ // nodes, tasks, CPUs, GPUs, MiB
		"":                                        "1 1 1 0 0",
		"-N2 -n 5 -c2 --mem-per-cpu=1G":           "2 5 6 0 6144",
		"--nodes 2-8\n--ntasks-per-node=3":        "2 6 3 0 0",
		"-n 9 --ntasks-per-node 4":                "3 9 3 0 0",
		"-N 4 -n 2 --mem=1500K":                   "2 2 1 0 2",
		"--mem=2GB\n--mem=300 # the last":         "1 1 1 0 300",
		"--gres=gpu":                              "1 1 1 1 0",
		"--gres=gpu:a100":                         "1 1 1 1 0",
		"--gres=gpu:a100:2,disk:1,gpu:1":          "1 1 1 3 0",
		"-N 2 -G volta:3 --cpus-per-gpu=4":        "2 2 8 2 0",
		"-n 2 --gpus-per-task=2 --mem-per-gpu=1t": "1 2 2 4 4.194304e+06",
		"-G 4 --gpus-per-task=2":                  "1 2 2 4 0",
		"--exclusive -N 3 -p long --requeue":      "3 3 1 0 0",
	} {
		s, err := ReadScript(directives(lines))
		nodes, tasks := s.Layout()
		cpus, gpus, mem := s.PerNode()
		if got := fmt.Sprint(nodes, tasks, cpus, gpus, mem); err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", lines, got, err, want)
		}
	}
}

func TestTimesHaveSlurmsFormsAndWholeMinutes(t *testing.T) {
	for text, minutes := range map[string]float64{"90": 90, "1:30": 2, "2:03:00": 123, "1-2": 1560, "1-2:03": 1563, "1-0:0:1": 1441, "0": 0, "UNLIMITED": 0} {
		if s, err := ReadScript(directives("-t 7\n--time=" + text)); err != nil || s.Time.Minutes() != minutes {
			t.Errorf("%s: %v, %v", text, s.Time, err)
		}
	}
}

func TestWrongDirectivesAreRefusedWithTheirLine(t *testing.T) {
	for _, line := range []string{"-N 0", "-N", "-n many", "--tmp=0", "--mem=1.5G", "--mem=1GG", "-t 1:2:3:4", "-t 1-", "-t 9999-0", "-a 1,", "-a 0-9:0", "-a 1,5-3", "-a 1,0-999999999", "-J 'open", "hetjob", "-N 1 2", "--gres=gpu:a:b"} {
		if _, err := ReadScript(directives(line)); err == nil || !strings.HasPrefix(err.Error(), "line 2: ") {
			t.Errorf("%s: %v", line, err)
		}
	}
	for _, text := range []string{"#SBATCH -N 1\n", directives("-N 1") + strings.Repeat("#", MaxScript)} {
		if s, err := ReadScript(text); err == nil || s.Directives != 1 {
			t.Errorf("%.20q: %d directives, %v", text, s.Directives, err)
		}
	}
}

func TestDirectivesEndAtTheFirstCommand(t *testing.T) {
	s, err := ReadScript("\ufeff#!/bin/sh\r\n\r\n# note\r\n##SBATCH -N 9\r\n#SBATCH -J \"a #1\" -o x\\ y --mail-type=END\r\ndate\r\n#SBATCH -N 2\r\n")
	if err != nil || s.Nodes != 0 || s.Name != "a #1" || s.Output != "x y" || strings.ContainsAny(s.Text, "\r\ufeff") {
		t.Errorf("%+v, %v", s, err)
	}
	if len(s.Warnings) != 2 || !strings.Contains(s.Warnings[0], "--mail-type") || !strings.Contains(s.Warnings[1], "line 7") {
		t.Errorf("warnings %q", s.Warnings)
	}
}

func TestSrunTakesNoProgramForAValue(t *testing.T) {
	o, command, err := ReadStep(strings.Fields("-l -n 2 --exclusive --mpi=pmix -c 4 --cpu-bind cores -w a -K1 -v --kill-on-bad-exit prog -n 3"))
	if err != nil || !o.Label || !o.KillOnBadExit || o.Hosts != "a" || o.Tasks != 2 || len(o.Warnings) != 3 || !slices.Equal(command, []string{"prog", "-n", "3"}) {
		t.Errorf("%+v, %q, %v", o, command, err)
	}
	for _, args := range []string{"--pty bash", "-n 2", ""} {
		if _, _, err := ReadStep(strings.Fields(args)); err == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}

func TestAnArrayWithAListCountsItsElements(t *testing.T) {
	s, err := ReadScript(directives("--array=9,0-7:3,3%2"))
	if all, _ := Elements(s.Numbers); err != nil || s.Array != "0-3%2" || !slices.Equal(all, []int{0, 3, 6, 9}) {
		t.Errorf("%s with %v, %v", s.Array, all, err)
	}
}

func TestFileNamesAreFilledIn(t *testing.T) {
	value := func(letter byte) (string, bool) {
		text, ok := map[byte]string{'a': "7", 'x': "sum"}[letter]
		return text, ok
	}
	for pattern, want := range map[string]string{"%x-%3a.%2x": "sum-007.sum", "%%a%q%": "%a%q%", `\%a`: "%a"} {
		if got := FileName(pattern, value); got != want {
			t.Errorf("%s: %s, want %s", pattern, got, want)
		}
	}
}

func FuzzScriptsAskForSomethingOrAreRefused(f *testing.F) {
	f.Add(directives("-N2 -n 5 -c2 --mem-per-cpu=1G -t 1-2:3:4\n--gres=gpu:a:2 -o '%4a' -x y"))
	f.Fuzz(func(t *testing.T, text string) {
		_, _, _ = ReadStep(strings.Fields(text))
		s, err := ReadScript(text)
		if err != nil {
			return
		}
		nodes, tasks := s.Layout()
		if cpus, gpus, mem := s.PerNode(); nodes < 1 || tasks < nodes || cpus < 1 || gpus < 0 || mem < 0 || s.Time < 0 || len(s.Warnings) > maxWarnings {
			t.Errorf("%+v", s.Options)
		}
		FileName(s.Output, func(byte) (string, bool) { return "1", true })
	})
}
