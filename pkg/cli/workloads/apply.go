package workloads

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/images"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/manifest/compose"
	"github.com/dcos-go/dcos/pkg/problem"
)

// applying is one use of `dcos apply` or `dcos diff`.
type applying struct {
	e                   *cmdline.Env
	name                string
	prune, force        bool
	keepImages          bool
	environment, expire string
	command             *cobra.Command
	builds              images.Builds
	compose             compose.Options
	asJSON              *bool
	files               bundle
	request             client.Apply
}

// ApplyReport is what --json prints.
type ApplyReport struct {
	DryRun     bool                `json:"dryRun"`
	Problems   []manifest.Problem  `json:"problems"`
	Warnings   []manifest.Problem  `json:"warnings"`
	Changes    []client.Difference `json:"changes"`
	Deployment string              `json:"deployment,omitempty"`
}

// sourceFlags adds the flags that say what files mean.
func sourceFlags(e *cmdline.Env, c *cobra.Command) *applying {
	a := &applying{e: e, command: c, asJSON: cmdline.JSONFlag(c), builds: images.Builds{Env: e}}
	c.GroupID, c.Args = "use", cmdline.RangeArgs(0, -1)
	c.ValidArgsFunction = cobra.FixedCompletions([]string{"yaml", "yml", "json"}, cobra.ShellCompDirectiveFilterFileExt)
	c.Flags().StringVar(&a.name, "name", "", "the name by which the cluster remembers these files, and the group of a compose project, such as shop/blog (default: the folder's)")
	c.Flags().StringVarP(&a.environment, "environment", "e", "", "the `name` of a copy of the application, such as staging or that of a branch")
	composeFlags(c, &a.compose)
	return a
}

// applyFlags adds those of both `dcos apply` and `dcos diff`.
func applyFlags(e *cmdline.Env, c *cobra.Command) *applying {
	a := sourceFlags(e, c)
	c.Flags().BoolVar(&a.prune, "prune", false, "remove what these files used to define, unless it holds data")
	c.Flags().BoolVar(&a.keepImages, "keep-images", false, "keep the images that were released, even if their tags have moved")
	return a
}

// ApplyCommand returns `dcos apply`.
func ApplyCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "apply [FILE|FOLDER...]", Short: "Make the cluster match files: apps, pods, groups, jobs, packages, or a compose file",
		Long: "Make the cluster match files in YAML or JSON; - is standard input. Without a name, it takes this folder if that has\n" +
			"dcos.yaml or a compose file. It checks all files, builds the images whose source has changed, shows the difference,\n" +
			"and follows the deployment. The cluster carries that out, even if the command is stopped.\n" +
			"The exit code is 0 only if everything in the files is up.",
		Example: "  dcos apply shop/\n  dcos apply shop/ --prune\n  dcos apply compose.yaml\n  dcos apply --environment fix-login --expire 3d",
	}
	a, w, dry := applyFlags(e, c), cmdline.WaitFlags(c, true), cmdline.DryRunFlag(c)
	c.Flags().BoolVar(&a.force, "force", false, "override a deployment that is in progress, and let --prune stop the runs of a job")
	c.Flags().StringVar(&a.expire, "expire", "", "remove the environment this `long` after its last apply, such as 12h or 7d")
	a.builds.Flags(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		answer, err := a.prepare(ctx, api, args, *dry)
		if err != nil {
			return err
		}
		if a.show(&answer); *dry {
			return a.report(&answer, nil)
		}
		return a.apply(ctx, api, w, &answer)
	})
	return c
}

// apply carries out the plan that was shown.
func (a *applying) apply(ctx context.Context, api *client.Client, w *cmdline.WaitOptions, shown *client.Applied) error {
	// No tag has moved if nothing differs, so the registries need not be asked again.
	same := !slices.ContainsFunc(shown.Changes, client.Difference.Changes)
	a.request.Plan = shown.Plan
	request := a.request
	request.KeepImages = request.KeepImages || same
	answer, err := api.Apply(ctx, request)
	if errors.Is(err, dcos.ErrInvalid) && request.KeepImages != a.request.KeepImages { // masters of 0.4 refuse the field
		answer, err = api.Apply(ctx, a.request)
	}
	if err != nil {
		return a.refused(&answer, err)
	}
	if same {
		answer.Warnings = shown.Warnings // with those about lookups
	}
	if err := a.report(&answer, nil); err != nil {
		return err
	}
	return a.follow(ctx, api, w, &answer)
}

