package cmdline

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// PlainSwitches makes help texts show the switches among the flags as --force, where pflag would
// write --force[=true|false]. It returns the flags, which parse as before.
func PlainSwitches(flags *pflag.FlagSet) *pflag.FlagSet {
	flags.VisitAll(func(f *pflag.Flag) {
		if _, ok := f.Value.(interface{ IsBoolFlag() bool }); ok {
			f.Value = struct{ pflag.Value }{f.Value}
		}
	})
	return flags
}

// BriefHelp makes --help list only the flags in brief, with the texts given there, and adds
// --help-all. No flag is hidden, so completion, manual pages and the reference have them all.
// The command must have its RunE, and no subcommands.
func BriefHelp(c *cobra.Command, brief map[string]string) {
	all := c.Flags().Bool("help-all", false, "show the help with all flags")
	run, fullUsage := c.RunE, c.UsageFunc()
	c.RunE = func(c *cobra.Command, args []string) error {
		if *all {
			return c.Help()
		}
		return run(c, args)
	}
	c.SetUsageFunc(func(c *cobra.Command) error {
		if *all {
			return fullUsage(c)
		}
		shown := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError)
		for name, usage := range brief {
			f := *c.Flag(name)
			f.Usage = usage
			shown.AddFlag(&f)
		}
		_, err := fmt.Fprintf(c.OutOrStderr(), "Usage:\n  %s\n\nFlags:\n%s\nUse \"%s --help-all\" to see all flags.\n", c.UseLine(), shown.FlagUsages(), c.CommandPath())
		return err
	})
}

// KnownCommand rejects an unknown subcommand and suggests similar ones.
func KnownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	err := fmt.Errorf("unknown command %q for %q", args[0], cmd.CommandPath())
	if like := meantCommands(cmd, args[0]); len(like) > 0 {
		return UsageError{Err: Explanation{What: err.Error(), Next: strings.Join(like, "   or   "), Err: err}}
	}
	return UsageError{Err: err}
}

// CommandGroup returns a command that only holds subcommands.
func CommandGroup(use, short, id string, below ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short, GroupID: id, Args: KnownCommand, SuggestionsMinimumDistance: 2,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(below...)
	return c
}

// ExactArgs accepts exactly n arguments.
func ExactArgs(n int) cobra.PositionalArgs { return RangeArgs(n, n) }

// RangeArgs accepts least to most arguments. If most is -1 there is no upper
// limit.
func RangeArgs(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < least || most >= 0 && len(args) > most {
			return Usagef("wrong number of arguments; expected: %s", cmd.UseLine())
		}
		if slices.Contains(args, "") {
			return Usagef("an argument is empty; expected: %s", cmd.UseLine())
		}
		return nil
	}
}

// NoArgs accepts no arguments.
func NoArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return Usagef("%s takes no arguments, got %q", cmd.CommandPath(), args)
	}
	return nil
}
