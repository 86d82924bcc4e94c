package workloads

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/signal"
	"path"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

const (
	// What a run that is like no app reserves. It may use CPUs that are idle.
	runCPUs = 0.1
	runMem  = 512
	// runLease is how long a run that takes input outlives its client.
	runLease = 2 * time.Minute
	// stopPatience is how long the request to stop a run may take.
	stopPatience = 30 * time.Second
)

// runFlags are the flags of dcos run.
type runFlags struct {
	set                             *pflag.FlagSet
	image, like, group, user, array string
	priority, within                string
	spot, together, mpi             bool
	env, secrets, networks          []string
	cpus, mem                       float64
	gpus, gpuMem, retries, nodes    int
	gpuShare                        float64
	gpuModel                        string
	timeout, startWithin            time.Duration
	input, tty, detach              bool
	files                           runFiles
	send                            bool         // --script
	script                          *localScript // nil unless the command is one
	unsent                          bool         // the command is the node's, although a script here has its name
}

func (o *runFlags) add(c *cobra.Command) {
	f := c.Flags()
	o.set = f
	f.SetInterspersed(false) // flags after the command are its own
	f.StringVar(&o.image, "image", "", "run in this image, instead of on the node's own files")
	f.StringVar(&o.like, "like", "", "run with the image, variables, secrets, resources and networks of this app or job")
	f.StringVar(&o.group, "group", "", "run in this group, which decides the secrets that it may have; by default that of its secrets")
	f.StringArrayVarP(&o.env, "env", "e", nil, "set a variable: NAME=VALUE, or NAME for its value here")
	f.StringArrayVar(&o.secrets, "secret", nil, "set a variable to a secret: NAME=/PATH, or /shop/db-password for DB_PASSWORD")
	f.StringArrayVar(&o.networks, "network", nil, "join this network")
	f.StringVarP(&o.user, "user", "u", "", "run as this user")
	f.Float64Var(&o.cpus, "cpus", runCPUs, "the CPUs that it gets; unless this is given it may also use idle ones")
	f.Float64Var(&o.mem, "mem", runMem, "the memory that it gets, in MiB")
	f.IntVar(&o.gpus, "gpus", 0, "the GPUs that it gets")
	f.Float64Var(&o.gpuShare, "gpu-share", 0, "the part of one GPU that it gets, such as 0.25, instead of --gpus")
	f.StringVar(&o.gpuModel, "gpu-model", "", "the model of its GPUs, such as A100, or several with commas")
	f.IntVar(&o.gpuMem, "gpu-mem", 0, "the least memory of each of its GPUs, in MiB")
	f.StringVar(&o.priority, "priority", "", "best-effort (in what others leave idle), low, normal, high or critical")
	_ = c.RegisterFlagCompletionFunc("priority", cobra.FixedCompletions(dcos.PriorityNames(), cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	f.BoolVar(&o.spot, "spot", false, "allow spot machines; it starts again if one is taken back")
	f.IntVar(&o.retries, "retries", 0, "try again this many times if it fails")
	f.DurationVar(&o.timeout, "timeout", 0, "stop it when it has run for this long")
	f.DurationVar(&o.startWithin, "start-within", 0, "fail if it has waited this long for a node")
	f.StringVar(&o.array, "array", "", arrayUsage)
	f.IntVar(&o.nodes, "nodes", 0, "run on this many nodes at once, with --cpus, --mem and --gpus on each; each member finds its number in DCOS_RANK")
	f.BoolVar(&o.together, "together", false, "start all elements of the array together or none, as with --nodes, but let them share nodes")
	f.StringVar(&o.within, "within", "", "keep all members in one zone, one region, or one value of an attribute such as rack")
	f.BoolVar(&o.mpi, "mpi", false, "with --nodes: run the command only on the first, from where mpirun reaches the others")
	f.BoolVarP(&o.input, "interactive", "i", false, "pass standard input to the command")
	f.BoolVarP(&o.tty, "tty", "t", false, "run the command in a terminal; at a terminal, -i and -t are the default")
	f.BoolVarP(&o.detach, "detach", "d", false, "print the id of the run, and do not wait for it")
	f.BoolVar(&o.send, "script", false, "the command is a script on this computer: send it along; the default if its path is relative and it has #SBATCH lines")
	o.files.add(c)
	c.MarkFlagsMutuallyExclusive("detach", "download")
	c.MarkFlagsMutuallyExclusive("like", "group")
	c.MarkFlagsMutuallyExclusive("nodes", "array")
}

// RunCommand returns `dcos run`.
func RunCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "run [--image IMAGE | --like APP] [--] [COMMAND [ARG]...]", Short: "Run a command once, somewhere in the cluster", GroupID: "use",
		Long: "Run a command once, on a node that has room, and show what it writes. No shell reads it: for one, run\n" +
			"sh -c '...'. Without a command, that of the image or app runs. A script on this computer with #SBATCH lines is\n" +
			"sent along and gets what those ask for, unless flags say otherwise.\n\n" +
			"This returns the command's exit code, 128 plus the signal's number if it was killed, or 127 if it cannot be\n" +
			"started. Ctrl-C stops it. If this program dies, a run that takes input is stopped within two minutes, and\n" +
			"any other goes on.",
		Example: "  dcos run -- hostname\n  dcos run --like /shop/web -- bin/rails console\n" +
			"  dcos run --nodes 4 --gpus 8 --image pytorch/pytorch -- torchrun train.py\n" +
			"  dcos run --nodes 4 --cpus 16 --mpi -- mpirun /opt/solver\n  dcos run --download results job.sh\n" +
			"  dcos run -i --like /shop/db -- psql -h db < dump.sql\n  dcos run --image alpine --array 1-100%10 -- sh -c 'echo $DCOS_ARRAY_INDEX'",
	}
	var o runFlags
	o.add(c)
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.Flag("json").Usage = "with --detach: print the run as JSON"
	_ = c.RegisterFlagCompletionFunc("like", cmdline.Complete(e, cmdline.AppNames)) // the flag exists
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		in, err := o.request(e, args)
		if err == nil && o.script != nil {
			err = checkScripts(ctx, api)
		}
		switch {
		case err != nil:
			return err
		case *asJSON && !o.detach:
			return cmdline.Usagef("--json needs --detach: otherwise standard output is the command's")
		case *dry:
			return refusedRun(cmdline.DryRun(e, api, func(c *client.Client) error { _, err := c.StartRun(ctx, in); return err }))
		}
		// Ctrl-C must not lose the id of a run that has started.
		run, err := api.StartRun(context.WithoutCancel(ctx), in)
		switch {
		case err != nil:
			return refusedRun(err)
		case !o.detach:
			return ownRun(ctx, &runWatch{e: e, api: api, output: true, input: o.input, tty: o.tty, files: o.files, unsent: o.unsent, mpi: o.mpi}, run.ID)
		case *asJSON:
			return cmdline.PrintJSON(e, run)
		}
		fmt.Fprintln(e.Out, run.ID)
		return nil
	})
	return c
}

