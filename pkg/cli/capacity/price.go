package capacity

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
)

// PriceCommand returns `dcos price`.
func PriceCommand(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the machine types with their prices", Args: cmdline.NoArgs, Example: "  dcos price list --csv >prices.csv"}
	asJSON, asCSV := cmdline.JSONFlag(list), csvFlag(list)
	list.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		p, err := api.Prices(ctx)
		switch {
		case err != nil:
			return err
		case *asJSON:
			return cmdline.PrintJSON(e, p)
		case *asCSV:
			return printCSV(e, priceSheet(p))
		}
		t := cmdline.NewTable("NAME", "CPUS", "MEM GIB", "GPUS", "PER HOUR", "CURRENCY")
		for _, row := range priceSheet(p)[1:] {
			t.Add(row...)
		}
		return t.Write(e, "")
	})
	reset := &cobra.Command{Use: "reset", Short: "Go back to the built-in prices", Args: cmdline.NoArgs, Long: "Go back to the built-in prices. " + printsOldPrices}
	dry := cmdline.DryRunFlag(reset)
	reset.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		return replacePrices(ctx, e, api, *dry, func(c *client.Client) error { return c.ResetPrices(ctx) })
	})
	return cmdline.CommandGroup("price", "Set the prices from which costs are estimated", "run", list, priceSetCommand(e), reset)
}

const printsOldPrices = "If that replaces a list of your own, it is printed as CSV."

func priceSetCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "set FILE", Short: "Replace the price list", Args: cmdline.ExactArgs(1), Example: "  dcos price set prices.csv --currency EUR",
		Long: "Replace the price list with a CSV file with the columns name, cpus, mem_gib and price_per_hour, and optionally gpus and\ncurrency. " + printsOldPrices,
	}
	currency := c.Flags().String("currency", "", "the currency, if the file names none; by default the current one")
	dry := cmdline.DryRunFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		file, err := cmdline.ReadFileOrStdin(e, args[0])
		if err != nil {
			return err
		}
		if _, err := cost.Read(file); err != nil {
			return cmdline.Usagef("%s: %w", args[0], err)
		}
		in := client.PriceSheet{CSV: string(file), Currency: *currency}
		return replacePrices(ctx, e, api, *dry, func(c *client.Client) error { return c.SetPrices(ctx, in) })
	})
	return c
}

// replacePrices makes a write, and prints the list that it has replaced as the way back.
func replacePrices(ctx context.Context, e *cmdline.Env, api *client.Client, dry bool, write func(*client.Client) error) error {
	if dry {
		return cmdline.DryRun(e, api, write)
	}
	old, err := api.Prices(ctx)
	if err != nil {
		return err
	}
	if err := write(api); err != nil || old.BuiltIn {
		return err
	}
	fmt.Fprintln(e.Err, "The list that was replaced:")
	return printCSV(e, priceSheet(old))
}

func priceSheet(p client.Prices) [][]string {
	rows := [][]string{{"name", "cpus", "mem_gib", "gpus", "price_per_hour", "currency"}}
	for _, t := range p.Types {
		rows = append(rows, []string{t.Name, cmdline.FormatNumber(t.CPUs), cmdline.FormatNumber(t.GiB), strconv.FormatInt(t.GPUs, 10), cmdline.FormatNumber(t.Hourly), p.Currency})
	}
	return rows
}
