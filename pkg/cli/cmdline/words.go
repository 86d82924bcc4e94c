package cmdline

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Each line has words that mean the same in one tool or another.
const (
	commandSynonyms = `list ls ps get
		show get describe inspect info status
		create add new set install
		remove delete rm del destroy uninstall revoke teardown
		update edit set upgrade
		log logs tail
		kill stop cancel
		run start
		exec ssh shell sh
		deactivate cordon
		reactivate uncordon
		rollback undo revert`
	flagSynonyms = `lines tail n last limit
		json o output format
		follow f watch w
		all a A previous
		yes y
		no-wait detach d
		grep filter search`
)

// synonyms returns a word and those that share a line of a table with it.
func synonyms(table, word string) []string {
	out := []string{word}
	for line := range strings.Lines(table) {
		if words := strings.Fields(line); slices.Contains(words, word) {
			out = append(out, words...)
		}
	}
	return out
}

// appCommand returns the command that does to apps what a word says in other tools, or "".
func appCommand(word string) string {
	switch word {
	case "deploy", "up", "create", "add", "new", "update", "edit", "set", "push", "compose", "stack":
		return "dcos apply FILE"
	case "stop", "pause":
		return "dcos scale NAME 0"
	case "start", "resume":
		return "dcos scale NAME 1"
	case "down":
		return "dcos app remove ID"
	case "stats":
		return "dcos top"
	}
	return ""
}

// meantCommands returns the commands that an unknown word after a command may stand for: by its
// meaning, else by its spelling.
func meantCommands(cmd *cobra.Command, word string) []string {
	root := cmd.Root()
	places := []*cobra.Command{cmd}
	if apps := subcommand(root, "app"); cmd == root || cmd == apps {
		if line := appCommand(word); line != "" {
			return []string{line}
		}
		places = []*cobra.Command{apps, root, subcommand(root, "auth"), subcommand(root, "task"), subcommand(root, "node")}
	}
	for _, place := range places {
		for _, other := range append(synonyms(commandSynonyms, word), strings.TrimSuffix(word, "s")) {
			if c := subcommand(place, other); c != nil {
				return []string{c.CommandPath()}
			}
		}
	}
	if slices.Contains([]string{"logs", "log", "scale", "exec", "why"}, word) {
		return meantCommands(root, word)
	}
	like := cmd.SuggestionsFor(word)
	for i, name := range like {
		like[i] = cmd.CommandPath() + " " + name
	}
	return like
}

// subcommand returns nil if a command has none of that name.
func subcommand(cmd *cobra.Command, name string) *cobra.Command {
	for _, c := range cmd.Commands() {
		if c.Name() == name && !c.Hidden {
			return c
		}
	}
	return nil
}

// FlagError explains a flag that cannot be parsed. After an unknown command, that is the mistake.
func FlagError(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return UsageError{Err: ExplainFlag(err)}
	}
	if args := cmd.Flags().Args(); cmd.HasSubCommands() && len(args) > 0 {
		if err := cmd.ValidateArgs(args); err != nil {
			return err
		}
	}
	name, next := unknown.GetSpecifiedName(), ""
	like := synonyms(flagSynonyms, name)
	if i := slices.IndexFunc(like, func(other string) bool { return cmd.Flag(other) != nil }); i >= 0 {
		next = cmd.CommandPath() + " --" + like[i]
	} else if strings.Contains(cmd.Use, " ") && slices.Contains([]string{"f", "file", "filename", "replicas", "instances", "app"}, name) {
		next = cmd.UseLine() // they are arguments here
	}
	return UsageError{Err: Explanation{What: err.Error(), Next: next, Err: err}}
}

// Counts formats numbers by status, sorted by name, or by state if an older master sends
// no statuses.
func Counts(by, byState map[string]int) string {
	if len(by) == 0 {
		by = byState
	}
	var parts []string
	for _, state := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, fmt.Sprintf("%d %s", by[state], state))
	}
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, ", ")
}

// OneLine makes a text printable, and joins its lines.
func OneLine(text string) string { return strings.ReplaceAll(Printable(text), "\n", " ") }

// SeverityGlyphs are the signs that the web page shows too.
var SeverityGlyphs = map[string]string{"bad": "\u22a0", "warn": "\u25b2"}

// Wrapped breaks text into lines of at most width characters, each with the indent. A
// width of 0 means no limit.
func Wrapped(indent, text string, width int) string {
	var out strings.Builder
	line := indent
	for word := range strings.FieldsSeq(text) {
		if line != indent && width > 0 && len([]rune(line))+1+len([]rune(word)) > width {
			out.WriteString(line + "\n")
			line = indent
		}
		if line != indent {
			line += " "
		}
		line += word
	}
	return out.String() + line + "\n"
}

// ByteText formats a number of bytes; nil is not known.
func ByteText(v *float64) string {
	if v == nil {
		return "-"
	}
	n, unit := *v, 0
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	for ; n >= 1000 && unit < len(units)-1; unit++ {
		n /= 1024
	}
	if unit == 0 || n >= 100 {
		return fmt.Sprintf("%.0f %s", n, units[unit])
	}
	return fmt.Sprintf("%.1f %s", n, units[unit])
}
