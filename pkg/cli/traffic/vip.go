package traffic

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// VIPCommand returns `dcos vip`.
func VIPCommand(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List virtual IPs with their addresses, apps and ready instances", Args: cmdline.NoArgs,
		Long: "List virtual IPs with their addresses, apps and ready instances. A port of an app gets one by a label\nsuch as \"VIP_0\": \"/web:80\".",
	}
	asJSON := cmdline.JSONFlag(list)
	list.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := client.All(ctx, api.VIPs, client.Query{})
		if err != nil {
			return err
		}
		t := cmdline.NewTable("NAME", "ADDRESS", "PORT", "READY", "APPS")
		for _, v := range all {
			for _, p := range v.Ports {
				t.Add(v.Name, cmp.Or(v.Address, "none"), fmt.Sprintf("%d/%s", p.Port, p.Protocol), strconv.Itoa(p.Backends), strings.Join(p.Apps, ", "))
			}
			if v.Problem != "" && !*asJSON {
				fmt.Fprintf(e.Err, "Warning: %s has no effect: %s\n", cmdline.Printable(v.Name), cmdline.Printable(v.Problem))
			}
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "no virtual IPs")
	})
	return cmdline.CommandGroup("vip", "Show virtual IPs", "see", cmdline.WithAtFlag(list))
}
