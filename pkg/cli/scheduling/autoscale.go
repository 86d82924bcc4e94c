package scheduling

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
)

// AutoscaleCommand returns `dcos autoscale`.
func AutoscaleCommand(e *cmdline.Env) *cobra.Command {
	c := cmdline.CommandGroup("autoscale", "Scale apps and pods with their load", "use",
		cmdline.WithAtFlag(autoscaleList(e)), cmdline.WithAtFlag(autoscaleShow(e)), autoscaleSet(e), autoscaleOff(e))
	c.Long = "Scale apps and pods with their load. The rule is the field autoscale of the definition, where schedules go too.\n" +
		"`dcos apply` sets it as its file says."
	return c
}

func autoscaleList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the apps and pods that have autoscale", Args: cmdline.NoArgs}
	return cmdline.ListCommand(e, c, (*client.Client).Autoscaled, func(all []client.AutoscaleStatus) error {
		t := cmdline.NewTable("APP", "STATE", "READY", "MIN", "MAX", "NOW/TARGET", "WHY")
		for _, s := range all {
			t.Add(s.App, s.State, fmt.Sprintf("%d/%d", s.Ready, s.Instances), strconv.Itoa(s.Min), strconv.Itoa(s.Max), signalsCell(s.Signals), s.Why)
		}
		return t.Write(e, "nothing has autoscale; to begin: dcos autoscale set APP --max 10 --cpu 70")
	})
}

func signalsCell(signals []client.AutoscaleSignal) string {
	cells := make([]string, len(signals))
	for i, g := range signals {
		now := "?"
		if g.Value != nil {
			now = cmdline.FormatNumber(*g.Value)
		}
		cells[i] = fmt.Sprintf("%s %s/%s", g.Name, now, cmdline.FormatNumber(g.Target))
	}
	return strings.Join(cells, ", ")
}

// withScalable runs body with the app or pod that the first argument names.
func withScalable(e *cmdline.Env, body func(ctx context.Context, api *client.Client, s client.Service) error) func(*cobra.Command, []string) error {
	return cmdline.WithNamed(e, func(ctx context.Context, api *client.Client, n cmdline.Named, _ []string) error {
		if n.Kind != cmdline.NamesApp && n.Kind != cmdline.NamesPod {
			return n.Refuse("autoscale")
		}
		return body(ctx, api, n.Rows[0])
	})
}

func autoscaleShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "show APP", Short: "Show an app's rule, its load and its recent scaling", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = withScalable(e, func(ctx context.Context, api *client.Client, app client.Service) error {
		s, err := api.Autoscale(ctx, app.ID)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, s, err)
		}
		lines := []string{fmt.Sprintf("%s: %s, %d of %d ready", s.App, s.State, s.Ready, s.Instances), "  " + s.Why}
		for _, g := range s.Signals {
			lines = append(lines, "  "+g.Text)
		}
		for _, line := range append(lines, "Rule: "+ruleWords(s.Rule), "") {
			fmt.Fprintln(e.Out, cmdline.Printable(line))
		}
		t := cmdline.NewTable("TIME", "FROM", "TO", "BECAUSE")
		for _, d := range s.Scalings {
			t.Add(d.At, strconv.Itoa(d.From), strconv.Itoa(d.To), d.Why)
		}
		return t.Write(e, "it has not been scaled yet")
	})
	return c
}

// ruleWords tells a rule in one line.
func ruleWords(r client.Autoscale) string {
	parts := []string{fmt.Sprintf("%d to %s", r.Min, english.Count(r.Max, "instance"))}
	target := func(format string, x float64) {
		if x > 0 {
			parts = append(parts, fmt.Sprintf(format, strconv.FormatFloat(x, 'f', -1, 64)))
		}
	}
	target("%s requests a second each", r.Requests)
	target("%s%% of cpus", r.CPU)
	target("%s%% of mem", r.Memory)
	if m := r.Metric; m != nil {
		target("%s each of", m.Target)
		parts[len(parts)-1] += " " + strings.TrimPrefix(m.Name+" at "+m.Path, " at ")
	}
	target("%s s to warm up", r.WarmUpSeconds)
	target("down after %s s of calm", r.CalmSeconds)
	for _, w := range r.Schedules {
		most := r.Max
		if w.Max != 0 {
			most = w.Max
		}
		parts = append(parts, strings.TrimSpace(fmt.Sprintf("%d to %d from %q until %q %s", max(w.Min, r.Min), most, w.From, w.Until, w.Timezone)))
	}
	return strings.Join(parts, "; ")
}

// ruleFlags are the flags for the fields of a rule.
type ruleFlags struct {
	flags  *pflag.FlagSet
	rule   client.Autoscale
	metric client.AutoscaleMetric
	calm   time.Duration
}

func newRuleFlags(flags *pflag.FlagSet) *ruleFlags {
	f := &ruleFlags{flags: flags}
	flags.IntVar(&f.rule.Min, "min", 1, "the minimum number of instances; with 0 the app sleeps until a request comes")
	flags.IntVar(&f.rule.Max, "max", 0, "the maximum number of instances")
	flags.Float64Var(&f.rule.Requests, "requests", 0, "the `number` of requests per second that each instance should serve")
	flags.Float64Var(&f.rule.CPU, "cpu", 0, "the `percentage` of its cpus that each instance should use")
	flags.Float64Var(&f.rule.Memory, "memory", 0, "the `percentage` of its mem that each instance should use")
	flags.Float64Var(&f.metric.Target, "metric", 0, "the target per instance for a `number` that the app reports")
	flags.StringVar(&f.metric.Path, "metric-path", "/metrics", "where an instance serves that number")
	flags.IntVar(&f.metric.Port, "metric-port", 0, "the `index` of the port that serves it")
	flags.StringVar(&f.metric.Name, "metric-name", "", "its name in Prometheus' format; without one the answer is a plain number")
	flags.BoolVar(&f.metric.Shared, "metric-shared", false, "every instance reports the total, such as the length of a common queue")
	flags.DurationVar(&f.calm, "calm", 0, "how long fewer instances must have been enough before any is stopped; 5m for a new rule")
	return f
}

