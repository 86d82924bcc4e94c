package workloads

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/sleep"
)

func sparkRun(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "run [FLAG]... PROGRAM [ARG]...", Short: "Run a program with Spark, print its output and return its exit code", Args: cmdline.RangeArgs(0, -1),
		Long: "Run a program with Spark, print its output and return its exit code. PROGRAM is a jar or a Python script: a file of\n" +
			"this machine, or an address that Spark can read, such as https://host/app.jar, hdfs://hdfs/app.jar, or local:/opt/app.jar\n" +
			"in the image. The program gets a Spark cluster of its own, which is removed when it ends. The options of the installed\n" +
			"package spark apply, if there is one. Flags are those of spark-submit and come before the program. A job without room\n" +
			"waits in a queue. After Ctrl-C the job keeps running.",
		Example: "  dcos spark run --class org.example.Main app.jar 100\n" +
			"  dcos spark run --workers 4 --mem 4g --py-files lib.zip script.py\n" +
			"  dcos spark run --submit-args=\"--conf spark.executor.memory=1g --class org.example.Main https://host/app.jar 100\"",
	}
	c.Flags().SetInterspersed(false) // flags after the program belong to it
	var a sparkArgs
	a.flags(c.Flags())
	text := c.Flags().String("submit-args", "", "flags, program and arguments in one string, as for spark-submit")
	service := c.Flags().String("service", sparkPackage, "installed Spark service whose options apply")
	w := cmdline.NoWaitFlags(c, 0)
	c.Flag("no-wait").Usage = "print only the job's id, and do not wait for its end"
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if *text != "" {
			words, err := submitted(c.Flags(), *text)
			if err != nil {
				return err
			}
			args = append(words, args...)
		}
		req, base, err := sparkDefaults(ctx, api, *service)
		if err != nil {
			return err
		}
		options, files, err := a.options(c.Flags(), args, base)
		if err != nil {
			return err
		}
		local := len(files) > 0
		if files, err = inlineFiles(ctx, api, req, options, files); err != nil {
			return err
		}
		if req.Options, err = json.Marshal(options); err != nil {
			return err
		}
		r := submission{e: e, api: api, files: files, leaveQueued: w.NoWait && len(files) == 0}
		if err := r.start(ctx, req, func(try int) string { return a.id(args[0], time.Now(), try) }); err != nil {
			return err
		}
		return r.follow(ctx, w, func(ctx context.Context) error {
			if !w.NoWait || local {
				if err := r.begin(ctx); err != nil {
					return err
				}
			}
			if w.NoWait {
				fmt.Fprintln(e.Out, sparkJobName(r.id))
				return nil
			}
			return r.watch(ctx)
		})
	})
	return c
}

// sparkDefaults returns a request to install the same package as an installed service,
// and the options that its user has chosen. Without such a service, it is the newest
// version with no options.
func sparkDefaults(ctx context.Context, api *client.Client, service string) (client.PackageRequest, map[string]any, error) {
	req, options := client.PackageRequest{PackageName: sparkPackage}, map[string]any{}
	found, err := api.DescribeInstalled(ctx, client.PackageRequest{PackageName: sparkPackage, AppID: cmdline.AppName(service)})
	switch {
	case cmdline.IsNotFound(err) && service == sparkPackage:
		return req, options, nil
	case cmdline.IsNotFound(err):
		return req, nil, cmdline.NotFound(fmt.Sprintf("the package spark is not installed as %q", service), "dcos service list")
	case err != nil:
		return req, nil, err
	}
	if len(found.UserProvidedOptions) > 0 {
		if err := json.Unmarshal(found.UserProvidedOptions, &options); err != nil {
			return req, nil, fmt.Errorf("read the options of %s: %w", service, err)
		}
	}
	delete(options, "master")
	delete(options, "job")
	if below, ok := options["service"].(map[string]any); ok {
		delete(below, "name")
	}
	req.Package = found.Package
	return req, options, nil
}

// submission is a job that this command has started.
type submission struct {
	e      *cmdline.Env
	api    *client.Client
	id     string
	files  []sparkFile
	driver client.Task
	f      *cmdline.Follower // set by follow
	// leaveQueued ends the wait for the driver if the job has to wait in the queue.
	leaveQueued bool
}

// maxTries bounds the search for an id that is free.
const maxTries = 100

// start installs the job's service. newID returns the id for each try.
func (r *submission) start(ctx context.Context, req client.PackageRequest, newID func(try int) string) error {
	for try := 1; ; try++ {
		req.AppID = newID(try)
		out, err := r.api.InstallPackage(ctx, req)
		refusal := &client.Error{}
		if errors.As(err, &refusal) && refusal.Type == "PackageAlreadyInstalled" && try < maxTries {
			continue // another job began in the same second
		}
		if err != nil {
			return err
		}
		r.id = cmdline.AppName(out.AppID)
		fmt.Fprintf(r.e.Err, "Started job %s\n", sparkJobName(r.id))
		return nil
	}
}

// follow runs wait, which may call begin and watch.
func (r *submission) follow(ctx context.Context, w *cmdline.WaitOptions, wait func(context.Context) error) error {
	name := sparkJobName(r.id)
	r.f = w.FollowWorkload(r.e, "job "+name, "dcos spark log "+name+" --follow; to end it: dcos spark kill "+name)
	r.f.WakeOn(r.api, r.id)
	return r.f.During(ctx, wait)
}