// DiffCommand returns `dcos diff`.
func DiffCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "diff [FILE|FOLDER...]", Short: "Show what dcos apply would change",
		Long:    "Show what dcos apply would change, and change nothing.\nThe exit code is 0 if nothing differs, 1 if something does, and higher after an error.",
		Example: "  dcos diff shop/",
	}
	a := applyFlags(e, c)
	a.force = true // a deployment in the way is no reason to hide the difference
	run := cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		answer, err := a.prepare(ctx, api, args, true)
		if err != nil {
			return err
		}
		a.show(&answer)
		if err := a.report(&answer, nil); err != nil || !slices.ContainsFunc(answer.Changes, client.Difference.Changes) {
			return err
		}
		return cmdline.QuietExit(cmdline.ExitFailed)
	})
	c.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		if err == nil || errors.As(err, new(cmdline.QuietExit)) || cmdline.ExitCode(err) != cmdline.ExitFailed || cmd.Context().Err() != nil {
			return err
		}
		cmdline.PrintError(e, err)
		return cmdline.QuietExit(cmdline.ExitUsage)
	}
	return c
}

func orHere(args []string) []string {
	if len(args) == 0 {
		return []string{"."}
	}
	return args
}

// prepare reads and checks the files, builds their images, and returns what they would change.
func (a *applying) prepare(ctx context.Context, api *client.Client, args []string, dry bool) (answer client.Applied, err error) {
	if len(args) == 0 && !isProject(".") { // it may be the home directory
		return answer, cmdline.Usagef("this folder has neither %s nor a compose file: name a FILE or FOLDER, or run `dcos init` beside a Dockerfile", projectFile)
	}
	args, a.compose.Builder = orHere(args), func(b manifest.Build) (string, error) { return a.builds.Add(ctx, b) }
	a.compose.Volumes = func() ([]client.Volume, error) { return client.All(ctx, api.Volumes, client.Query{}) }
	if err := a.read(ctx, api, args); err != nil {
		return answer, err
	}
	if answer, err = a.diff(ctx, api, args); err != nil {
		return answer, err
	}
	if built, err := a.builds.Run(ctx, api, dry); !built || dry {
		return answer, err
	}
	return a.diff(ctx, api, args)
}

// read makes the request.
func (a *applying) read(ctx context.Context, api *client.Client, args []string) error {
	lifetime := cmdline.LifetimeSeconds(a.expire)
	switch {
	case a.environment == "" && a.command.Flags().Changed("environment"): // an unset variable must not mean production
		return cmdline.Usagef("--environment is empty: give a name, or leave the flag out")
	case a.expire != "" && (lifetime < 1 || a.environment == ""):
		return cmdline.Usagef("--expire needs --environment, and a time like 12h or 7d")
	}
	a.compose.Environment = compose.EnvironmentName(a.environment)
	a.compose.Cluster = func(group string) (compose.Cluster, error) { return askCluster(ctx, api, group) }
	a.files = readBundle(ctx, a.e, args, a.name, a.compose)
	a.request = client.Apply{Source: sourceOf(args, a.name, a.files.source), Values: a.files.values, Prune: a.prune, Force: a.force, KeepImages: a.keepImages}
	for _, doc := range a.files.documents {
		a.request.Documents = append(a.request.Documents, client.Document{Kind: string(doc.Kind), Definition: doc.JSON, Origin: fmt.Sprintf("%s:%d", doc.File, doc.Line(""))})
	}
	if a.request.ExpireSeconds = int64(lifetime); a.request.Source != nil {
		a.request.Source.Environment = a.compose.Environment
		a.request.Source.Place += a.files.variant()
	} else if a.environment != "" {
		return cmdline.Usagef("--environment needs --name with standard input")
	}
	return ctx.Err()
}

