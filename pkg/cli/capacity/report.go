package capacity

import (
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
)

// ReportCommand returns `dcos report`.
func ReportCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "report [GROUP]", Short: "Show who reserves and uses how much, and what that costs", GroupID: "see", Args: cmdline.RangeArgs(0, 1),
		Long: "Show what is asked for, reserved, used and idle, in cores, GiB and money, and what would save the most.\n" +
			"Idle is what is reserved and not used. Costs are monthly estimates, from the list in `dcos price list`.\n" +
			"If pools have rented machines this month, their cost so far follows.",
		Example: "  dcos report\n  dcos report /shop --span day\n  dcos report --by role --csv >teams.csv\n  dcos report --rent --month 2026-01 --by role",

		ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
	}
	var q client.ReportQuery
	wordFlag(c, &q.By, "by", "what a row stands for", "group", "role", "app", "pool")
	rent := c.Flags().Bool("rent", false, "show only what rented machines have cost; --month and --by pool imply it")
	month := c.Flags().String("month", "", "the month of the rent, such as 2026-01 (default this month)")
	wordFlag(c, &q.Span, "span", "average use over the last", "hour", "day", "month")
	asJSON, asCSV := cmdline.JSONFlag(c), csvFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		q.Group = strings.Join(args, "")
		if *rent || *month != "" || q.By == "pool" {
			if c.Flags().Changed("span") {
				return cmdline.Usagef("the rent is for a calendar month: give --month instead of --span")
			}
			return showBill(ctx, e, api, client.BillQuery{By: q.By, Group: q.Group, Month: *month}, *asJSON, *asCSV)
		}
		r, err := api.Report(ctx, q)
		switch {
		case err != nil:
			return err
		case *asJSON:
			return cmdline.PrintJSON(e, r)
		case *asCSV:
			return printCSV(e, reportSheet(&r))
		}
		return printReport(e, &r)
	})
	return c
}

// word is a flag that takes one of a few words.
type word struct {
	to    *string
	oneOf []string
}

// wordFlag adds such a flag. The first word is its default.
func wordFlag(c *cobra.Command, to *string, name, help string, oneOf ...string) {
	*to = oneOf[0]
	c.Flags().Var(word{to, oneOf}, name, help+": "+strings.Join(oneOf, ", "))
	_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(oneOf, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
}

// String implements pflag.Value.
func (w word) String() string { return *w.to }

// Type implements pflag.Value.
func (word) Type() string { return "word" }

// Set implements pflag.Value.
func (w word) Set(s string) error {
	if !slices.Contains(w.oneOf, s) {
		return fmt.Errorf("expected one of %s", strings.Join(w.oneOf, ", "))
	}
	*w.to = s
	return nil
}

// csvFlag adds --csv to a command that has --json.
func csvFlag(c *cobra.Command) *bool {
	asCSV := c.Flags().Bool("csv", false, "print CSV, for a spreadsheet")
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		if *asCSV && c.Flags().Changed("json") {
			return cmdline.Usagef("give either --json or --csv")
		}
		return nil
	}
	return asCSV
}

// printCSV prints rows. A cell that a spreadsheet would take for a formula gets an apostrophe.
func printCSV(e *cmdline.Env, rows [][]string) error {
	for _, row := range rows {
		for i, cell := range row {
			if cell != "" && strings.ContainsAny(cell[:1], "=+-@\t\r") {
				row[i] = "'" + cell
			}
		}
	}
	return csv.NewWriter(e.Out).WriteAll(rows)
}

var reportKinds = []string{"asked", "reserved", "used", "idle"}

func amountsOf(r *client.ReportRow) []*client.ReportAmount {
	return []*client.ReportAmount{&r.Asked, &r.Reserved, r.Used, r.Idle}
}

func reportSheet(r *client.Report) [][]string {
	head := []string{r.By, "tasks", "unmeasured_tasks"}
	for _, kind := range reportKinds {
		head = append(head, kind+"_cores", kind+"_gib", kind+"_estimated_cost")
	}
	head = append(head, "own_vms_estimated_cost", "currency")
	if r.Total.GPUs != nil {
		for _, kind := range reportKinds[1:] {
			head = append(head, kind+"_gpus", kind+"_gpus_estimated_cost")
		}
	}
	rows := [][]string{head}
	for i := range r.Rows {
		row := &r.Rows[i]
		cells := []string{row.Name, strconv.Itoa(row.Tasks), strconv.Itoa(row.Unmeasured)}
		for _, a := range amountsOf(row) {
			if a == nil {
				cells = append(cells, "", "", "")
			} else {
				cells = append(cells, cmdline.FormatNumber(a.CPUs), cmdline.FormatNumber(a.GiB), cmdline.FormatNumber(a.Cost))
			}
		}
		if cells = append(cells, cmdline.FormatNumber(row.OwnVMs), r.Currency); r.Total.GPUs != nil {
			cells = append(cells, gpuCells(row.GPUs, cmdline.FormatNumber)...)
		}
		rows = append(rows, cells)
	}
	return rows
}

