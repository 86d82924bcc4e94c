package workloads

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// namedChange changes an app or pod and returns the id of its deployment, or changes a group.
type namedChange struct {
	act   string // for the refusal of other kinds of thing
	app   func(ctx context.Context, api *client.Client, s client.Service, args []string) (deployment string, err error)
	group func(ctx context.Context, api *client.Client, id string, args []string) (client.GroupDeployment, error)
}

// command makes c the command for the change. It fails if what it starts crashes.
func (n namedChange) command(e *cmdline.Env, c *cobra.Command) *cobra.Command {
	w, dry := cmdline.WaitFlags(c, true), cmdline.DryRunFlag(c)
	w.MustLast = true
	c.RunE = cmdline.WithNamed(e, func(ctx context.Context, api *client.Client, what cmdline.Named, args []string) error {
		var group client.GroupDeployment
		var write func(*client.Client) error
		switch what.Kind {
		case cmdline.NamesApp, cmdline.NamesPod:
			write = func(api *client.Client) (err error) {
				w.Deployment, err = n.app(ctx, api, what.Rows[0], args)
				return err
			}
		case cmdline.NamesGroup:
			write = func(api *client.Client) (err error) { group, err = n.group(ctx, api, what.ID, args); return err }
		default:
			return what.Refuse(n.act)
		}
		if err := cmdline.Write(e, api, *dry, "", write); err != nil {
			return err
		}
		if what.Kind == cmdline.NamesGroup {
			return groupLasts(ctx, e, api, w, group)
		}
		return w.Settled(ctx, e, api, what.ID)
	})
	return c
}

// groupLasts waits for a group's deployment, and then for the tasks that it has started to last.
func groupLasts(ctx context.Context, e *cmdline.Env, api *client.Client, w *cmdline.WaitOptions, d client.GroupDeployment) error {
	if err := w.Group(ctx, e, api, d.ID); err != nil || w.NoWait || d.ID == "" {
		return err
	}
	d, err := api.GroupDeployment(ctx, d.ID)
	if err != nil || d.State != client.GroupSucceeded { // its canaries wait for a person
		return err
	}
	var started []string
	for _, step := range d.Steps {
		for _, a := range step.Actions {
			if (a.Kind == "app" || a.Kind == "pod") && a.Action != "remove" && a.Action != "await" {
				started = append(started, a.ID)
			}
		}
	}
	// The deployment is over, so neither its timeout nor its exit code for Ctrl-C applies.
	f := new(cmdline.WaitOptions).Follow(e, "the apps of "+d.Group, cmdline.WhyHint(d.Group))
	f.Patience = time.Minute
	return f.During(ctx, func(ctx context.Context) error { return f.Survive(ctx, api, started...) })
}

func scaleByName(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "scale NAME [INSTANCES]", Short: "Set the number of instances of an app, or multiply those of a group", GroupID: "use", Args: cmdline.RangeArgs(1, 2),
		Example: "  dcos scale /shop/web 10\n  dcos scale /shop --by 0.5", ValidArgsFunction: cmdline.Complete(e, dailyNames),
	}
	how := cmdline.WriteFlags(c, false)
	by := c.Flags().Float64("by", 1, "for a group: multiply the instances of each app by this `factor`, and round up")
	return namedChange{
		act: "scale",
		app: func(ctx context.Context, api *client.Client, s client.Service, args []string) (string, error) {
			if len(args) == 0 || c.Flags().Changed("by") {
				return "", cmdline.Usagef("give the number of instances, as in `dcos scale %s 3`; --by is for groups", s.ID)
			}
			n, err := strconv.Atoi(args[0])
			if err != nil || n < 0 {
				return "", cmdline.Usagef("INSTANCES %q: expected a number of at least 0", args[0])
			}
			if s.Pod {
				return api.ScalePod(ctx, s.ID, n, *how)
			}
			d, err := api.ScaleApp(ctx, s.ID, n, *how)
			return d.DeploymentID, err
		},
		group: func(ctx context.Context, api *client.Client, id string, args []string) (client.GroupDeployment, error) {
			if len(args) > 0 || !c.Flags().Changed("by") {
				return client.GroupDeployment{}, cmdline.Usagef("%s is a group: give a factor, as in `dcos scale %s --by 2`, or name one of its apps", id, id)
			}
			return api.ScaleGroup(ctx, id, *by, *how)
		},
	}.command(e, c)
}

