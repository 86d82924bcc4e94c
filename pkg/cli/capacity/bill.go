package capacity

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func showBill(ctx context.Context, e *cmdline.Env, api *client.Client, q client.BillQuery, asJSON, asCSV bool) error {
	b, err := api.Bill(ctx, q)
	switch {
	case err != nil:
		return err
	case asJSON:
		return cmdline.PrintJSON(e, b)
	case asCSV:
		rows := [][]string{{b.By, "month", "estimated_cost", "currency"}}
		for _, item := range billRows(&b) {
			rows = append(rows, []string{item.Name, b.Month, strconv.FormatFloat(item.Cost, 'f', -1, 64), b.Currency})
		}
		return printCSV(e, rows)
	}
	return printBill(e, &b)
}

// billRows returns rows that add up to the whole bill, unless it is that of a group.
func billRows(b *client.Bill) []client.BillItem {
	switch {
	case b.Group != "" || len(b.Pools) == 0:
		return b.Rows
	case b.By == "pool":
		return b.Pools
	}
	return slices.Concat(b.Rows, []client.BillItem{{Name: "(starting or empty)", Cost: b.Unassigned}})
}

func printBill(e *cmdline.Env, b *client.Bill) error {
	month, currency := cmdline.Printable(b.Month), cmdline.Printable(b.Currency)
	total, pools := 0.0, make([]string, len(b.Pools))
	for i, p := range b.Pools {
		total, pools[i] = total+p.Cost, fmt.Sprintf("%s ~%.2f", cmdline.Printable(p.Name), p.Cost)
	}
	if len(pools) > 0 {
		fmt.Fprintf(e.Out, "Rented machines in %s: ~%.2f %s (%s).\n", month, total, currency, strings.Join(pools, ", "))
	}
	t := cmdline.NewTable(strings.ToUpper(b.By), "RENT ~"+currency)
	for _, item := range billRows(b) {
		t.Add(item.Name, twoDecimals(item.Cost))
	}
	return t.Write(e, fmt.Sprintf("%s has rented nothing in %s", cmp.Or(cmdline.Printable(b.Group), "the cluster"), month))
}