// gpuCells returns the number and the cost of the reserved, the used and the idle GPUs. g may be nil.
func gpuCells(g *client.ReportGPUs, format func(float64) string) []string {
	cells := make([]string, 6)
	if g != nil {
		for i, a := range []*client.ReportAmount{&g.Reserved, g.Used, g.Idle} {
			if a != nil {
				cells[2*i], cells[2*i+1] = format(a.GPUs), format(a.Cost)
			}
		}
	}
	return cells
}

// printGPUs prints the rows that have GPUs, if there are any.
func printGPUs(e *cmdline.Env, by, currency string, rows []client.ReportRow) error {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r client.ReportRow) bool { return r.GPUs == nil })
	if len(rows) == 0 {
		return nil
	}
	t := cmdline.NewTable(strings.ToUpper(by), "GPUS RESERVED", "~"+currency, "USED", "~"+currency, "IDLE", "~"+currency)
	for i := range rows {
		t.Add(append([]string{rows[i].Name}, gpuCells(rows[i].GPUs, twoDecimals)...)...)
	}
	fmt.Fprintln(e.Out)
	return t.Write(e, "")
}

func twoDecimals(n float64) string { return strconv.FormatFloat(n, 'f', 2, 64) }

func printReport(e *cmdline.Env, r *client.Report) error {
	currency := cmdline.Printable(r.Currency)
	t := cmdline.NewTable(strings.ToUpper(r.By), "UNIT", "ASKED", "RESERVED", "USED", "IDLE", "ON OWN VMS")
	rows := r.Rows
	if len(rows) > 1 {
		r.Total.Name = "total"
		rows = append(rows, r.Total)
	}
	for i := range rows {
		lines := [][]string{{rows[i].Name, "cores"}, {" ", "GiB"}, {" ", "~" + currency}}
		for _, a := range amountsOf(&rows[i]) {
			cells := make([]string, len(lines))
			if a != nil {
				cells = []string{twoDecimals(a.CPUs), twoDecimals(a.GiB), twoDecimals(a.Cost)}
			}
			for line := range lines {
				lines[line] = append(lines[line], cells[line])
			}
		}
		for line, last := range []string{"", "", twoDecimals(rows[i].OwnVMs)} {
			t.Add(append(lines[line], last)...)
		}
	}
	if err := t.Write(e, "no tasks run in "+cmp.Or(cmdline.Printable(r.Group), "the cluster")); err != nil {
		return err
	}
	if err := printGPUs(e, r.By, currency, rows); err != nil {
		return err
	}
	if r.Nodes > 0 { // not for a user who may not see them
		fmt.Fprintf(e.Out, "\nThe cluster: %s, %s. Unreserved: %s.\n", english.Count(r.Nodes, "node"), amountWords(r.Capacity, currency), amountWords(r.Unreserved, currency))
	}
	if r.Nodes > 0 && r.Group == "" && r.Total.OwnVMs > 0 {
		fmt.Fprintf(e.Out, "A VM for each task would cost ~%.2f %s; the cluster costs %.0f%% of that.\n", r.Total.OwnVMs, currency, 100*r.Capacity.Cost/r.Total.OwnVMs)
	}
	if len(r.Savings) > 0 {
		fmt.Fprintln(e.Out, "\nWhat would save the most:")
	}
	for _, s := range r.Savings {
		fmt.Fprintf(e.Out, "  %s: %s\n    %s\n", cmdline.Printable(s.Text), amountWords(s.Amount, currency), cmdline.Printable(s.Command))
	}
	fmt.Fprintf(e.Out, "\n%s\n", cmdline.Printable(strings.Join(r.Estimates, "\n")))
	if r.Rent == nil {
		return nil
	}
	fmt.Fprintln(e.Out)
	return printBill(e, r.Rent)
}

func amountWords(a client.ReportAmount, currency string) string {
	gpus := ""
	if a.GPUs > 0 {
		gpus = cmdline.FormatNumber(a.GPUs) + " GPUs, "
	}
	return fmt.Sprintf("%.2f cores, %.2f GiB, %s~%.2f %s", a.CPUs, a.GiB, gpus, a.Cost, currency)
}
