package check

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/cli"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

const shellWord = `(?:'[^']*'|"[^"]*"|\$\([^)]*\)|[^\s'"|&;<>()])+`

var (
	word        = regexp.MustCompile(shellWord)
	call        = regexp.MustCompile(`(?m)(?:^|[|;(]|&&|\b(?:until|sudo|do|timeout \d+) ) *(?:\w+=[^\s(]+ +)*(?:\./|bin/)?dcos(?:-new)?((?: +` + shellWord + `)+)`)
	notArgument = regexp.MustCompile(`\\\n| # .*| 2>\S*|\b  +[a-z].*`) // the last: a column of explanations
	placeholder = regexp.MustCompile(`^(\$.*|[A-Z_]+|\.\.\.|…)$`)
)

// calls returns the arguments of each call of dcos in a script.
func calls(script string) (all [][]string) {
	for _, m := range call.FindAllStringSubmatch(notArgument.ReplaceAllString(script, " "), -1) {
		var args []string
		for _, w := range word.FindAllString(m[1], -1) {
			args = append(args, strings.Trim(w, `'"`))
			all = append(all, calls(w)...)
		}
		all = append(all, args)
	}
	return all
}

// find returns the command that a command line names, and the rest of the line.
func find(args ...string) (*cobra.Command, []string, error) {
	tree, args := cli.Commands(&cmdline.Env{Args: args})
	tree.InitDefaultHelpCmd()
	tree.InitDefaultCompletionCmd()
	return tree.Find(args)
}

// parse gives a command line to the real parser. Unless the line is meant to be complete,
// it may leave out arguments and the value of its last flag.
func parse(args []string, complete bool) error {
	c, rest, err := find(args...)
	if err != nil || c.DisableFlagParsing {
		return err
	}
	c.InitDefaultHelpFlag()
	err = c.Flags().ParseAll(rest, func(f *pflag.Flag, value string) error {
		if placeholder.MatchString(value) {
			return nil
		}
		return c.Flags().Set(f.Name, value)
	})
	var noValue *pflag.ValueRequiredError
	if err != nil && (complete || !errors.As(err, &noValue)) {
		return err
	}
	rest = c.Flags().Args()
	if complete && !c.Flags().Changed("help") || c.HasSubCommands() && len(rest) > 0 && !placeholder.MatchString(rest[0]) {
		return c.ValidateArgs(rest)
	}
	return nil
}

func TestCommandsAreThoseOfTheProgram(t *testing.T) {
	good := map[string]bool{} // the manual repeats itself, and each call of parse builds all commands
	check := func(p page) (found []string) {
		try := func(script string, complete bool) {
			for _, args := range calls(script) {
				key := fmt.Sprintf("%q %t", args, complete)
				if good[key] {
					continue
				}
				err := parse(args, complete)
				if good[key] = err == nil; err != nil {
					found = append(found, fmt.Sprintf("dcos %s: %v", strings.Join(args, " "), err))
				}
			}
		}
		for _, b := range p.blocks {
			if slices.Contains([]string{"sh", "text", ""}, b.language) {
				try(b.text, true)
			}
		}
		for _, s := range p.spans {
			try(s, false)
		}
		return found
	}
	eachPage(t, check)
	finds(t, check, "`dcos nodes`", "`dcos node lost`", "`dcos node list\n--follow`", "`dcos task log X --lines many`",
		"```sh\ndcos why\n```", "```text\nX=$(dcos task list --loud)\n```", "Run:\n\n    true && ./dcos install --host x\n")
}

// commands returns a command and all below it, each before its own subcommands.
func commands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, below := range c.Commands() {
		all = append(all, commands(below)...)
	}
	return all
}
