package batch

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limits of Options.
const (
	maxCount    = 1 << 16
	maxWarnings = 50
)

// Options are those of sbatch or srun. Zero means that one was not given.
type Options struct {
	Nodes, Tasks, TasksPerNode       int
	CPUsPerTask, CPUsPerGPU          int
	GPUs, GPUsPerNode, GPUsPerTask   int
	Mem, MemPerCPU, MemPerGPU, Disk  int64 // in MiB
	Time                             time.Duration
	Array, Name, Output, Errors, Dir string
	Hosts, Models, GPUBind           string
	// Numbers is the list of an array that is not one range. Array then counts its elements from 0.
	Numbers string
	// AllMem is --mem=0, which asks for all memory of a node.
	AllMem, Label, KillOnBadExit bool
	// Warnings name what has no effect.
	Warnings []string
}

// Layout returns the numbers of nodes and tasks. Without a number of nodes it takes as few as the options allow.
func (o *Options) Layout() (nodes, tasks int) {
	nodes = o.Nodes
	if nodes == 0 && o.TasksPerNode > 0 {
		nodes = Share(o.Tasks, o.TasksPerNode, 0)
	}
	nodes = max(nodes, 1)
	if tasks = cmp.Or(o.Tasks, nodes*o.TasksPerNode); tasks == 0 && o.GPUsPerTask > 0 {
		tasks = o.GPUs / o.GPUsPerTask
	}
	tasks = cmp.Or(tasks, nodes)
	return min(nodes, tasks), tasks
}

// PerNode returns what the node with the most tasks needs. mem is 0 if no option tells it.
func (o *Options) PerNode() (cpus, gpus int, mem float64) {
	nodes, tasks := o.Layout()
	tasks = Share(tasks, nodes, 0)
	gpus = cmp.Or(o.GPUsPerNode, o.GPUsPerTask*tasks, Share(o.GPUs, nodes, 0))
	cpus = cmp.Or(o.CPUsPerTask*tasks, o.CPUsPerGPU*gpus, tasks)
	return cpus, gpus, cmp.Or(float64(o.Mem), float64(o.MemPerCPU)*float64(cpus), float64(o.MemPerGPU)*float64(gpus))
}

func (o *Options) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); len(o.Warnings) < maxWarnings && !slices.Contains(o.Warnings, text) {
		o.Warnings = append(o.Warnings, text)
	}
}

// longName returns the long form of an option such as -N, or else the option itself.
func longName(short string) string {
	return cmp.Or(map[string]string{
		"-N": "--nodes", "-n": "--ntasks", "-c": "--cpus-per-task", "-G": "--gpus", "-t": "--time", "-a": "--array", "-J": "--job-name",
		"-o": "--output", "-e": "--error", "-D": "--chdir", "-l": "--label", "-u": "--unbuffered", "-p": "--partition", "-A": "--account",
		"-w": "--nodelist", "-K": "--kill-on-bad-exit", "-v": "--verbose", "-Q": "--quiet", "-s": "--oversubscribe", "-O": "--overcommit",
	}[short], short)
}

// Options of srun, by what becomes of them. Any other has a value, and gets a warning.
const (
	stepRefused = "--pty --multi-prog --test-only --help -h --usage --version -V"
	stepValues  = "--nodes --ntasks --ntasks-per-node --tasks-per-node --nodelist --gpus-per-task --gpu-bind"
	// These never take the next word.
	stepSwitches = `--label --kill-on-bad-exit --unbuffered --exclusive --exact --overlap --verbose --quiet --oversubscribe --overcommit --bcast --compress
		--contiguous --disable-status -X --immediate -I --nice --no-kill -k --preserve-env -E --propagate --quit-on-interrupt --resv-ports --spread-job --x11`
)

func among(names, name string) bool { return slices.Contains(strings.Fields(names), name) }

