package traffic

import (
	"cmp"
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
	cmdline.ListCommand(e, list, (*client.Client).VIPs, func(all []client.VIP) error {
		t := cmdline.NewTable("NAME", "ADDRESS", "PORT", "READY", "APPS")
		for _, v := range all {
			for _, p := range v.Ports {
				t.Add(v.Name, cmp.Or(v.Address, "none"), fmt.Sprintf("%d/%s", p.Port, p.Protocol), strconv.Itoa(p.Backends), strings.Join(p.Apps, ", "))
			}
			if v.Problem != "" {
				fmt.Fprintf(e.Err, "Warning: %s has no effect: %s\n", cmdline.Printable(v.Name), cmdline.Printable(v.Problem))
			}
		}
		return t.Write(e, "no virtual IPs")
	})
	return cmdline.CommandGroup("vip", "Show virtual IPs", "see", cmdline.WithAtFlag(list))
}
