package monitoring

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

// WhyCommand returns `dcos why`.
func WhyCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "why APP|JOB|RUN|FRAMEWORK|URL|POOL|NODE", Short: "Explain why something is not running or responding, and what would help", Args: cmdline.ExactArgs(1), GroupID: "see",
		Example: "  dcos why /my-app\n  dcos why https://shop.example.com/cart", ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if strings.Contains(args[0], "://") {
			return whyURL(ctx, e, api, args[0], *asJSON)
		}
		if cmdline.AppName(args[0]) == "/" {
			return cmdline.NotFound("/ is the group of all apps, not an app", "dcos status")
		}
		why, err := cmdline.WhyAppOrFramework(ctx, api, args[0])
		if cmdline.IsNotFound(err) || errors.Is(err, dcos.ErrInvalid) {
			if other, ok := cmdline.WhyPoolOrNode(ctx, api, args[0]); ok {
				why, err = other, nil
			}
		}
		if cmdline.IsNotFound(err) && strings.Contains(args[0], ".") && !strings.HasPrefix(args[0], "/") {
			return cmdline.NotFound("app "+args[0]+" does not exist", "dcos why https://"+args[0]+", if you mean a host")
		}
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, why, err)
		}
		printWhy(e, why)
		return nil
	})
	return c
}

// printWhy prints each fact once. The summary is left out if the details tell the same.
func printWhy(e *cmdline.Env, why client.Why) {
	var said strings.Builder
	line := func(format string, args ...any) {
		text := cmdline.Printable(fmt.Sprintf(format, args...))
		said.WriteString(text)
		fmt.Fprintln(e.Out, text)
	}
	if why.Kind == "" {
		line("%s: %s", why.App, cmdline.RunningOf(why.Running, why.Wanted))
	} else {
		line("%s %s", why.Kind, why.App)
	}
	inSummary := func(detail string) bool {
		return strings.Contains(why.Summary, instanceCount.ReplaceAllString(detail, ""))
	}
	if !slices.ContainsFunc(why.Details, inSummary) {
		line("%s", why.Summary)
	}
	for _, d := range why.Details {
		line("  %s", d)
	}
	for _, t := range why.Traffic {
		line("  %s", t)
	}
	for _, f := range why.Funnel {
		line("  %s: %s rejected, %d left", f.Filter, english.Count(f.Rejected, "node"), f.Left)
		for _, r := range f.Reasons {
			line("    %s", r)
		}
	}
	for _, s := range why.Size {
		line("Size: %s", s)
	}
	if f := why.LastError; f != nil && !strings.Contains(said.String(), cmdline.Printable(f.Message)) {
		line("Last failure, at %s on %s: %s", f.Timestamp, f.Host, f.Message)
	}
	if l := why.Log; l != nil {
		line("The %s of %s ends with:", l.File, l.Task)
		for _, text := range l.Lines {
			line("  %s", text)
		}
	}
	if !strings.Contains(said.String(), why.RetryAt) {
		line("Next try: %s", why.RetryAt)
	}
	for _, s := range why.Suggest {
		line("Try: %s", s)
	}
}

var instanceCount = regexp.MustCompile(`^\d+ instances?: `)
