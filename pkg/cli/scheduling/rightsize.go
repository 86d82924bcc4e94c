package scheduling

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
)

// rightsizeFlags are the flags of `dcos rightsize`.
type rightsizeFlags struct {
	role                         string
	apply, cpuOnly, off, inherit bool
	dry, asJSON                  *bool
}

// RightsizeCommand returns `dcos rightsize`.
func RightsizeCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "rightsize [APP|JOB|GROUP]", Short: "Show what apps and jobs should reserve, and let reservations follow use", Args: cmdline.RangeArgs(0, 1), GroupID: "use",
		Long: "Show what each instance of an app asks for, reserves and uses, and what it should reserve. USED has the CPUs of a busy\n" +
			"hour and the peak of memory. Advice is cautious while its history is short; LATER is where it is heading.\n\n" +
			"With --apply, reservations follow the advice from now on, also for apps that join the group or the role later. No\n" +
			"task restarts, and each can still use all that it asks for. The nearest setting holds: the app's, a group's, a role's.\n\n" +
			"A job is sized by its earlier runs. If a task's node runs out of memory, it starts again with its whole request. So\n" +
			"the setting of a group or a role sizes the memory only of jobs that have retries or a low priority.",
		Example: "  dcos rightsize\n  dcos rightsize /shop --apply\n  dcos rightsize /shop/db --off\n  dcos rightsize --role eng --apply --cpu-only",
		ValidArgsFunction: cmdline.Complete(e, func(ctx context.Context, api *client.Client) ([]string, error) {
			apps, err := cmdline.AppNames(ctx, api)
			groups, other := cmdline.GroupNames(ctx, api)
			return append(groups, apps...), cmp.Or(err, other)
		}),
	}
	f := &rightsizeFlags{dry: cmdline.DryRunFlag(c), asJSON: cmdline.JSONFlag(c)}
	c.Flags().StringVar(&f.role, "role", "", "the apps of this role, and of the roles below it")
	c.Flags().BoolVar(&f.apply, "apply", false, "let reservations follow use from now on")
	c.Flags().BoolVar(&f.cpuOnly, "cpu-only", false, "with --apply: reserve memory as asked")
	c.Flags().BoolVar(&f.off, "off", false, "reserve what is asked for again; for a group, whatever is set below it")
	c.Flags().BoolVar(&f.inherit, "inherit", false, "remove the setting, so that the group or the role above decides")
	_ = c.RegisterFlagCompletionFunc("role", func(c *cobra.Command, _ []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return cmdline.Complete(e, roleNames)(c, nil, prefix)
	}) // fails only for an unknown flag
	c.PreRunE = func(c *cobra.Command, args []string) error {
		if len(args) > 0 && args[0] == "" || c.Flags().Changed("role") && f.role == "" {
			return cmdline.Usagef("an empty name selects nothing: name an app, a group or a role, or / for all apps")
		}
		return f.check(len(args) > 0)
	}
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		id := ""
		if len(args) > 0 {
			id = cmdline.AppName(args[0])
		}
		return f.run(ctx, e, api, id)
	})
	return c
}

// mode returns the mode to set, or "".
func (f *rightsizeFlags) mode() string {
	switch {
	case f.apply && f.cpuOnly:
		return client.RightsizeCPU
	case f.apply:
		return client.RightsizeAll
	case f.off:
		return client.RightsizeOff
	case f.inherit:
		return client.RightsizeInherit
	}
	return ""
}

func (f *rightsizeFlags) check(named bool) error {
	switch changes := f.mode() != ""; {
	case f.apply && f.off || f.inherit && (f.apply || f.off):
		return cmdline.Usagef("give only one of --apply, --off and --inherit")
	case f.cpuOnly && !f.apply:
		return cmdline.Usagef("--cpu-only needs --apply")
	case *f.dry && !changes:
		return cmdline.Usagef("--dry-run needs --apply, --off or --inherit; without them nothing changes anyway")
	case changes && named && f.role != "":
		return cmdline.Usagef("a setting is for an app or a group, or for a role: give only one")
	case changes && !named && f.role == "":
		return cmdline.Usagef("name an app or a group, / for all apps, or a role with --role")
	}
	return nil
}

func (f *rightsizeFlags) run(ctx context.Context, e *cmdline.Env, api *client.Client, id string) error {
	var out client.Rightsizing
	call := func(c *client.Client) (err error) {
		switch mode := f.mode(); {
		case mode == "":
			out, err = c.Rightsizing(ctx, id, f.role)
		case f.role != "":
			out, err = c.RightsizeRole(ctx, f.role, mode)
		default:
			out, err = c.Rightsize(ctx, id, mode)
		}
		return err
	}
	if *f.dry && *f.asJSON {
		return cmdline.DryRunJSON(e, api, call)
	}
	if err := cmdline.Write(e, api, *f.dry, "", call); err != nil {
		return err
	}
	if *f.asJSON {
		return cmdline.PrintJSON(e, out)
	}
	if err := writeAdvice(e, &out); err != nil {
		return err
	}
	if lines := f.footer(&out, id); len(lines) > 0 {
		fmt.Fprintf(e.Out, "\n%s\n", cmdline.Printable(strings.Join(lines, "\n")))
	}
	return nil
}