// read takes options from words, and returns the words from the first that is none. step means
// that they are srun's, where a program follows.
func (o *Options) read(words []string, step bool) ([]string, error) {
	for len(words) > 0 && len(words[0]) > 1 && words[0][0] == '-' {
		name, value, given := strings.Cut(words[0], "=")
		if word := words[0]; word[1] != '-' {
			name, value, given = longName(word[:2]), word[2:], len(word) > 2
		}
		words = words[1:]
		set := o.setter(name)
		switch {
		case name == "--":
			return words, nil
		case step && among(stepSwitches, name):
			o.Label, o.KillOnBadExit = o.Label || name == "--label", o.KillOnBadExit || name == "--kill-on-bad-exit" && value != "0"
			continue
		case step && among(stepRefused, name):
			return nil, fmt.Errorf("%s is not supported: leave it out", name)
		case !given && len(words) > 0 && (step || set != nil || !strings.HasPrefix(words[0], "-")):
			value, words = words[0], words[1:]
		}
		if set == nil || step && !among(stepValues, name) || !step && name == "--nodelist" {
			o.warn("%.64s has no effect", name)
		} else if err := set(value); err != nil {
			return nil, fmt.Errorf("%s %.64q: %w", name, value, err)
		}
	}
	return words, nil
}

// setter returns what takes the value of an option, or nil if that is not known.
func (o *Options) setter(name string) func(string) error {
	switch name {
	case "--nodes":
		return func(v string) error { least, _, _ := strings.Cut(v, "-"); return count(&o.Nodes, 1)(least) }
	case "--ntasks":
		return count(&o.Tasks, 1)
	case "--ntasks-per-node", "--tasks-per-node":
		return count(&o.TasksPerNode, 1)
	case "--cpus-per-task":
		return count(&o.CPUsPerTask, 1)
	case "--cpus-per-gpu":
		return count(&o.CPUsPerGPU, 1)
	case "--gpus":
		return o.gpus(&o.GPUs)
	case "--gpus-per-node":
		return o.gpus(&o.GPUsPerNode)
	case "--gpus-per-task":
		return o.gpus(&o.GPUsPerTask)
	case "--gres":
		return o.gres
	case "--mem":
		return o.memory
	case "--mem-per-cpu":
		return size(&o.MemPerCPU)
	case "--mem-per-gpu":
		return size(&o.MemPerGPU)
	case "--tmp":
		return size(&o.Disk)
	case "--time":
		return o.limit
	case "--array":
		return o.array
	}
	texts := map[string]*string{"--job-name": &o.Name, "--output": &o.Output, "--error": &o.Errors, "--chdir": &o.Dir, "--nodelist": &o.Hosts, "--gpu-bind": &o.GPUBind}
	if to := texts[name]; to != nil {
		return func(v string) error { return text(to, v) }
	}
	return nil
}

func text(to *string, v string) error {
	if *to = v; v == "" || strings.ContainsRune(v, 0) {
		return errors.New("expected a text")
	}
	return nil
}

func count(to *int, least int) func(string) error {
	return func(v string) (err error) {
		if *to, err = strconv.Atoi(v); err != nil || *to < least || *to > maxCount {
			return fmt.Errorf("expected a number from %d to %d", least, maxCount)
		}
		return nil
	}
}

// size reads megabytes, or a number with a unit.
func size(to *int64) func(string) error {
	return func(v string) error {
		digits := strings.TrimRight(v, "KMGTBkmgtb")
		kib := map[string]int64{"K": 1, "": 1 << 10, "M": 1 << 10, "G": 1 << 20, "T": 1 << 30}[strings.TrimSuffix(strings.ToUpper(v[len(digits):]), "B")]
		n, err := strconv.ParseInt(digits, 10, 32)
		if err != nil || n < 1 || kib == 0 {
			return errors.New("expected a size above 0, such as 500M or 4G")
		}
		*to = (n*kib + 1023) / 1024
		return nil
	}
}