// refusedRun says that the fields in a refusal are those of a job's run, which the flags set.
func refusedRun(err error) error {
	if refusal := (*client.Error)(nil); errors.As(err, &refusal) && len(refusal.Fields) > 0 {
		refusal.Message = "the flags ask for a run that is not valid"
	}
	return err
}

// request checks the flags, and returns what they ask for.
func (o *runFlags) request(e *cmdline.Env, command []string) (in client.RunRequest, err error) {
	if len(command) > 0 {
		if command, err = program(command); err != nil {
			return in, err
		}
	}
	if err := cmp.Or(o.readScript(e, command), o.files.check()); err != nil {
		return in, err
	}
	several := o.array != "" || o.retries > 0 || o.nodes > 0 || o.together
	if e.TTY && !several && o.script == nil && !o.detach && !o.set.Changed("tty") && !o.set.Changed("interactive") {
		o.input, o.tty = true, true
	}
	switch {
	case (o.input || o.tty) && (several || o.detach):
		return in, cmdline.Usagef("-i and -t cannot be used with --array, --nodes, --retries or --detach")
	case len(command) == 0 && o.image == "" && o.like == "":
		return in, cmdline.Usagef("give a command, an image or an app, as in: dcos run -- hostname")
	case o.retries < 0 || o.timeout < 0 || o.startWithin < 0:
		return in, cmdline.Usagef("--retries, --timeout and --start-within must not be negative")
	case o.set.Changed("nodes") && o.nodes < 1:
		return in, cmdline.Usagef("--nodes %d: expected 1 or more", o.nodes)
	}
	in = client.RunRequest{Like: o.like, Group: o.group, Array: o.array, Attached: !o.detach, Input: o.input}
	if o.input {
		in.LeaseSeconds = int64(runLease.Seconds())
	}
	work := o.work()
	if len(command) > 0 {
		work["args"] = command
	}
	env := map[string]any{}
	if err := o.variables(e, &in, work, env); err != nil {
		return in, err
	}
	if o.script != nil {
		o.script.addTo(work, env, command[1:], o.array)
	}
	if in.Run, err = json.Marshal(work); err != nil {
		return in, cmdline.Usagef("--cpus and --mem must be numbers")
	}
	return in, nil
}

