package cluster

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/config"
)

// manPages returns a manual page for each visible command, by file name. It has the text
// of the command's help, whose lines stay as they are.
func manPages(root *cobra.Command) map[string]string {
	pages := map[string]string{}
	var add func(c *cobra.Command)
	add = func(c *cobra.Command) {
		pages[manName(c)+".1"] = manPage(c)
		for _, below := range c.Commands() {
			if below.IsAvailableCommand() {
				add(below)
			}
		}
	}
	add(root)
	return pages
}

// manName returns the name under which `man` finds a command: `man dcos install` shows
// dcos-install.
func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

func manPage(c *cobra.Command) string {
	var b strings.Builder
	day, _, _ := strings.Cut(config.Date, "T")
	fmt.Fprintf(&b, ".TH %q 1 %q %q\n", strings.ToUpper(manName(c)), day, "dcos "+config.Version)
	fmt.Fprintf(&b, ".SH NAME\n%s \\- %s\n", roff(manName(c)), roff(c.Short))
	section := func(title, text string) {
		if text = strings.Trim(text, "\n"); text != "" {
			fmt.Fprintf(&b, ".SH %s\n.nf\n%s\n.fi\n", title, roff(text))
		}
	}
	section("SYNOPSIS", c.UseLine())
	section("DESCRIPTION", c.Long)
	section("OPTIONS", flagUsages(c.NonInheritedFlags()))
	section("OPTIONS OF ALL COMMANDS", flagUsages(c.InheritedFlags()))
	section("EXAMPLES", c.Example)
	var also []string
	if c.HasParent() {
		also = append(also, manName(c.Parent())+"(1)")
	}
	for _, below := range c.Commands() {
		if below.IsAvailableCommand() {
			also = append(also, manName(below)+"(1)")
		}
	}
	if len(also) > 0 {
		fmt.Fprintf(&b, ".SH SEE ALSO\n%s\n", roff(strings.Join(also, ", ")))
	}
	return b.String()
}

func flagUsages(f *pflag.FlagSet) string { return cmdline.PlainSwitches(f).FlagUsagesWrapped(100) }

// roff returns text that the formatter of manual pages prints as it is.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, l := range lines {
		if strings.HasPrefix(l, ".") || strings.HasPrefix(l, "'") { // it would be a request
			lines[i] = `\&` + l
		}
	}
	return strings.Join(lines, "\n")
}
