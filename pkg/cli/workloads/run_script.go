package workloads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/dcos-go/dcos/pkg/batch"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// scriptLevel is the feature level from which masters know batch scripts.
const scriptLevel = 5

// localScript is a file of this computer that a run takes along.
type localScript struct {
	batch.Script
	name string
}

// readScript reads the script that a command names, if it names one. Unless --script says so, a
// name means a program on the node, except for a relative one of a file here with #SBATCH lines.
func (o *runFlags) readScript(e *cmdline.Env, command []string) error {
	switch {
	case o.send && len(command) == 0:
		return cmdline.Usagef("--script needs a file, as in: dcos run --script job.sh")
	case !o.send && (o.set.Changed("script") || len(command) == 0 || filepath.IsAbs(command[0])):
		return nil
	}
	text, err := scriptText(command[0])
	if err != nil && o.send {
		return cmdline.FileError(err)
	}
	s, err := batch.ReadScript(text)
	switch {
	case !o.send && s.Directives == 0:
		o.unsent = strings.HasPrefix(s.Text, "#!")
		return nil
	case err != nil:
		return cmdline.Usagef("script %s: %v", command[0], err)
	}
	for _, warning := range s.Warnings {
		cmdline.PrintWarning(e, cmdline.Printable(command[0]+": "+warning))
	}
	o.script = &localScript{s, filepath.Base(command[0])}
	return o.followScript(e)
}

func scriptText(name string) (string, error) {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() { // a pipe could block
		return "", cmp.Or(err, error(&os.PathError{Op: "read", Path: name, Err: errors.New("not a regular file")}))
	}
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, batch.MaxScript+1))
	return string(text), err
}

// followScript sets the flags that were not given to what the script's lines ask for.
func (o *runFlags) followScript(e *cmdline.Env) (err error) {
	s := o.script
	s.Nodes = cmp.Or(max(o.nodes, 0), s.Nodes)
	offer := func(flag string, value any, asked bool) {
		if asked && !o.set.Changed(flag) {
			err = errors.Join(err, o.set.Set(flag, fmt.Sprint(value)))
		}
	}
	nodes, tasks := s.Layout()
	cpus, gpus, mem := s.PerNode()
	if o.nodes > tasks {
		return cmdline.Usagef("--nodes %d is more than the script's --ntasks %d", o.nodes, tasks)
	}
	if s.AllMem && !o.set.Changed("mem") {
		return cmdline.Usagef("script %s: --mem=0 asks for all memory of a node, and nodes differ: add --mem with the MiB that it needs", s.name)
	}
	if o.set.Changed("array") {
		s.Numbers = ""
	}
	own := s.Directives > 0 && o.like == "" // Slurm's defaults apply
	offer("nodes", nodes, nodes > 1)
	offer("mpi", true, o.nodes > 0)
	offer("cpus", cpus, own || s.Tasks+s.TasksPerNode+s.CPUsPerTask+s.CPUsPerGPU > 0)
	offer("mem", cmp.Or(mem, float64(runMem*batch.Share(tasks, nodes, 0))), own || mem > 0)
	offer("gpus", gpus, gpus > 0)
	offer("gpu-model", s.Models, s.Models != "" && (o.gpus > 0 || o.gpuShare > 0))
	offer("array", s.Array, s.Array != "")
	offer("timeout", s.Time, s.Time > 0 && o.array == "") // that of a run counts for all its elements
	if o.nodes > 0 && o.array != "" {
		return cmdline.Usagef("script %s: an array cannot have several nodes for each element", s.name)
	}
	for _, pattern := range []string{s.Output, s.Errors} {
		if name := path.Join(s.Dir, pattern); pattern != "" && !path.IsAbs(pattern) && filepath.IsLocal(name) {
			name = batch.FileName(name, func(byte) (string, bool) { return "*", true })
			o.files.patterns = append(o.files.patterns, strings.ReplaceAll(name, "[", `\[`))
		} else if pattern != "" && pattern != "/dev/null" {
			cmdline.PrintWarning(e, cmdline.Printable(s.name+": its output stays on the node, in "+pattern))
		}
	}
	return err
}

// addTo has the fields of a run, which has its arguments and variables already, run the script.
func (s *localScript) addTo(work, env map[string]any, args []string, array string) {
	at := batch.Scripts + s.name
	work["args"], work["files"] = append([]string{at}, args...), []client.AppFile{{Path: at, Base64: []byte(s.Text), Mode: "0555"}}
	if s.Disk > 0 {
		work["disk"] = s.Disk
	}
	variables := map[string]any{
		"SLURM_JOB_NAME": s.Name, "SLURM_CPUS_PER_TASK": s.CPUsPerTask, "SLURM_NTASKS_PER_NODE": s.TasksPerNode,
		batch.OutputVariable: s.Output, batch.ErrorVariable: s.Errors, batch.DirVariable: s.Dir, batch.NumbersVariable: s.Numbers,
		"SLURM_GPUS_PER_NODE": s.GPUsPerNode, "SLURM_GPUS_PER_TASK": s.GPUsPerTask, "SLURM_GPU_BIND": s.GPUBind,
	}
	if nodes, tasks := s.Layout(); s.Tasks+s.TasksPerNode > 0 || tasks > nodes {
		variables["SLURM_NTASKS"], variables["SLURM_NPROCS"] = tasks, tasks
	} else if s.Directives > 0 {
		variables[batch.TasksVariable] = tasks
	}
	if array != "" && s.Time > 0 {
		variables[batch.TimeVariable] = s.Time
	}
	if a, err := dcos.ParseArray(array); err == nil { // the cluster refuses a wrong one
		variables["SLURM_ARRAY_TASK_MIN"], variables["SLURM_ARRAY_TASK_MAX"], variables["SLURM_ARRAY_TASK_COUNT"] = fmt.Sprint(a.First), fmt.Sprint(a.Last), a.Len()
	}
	for name, value := range variables {
		if env[name] == nil && value != "" && value != 0 {
			env[name] = fmt.Sprint(value)
		}
	}
}

// checkScripts refuses a cluster whose masters would run a script without its variables.
func checkScripts(ctx context.Context, api *client.Client) error {
	if c, err := api.Cluster(ctx); err == nil && c.Level < scriptLevel { // not every user may ask
		return fmt.Errorf("%w: this cluster cannot run scripts yet: upgrade all its masters, or add --script=false for a file on the nodes", dcos.ErrConflict)
	}
	return nil
}
