package capacity

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
)

// PoolCommand returns `dcos pool`.
func PoolCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("pool", "Rent machines when your own are full", "run",
		poolAdd(e), cmdline.WithAtFlag(poolList(e)), cmdline.WithAtFlag(poolShow(e)), poolLimit(e), poolReturn(e), poolUserData(e), poolRemove(e))
}

func poolNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.Pools, func(p client.Pool) string { return p.Name })
}

func rentedNames(ctx context.Context, api *client.Client) ([]string, error) {
	pools, err := api.Pools(ctx, client.Query{Stale: true})
	var out []string
	for _, p := range pools.Items {
		for _, m := range p.Machines {
			out = append(out, m.ID)
		}
	}
	return out, err
}

// poolWriter makes a change of pools, and prints what it does.
type poolWriter struct {
	e           *cmdline.Env
	dry, asJSON *bool
}

func poolWriteFlags(e *cmdline.Env, c *cobra.Command) poolWriter {
	return poolWriter{e, cmdline.DryRunFlag(c), cmdline.JSONFlag(c)}
}

func (p poolWriter) do(api *client.Client, write func(*client.Client) (client.PoolChange, error)) error {
	if *p.dry && *p.asJSON {
		return cmdline.DryRunJSON(p.e, api, cmdline.Unanswered(write))
	}
	out, err := cmdline.Change(p.e, api, *p.dry, write)
	if err != nil || *p.asJSON {
		return cmdline.PrintAnswer(p.e, out, err)
	}
	for _, line := range out.Changes {
		fmt.Fprintln(p.e.Out, cmdline.OneLine(line))
	}
	for _, line := range out.Warnings {
		fmt.Fprintln(p.e.Err, "Warning: "+cmdline.OneLine(line))
	}
	return nil
}

func poolAdd(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "add FILE", Short: "Create or change the pools that a file describes", Args: cmdline.ExactArgs(1),
		Long: "Create or change the pools that a file in YAML or JSON describes; - reads standard input. Other pools stay as\n" +
			"they are. The leader tries each pool with its provider, and stores all of them or none.\n" +
			"`dcos schema pool` describes the fields.",
		Example: "  dcos pool add burst.yaml --dry-run\n  dcos pool add burst.yaml",
	}
	write := poolWriteFlags(e, c)
	adopt := c.Flags().Bool("adopt", false, "give a pool the machines that its provider has already; those that do not join, or are not needed, are terminated")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		text, err := cmdline.ReadFileOrStdin(e, args[0])
		if err != nil {
			return err
		}
		file := client.PoolText{Name: cmdline.NameOfInput(args[0]), Text: string(text), Adopt: *adopt}
		return write.do(api, func(c *client.Client) (client.PoolChange, error) { return c.AddPools(ctx, file) })
	})
	return c
}

func poolRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "remove POOL", Short: "Return the machines of a pool, and remove it", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, poolNames),
		Long: "Move the work off a pool's machines, return them, and then remove the pool. Its file is printed, so that\n" +
			"`dcos pool add` can bring it back. To keep the pool without machines, set its max to 0 instead.",
		Example: "  dcos pool remove burst --dry-run\n  dcos pool remove burst --wait",
	}
	write := poolWriteFlags(e, c)
	w := cmdline.OptionalWaitFlags(c, 10*time.Minute, "wait until the last machine is gone")
	forget := c.Flags().Bool("forget", false, "remove it at once and leave its machines running, for a provider that cannot be reached any more")
	yes := c.Flags().Bool("yes", false, "do not ask before forgetting")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		remove := (*client.Client).RemovePool
		if *forget {
			remove = (*client.Client).ForgetPool
		}
		if *forget && !*yes && !*write.dry {
			if err := confirmForgetting(ctx, e, api, args[0]); err != nil {
				return err
			}
		}
		file, unread := api.PoolFile(ctx, args[0]) // the removal reports what keeps it from being read
		err := write.do(api, func(c *client.Client) (client.PoolChange, error) { return remove(c, ctx, args[0]) })
		if err != nil || *write.dry {
			return err
		}
		if unread == nil && !*write.asJSON {
			fmt.Fprintf(e.Out, "This file brings it back:\n\n%s", cmdline.Printable(file.Text))
		}
		if w.Wait {
			return awaitPoolGone(ctx, e, api, args[0], w)
		}
		return nil
	})
	return c
}