// begin waits until the driver runs and sends it the files. A job that cannot begin
// without this command is removed if the command fails.
func (r *submission) begin(ctx context.Context) error {
	err := r.placed(ctx)
	if err == nil && r.driver.State == "running" && len(r.files) > 0 {
		err = sendFiles(ctx, r.api, r.driver, r.files, r.f.Say)
	}
	if r.f.End(); err == nil || len(r.files) == 0 {
		return err
	}
	late, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeTime)
	defer cancel()
	if failed := removeSparkJob(late, r.api, r.id); failed != nil && !cmdline.IsNotFound(failed) {
		return errors.Join(err, fmt.Errorf("remove the job %s: %w", sparkJobName(r.id), failed))
	}
	fmt.Fprintf(r.e.Err, "Job %s has been removed, since its files could not be sent\n", sparkJobName(r.id))
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return cmdline.Explanation{What: r.f.What + " has not begun in time", Next: "a longer --timeout", Err: context.DeadlineExceeded}
	}
	return cmdline.Explain(err) // keeps the follower from reporting that the job continues
}

// removeTime is how long the removal of a job may take to be accepted.
const removeTime = 10 * time.Second

// placed waits until the driver runs, or has ended already. The time in the queue has no limit.
func (r *submission) placed(ctx context.Context) error {
	limit := time.Now().Add(cmdline.ServiceTimeout)
	return r.f.Repeat(ctx, func(ctx context.Context) (bool, error) {
		k, err := driverTask(ctx, r.api, r.id)
		var row client.Service
		if err == nil && k.State != "running" {
			row, err = r.api.Service(ctx, r.id)
		}
		switch {
		case cmdline.IsNotFound(err):
			return false, cmdline.NotFound("job "+sparkJobName(r.id)+" was removed in the meantime", "dcos events")
		case err != nil:
			return false, err
		case k.State == "running":
			r.driver = k
			return true, nil
		case sparkJobOver(&row): // the driver may have run since it was read
			r.driver, err = driverTask(ctx, r.api, r.id)
			return true, err
		case k.ID == "" && row.Status == "no room":
			limit = time.Now().Add(cmdline.ServiceTimeout)
			r.f.Say("%s: %s%s", sparkJobName(r.id), row.Why, r.stayNote())
			return r.leaveQueued, nil
		case time.Now().After(limit):
			return false, cmdline.Explanation{What: "the driver of " + sparkJobName(r.id) + " was not running in time", Why: row.Why, Next: "dcos why " + r.id, Err: context.DeadlineExceeded}
		}
		r.f.Say("%s", cmdline.ProgressLine(sparkJobName(r.id), row))
		return false, nil
	})
}

// stayNote says that a job in the queue depends on this command, if it does.
func (r *submission) stayNote() string {
	if len(r.files) == 0 {
		return ""
	}
	return ". Keep this command running: it sends the files when the job begins"
}

// watch prints the driver's output until it ends, and returns its exit code.
func (r *submission) watch(ctx context.Context) error {
	errs := make([]error, 2)
	var both sync.WaitGroup
	for i, to := range []io.Writer{r.e.Out, r.e.Err} {
		both.Go(func() {
			l := LogFlags{Logs: client.Logs{Follow: true, Node: r.driver.Node, Stderr: i == 1}}
			errs[i] = l.Print(&cmdline.Env{Out: to, Err: r.e.Err, TTY: r.e.TTY}, r.output(ctx, l.Logs), nil)
		})
	}
	both.Wait()
	if err := errors.Join(errs...); err != nil && ctx.Err() == nil {
		fmt.Fprintf(r.e.Err, "The rest of the output cannot be read: %s\n", cmdline.Printable(err.Error()))
	}
	row, err := r.over(ctx)
	switch {
	case cmdline.IsNotFound(err):
		return cmdline.NotFound("job "+sparkJobName(r.id)+" was removed before its end", "dcos events")
	case err != nil:
		return err
	}
	k, err := driverTask(ctx, r.api, r.id)
	if err != nil {
		return err
	}
	code, why := exitCodeOf(&row, &k)
	if code == 0 {
		return nil
	}
	fmt.Fprintf(r.e.Err, "Job %s has failed with exit code %d%s\n", sparkJobName(r.id), code, cmdline.Printable(cmdline.InParentheses(why)))
	return cmdline.QuietExit(code)
}

// readAgain is the pause after a log could not be read.
const readAgain = 5 * time.Second

// output returns one of the driver's logs until it has ended. It goes on after masters
// or the driver's machine could not be reached for a while.
func (r *submission) output(ctx context.Context, l client.Logs) iter.Seq2[client.LogEntry, error] {
	return func(yield func(client.LogEntry, error) bool) {
		for {
			var failed error
			for line, err := range followTask(ctx, r.api, r.driver, l) {
				if err != nil {
					failed = err
					break
				}
				if l.From = line.Cursor; !yield(line, nil) {
					return
				}
			}
			if failed == nil || ctx.Err() != nil {
				return
			}
			if row, err := r.api.Service(ctx, r.id); !cmdline.Transient(failed) && !cmdline.IsNotFound(failed) || cmdline.IsNotFound(err) || err == nil && sparkJobOver(&row) {
				yield(client.LogEntry{}, failed)
				return
			}
			sleep.For(ctx, readAgain)
		}
	}
}

// tidyTime is how long the workers may take to end; one on a lost machine takes longer.
const tidyTime = 20 * time.Second

// over waits until the job has ended and the workers are gone, so that their place is
// free for the next one.
func (r *submission) over(ctx context.Context) (row client.Service, err error) {
	var overSince time.Time
	err = r.f.Repeat(ctx, func(ctx context.Context) (_ bool, err error) {
		if row, err = r.api.Service(ctx, r.id); err != nil || !sparkJobOver(&row) {
			return false, err
		}
		plan, err := r.api.ServicePlan(ctx, r.id, "finish")
		return err != nil || plan.EndedAt != "" || r.f.Lasted(&overSince, true, tidyTime), nil
	})
	return row, err
}