// work returns the fields of a job's run that the flags set, except its variables.
func (o *runFlags) work() map[string]any {
	work := map[string]any{"tty": o.tty, "timeoutSeconds": wholeSeconds(o.timeout), "restart": map[string]int{"maxRetries": o.retries}}
	for name, value := range map[string]any{"cpus": o.cpus, "mem": o.mem, "gpus": o.gpus, "user": o.user} {
		if o.like == "" || o.set.Changed(name) {
			work[name] = value
		}
	}
	for name, value := range map[string]any{"Share": o.gpuShare, "Model": o.gpuModel, "Mem": o.gpuMem} {
		if o.set.Changed("gpu-" + strings.ToLower(name)) {
			work["gpu"+name] = value
		}
	}
	if o.like == "" && !o.set.Changed("cpus") {
		work["resourceLimits"] = map[string]string{"cpus": "unlimited"}
	}
	within := o.within
	if within == "zone" || within == "region" {
		within = "@" + within
	}
	for name, value := range map[string]any{
		"priority": o.priority, "spot": o.spot, "nodes": o.nodes, "together": o.together, "within": within, "mpi": o.mpi, "startingDeadlineSeconds": wholeSeconds(o.startWithin),
	} {
		if !reflect.ValueOf(value).IsZero() { // older masters do not know them all
			work[name] = value
		}
	}
	if o.image != "" {
		work["docker"] = map[string]string{"image": o.image}
	}
	var networks []client.Network
	for _, name := range o.networks {
		networks = append(networks, client.Network{Mode: "container", Name: name})
	}
	if networks != nil {
		work["networks"] = networks
	}
	return work
}

func wholeSeconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

// variables adds the variables and secrets to work, and chooses a group that may have those.
func (o *runFlags) variables(e *cmdline.Env, in *client.RunRequest, work, env map[string]any) error {
	secrets := map[string]client.SecretSource{}
	if term := e.Get("TERM"); o.tty && term != "" {
		env["TERM"] = term
	}
	for _, text := range o.env {
		name, value, given := strings.Cut(text, "=")
		if !given {
			if value = e.Get(name); value == "" {
				return cmdline.Usagef("--env %s: the variable is not set here; give %[1]s=VALUE", name)
			}
		}
		env[name] = value
	}
	for i, text := range o.secrets {
		name, source, given := strings.Cut(text, "=")
		if !given {
			name, source = strings.ToUpper(strings.NewReplacer("-", "_", ".", "_").Replace(path.Base(text))), text
		}
		key := fmt.Sprint("run-secret-", i)
		env[name], secrets[key] = client.SecretKey{Secret: key}, client.SecretSource{Source: source}
		if group := path.Dir(path.Join("/", source)); o.like+o.group == "" && len(group) > len(in.Group) {
			in.Group = group
		}
	}
	work["env"], work["secrets"] = env, secrets
	return nil
}

// ownRun follows a run that belongs to this command: it is stopped if the user interrupts, or
// if its input or output cannot go on.
func ownRun(ctx context.Context, f *runWatch, id string) error {
	signal.Ignore(syscall.SIGPIPE) // a reader such as head may leave early, and the run must hear of it
	staying, leave := context.WithCancel(context.WithoutCancel(ctx))
	defer leave()
	own, giveUp := context.WithCancel(ctx)
	defer giveUp()
	f.broken = giveUp
	var helpers sync.WaitGroup
	var unstopped error
	helpers.Go(func() {
		if keepRun(own, staying, f, id) {
			if unstopped = stopOwnRun(staying, f.api, id); unstopped != nil {
				leave()
			}
		}
	})
	run, err := f.follow(staying, id)
	leave()
	helpers.Wait()
	switch {
	case run.Ended() && ctx.Err() != nil:
		return cmdline.QuietExit(cmdline.ExitInterrupted)
	case run.Ended():
		return f.finish(ctx, run)
	}
	err = cmp.Or(unstopped, err, dcos.ErrUnknown)
	return cmdline.Explanation{
		What: "run " + id + " may still be under way", Why: cmdline.Explain(err).What,
		Next: "dcos job log " + id + " --follow   or   dcos job kill " + id, Err: dcos.ErrUnavailable,
	}
}

// keepRun renews the lease of a run with input. It returns true when own ends, and false when
// staying does.
func keepRun(own, staying context.Context, f *runWatch, id string) bool {
	renew := time.NewTicker(runLease / 8)
	defer renew.Stop()
	for {
		select {
		case <-staying.Done():
			return false
		case <-own.Done():
			return true
		case <-renew.C:
			if f.input {
				ctx, cancel := context.WithTimeout(staying, runLease/8)
				_ = f.api.RenewRun(ctx, id) // there are more tries within the lease
				cancel()
			}
		}
	}
}

// stopOwnRun asks until the cluster has taken the request.
func stopOwnRun(ctx context.Context, api *client.Client, id string) error {
	ctx, cancel := context.WithTimeout(ctx, stopPatience)
	defer cancel()
	for {
		_, err := api.StopRun(ctx, id)
		if err == nil || errors.Is(err, dcos.ErrConflict) { // it has ended by itself
			return nil
		}
		if !cmdline.Transient(err) || ctx.Err() != nil {
			return err
		}
		sleep.For(ctx, time.Second)
	}
}