// writeAdvice prints a table of apps, one of jobs, or both.
func writeAdvice(e *cmdline.Env, out *client.Rightsizing) error {
	if len(out.Apps) > 0 || len(out.Jobs) == 0 {
		if err := adviceTable(out.Apps).Write(e, "no apps"); err != nil || len(out.Jobs) == 0 {
			return err
		}
		fmt.Fprintln(e.Out)
	}
	t := cmdline.NewTable("JOB", "MODE", "ASKED", "RESERVED", "USED", "ADVISED", "HISTORY")
	for i := range out.Jobs {
		a := &out.Jobs[i]
		mode, used, advised, history := a.Mode, "", "", "none"
		if a.Fixed != "" {
			mode = "fixed"
		}
		if a.Used != nil {
			used, advised, history = sizeCell(*a.Used), sizeCell(a.Advised), english.Count(a.Runs, "run")
		}
		t.Add(a.Job, mode, sizeCell(a.Asked), sizeCell(a.Reserved), used, advised, history)
	}
	return t.Write(e, "")
}

func sizeCell(s client.Size) string { return cmdline.Fraction(s.CPUs, s.Mem) }

func adviceTable(apps []client.SizeAdvice) *cmdline.Table {
	t := cmdline.NewTable("APP", "INSTANCES", "MODE", "ASKED", "RESERVED", "USED", "ADVISED", "LATER", "HISTORY")
	for i := range apps {
		a := &apps[i]
		mode, used, advised, later, history := a.Mode, "", "", "", "none"
		if a.Fixed != "" {
			mode = "fixed"
		}
		if a.Used != nil {
			used, advised, history = sizeCell(*a.Used), sizeCell(a.Advised), size.Span(time.Duration(a.HistorySeconds)*time.Second)
		}
		if a.Settled != a.Advised {
			later = sizeCell(a.Settled)
		}
		t.Add(a.App, fmt.Sprint(a.Instances), mode, sizeCell(a.Asked), sizeCell(a.Reserved), used, advised, later, history)
	}
	return t
}

// footer returns the lines below the table.
func (f *rightsizeFlags) footer(out *client.Rightsizing, id string) (lines []string) {
	if len(out.Apps)+len(out.Jobs) > 0 {
		lines = append(lines, "Amounts are CPUs/MiB for one instance.")
	}
	target := cmp.Or(id, "/")
	if f.role != "" {
		target = "--role '" + f.role + "'"
	}
	switch {
	case f.apply:
		lines = append(append(lines, out.Notes...), "To undo: dcos rightsize "+target+" --off")
	case f.mode() != "":
		lines = append(lines, out.Notes...)
	case len(out.Apps) == 1 && out.Apps[0].App == id:
		lines = append(lines, out.Apps[0].Words...)
	case len(out.Apps) == 0 && len(out.Jobs) == 1 && out.Jobs[0].Path == id:
		lines = append(lines, out.Jobs[0].Words...)
	default:
		for _, s := range out.Settings {
			lines = append(lines, fmt.Sprintf("The mode of %s is %s.", cmp.Or(s.ID, "role "+s.Role), s.Mode))
		}
		lines = append(lines, sizeSavings(out.Apps, target)...)
	}
	for i := range out.Apps {
		for _, warning := range out.Apps[i].Warnings {
			lines = append(lines, out.Apps[i].App+": "+warning)
		}
	}
	return lines
}

// sizeSavings says what following the advice would free, and how far it can be trusted.
func sizeSavings(apps []client.SizeAdvice, target string) (lines []string) {
	var free client.Size
	young, unmeasured := 0, 0
	for i := range apps {
		a := &apps[i]
		if a.Used == nil {
			unmeasured++
		} else if a.Young {
			young++
		}
		if a.Fixed == "" && a.SetBy == "" {
			free.CPUs += float64(a.Instances) * (a.Reserved.CPUs - a.Advised.CPUs)
			free.Mem += float64(a.Instances) * (a.Reserved.Mem - a.Advised.Mem)
		}
	}
	if unmeasured > 0 {
		lines = append(lines, fmt.Sprintf("There is no advice for %s yet: it comes within a minute once an app is deployed and runs.", english.Count(unmeasured, "app")))
	}
	if young > 0 {
		lines = append(lines, fmt.Sprintf("The advice for %s rests on less than %s, so it stays nearer to what is asked.", english.Count(young, "app"), size.Span(size.Settles)))
	}
	if free.CPUs > 0 || free.Mem > 0 {
		lines = append(lines, fmt.Sprintf("To free %s CPUs and %.0f MiB now: dcos rightsize %s --apply", cmdline.FormatNumber(math.Round(free.CPUs*1000)/1000), free.Mem, target))
	}
	return lines
}
