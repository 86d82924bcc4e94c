package starter

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/pkg/batch"
)

// here returns a process with this one's variables, directory and streams.
func here(args ...string) process {
	dir, _ := os.Getwd() // without one, the member's own serves
	return process{args, os.Environ(), dir, os.Stdin, os.Stdout, os.Stderr}
}

// rsh is what mpirun calls in place of ssh: [-x]... HOST WORD..., with words for a shell.
func rsh(args []string) (int, error) {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		args = args[1:]
	}
	if len(args) < 2 {
		return exitBroken, errors.New("give the address of a member, and a command")
	}
	g := ownGang()
	member, err := g.member(args[0])
	if err != nil {
		return exitBroken, err
	}
	// A signal ends this program, as it ends ssh. The member then ends the command.
	return g.run(context.Background(), member, here("/bin/sh", "-c", strings.Join(args[1:], " ")))
}

// member returns the rank of a host.
func (g gang) member(host string) (int, error) {
	if rank := slices.Index(g.hosts(), host); rank >= 0 {
		return rank, nil
	}
	if own, _ := os.Hostname(); host == own || host == os.Getenv("HOST") { // without a name, only addresses count
		return g.rank, nil
	}
	return 0, fmt.Errorf("%s is no member of this run: use one of %s", host, strings.Join(g.hosts(), ","))
}

func (g gang) hosts() (all []string) {
	for _, peer := range g.peers {
		host, _, _ := net.SplitHostPort(peer) // the launch wrote it
		all = append(all, host)
	}
	return all
}

// layout returns the members that a call of srun uses, those that it names first, and its number of tasks.
func (g gang) layout(o batch.Options) (members []int, tasks int, err error) {
	named := strings.Fields(strings.ReplaceAll(o.Hosts, ",", " "))
	for _, host := range slices.Concat(named, g.hosts()) {
		rank, err := g.member(host)
		if err != nil {
			return nil, 0, err
		}
		if !slices.Contains(members, rank) {
			members = append(members, rank)
		}
	}
	if o.Tasks == 0 && o.TasksPerNode == 0 {
		o.Tasks, _ = strconv.Atoi(os.Getenv("SLURM_NTASKS")) // without it, each node has one
	}
	if o.Nodes == 0 && (o.Tasks == 0 || o.TasksPerNode == 0) {
		o.Nodes = cmp.Or(len(named), len(members))
	}
	nodes, tasks := o.Layout()
	if nodes > len(members) || nodes < 1 {
		return nil, 0, fmt.Errorf("%d nodes are asked for, and the run has %d", nodes, len(members))
	}
	return members[:nodes], tasks, nil
}

// stepTask is a process of srun, and the member that runs it.
type stepTask struct {
	process
	member int
}

// plan returns the tasks of a call of srun, by their ids.
func (g gang) plan(o batch.Options, command []string) (all []stepTask, err error) {
	members, tasks, err := g.layout(o)
	var hosts []string
	for _, member := range members {
		hosts = append(hosts, g.hosts()[member])
	}
	for i, member := range members {
		mates := batch.Share(tasks, len(members), i)
		for local := range mates {
			p := here(command...)
			p.env = append(p.env, ownGPUs(o, local, mates)...)
			// The step id makes an MPI program fail for lack of PMI instead of running as a single rank.
			for name, value := range map[string]any{
				"PROCID": len(all), "LOCALID": local, "NTASKS": tasks, "NPROCS": tasks, "STEP_ID": 0, "STEPID": 0,
				"STEP_NUM_TASKS": tasks, "STEP_NUM_NODES": len(members), "STEP_NODELIST": strings.Join(hosts, ","),
			} {
				p.env = append(p.env, fmt.Sprint("SLURM_", name, "=", value))
			}
			if o.TasksPerNode > 0 {
				p.env = append(p.env, fmt.Sprint("SLURM_NTASKS_PER_NODE=", o.TasksPerNode))
			}
			all = append(all, stepTask{p, member})
		}
	}
	return all, err
}

// ownGPUs returns the variable that gives one of a member's tasks its own GPUs, as --gpus-per-task does in Slurm.
func ownGPUs(o batch.Options, local, mates int) []string {
	each, _ := strconv.ParseUint(os.Getenv("SLURM_GPUS_PER_TASK"), 10, 8) // most scripts have none
	n := cmp.Or(o.GPUsPerTask, int(each))
	if n == 0 || mates == 1 || cmp.Or(o.GPUBind, os.Getenv("SLURM_GPU_BIND")) == "none" || os.Getenv("CUDA_VISIBLE_DEVICES") != "" {
		return nil
	}
	var numbers []string
	for i := range n {
		numbers = append(numbers, strconv.Itoa(local*n+i))
	}
	return []string{"CUDA_VISIBLE_DEVICES=" + strings.Join(numbers, ",")}
}

// srun runs a program once for each task, and returns the highest exit code.
func srun(args []string) (int, error) {
	o, command, err := batch.ReadStep(args)
	if err != nil {
		return 1, err
	}
	for _, warning := range o.Warnings {
		fmt.Fprintln(os.Stderr, "srun: warning:", warning)
	}
	g := ownGang()
	tasks, err := g.plan(o, command)
	if err != nil {
		return 1, err
	}
	ctx, stop := untilStopped()
	defer stop()
	var all sync.WaitGroup
	var mu sync.Mutex // guards the output and what follows
	highest := 0
	for id, t := range tasks {
		label := ""
		if o.Label {
			label = fmt.Sprint(id, ": ")
		}
		output, errs := &lines{mu: &mu, to: t.output, label: label}, &lines{mu: &mu, to: t.errors, label: label}
		if t.output, t.errors = output, errs; id > 0 {
			t.input = strings.NewReader("")
		}
		all.Go(func() {
			code, failure := g.run(ctx, t.member, t.process)
			failure = cmp.Or(failure, output.flush(), errs.flush())
			mu.Lock()
			defer mu.Unlock()
			if highest, err = max(highest, code), errors.Join(err, failure); code != 0 && o.KillOnBadExit && ctx.Err() == nil {
				stop()
			}
		})
	}
	all.Wait()
	return highest, err
}

// longestLine is how much of a line is held back until its end.
const longestLine = 64 << 10

// lines passes on whole lines, so that those of several tasks do not mix.
type lines struct {
	mu    *sync.Mutex
	to    io.Writer
	label string
	held  []byte
}

// Write implements io.Writer.
func (l *lines) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		if l.held = append(l.held, part...); part[len(part)-1] == '\n' || len(l.held) >= longestLine {
			if err := l.flush(); err != nil {
				return 0, err
			}
		}
	}
	return len(p), nil
}

func (l *lines) flush() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.held) > 0 {
		_, err = l.to.Write(append([]byte(l.label), l.held...))
	}
	l.held = l.held[:0]
	return err
}