// over returns a rule with what the flags change in it.
func (f *ruleFlags) over(r client.Autoscale) (client.Autoscale, error) {
	var m client.AutoscaleMetric
	if r.Metric != nil {
		m = *r.Metric
	}
	given, describesMetric := 0, false
	for name, set := range map[string]func(){
		"min": func() { r.Min = f.rule.Min }, "max": func() { r.Max = f.rule.Max }, "calm": func() { r.CalmSeconds = f.calm.Seconds() },
		"requests": func() { r.Requests = f.rule.Requests }, "cpu": func() { r.CPU = f.rule.CPU }, "memory": func() { r.Memory = f.rule.Memory },
		"metric": func() { m.Target = f.metric.Target }, "metric-path": func() { m.Path = f.metric.Path }, "metric-port": func() { m.Port = f.metric.Port },
		"metric-name": func() { m.Name = f.metric.Name }, "metric-shared": func() { m.Shared = f.metric.Shared },
	} {
		if f.flags.Changed(name) {
			set()
			given, describesMetric = given+1, describesMetric || strings.HasPrefix(name, "metric-")
		}
	}
	switch {
	case given == 0:
		return r, cmdline.Usagef("give what to change, such as --max 10 --cpu 70")
	case r.Max == 0:
		return r, cmdline.Usagef("give --max, the maximum number of instances: 1 or more")
	case f.flags.Changed("calm") && f.calm < time.Second:
		return r, cmdline.Usagef("--calm %s: expected 1s or more", f.calm)
	case describesMetric && m.Target == 0:
		return r, cmdline.Usagef("give --metric too: the target per instance")
	}
	if r.Metric = nil; m.Target != 0 {
		r.Metric = &m
	}
	return r, nil
}

func autoscaleSet(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "set APP", Short: "Give an app or pod a rule, or change its rule", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
		Long: "Give an app or pod a rule, or change its rule. What you leave out stays as it is, and 0 removes a target. No task restarts." + waitsForRule,
		Example: "  dcos autoscale set /shop/web --min 2 --max 50 --requests 100\n" +
			"  dcos autoscale set /shop/mailer --max 20 --metric 30 --metric-name jobs_waiting --metric-shared",
	}
	flags, how, dry := newRuleFlags(c.Flags()), cmdline.WriteFlags(c, false), cmdline.DryRunFlag(c)
	w := cmdline.NoWaitFlags(c, ruleTimeout)
	c.RunE = withScalable(e, func(ctx context.Context, api *client.Client, s client.Service) error {
		rule := client.Autoscale{Min: 1}
		if s.Autoscale != nil {
			rule = *s.Autoscale
		}
		rule, err := flags.over(rule)
		if err != nil {
			return err
		}
		write := func(api *client.Client) error { return api.SetAutoscale(ctx, s.ID, rule, *how) }
		if err := cmdline.Write(e, api, *dry, "", write); err != nil {
			return err
		}
		fmt.Fprintf(e.Out, "%s: %s\n", s.ID, cmdline.Printable(ruleWords(rule)))
		if rule.Suspended {
			fmt.Fprintf(e.Err, "It stays suspended. To start it: dcos scale %s %d\n", s.ID, max(rule.Min, 1))
		}
		return awaitRule(ctx, e, api, s.ID, w)
	})
	return c
}

func autoscaleOff(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "off APP", Short: "Remove an app's rule, and keep its instances", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
		Long: "Remove the rule of an app or pod. It keeps the instances that it has, or gets one if it sleeps. `dcos rollback` brings the rule back." + waitsForRule,
	}
	how, dry := cmdline.WriteFlags(c, false), cmdline.DryRunFlag(c)
	w := cmdline.NoWaitFlags(c, ruleTimeout)
	c.RunE = withScalable(e, func(ctx context.Context, api *client.Client, s client.Service) error {
		write := func(api *client.Client) error { return api.RemoveAutoscale(ctx, s.ID, *how) }
		if err := cmdline.Write(e, api, *dry, "", write); err != nil {
			return err
		}
		fmt.Fprintf(e.Out, "%s is no longer scaled by its load\n", s.ID)
		return awaitRule(ctx, e, api, s.ID, w)
	})
	return c
}

const waitsForRule = "\nThe command waits for the deployment of the change, which would block the next one. If that takes too long, it only warns."

// ruleTimeout is how long a command waits for the deployment of a changed rule.
const ruleTimeout = 30 * time.Second

// awaitRule waits for that deployment, which would block the user's next change.
// The rule is stored already, so a deployment that takes longer is no failure.
func awaitRule(ctx context.Context, e *cmdline.Env, api *client.Client, app string, w *cmdline.WaitOptions) error {
	if w.NoWait {
		return nil
	}
	f := w.FollowDeployment(e, app)
	err := f.During(ctx, func(ctx context.Context) error {
		return f.App(ctx, api, app, func(_ context.Context, s client.Service) (bool, error) {
			if s.Deployment != "" {
				f.Say("%s", cmdline.ProgressLine(app, s))
			}
			return s.Deployment == "", nil
		})
	})
	if err == nil || ctx.Err() != nil {
		return err
	}
	fmt.Fprintf(e.Err, "The change is accepted, but its deployment may not have finished. To check: %s\n", f.Check)
	return nil
}
