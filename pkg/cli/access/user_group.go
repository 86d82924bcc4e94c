package access

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func userGroupCommand(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the groups of users", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(list)
	list.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := client.All(ctx, api.UserGroups, client.Query{})
		if err != nil {
			return err
		}
		t := cmdline.NewTable("NAME", "GRANTS", "MEMBERS", "LINKED TO")
		for _, g := range all {
			members := slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.Members, g.LinkedMembers))))
			t.Add(g.Name, grantsOf(g.Grants), strings.Join(members, " "), strings.Join(g.Linked, ", "))
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "no groups of users")
	})
	var change client.UserGroupChange
	edit := func(use, short string, grants *[]client.Grant, names *[]string) *cobra.Command {
		c := &cobra.Command{Use: use, Short: short, Args: cmdline.RangeArgs(2, -1), ValidArgsFunction: cmdline.Complete(e, userGroupNames)}
		return cmdline.WriteCommand(e, c, func(ctx context.Context, api *client.Client, args []string) (_ string, err error) {
			if names != nil {
				*names = args[1:]
			} else if *grants, err = readGrants("grant", args[1:]); err != nil {
				return "", err
			}
			return "", api.ChangeUserGroup(ctx, args[0], change)
		})
	}
	return cmdline.CommandGroup("group", "Manage groups of users", "", userGroupCreate(e), list, userGroupRemove(e),
		edit("grant GROUP GRANT...", "Give grants to a group", &change.Grant, nil),
		edit("revoke GROUP GRANT...", "Take grants from a group", &change.Revoke, nil),
		edit("add GROUP USER...", "Add users to a group", nil, &change.Add),
		edit("drop GROUP USER...", "Take users out of a group", nil, &change.Remove),
		edit("link GROUP PROVIDER_GROUP...", "Make everybody in a group of the sign-on provider a member", nil, &change.Link),
		edit("unlink GROUP PROVIDER_GROUP...", "Undo a link to a group of the sign-on provider", nil, &change.Unlink))
}

func userGroupCreate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "create GROUP", Short: "Create a group of users", Args: cmdline.ExactArgs(1),
		Example: "  dcos user group create support --grant /apps=read --grant /logs=read --member ann",
	}
	var with client.UserGroupChange
	grants := c.Flags().StringArray("grant", nil, grantUsage)
	c.Flags().StringArrayVar(&with.Add, "member", nil, "a user who belongs to it; can be repeated")
	c.Flags().StringArrayVar(&with.Link, "link", nil, "a group of the sign-on provider whose members belong to it; can be repeated")
	return cmdline.WriteCommand(e, c, func(ctx context.Context, api *client.Client, args []string) (_ string, err error) {
		if with.Grant, err = readGrants("--grant", *grants); err != nil {
			return "", err
		}
		return args[0], api.CreateUserGroup(ctx, args[0], with)
	})
}

func userGroupRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "remove GROUP", Short: "Remove a group of users, and print what it held", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, userGroupNames)}
	return cmdline.WriteCommand(e, c, func(ctx context.Context, api *client.Client, args []string) (held string, _ error) {
		all, err := client.All(ctx, api.UserGroups, client.Query{})
		if err != nil {
			return "", err
		}
		for _, g := range all {
			if g.Name == args[0] {
				held = fmt.Sprintf("Removed %s\nGrants:    %s\nMembers:   %s\nLinked to: %s", g.Name, grantsOf(g.Grants), strings.Join(g.Members, " "), strings.Join(g.Linked, ", "))
			}
		}
		return held, api.RemoveUserGroup(ctx, args[0])
	})
}

func userGroupNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.UserGroups, func(g client.UserGroup) string { return g.Name })
}
