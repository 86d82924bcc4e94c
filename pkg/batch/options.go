package batch

import (
	"cmp"
	"errors"
	"fmt"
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
	Label                            bool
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
	tasks = cmp.Or(o.Tasks, nodes*max(o.TasksPerNode, 1))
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
	}[short], short)
}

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
		case step && !given && slices.Contains([]string{"--label", "--unbuffered", "--exclusive", "--exact", "--overlap"}, name):
			o.Label = o.Label || name == "--label"
			continue
		case step && set == nil && !given:
			return nil, fmt.Errorf("%.64s is not supported: leave it out", name)
		case !given && len(words) > 0 && (set != nil || !strings.HasPrefix(words[0], "-")):
			value, words = words[0], words[1:]
		}
		if set == nil || step && !slices.Contains([]string{"--nodes", "--ntasks", "--ntasks-per-node", "--tasks-per-node"}, name) {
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
		return size(&o.Mem)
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
	if to := map[string]*string{"--job-name": &o.Name, "--output": &o.Output, "--error": &o.Errors, "--chdir": &o.Dir}[name]; to != nil {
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

// gpus reads a list of [MODEL:]NUMBER.
func (o *Options) gpus(to *int) func(string) error {
	return func(v string) error {
		sum := 0
		for entry := range strings.SplitSeq(v, ",") {
			if model, number, typed := strings.Cut(entry, ":"); typed {
				o.warn("the GPU model %.64s has no effect", model)
				entry = number
			}
			if err := count(to, 0)(entry); err != nil {
				return err
			}
			sum += *to
		}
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
	if strings.ContainsAny(v, ",:") {
		return errors.New("lists and steps are not supported: give one range, such as 0-99%10")
	}
	return text(&o.Array, v)
}
