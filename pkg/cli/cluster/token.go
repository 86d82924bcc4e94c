package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// joinLine returns the shell command that joins a machine with a token. It
// passes the token through echo, which is built into the shell: every user of a
// machine can read the arguments of its processes.
func joinLine(t client.JoinToken) string {
	return "echo " + t.Token + " | " + strings.Replace(t.Command, "--token "+t.Token, "--token-file -", 1)
}

// TokenCommand returns `dcos token`.
func TokenCommand(e *cmdline.Env) *cobra.Command {
	create := &cobra.Command{
		Use: "create ROLE", Short: "Create a token for new machines, and print the command that uses it",
		Long: "Create a token that lets new machines join the cluster, and print the command to run on them.\n\n" +
			"Keep tokens for masters secret: whoever has one can get the keys of the cluster.",
		Example: "  dcos token create agent\n  dcos token create master --once --lifetime 1h",
		Args:    cmdline.ExactArgs(1), ValidArgs: []string{"master", "agent"},
	}
	asJSON := cmdline.JSONFlag(create)
	once := create.Flags().Bool("once", false, "the token can be used by one machine only")
	lifetime := create.Flags().Duration("lifetime", 24*time.Hour, "how long the token is valid, at most a year")
	create.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if args[0] != "master" && args[0] != "agent" {
			return cmdline.Usagef("ROLE %q: expected master or agent", args[0])
		}
		if *lifetime <= 0 {
			return cmdline.Usagef("--lifetime %s: expected more than 0", *lifetime)
		}
		t, err := api.NewToken(ctx, client.TokenRequest{Role: args[0], LifetimeSeconds: lifetime.Seconds(), Once: *once})
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, t, err)
		}
		fmt.Fprintln(e.Out, joinLine(t))
		return nil
	})
	list := &cobra.Command{Use: "list", Short: "List join tokens, without their secrets", Args: cmdline.NoArgs}
	cmdline.ListCommand(e, list, (*client.Client).Tokens, func(all []client.TokenRow) error {
		t := cmdline.NewTable("ID", "ROLE", "CREATED", "EXPIRES", "ONCE")
		for _, k := range all {
			t.Add(k.ID, k.Role, k.CreatedAt, cmp.Or(k.ExpiresAt, "never"), strconv.FormatBool(k.Once))
		}
		return t.Write(e, "no join tokens; create one with `dcos token create agent`")
	})
	remove := &cobra.Command{Use: "remove ID", Short: "Revoke a join token", Args: cmdline.ExactArgs(1)}
	remove.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		return api.RemoveToken(ctx, args[0])
	})
	return cmdline.CommandGroup("token", "Manage the tokens that let machines join", "run", create, list, remove)
}
