package cmdline

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

// DryRunFlag adds --dry-run.
func DryRunFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("dry-run", false, "show what would happen without changing anything")
}

// DryRun prints what a write would do.
func DryRun(e *Env, api *client.Client, write func(*client.Client) error) error {
	out, err := api.Try(write)
	if err != nil {
		return err
	}
	for _, line := range out.Would {
		fmt.Fprintln(e.Out, Printable(line))
	}
	return nil
}

// DryRunJSON is DryRun for --json.
func DryRunJSON(e *Env, api *client.Client, write func(*client.Client) error) error {
	out, err := api.Try(write)
	return PrintAnswer(e, out, err)
}

// Unanswered returns a write that drops its answer, which is empty in a dry run.
func Unanswered[T any](write func(*client.Client) (T, error)) func(*client.Client) error {
	return func(api *client.Client) error { _, err := write(api); return err }
}

// Change makes a write and returns its answer. If dry is set, it prints what the write would do,
// and ends the command with QuietExit(ExitOK).
func Change[T any](e *Env, api *client.Client, dry bool, write func(*client.Client) (T, error)) (answer T, _ error) {
	if dry {
		return answer, cmp.Or[error](DryRun(e, api, Unanswered(write)), QuietExit(ExitOK))
	}
	return write(api)
}

// Write is Change for a write without an answer. After it, it prints done unless that is empty.
func Write(e *Env, api *client.Client, dry bool, done string, write func(*client.Client) error) error {
	return writeAndTell(e, api, dry, func(api *client.Client) (string, error) { return done, write(api) })
}

func writeAndTell(e *Env, api *client.Client, dry bool, write func(*client.Client) (string, error)) error {
	done, err := Change(e, api, dry, write)
	if err == nil && done != "" {
		fmt.Fprintln(e.Out, Printable(done))
	}
	return err
}

// WriteCommand makes c the command for a write, with --dry-run. write returns what to print after it.
func WriteCommand(e *Env, c *cobra.Command, write func(context.Context, *client.Client, []string) (string, error)) *cobra.Command {
	dry := DryRunFlag(c)
	c.RunE = WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		return writeAndTell(e, api, *dry, func(api *client.Client) (string, error) { return write(ctx, api, args) })
	})
	return c
}

// ConfirmWrite is Confirm with a warning that says what a write will do.
func ConfirmWrite(e *Env, api *client.Client, word string, write func(*client.Client) error) error {
	out, err := api.Try(write)
	if err != nil {
		return err
	}
	return Confirm(e, "This will "+Printable(strings.Join(out.Would, "; "))+".", word)
}
