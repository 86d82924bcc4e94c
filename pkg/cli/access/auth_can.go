package access

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func authCan(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "can PATH=ACTION", Short: "Say whether you or another user may do something, and why", Args: cmdline.RangeArgs(1, 2),
		Long:    "Say whether you or another user may do something, and why. The exit code is 4 if not.",
		Example: "  dcos auth can /apps/shop/web=write\n  dcos auth can read /logs/shop --user ann",
	}
	asJSON, user := cmdline.JSONFlag(c), c.Flags().String("user", "", "ask about this user")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if len(args) == 2 {
			args = []string{args[1] + "=" + args[0]}
		}
		asked, err := readGrants("grant", args)
		if err != nil {
			return err
		}
		v, err := api.Can(ctx, *user, asked[0])
		switch {
		case err != nil:
			return err
		case *asJSON:
			err = cmdline.PrintJSON(e, v)
		case v.Allowed:
			fmt.Fprintln(e.Out, cmdline.Printable("yes\n"+strings.Join(v.Reasons, "\n")))
		default:
			fmt.Fprintln(e.Out, cmdline.Printable("no\n"+strings.Join(v.Reasons, "\n")+"\nTo allow it: "+strings.Join(v.Commands, "\n         or: ")))
		}
		if err == nil && !v.Allowed {
			return cmdline.QuietExit(cmdline.ExitDenied)
		}
		return err
	})
	return c
}

func authWhoami(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "whoami", Short: "Show who is logged in, with all their grants", Args: cmdline.NoArgs}
	return cmdline.ShowCommand(e, c, (*client.Client).Me, func(me client.User) error {
		fmt.Fprintln(e.Out, cmdline.Printable(labelledLines("User", me.ID, "Token", me.Token, "Groups", strings.Join(me.Groups, " "),
			"At the provider", strings.Join(me.ProviderGroups, ", "), "Grants", grantsOf(me.Grants))))
		return nil
	})
}

// labelledLines returns a line for each label whose value is not empty.
func labelledLines(pairs ...string) string {
	var lines []string
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			lines = append(lines, fmt.Sprintf("%-17s%s", pairs[i]+":", pairs[i+1]))
		}
	}
	return strings.Join(lines, "\n")
}
