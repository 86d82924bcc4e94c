package workloads

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// sparkPackage is the name of the package whose services are Spark jobs, and of the
// standing cluster whose options they take over.
const sparkPackage = "spark"

// SparkFolder is the folder of all jobs.
const SparkFolder = "/spark-jobs/"

// SparkCommand returns `dcos spark`.
func SparkCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("spark", "Run Spark programs, each with a Spark cluster of its own", "use",
		sparkRun(e), sparkList(e), sparkStatus(e), sparkLog(e), sparkKill(e))
}

// sparkJobID returns the id of the service that is a job.
func sparkJobID(name string) string {
	return SparkFolder + strings.TrimPrefix(strings.Trim(name, "/"), strings.Trim(SparkFolder, "/")+"/")
}

// sparkJobName returns how users call a job.
func sparkJobName(id string) string { return strings.TrimPrefix(id, SparkFolder) }

// sparkJob is what is known of a job.
type sparkJob struct {
	ID        string `json:"id"`
	State     string `json:"state"` // waiting, running, finished, failed
	ExitCode  *int   `json:"exitCode,omitempty"`
	StartedAt string `json:"startedAt,omitempty"`
	EndedAt   string `json:"endedAt,omitempty"`
	UI        string `json:"ui,omitempty"` // address of Spark's pages while the program runs
	Why       string `json:"why,omitempty"`
}

// newSparkJob describes a job by its service and the newest task of its driver, which
// may be the zero Task.
func newSparkJob(s *client.Service, k *client.Task) sparkJob {
	j := sparkJob{ID: sparkJobName(s.ID), State: "waiting", StartedAt: k.StartedAt, EndedAt: k.EndedAt, Why: s.Why}
	switch {
	case sparkJobOver(s):
		code, why := exitCodeOf(s, k)
		j.State, j.ExitCode, j.Why = s.State, &code, why
	case k.State == "running":
		j.State, j.Why = "running", ""
		if len(k.Ports) > 0 {
			j.UI = fmt.Sprintf("http://%s:%d", k.IP, k.Ports[0])
		}
	}
	return j
}

// sparkJobOver reports whether the program of a job has ended.
func sparkJobOver(s *client.Service) bool { return s.State == "finished" || s.State == "failed" }

// exitCodeOf returns the exit code of a job that has ended, as shells do, and what else
// there is to say about its end.
func exitCodeOf(s *client.Service, k *client.Task) (code int, why string) {
	switch x := k.Exit; {
	case s.State == "finished":
		return cmdline.ExitOK, ""
	case x == nil || x.Unknown || x.Code == 0 && x.Signal == 0 && !x.OOM:
		return cmdline.ExitFailed, cmp.Or(s.Why, "its exit code is not known")
	case x.OOM:
		return 128 + int(syscall.SIGKILL), "the driver needed more memory than it had: see --driver-memory"
	case x.Signal != 0:
		return 128 + x.Signal, s.Why
	default:
		return x.Code, ""
	}
}

// driverTask returns the newest task of a job's driver, or the zero Task.
func driverTask(ctx context.Context, api *client.Client, id string) (client.Task, error) {
	all, err := client.All(ctx, api.Tasks, client.Query{Filter: "app=" + id + "/driver-0"})
	return newestTask(client.Containers(all)), err
}

func newestTask(all []client.Task) client.Task {
	var last client.Task
	for _, k := range all {
		if cmp.Or(strings.Compare(k.CreatedAt, last.CreatedAt), cmp.Compare(k.Attempt, last.Attempt)) > 0 {
			last = k
		}
	}
	return last
}

// findSparkJob returns the service of a job.
func findSparkJob(ctx context.Context, api *client.Client, name string) (client.Service, error) {
	s, err := api.Service(ctx, sparkJobID(name))
	if cmdline.IsNotFound(err) {
		return s, cmdline.NotFound(fmt.Sprintf("there is no Spark job called %q; jobs are forgotten a day after their end", name), "dcos spark list")
	}
	return s, err
}

