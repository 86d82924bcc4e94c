package workloads

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/manifest"
)

// EnvironmentCommand returns `dcos environment`.
func EnvironmentCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List what each folder has made, by environment", Args: cmdline.ExactArgs(0)}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := client.All(ctx, api.Environments, client.Query{})
		if err != nil {
			return err
		}
		t := cmdline.NewTable("NAME", "ENVIRONMENT", "EXPIRES", "HAS")
		for _, one := range all {
			t.Add(one.Source, cmp.Or(one.Name, "-"), cmp.Or(cmdline.ToTheMinute(one.ExpiresAt), "never"), cmdline.Excerpt(strings.Join(one.Things, ",")))
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "no environments; `dcos apply --environment NAME` makes one")
	})
	return cmdline.CommandGroup("environment", "Show staging, previews and other copies of applications", "use", cmdline.WithAtFlag(c))
}

// DownCommand returns `dcos down`.
func DownCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "down [FILE|FOLDER...]", Short: "Remove all that dcos apply has made from some files, except data",
		Long: "Remove the apps, jobs and services that dcos apply has made from some files, also from their earlier versions.\n" +
			"Volumes and secrets stay, and are listed. With --name it needs no files.",
		Example: "  dcos down shop/\n  dcos down --name shop --environment staging --yes",
	}
	a, w, dry := sourceFlags(e, c), cmdline.WaitFlags(c, true), cmdline.DryRunFlag(c)
	yes := c.Flags().Bool("yes", false, "do not ask")
	c.Flags().BoolVar(&a.force, "force", false, "override a deployment that is in progress, and stop the runs of jobs")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		switch {
		case a.name == "" && c.Flags().Changed("name"): // an unset variable must not mean production
			return cmdline.Usagef("--name is empty: give a name, or leave the flag out")
		case a.name == "":
			args = orHere(args)
		case len(args) == 0 && len(a.compose.EnvFiles) > 0:
			return cmdline.Usagef("--env-file says nothing without the definitions: name their FILE or FOLDER too")
		}
		a.compose.Builder = func(manifest.Build) (string, error) { return "scratch", nil } // only ids count
		if err := a.read(ctx, api, args); err != nil || len(a.files.problems) > 0 {
			return a.refused(&client.Applied{}, err)
		} else if a.name == "" && len(a.request.Documents) == 0 {
			return cmdline.Usagef("%s: no definitions: name the files, or give --name as `dcos environment list` shows it", strings.Join(args, ", "))
		}
		a.request.Remove, a.request.Values, a.files.warnings = true, nil, nil
		answer, err := api.Diff(ctx, a.request)
		if err != nil {
			return a.refused(&answer, err)
		} else if !slices.ContainsFunc(answer.Changes, client.Difference.Changes) {
			fmt.Fprintln(e.Err, "Nothing to remove; `dcos environment list` shows what there is")
			return a.report(&answer, nil)
		}
		if a.show(&answer); *dry {
			return a.report(&answer, nil)
		} else if !*yes {
			if err := cmdline.Confirm(e, "This stops and removes them.", cmp.Or(a.compose.Environment, a.request.Source.Name)); err != nil {
				return err
			}
		}
		return a.apply(ctx, api, w, &answer)
	})
	return c
}
