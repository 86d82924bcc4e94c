package capacity

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
)

func poolList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "list", Short: "List the pools and their machines, what they cost, and why each is there", Args: cmdline.NoArgs,
		Long: "List the pools and their machines, what they cost, and why each was started or is kept.\n" +
			"Costs are estimated from the prices of the types; they are not the provider's bill.",
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		pools, err := client.All(ctx, api.Pools, client.Query{})
		if err != nil {
			return err
		}
		if *asJSON || len(pools) == 0 {
			return cmdline.PrintRows(e, *asJSON, pools, cmdline.NewTable(), "no pools: `dcos pool add FILE` adds one, see docs/pools.md")
		}
		all, err := api.Spending(ctx)
		if err != nil {
			return err
		}
		if err := poolTable(pools).Write(e, ""); err != nil {
			return err
		}
		fmt.Fprint(e.Out, cmdline.Wrapped("", cmdline.OneLine("All pools: "+cmdline.SpendingWords(all)), e.Width))
		for _, p := range pools {
			if len(p.Machines)+len(p.Troubles) > 0 {
				fmt.Fprintf(e.Out, "\n%s:\n%s%s", cmdline.OneLine(p.Name), troubleLines(e, p), machineLines(e, p.Machines, p.Spending.Currency))
			}
		}
		return nil
	})
	return c
}

func poolTable(pools []client.Pool) *cmdline.Table {
	t := cmdline.NewTable("POOL", "PROVIDER", "ORDER", "MACHINES", "MIN", "MAX", "PER HOUR", "THIS MONTH", "STATUS", "WHY")
	of := func(n, limit float64) string {
		if limit == 0 {
			return cmdline.Money(n)
		}
		return cmdline.Money(n) + "/" + cmdline.Money(limit)
	}
	for _, p := range pools {
		s, provider := p.Spending, p.Provider
		if p.Spot {
			provider += " (spot)"
		}
		t.Add(p.Name, provider, strconv.Itoa(p.Order), strconv.Itoa(len(p.Machines)), strconv.Itoa(p.Min), strconv.Itoa(p.Max),
			of(s.Hourly, s.Limit.Hour), of(s.Spent, s.Limit.Month), strings.ToUpper(p.State), cmdline.PoolSummary(p))
	}
	return t
}

func troubleLines(e *cmdline.Env, p client.Pool) string {
	var out strings.Builder
	for _, t := range p.Troubles {
		out.WriteString(cmdline.Wrapped("  ", cmdline.OneLine(cmdline.SeverityGlyphs["warn"]+" "+cmdline.TroubleWords(t)), e.Width))
	}
	return out.String()
}

// machineLines gives each reason a line of its own, since a table would cut them off.
func machineLines(e *cmdline.Env, machines []client.PoolMachine, currency string) string {
	var out strings.Builder
	for _, m := range machines {
		head, reasons := cmdline.MachineWords(m, currency)
		out.WriteString(cmdline.Wrapped("  ", cmdline.OneLine(m.ID+" "+strings.ToUpper(m.State)+" "+head), e.Width))
		for _, r := range reasons {
			out.WriteString(cmdline.Wrapped("    ", cmdline.OneLine(r), e.Width))
		}
	}
	return out.String()
}

func poolShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "show POOL", Short: "Show a pool with its types, its machines and the last ones returned", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, poolNames),
		Example: "  dcos pool show burst\n  dcos pool show burst --file >burst.yaml",
	}
	asJSON := cmdline.JSONFlag(c)
	asFile := c.Flags().Bool("file", false, "print a file for dcos pool add, with the sizes and prices of all types")
	c.MarkFlagsMutuallyExclusive("json", "file")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if *asFile {
			file, err := api.PoolFile(ctx, args[0])
			if err == nil {
				_, err = fmt.Fprint(e.Out, file.Text)
			}
			return err
		}
		p, err := api.Pool(ctx, args[0])
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, p, err)
		}
		return printPool(e, p)
	})
	return c
}

func printPool(e *cmdline.Env, p client.Pool) error {
	fmt.Fprint(e.Out, cmdline.Wrapped("", cmdline.OneLine(p.Name+": "+cmdline.PoolSummary(p)), e.Width), troubleLines(e, p),
		cmdline.Wrapped("", cmdline.OneLine(fmt.Sprintf("%d to %d machines from %s, order %d; %s", p.Min, p.Max, p.Provider, p.Order, cmdline.SpendingWords(p.Spending))), e.Width), "\n")
	t := cmdline.NewTable("TYPE", "CPUS OFFERED", "MEM GIB OFFERED", "GPUS", "PER HOUR")
	for _, m := range p.Types {
		t.Add(m.Name, cmdline.FormatNumber(m.CPUs), strconv.FormatFloat(m.GiB, 'f', 1, 64), strconv.FormatInt(m.GPUs, 10), cmdline.FormatNumber(m.Hourly))
	}
	if err := t.Write(e, ""); err != nil {
		return err
	}
	if len(p.Machines) > 0 {
		fmt.Fprint(e.Out, "\nMachines:\n", machineLines(e, p.Machines, p.Spending.Currency))
	}
	if len(p.Returned) > 0 {
		fmt.Fprint(e.Out, "\nLast returned:\n", machineLines(e, p.Returned, p.Spending.Currency))
	}
	return nil
}

// RentedWords sums up the pools for dcos status.
func RentedWords(r *client.Rented) string {
	text := english.Count(r.Machines, "machine")
	if r.Starting > 0 {
		text += fmt.Sprintf(" (%d starting)", r.Starting)
	}
	return text + " in " + english.Count(r.Pools, "pool") + "; " + cmdline.SpendingWords(r.Spending)
}
