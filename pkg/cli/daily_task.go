package cli

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

const (
	// dailyLines is how many lines `dcos logs` shows by default.
	dailyLines = 50
	// maxLogged is the number of tasks whose two streams a master merges.
	maxLogged = 32
)

func logsCommand(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "logs NAME", Short: "Show the output of an app, group, job or task", GroupID: "see", Args: exactArgs(1), ValidArgsFunction: complete(e, dailyNames),
		Long: "Show the standard output and error of an app, pod, service, group, job or task, merged in order of time. Of an app\n" +
			"without a running task, it shows the task that ended last. --follow includes tasks that start later.\n" +
			"If the tasks have written nothing yet, it shows the one that failed last.\n" +
			"--since, --until, --grep and --all also read ended tasks and earlier runs.",
		Example: "  dcos logs /shop --follow\n  dcos logs web --since 10m --grep 'error|warn'\n  dcos logs 1a2b3c4d.1",
	}
	var l logFlags
	l.addWith(c, dailyLines)
	stream := c.Flags().String("stream", "all", "stdout, stderr or all")
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		if !slices.Contains([]string{"", "stdout", "stderr", "all"}, *stream) {
			return usagef("--stream %q: expected stdout, stderr or all", *stream)
		}
		return l.check(c)
	}
	c.RunE = withNamed(e, func(ctx context.Context, api *client.Client, n named, _ []string) error {
		m, err := n.logsOf(ctx, e, api, &l)
		if err != nil {
			return err
		}
		m.Stream = *stream
		lines := mergedLogs(ctx, e, api, m)
		if !l.Follow && !l.searches() {
			lines = n.orLastFailure(ctx, e, api, m, lines)
		}
		err = l.print(e, lines, n.logPrefix())
		if m.Follow && isNotFound(err) { // it existed when the command started
			fmt.Fprintf(e.Err, "The log ends here: %s was removed\n", printable(n.id))
			return nil
		}
		return err
	})
	return withAtFlag(c)
}

// orLastFailure yields the lines of a request or, if there are none, those of the task that failed last.
// An app that keeps crashing often has a new task that has written nothing yet.
func (n named) orLastFailure(ctx context.Context, e *Env, api *client.Client, m client.MergedLogs, lines iter.Seq2[client.LogEntry, error]) iter.Seq2[client.LogEntry, error] {
	return func(yield func(client.LogEntry, error) bool) {
		empty := true
		for line, err := range lines {
			if empty = false; !yield(line, err) {
				return
			}
		}
		if !empty {
			return
		}
		tasks, _ := n.allTasks(ctx, api) // without them, the empty log is still a true answer
		failed := logged(slices.DeleteFunc(slices.Clone(tasks), func(k client.Task) bool { return k.State != "failed" || slices.Contains(m.Tasks, k.ID) }), false)
		if len(failed) == 0 {
			return
		}
		m.Tasks = []string{failed[0].ID}
		for line, err := range api.Logs(ctx, m) {
			if err != nil || line.Error != "" {
				return // its log may be long gone
			}
			if empty {
				fmt.Fprintf(e.Err, "Nothing has been written yet; showing the log of %s, which failed earlier\n", shortTask(failed[0].ID))
			}
			if empty = false; !yield(line, nil) {
				return
			}
		}
	}
}

// logsOf returns the request for the logs of a name.
func (n named) logsOf(ctx context.Context, e *Env, api *client.Client, l *logFlags) (m client.MergedLogs, err error) {
	var tasks []client.Task
	if m.Logs = l.Logs; l.searches() {
		tasks, err = n.everyTask(ctx, e, api, l.since)
		if n.rows != nil {
			l.tellOfAge(e, tasks)
		}
	} else {
		tasks, err = n.allTasks(ctx, api)
	}
	if err != nil {
		return m, err
	}
	placed := slices.ContainsFunc(tasks, func(k client.Task) bool { return k.Node != "" })
	if l.searches() {
		tasks = l.inTime(e, tasks)
	}
	tasks = logged(tasks, l.searches() || n.kind == namesJob || n.kind == namesRun)
	whole := m.Follow && n.kind != namesTask && n.kind != namesRun && (len(tasks) <= maxLogged || endedStates[tasks[maxLogged].State])
	if len(tasks) > maxLogged && (m.Follow || !l.searches()) {
		fmt.Fprintf(e.Err, "%s has %d tasks; showing the %d newest. --since without --follow reads all\n", n.id, len(tasks), maxLogged)
		tasks = tasks[:maxLogged]
	}
	switch {
	case whole && (n.kind == namesGroup || n.kind == namesJob):
		m.Groups = []string{n.id}
	case whole:
		m.Apps = []string{n.id}
	case !placed:
		return m, notFound(n.id+" has no task that has been placed on a node, and so no log", "dcos why "+n.id)
	default:
		m.Follow = m.Follow && slices.ContainsFunc(tasks, func(k client.Task) bool { return !endedStates[k.State] })
	}
	for _, k := range slices.Backward(tasks) {
		if !whole || endedStates[k.State] {
			m.Tasks = append(m.Tasks, k.ID)
		}
	}
	return m, nil
}