func (o *Options) memory(v string) error {
	if o.AllMem = strings.TrimRight(v, "KMGTBkmgtb") == "0"; o.AllMem {
		return nil
	}
	return size(&o.Mem)(v)
}

// gpus reads a list of [MODEL:]NUMBER.
func (o *Options) gpus(to *int) func(string) error {
	return func(v string) error {
		sum, models := 0, []string(nil)
		for entry := range strings.SplitSeq(v, ",") {
			if model, number, typed := strings.Cut(entry, ":"); typed {
				models, entry = append(models, model), number
			}
			if err := count(to, 0)(entry); err != nil {
				return err
			}
			sum += *to
		}
		o.Models = cmp.Or(strings.Join(models, ","), o.Models)
		return count(to, 0)(strconv.Itoa(sum))
	}
}

// gres reads a list of NAME[[:MODEL]:NUMBER].
func (o *Options) gres(v string) error {
	var gpus []string
	for entry := range strings.SplitSeq(v, ",") {
		switch name, rest, _ := strings.Cut(entry, ":"); {
		case name != "gpu":
			o.warn("--gres %.64s has no effect", name)
		case !strings.Contains(rest, ":") && strings.Trim(rest, "0123456789") != "":
			gpus = append(gpus, rest+":1")
		default:
			gpus = append(gpus, cmp.Or(rest, "1"))
		}
	}
	if gpus == nil {
		return nil
	}
	return o.gpus(&o.GPUsPerNode)(strings.Join(gpus, ","))
}

// limit reads a time, and rounds it up to minutes as Slurm does.
func (o *Options) limit(v string) error {
	if o.Time = 0; slices.Contains([]string{"-1", "INFINITE", "UNLIMITED"}, strings.ToUpper(v)) {
		return nil
	}
	wrong := errors.New("expected MINUTES[:SECONDS], HOURS:MINUTES:SECONDS or DAYS-HOURS[:MINUTES[:SECONDS]], of at most ten years")
	units, parts := []int64{86400, 3600, 60, 1}, strings.Split(v, ":")
	switch days, hours, long := strings.Cut(parts[0], "-"); {
	case len(parts) > 3:
		return wrong
	case long:
		parts = append([]string{days, hours}, parts[1:]...)
	case len(parts) == 3:
		units = units[1:]
	default:
		units = units[2:]
	}
	var seconds int64
	for i, part := range parts {
		n, err := strconv.ParseInt(part, 10, 32)
		if seconds += n * units[i]; err != nil || n < 0 || seconds > 3650*86400 {
			return wrong
		}
	}
	o.Time = time.Duration((seconds+59)/60) * time.Minute
	return nil
}

func (o *Options) array(v string) error {
	if o.Numbers = ""; !strings.ContainsAny(v, ",:") {
		return text(&o.Array, v)
	}
	o.Numbers, _, _ = strings.Cut(v, "%")
	all, err := Elements(o.Numbers)
	o.Array = fmt.Sprint("0-", len(all)-1, v[len(o.Numbers):])
	return err
}

// Elements returns the numbers in a list of FIRST[-LAST[:STEP]], in order and each once.
func Elements(list string) (all []int, err error) {
	form := regexp.MustCompile(`^(\d{1,9})(?:-(\d{1,9})(?::([1-9]\d{0,8}))?)?$`)
	for entry := range strings.SplitSeq(list, ",") {
		m, before := form.FindStringSubmatch(entry), len(all)
		if m != nil {
			first, _ := strconv.Atoi(m[1]) // all three are digits
			last, _ := strconv.Atoi(cmp.Or(m[2], m[1]))
			step, _ := strconv.Atoi(cmp.Or(m[3], "1"))
			for n := first; n <= last && len(all) <= maxCount; n += step {
				all = append(all, n)
			}
		}
		if len(all) == before || len(all) > maxCount {
			return nil, fmt.Errorf("expected a list such as 1,5-7,10-90:20, with at most %d numbers", maxCount)
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}
