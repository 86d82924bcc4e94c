package scheduling

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/replay"
	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/manifest/poolfile"
)

func replayRent(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "rent POOLS.yaml TASKS.csv [MACHINES.csv]", Short: "Replay tasks on pools of rented machines, and add up what they cost", Args: cmdline.RangeArgs(2, 3),
		Long: "Replay tasks that come and go on the pools of a file for `dcos pool add`, and on a list of your machines if there is\n" +
			"one. The real scheduler and the real rules for renting and returning run in virtual time. No provider is called,\n" +
			"so the file or the price list must give the sizes and prices of the types.",
		Example: "  dcos replay generate waves > day.csv\n  dcos replay rent burst.yaml day.csv",
	}
	var o replay.RentOptions
	seed := seedFlag(c)
	c.Flags().DurationVar(&o.Boot, "boot", time.Minute, "time from the call for a machine to its joining, on average")
	c.Flags().DurationVar(&o.Step, "step", time.Minute, "time between samples of the trace; tasks that come and go in between are not played")
	c.Flags().DurationVar(&o.For, "for", 0, "time to play (default: that of the trace, or an hour if its tasks all arrive at once)")
	prices := c.Flags().String("prices", "", "price list as CSV (default: the built-in one)")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if o.Seed = uint64(*seed); o.Step < time.Second || o.For < 0 || o.Boot < 0 {
			return cmdline.Usagef("--step must be at least 1s, and --for and --boot must not be negative")
		}
		if o.Prices, err = pricesOf(e, *prices); err != nil {
			return err
		}
		tasks, err := readRent(e, args, &o)
		if err != nil {
			return err
		}
		b, err := replay.Rent(cmd.Context(), tasks, o)
		switch {
		case err != nil:
			return replayError(err)
		case *asJSON:
			return cmdline.PrintJSON(e, b)
		}
		return printRent(e, b)
	}
	return c
}

// readRent reads the pools and the own machines into o, and returns the tasks.
func readRent(e *cmdline.Env, names []string, o *replay.RentOptions) (*trace.Trace, error) {
	text, err := cmdline.ReadRaw(e, names[0], cmdline.InputLimit)
	if err != nil {
		return nil, err
	}
	if o.Pools, err = poolfile.Read(cmdline.NameOfInput(names[0]), text); err != nil {
		return nil, cmdline.Usagef("%w", err)
	}
	for _, name := range names[2:] {
		own, err := readTrace(e, name)
		if err != nil {
			return nil, err
		}
		if o.Own = own.Machines; own.Kind != trace.Machines {
			return nil, cmdline.Usagef("%s is not a list of machines: expected the columns cpu_milli, mem_mib, gpu and model", own.Name)
		}
	}
	return readTrace(e, names[1])
}

func printRent(e *cmdline.Env, b *replay.Bill) error {
	defer printNotes(e, b.Notes)
	money := func(amount float64) string {
		return strings.TrimSpace(fmt.Sprintf("%.2f %s", amount, cmdline.Printable(b.Currency)))
	}
	lines := []string{
		fmt.Sprintf("Played:    %.1f hours", b.Hours),
		fmt.Sprintf("Machines:  %d rented in %s, %d returned, at most %d at a time", b.Rented, english.Count(b.Purchases, "purchase"), b.Returned, b.Peak),
		fmt.Sprintf("Tasks:     waited %.0f s on average, %d moved, %d wait at the end", b.MeanWait, b.Moves, b.Waiting),
		"Cost:      " + money(b.Cost),
	}
	if b.BoundHourly > 0 {
		lines = append(lines,
			fmt.Sprintf("           %.2f of machines sized for the peak, which cost at least %s", b.OfPeak(), money(b.BoundHourly*b.Hours)),
			fmt.Sprintf("           machines that follow the load exactly cost at least %s", money(b.BoundCost)),
			fmt.Sprintf("At most:   %s an hour, %.4f times the lower bound for the peak", money(b.PeakHourly), b.OverBound()))
	}
	_, err := fmt.Fprintln(e.Out, strings.Join(lines, "\n"))
	return err
}