// logged returns the tasks whose logs to show: those that have not ended and then, for each app
// without one, the instance that ended last, or all of them. Of both, the newest come first.
func logged(tasks []client.Task, all bool) []client.Task {
	tasks = slices.DeleteFunc(tasks, func(k client.Task) bool { return k.Node == "" })
	live, lastEnd := map[string]bool{}, map[string]string{}
	for _, k := range tasks {
		live[k.App] = live[k.App] || !endedStates[k.State]
		lastEnd[k.App] = max(lastEnd[k.App], k.EndedAt)
	}
	tasks = slices.DeleteFunc(tasks, func(k client.Task) bool {
		return !all && endedStates[k.State] && (live[k.App] || k.EndedAt != lastEnd[k.App])
	})
	slices.SortStableFunc(tasks, func(a, b client.Task) int {
		return cmp.Or(len(a.EndedAt)-len(b.EndedAt), strings.Compare(b.CreatedAt, a.CreatedAt)) // times have one length
	})
	return tasks
}

// logPrefix returns what stands before each line: the task, and in a group also its app.
func (n named) logPrefix() func(client.LogEntry) string {
	if len(n.tasks) == 1 {
		return nil
	}
	return func(line client.LogEntry) string {
		id := line.Fields["CONTAINER_ID"]
		if n.kind != namesGroup && n.kind != namesService {
			return shortTask(id) + " | "
		}
		return strings.TrimPrefix(appOfTask(id), strings.TrimSuffix(n.id, "/")+"/") + " " + shortTask(id) + " | "
	}
}

func execCommand(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "exec [-i] [-t] NAME [--] [COMMAND [ARG]...]", Short: "Run a program, or a shell, in a running task", GroupID: "use",
		ValidArgsFunction: complete(e, appNames),
		Long: "Run a program in a task, or in one of the tasks of an app, pod or service, and return its exit code. Without\n" +
			"COMMAND it runs sh. On a terminal, -i and -t are the default. For a task of its own, use `dcos run --like`.",
		Example: "  dcos exec /shop/web\n  dcos exec db -- psql -U shop\n  dcos exec -i 1a2b3c4d.1 tar x < conf.tar",
	}
	c.Args = func(cmd *cobra.Command, args []string) error { return rangeArgs(1, 1)(cmd, args[:min(len(args), 1)]) }
	var x execFlags
	x.add(c)
	container := c.Flags().StringP("container", "c", "", "the container of a pod; the default is its first")
	c.RunE = flagsAfterName(withNamed(e, func(ctx context.Context, api *client.Client, n named, args []string) error {
		if len(args) == 0 {
			args, x.interactive = []string{"sh"}, true
		}
		command, err := program(args)
		if err != nil {
			return err
		}
		if n.kind == namesGroup {
			return n.refuse("run a program in")
		}
		tasks, err := n.allTasks(ctx, api)
		if err != nil {
			return err
		}
		k, others, ok := execTarget(tasks, *container)
		if !ok {
			return notFound(n.id+" has no running task"+inParentheses(*container), "dcos app show "+n.id)
		}
		if e.TTY && !c.Flags().Changed("interactive") && !c.Flags().Changed("tty") {
			x.interactive, x.tty = true, true
		}
		if others && e.TTY {
			fmt.Fprintf(e.Err, "In %s on %s\n", shortTask(k.ID), printable(cmp.Or(k.Hostname, k.IP)))
		}
		return x.run(ctx, e, api, k, command)
	}))
	return c
}

// flagsAfterName reads the flags between a name and a program, as in `dcos exec web -it -- sh`.
func flagsAfterName(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		if len(args) == 1 || args[1] == "--" {
			return run(c, args)
		}
		if err := c.Flags().Parse(args[1:]); err != nil {
			return usageError{err}
		}
		if c.Flags().Changed("help") {
			return c.Help()
		}
		return run(c, append(args[:1:1], c.Flags().Args()...))
	}
}

// execTarget chooses a running task: one that is not stopping or unhealthy if there is one,
// and of those the oldest. others reports whether there was a choice.
func execTarget(tasks []client.Task, container string) (_ client.Task, others, ok bool) {
	tasks = slices.DeleteFunc(tasks, func(k client.Task) bool {
		return k.State != "running" && k.State != "stopping" || container != "" && !strings.HasPrefix(shortTask(k.ID), container+".")
	})
	if len(tasks) == 0 {
		return client.Task{}, false, false
	}
	slices.SortStableFunc(tasks, func(a, b client.Task) int { return strings.Compare(a.CreatedAt, b.CreatedAt) })
	sound := slices.IndexFunc(tasks, func(k client.Task) bool { return k.Goal == "run" && (k.Health == "" || passesChecks(k)) })
	return tasks[max(sound, 0)], len(tasks) > 1, true
}