func confirmForgetting(ctx context.Context, e *cmdline.Env, api *client.Client, name string) error {
	p, err := api.Pool(ctx, name)
	if err != nil || len(p.Machines) == 0 {
		return err
	}
	return cmdline.Confirm(e, fmt.Sprintf("dcos will never return the %s of pool %s: they cost money until you end them.", english.Count(len(p.Machines), "machine"), p.Name), p.Name)
}

func awaitPoolGone(ctx context.Context, e *cmdline.Env, api *client.Client, name string, w *cmdline.WaitOptions) error {
	f := w.Follow(e, "the removal of pool "+name, "dcos pool show "+name)
	return f.Until(ctx, func(ctx context.Context) (bool, error) {
		pool, err := api.Pool(ctx, name)
		switch {
		case cmdline.IsNotFound(err):
			return true, nil
		case err != nil:
			return false, err
		case pool.State != client.PoolRemoving:
			return false, cmdline.Conflict("pool " + name + " was added again")
		}
		f.Say("%s: %s", name, pool.Why)
		return false, nil
	})
}

func poolReturn(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "return MACHINE", Short: "Move the work off a rented machine, and return it", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, rentedNames),
		Long: "Move the work off a rented machine, and return it. Name it by its id, its id at the provider, or its node.\n" +
			"If the work has no other place, its pool starts a new machine. A machine that holds data is refused.",
		Example: "  dcos pool return i-0a1b2c3d4e5f67890",
	}
	write := poolWriteFlags(e, c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		pool, m, err := cmdline.FindRented(ctx, api, args[0])
		if err != nil {
			return err
		}
		return write.do(api, func(c *client.Client) (client.PoolChange, error) { return c.ReturnMachine(ctx, pool.Name, m.ID) })
	})
	return c
}

func poolUserData(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "user-data POOL", Short: "Print the user data for an Auto Scaling group or a scale set", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, poolNames),
		Long: "Print the user data with which the machines of an Auto Scaling group or a scale set join. Put it into the launch\n" +
			"template or the scale set. It holds a token that admits only machines which the provider lists in that group.",
		Example: "  dcos pool user-data burst >user-data",
	}
	return cmdline.ShowNamedCommand(e, c, (*client.Client).PoolUserData, func(out client.PoolUserData) error {
		_, err := fmt.Fprint(e.Out, out.Text)
		return err
	})
}

func poolLimit(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "limit [POOL]", Short: "Show or set what a pool, or all pools together, may cost", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, poolNames),
		Long: "Show or set what a pool may cost, in the currency of the price list; without a pool, what all may cost together.\n" +
			"A limit that is not named stays. Machines are returned to keep a limit, unless they hold data.",
		Example: "  dcos pool limit --month 500\n  dcos pool limit burst --hour 2.50 --month none",
	}
	write := poolWriteFlags(e, c)
	hour := c.Flags().String("hour", "", "the hourly limit: an `AMOUNT`, or none")
	month := c.Flags().String("month", "", "the limit per calendar month, in UTC: an `AMOUNT`, or none")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		name, now, err := spendingOf(ctx, api, args)
		if err != nil {
			return err
		}
		limit, changed := now.Limit, false
		for _, f := range []struct {
			name, text string
			to         *float64
		}{{"hour", *hour, &limit.Hour}, {"month", *month, &limit.Month}} {
			if c.Flags().Changed(f.name) {
				if *f.to, err = parseLimit(f.name, f.text); err != nil {
					return err
				}
				changed = true
			}
		}
		switch {
		case changed:
			return write.do(api, func(c *client.Client) (client.PoolChange, error) { return c.SetSpendLimit(ctx, name, limit) })
		case *write.asJSON:
			return cmdline.PrintJSON(e, now)
		}
		_, err = fmt.Fprintln(e.Out, cmdline.OneLine(cmdline.SpendingWords(now)))
		return err
	})
	return c
}

// spendingOf returns the spending of the pool that args names, or else that of all.
func spendingOf(ctx context.Context, api *client.Client, args []string) (name string, s client.Spending, err error) {
	switch {
	case len(args) == 0:
		s, err = api.Spending(ctx)
		return "", s, err
	case args[0] == "":
		return "", s, cmdline.Usagef("the name of the pool is empty; leave it out for all pools")
	}
	p, err := api.Pool(ctx, args[0])
	return p.Name, p.Spending, err
}

func parseLimit(flag, text string) (float64, error) {
	if text == "none" {
		return 0, nil
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n > 0) || math.IsInf(n, 0) {
		return 0, cmdline.Usagef("--%s %.40q: expected an amount above 0 such as 2.50, or none for no limit; to rent nothing, set max to 0", flag, text)
	}
	return n, nil
}