// diff asks the cluster what the files would change.
func (a *applying) diff(ctx context.Context, api *client.Client, args []string) (client.Applied, error) {
	var answer client.Applied
	switch broken := len(a.files.problems) > 0; {
	case a.prune && a.request.Source == nil:
		return answer, cmdline.Usagef("--prune needs --name with standard input: it removes what was applied under that name")
	case len(a.request.Documents) == 0 && broken:
		return answer, a.refused(&answer, nil)
	case len(a.request.Documents) == 0:
		return answer, cmdline.Usagef("%s: no definitions in files that end in .yaml, .yml or .json; nothing was changed. To remove an application: dcos down --name NAME", strings.Join(args, ", "))
	case broken:
		// The other files may have problems too. What they refer to may be in those that cannot be read.
		a.request.Prune = false
		answer, _ = api.Diff(ctx, a.request)
		answer.Problems = slices.DeleteFunc(answer.Problems, func(r client.Remark) bool { return r.Kind == problem.Undefined })
		return answer, a.refused(&client.Applied{Problems: answer.Problems}, nil)
	}
	answer, err := api.Diff(ctx, a.request)
	a.spareSwitchedOff(&answer)
	if a.spareUnread(&answer); err != nil || len(a.files.problems) > 0 {
		err = a.refused(&answer, err)
	}
	return answer, err
}

// spareSwitchedOff deals with the services of a compose file whose profiles are off. The cluster
// takes them for gone from the file: to list them as that would be wrong, and to prune them worse.
func (a *applying) spareSwitchedOff(answer *client.Applied) {
	answer.Changes = slices.DeleteFunc(answer.Changes, func(d client.Difference) bool {
		at, off := a.files.off[d.ID]
		if off && d.Action == client.ApplyDelete {
			at.Text = fmt.Sprintf("--prune would remove %s only because its profile is off: give --profile, or delete it from the file", d.ID)
			a.files.problems = append(a.files.problems, at)
		}
		return off && d.Kind != string(manifest.Secret) && slices.Contains([]string{client.ApplyDelete, client.ApplyLeftover, client.ApplyKeep}, d.Action)
	})
}

// spareUnread refuses to prune while a part of the files could not be read.
func (a *applying) spareUnread(answer *client.Applied) {
	if i := slices.IndexFunc(answer.Changes, func(d client.Difference) bool { return d.Action == client.ApplyDelete }); i >= 0 {
		for _, gap := range a.files.gaps {
			gap.Text += fmt.Sprintf("; --prune would remove %s, which may be defined there: mend it, remove it, or name it in %s", answer.Changes[i].ID, manifest.IgnoreFile)
			a.files.problems = append(a.files.problems, gap)
		}
	}
}

// refused reports the problems of the files. It returns err if that is about something else.
func (a *applying) refused(answer *client.Applied, err error) error {
	problems := slices.Concat(a.files.problems, manifest.Locate(a.files.documents, answer.Problems)).Sorted().WithCauses(a.files.pasted)
	if len(problems) == 0 {
		return err
	}
	if err := a.report(answer, problems); err != nil {
		return err
	}
	const most = 100
	for _, p := range problems[:min(len(problems), most)] {
		fmt.Fprintln(a.e.Err, cmdline.Printable(p.String()))
	}
	fmt.Fprintf(a.e.Err, "Error: %s; nothing was changed\n", english.Count(len(problems), "problem"))
	return cmdline.QuietExit(cmdline.ExitUsage)
}

func (a *applying) warnings(answer *client.Applied) manifest.Problems {
	return slices.Concat(a.files.warnings, a.builds.Warnings, a.files.pasted, manifest.Locate(a.files.documents, answer.Warnings)).Sorted()
}

// report prints an answer if --json is given.
func (a *applying) report(answer *client.Applied, problems manifest.Problems) error {
	if !*a.asJSON {
		return nil
	}
	return cmdline.PrintJSON(a.e, ApplyReport{
		DryRun: answer.DryRun, Deployment: answer.Deployment, Changes: append([]client.Difference{}, answer.Changes...),
		Problems: append([]manifest.Problem{}, problems...), Warnings: append([]manifest.Problem{}, a.warnings(answer)...),
	})
}
