package access

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func authToken(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List your tokens, or everybody's if you may read users", Args: cmdline.NoArgs}
	asJSON, user := cmdline.JSONFlag(list), list.Flags().String("user", "", "only the tokens of this user")
	list.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := client.All(ctx, api.AccessTokens, client.Query{})
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(k client.AccessToken) bool { return *user != "" && k.User != *user })
		slices.SortFunc(all, func(a, b client.AccessToken) int {
			return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Name, b.Name))
		})
		t := cmdline.NewTable("NAME", "USER", "STATE", "EXPIRES", "ID", "SCOPE")
		for _, k := range all {
			t.Add(k.Name, k.User, k.State, cmp.Or(k.ExpiresAt, "never"), k.ID, grantsOf(k.Scope))
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "no tokens")
	})
	return cmdline.CommandGroup("token", "Manage the tokens of programs, such as CI and Prometheus", "", authTokenCreate(e), list, authTokenRevoke(e))
}

func authTokenCreate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "create NAME", Short: "Create a token for a program, and print it once", Args: cmdline.ExactArgs(1),
		Long:    "Create a token for a program, and print it once. Programs send it as a bearer token; this command line takes it from DCOS_ACS_TOKEN.",
		Example: "  dcos auth token create prometheus --scope /metrics=read --lifetime 365d\n  dcos auth token create deploy --user ci --scope all",
	}
	var want client.AccessTokenRequest
	c.Flags().StringVar(&want.User, "user", "", "the user as whom it acts; by default you")
	scope := c.Flags().StringArray("scope", nil, "what it may do, as PATH=ACTION[,ACTION]; can be repeated; all stands for the user's current grants")
	lifetime := c.Flags().String("lifetime", "90d", "how long it is valid, such as 12h, 30d or forever")
	asJSON, dry := cmdline.JSONFlag(c), cmdline.DryRunFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) (err error) {
		want.Name, want.All, want.Forever = args[0], slices.Equal(*scope, []string{"all"}), *lifetime == "forever"
		if len(*scope) == 0 {
			return cmdline.Usagef("say what the token may do: --scope PATH=ACTION, or --scope all")
		}
		if !want.All {
			if want.Scope, err = readGrants("--scope", *scope); err != nil {
				return err
			}
		}
		if want.LifetimeSeconds = cmdline.LifetimeSeconds(*lifetime); want.LifetimeSeconds <= 0 && !want.Forever {
			return cmdline.Usagef("--lifetime %.40q: expected a time such as 12h or 30d, or forever", *lifetime)
		}
		k, err := cmdline.Change(e, api, *dry, func(api *client.Client) (client.AccessToken, error) { return api.CreateAccessToken(ctx, want) })
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, k, err)
		}
		fmt.Fprintln(e.Out, k.Token)
		fmt.Fprintf(e.Err, "The token is shown only now. Expires: %s\n", cmp.Or(k.ExpiresAt, "never"))
		return nil
	})
	return c
}

func authTokenRevoke(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "revoke NAME", Short: "Revoke a token by its name or id", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, accessTokenNames)}
	user := c.Flags().String("user", "", "whose token of that name; by default yours")
	return cmdline.WriteCommand(e, c, func(ctx context.Context, api *client.Client, args []string) (string, error) {
		me, err := api.Me(ctx)
		if err != nil {
			return "", err
		}
		all, err := client.All(ctx, api.AccessTokens, client.Query{})
		if err != nil {
			return "", err
		}
		owner := cmp.Or(*user, me.ID)
		i := slices.IndexFunc(all, func(k client.AccessToken) bool { return k.ID == args[0] })
		if i < 0 {
			i = slices.IndexFunc(all, func(k client.AccessToken) bool { return k.User == owner && k.Name == args[0] })
		}
		if i < 0 {
			return "", cmdline.NotFound(owner+" has no such token", "`dcos auth token list` shows names and ids; another user's name needs --user")
		}
		return "", api.RevokeAccessToken(ctx, all[i].ID)
	})
}

func accessTokenNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.AccessTokens, func(k client.AccessToken) string { return k.Name })
}
