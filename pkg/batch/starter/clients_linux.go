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
	member := slices.IndexFunc(g.peers, func(peer string) bool { host, _, _ := net.SplitHostPort(peer); return host == args[0] })
	if member < 0 {
		return exitBroken, fmt.Errorf("%s is no member of this run: use an address from DCOS_HOSTS", args[0])
	}
	// A signal ends this program, as it ends ssh. The member then ends the command.
	return g.run(context.Background(), member, here("/bin/sh", "-c", strings.Join(args[1:], " ")))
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
	if o.Tasks == 0 && o.TasksPerNode == 0 {
		o.Tasks, _ = strconv.Atoi(os.Getenv("SLURM_NTASKS")) // without it, each node has one
	}
	if o.Nodes == 0 && (o.Tasks == 0 || o.TasksPerNode == 0) {
		o.Nodes = len(g.peers)
	}
	nodes, tasks := o.Layout()
	if nodes > len(g.peers) || nodes < 1 {
		return 1, fmt.Errorf("%d nodes are asked for, and the run has %d", nodes, len(g.peers))
	}
	ctx, done := untilStopped()
	defer done()
	var all sync.WaitGroup
	var mu sync.Mutex // guards the output and what follows
	highest, id := 0, 0
	for node := range nodes {
		for local := range batch.Share(tasks, nodes, node) {
			p, label := here(command...), ""
			if o.Label {
				label = fmt.Sprint(id, ": ")
			}
			output, errs := &lines{mu: &mu, to: p.output, label: label}, &lines{mu: &mu, to: p.errors, label: label}
			if p.output, p.errors = output, errs; id > 0 {
				p.input = strings.NewReader("")
			}
			// With a step's id, an MPI program says that it finds no PMI, instead of running alone.
			for name, n := range map[string]int{"PROCID": id, "LOCALID": local, "NTASKS": tasks, "NPROCS": tasks, "STEP_NUM_NODES": nodes, "STEP_ID": 0, "STEPID": 0} {
				p.env = append(p.env, fmt.Sprint("SLURM_", name, "=", n))
			}
			all.Go(func() {
				code, failure := g.run(ctx, node, p)
				failure = cmp.Or(failure, output.flush(), errs.flush())
				mu.Lock()
				defer mu.Unlock()
				highest, err = max(highest, code), errors.Join(err, failure)
			})
			id++
		}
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
