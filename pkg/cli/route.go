package cli

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

func routeCommand(e *Env) *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List routes with their apps, ready instances, certificates, requests and errors", Args: noArgs,
		Long: "List routes with their apps, ready instances and certificates, and the requests and errors of the last minute.\n" +
			"An app gets routes from its field routes, or from the labels of marathon-lb. `dcos why URL` follows one request.",
	}
	asJSON := jsonFlag(list)
	list.RunE = withClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := client.All(ctx, api.AppRoutes, client.Query{})
		if err != nil {
			return err
		}
		t := newTable("ROUTE", "APP", "READY", "CERTIFICATE", "REQUESTS/MIN", "ERRORS/MIN", "GROUP")
		for _, r := range all {
			t.add(cmp.Or(r.URL, r.Address), r.App, fmt.Sprintf("%d/%d", r.Ready, r.Wanted), routeCertificate(r), ifCounted(r.Requests), ifCounted(r.Errors), r.Group)
		}
		err = printRows(e, *asJSON, all, t, `no routes: add "routes": [{"host": "shop.example.com"}] to an app`)
		for _, r := range all {
			if r.Problem != "" && !*asJSON {
				fmt.Fprintln(e.Err, "Problem:", printable(cmp.Or(r.Address, r.App)+": "+r.Problem))
			}
		}
		return err
	})
	return commandGroup("route", "Show how requests reach apps", "see", withAtFlag(list))
}

func routeCertificate(r client.RouteStatus) string {
	if r.Certificate == "" {
		return ""
	}
	day, _, _ := strings.Cut(r.CertificateUntil, "T")
	return r.CertificateSource + ", until " + day
}

func ifCounted(n *uint64) string {
	if n == nil {
		return ""
	}
	return strconv.FormatUint(*n, 10)
}