func sparkList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List Spark jobs, including those that ended within the last day", Args: cmdline.NoArgs}
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		services, err := client.All(ctx, api.Services, client.Query{Filter: "kind=" + cmdline.KindService})
		if err != nil {
			return err
		}
		jobs := []sparkJob{}
		for i := range services {
			if s := &services[i]; strings.HasPrefix(s.ID, SparkFolder) {
				k, err := driverTask(ctx, api, s.ID)
				if err != nil {
					return err
				}
				jobs = append(jobs, newSparkJob(s, &k))
			}
		}
		return printSparkJobs(e, *asJSON, jobs)
	})
	return c
}

func printSparkJobs(e *cmdline.Env, asJSON bool, jobs []sparkJob) error {
	t := cmdline.NewTable("ID", "STATE", "EXIT CODE", "STARTED", "ENDED", "UI", "WHY")
	for _, j := range jobs {
		t.Add(j.ID, j.State, numberCell(j.ExitCode), j.StartedAt, j.EndedAt, j.UI, j.Why)
	}
	return cmdline.PrintRows(e, asJSON, jobs, t, "there are no Spark jobs; to start one: dcos spark run")
}

func sparkStatus(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "status JOB", Short: "Show the state of a Spark job", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, sparkJobNames)}
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		s, err := findSparkJob(ctx, api, args[0])
		if err != nil {
			return err
		}
		k, err := driverTask(ctx, api, s.ID)
		if err != nil {
			return err
		}
		j := newSparkJob(&s, &k)
		if *asJSON {
			return cmdline.PrintJSON(e, j)
		}
		return printSparkJobs(e, false, []sparkJob{j})
	})
	return c
}

func sparkLog(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "log JOB [FILE]", Short: "Show the output of a Spark job", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, sparkJobNames),
		Long: "Show the output of a Spark job's program. Spark itself writes to stderr. The workers' logs are those of the tasks\n" +
			"worker-0, worker-1 and so on.",
		Example: "  dcos spark log pi-20260131-120000 --follow\n  dcos spark log pi-20260131-120000 stderr --all",
	}
	var l LogFlags
	l.Add(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if err := l.Check(c); err != nil {
			return err
		}
		if len(args) > 1 {
			l.File = args[1]
		}
		s, err := findSparkJob(ctx, api, args[0])
		if err != nil {
			return err
		}
		k, err := driverTask(ctx, api, s.ID)
		if err != nil {
			return err
		}
		if k.State != "running" && !cmdline.EndedStates[k.State] && l.Follow && !sparkJobOver(&s) { // it may have no sandbox yet
			r := submission{e: e, api: api, id: s.ID}
			if err := r.follow(ctx, &cmdline.WaitOptions{}, r.begin); err != nil {
				return err
			}
			k = r.driver
		}
		if k.Node == "" {
			return cmdline.NotFound("the driver of "+sparkJobName(s.ID)+" has no machine yet", "dcos why "+s.ID)
		}
		return showLogs(ctx, e, api, k.ID, &l, true)
	})
	return c
}

func sparkKill(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "kill JOB", Short: "Kill a Spark job and remove its cluster", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, sparkJobNames),
	}
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		s, err := findSparkJob(ctx, api, args[0])
		if err != nil {
			return err
		}
		if err := removeSparkJob(ctx, api, s.ID); err != nil {
			return err
		}
		fmt.Fprintf(e.Out, "%s is being removed\n", sparkJobName(s.ID))
		return nil
	})
	return c
}

// removeSparkJob ends a job and removes its service.
func removeSparkJob(ctx context.Context, api *client.Client, id string) error {
	_, err := api.UninstallPackage(ctx, client.PackageRequest{PackageName: sparkPackage, AppID: id})
	return err
}

// sparkJobNames lists the jobs.
func sparkJobNames(ctx context.Context, api *client.Client) ([]string, error) {
	all, err := serviceNames(ctx, api)
	var out []string
	for _, name := range all {
		if job, ok := strings.CutPrefix("/"+name, SparkFolder); ok {
			out = append(out, job)
		}
	}
	return out, err
}