// rollbackCommand returns `dcos rollback`.
func rollbackCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "rollback NAME", Short: "Return an app or a group to its previous definition", GroupID: "use", Args: cmdline.ExactArgs(1),
		Long: "Return an app or pod to its previous configuration, or a group to the definitions before its last deployment.\n" +
			"Versions that never came up are passed over. A deployment that is still under way is rolled back.\n" +
			"Volumes keep their data, and no job runs.",
		Example: "  dcos rollback /shop\n  dcos rollback /shop/web --list\n  dcos rollback /shop/web --to 2026-01-31T12:00:00.000Z", ValidArgsFunction: cmdline.Complete(e, dailyNames),
	}
	how := cmdline.WriteFlags(c, false)
	to := c.Flags().String("to", "", "return to this `version`")
	list := c.Flags().Bool("list", false, "only print the versions, newest first")
	c.MarkFlagsMutuallyExclusive("to", "list")
	namedChange{
		act: "roll back",
		app: func(ctx context.Context, api *client.Client, s client.Service, _ []string) (string, error) {
			return rollBackApp(ctx, e, api, s, *to, *how)
		},
		group: func(ctx context.Context, api *client.Client, id string, _ []string) (client.GroupDeployment, error) {
			return api.RollBackGroup(ctx, id, *to, *how)
		},
	}.command(e, c)
	rollBack := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if !*list {
			return rollBack(cmd, args)
		}
		return cmdline.WithNamed(e, func(ctx context.Context, api *client.Client, n cmdline.Named, _ []string) error {
			return printVersions(ctx, e, api, n)
		})(cmd, args)
	}
	return c
}

func rollBackApp(ctx context.Context, e *cmdline.Env, api *client.Client, s client.Service, to string, how client.Write) (string, error) {
	if s.Package != "" { // its options would stay, and `dcos diff` would see no difference to them
		return "", cmdline.Explanation{
			What: s.ID + " is an installed package, whose options and version decide its definition", Err: cmdline.Conflict(s.ID),
			Next: fmt.Sprintf("dcos package update %s --app-id %s with the earlier ones, or dcos rollback GROUP after a dcos apply", s.Package, s.ID),
		}
	}
	if s.Deployment != "" {
		all, err := api.Deployments(ctx)
		if err != nil {
			return "", err
		}
		// The list lacks a deployment that is part of a group's, which only --force may end.
		own := slices.IndexFunc(all, func(d client.DeploymentInfo) bool { return d.ID == s.Deployment })
		// Cancelling leaves the old tasks alone. It would remove a new app, and undo no more than a scaling.
		if to == "" && own >= 0 && replacesTasks(all[own]) {
			if failed, err := cancelsToFailed(ctx, api, s); err != nil {
				return "", err
			} else if !failed {
				d, err := api.CancelDeployment(ctx, s.Deployment, false)
				return d.DeploymentID, err
			}
		}
		how.Force = how.Force || own >= 0
	}
	to, deployment, err := api.Revert(ctx, s, to, how)
	if errors.Is(err, client.ErrNoEarlierVersion) {
		none := cmdline.Explanation{What: s.ID + " has never had another configuration", Next: "dcos rollback " + s.ID + " --list", Err: dcos.ErrNotFound}
		if len(s.FailedVersions) > 0 {
			none.What, none.Next = none.What+" that came up", none.Next+", and name a version with --to"
		}
		return "", none
	}
	if deployment != "" { // a dry run has none
		fmt.Fprintf(e.Err, "%s: back to the configuration of %s\n", s.ID, cmdline.Printable(to))
		if len(s.FailedVersions) > 0 && s.FailedVersions[0] > to {
			fmt.Fprintf(e.Err, "%s: version %s never came up\n", s.ID, cmdline.Printable(s.FailedVersions[0]))
		}
	}
	return deployment, err
}

// cancelsToFailed reports whether cancelling an app's deployment brings back a version that never came up.
func cancelsToFailed(ctx context.Context, api *client.Client, s client.Service) (bool, error) {
	if len(s.FailedVersions) == 0 || s.Care != nil && s.Care.ReturnsTo != "" {
		return false, nil
	}
	list := api.AppVersions
	if s.Pod {
		list = api.PodVersions
	}
	all, err := list(ctx, s.ID)
	return len(all) > 1 && slices.Contains(s.FailedVersions, all[1]), err
}

// replacesTasks reports whether a deployment changes the configuration of one app or pod.
func replacesTasks(d client.DeploymentInfo) bool {
	return len(affected(d)) == 1 && len(d.CurrentActions) == 1 && strings.HasPrefix(d.CurrentActions[0].Action, "Restart")
}

func printVersions(ctx context.Context, e *cmdline.Env, api *client.Client, n cmdline.Named) error {
	versions, ok := map[cmdline.KindOfName]func(context.Context, string) ([]string, error){
		cmdline.NamesApp: api.AppVersions, cmdline.NamesPod: api.PodVersions, cmdline.NamesGroup: api.GroupVersions,
	}[n.Kind]
	if !ok {
		return n.Refuse("list the versions of")
	}
	all, err := versions(ctx, n.ID)
	for _, version := range all {
		fmt.Fprintln(e.Out, cmdline.Printable(version))
	}
	return err
}
