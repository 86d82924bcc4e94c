package cmdline

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

// ShowCommand makes c a command that reads one document, and prints it by show or with --json as it is.
func ShowCommand[T any](e *Env, c *cobra.Command, read func(*client.Client, context.Context) (T, error), show func(T) error) *cobra.Command {
	return ShowNamedCommand(e, c, func(api *client.Client, ctx context.Context, _ string) (T, error) { return read(api, ctx) }, show)
}

// ShowNamedCommand is ShowCommand for the document that the command's argument names.
func ShowNamedCommand[T any](e *Env, c *cobra.Command, read func(*client.Client, context.Context, string) (T, error), show func(T) error) *cobra.Command {
	asJSON := JSONFlag(c)
	c.RunE = WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		doc, err := read(api, ctx, cmp.Or(args...))
		if err != nil || *asJSON {
			return PrintAnswer(e, doc, err)
		}
		return show(doc)
	})
	return c
}

// ListCommand is ShowCommand for all pages of a list.
func ListCommand[T any](e *Env, c *cobra.Command, page func(*client.Client, context.Context, client.Query) (client.List[T], error), show func([]T) error) *cobra.Command {
	return ShowCommand(e, c, func(api *client.Client, ctx context.Context) ([]T, error) {
		rows, err := client.All(ctx, func(ctx context.Context, q client.Query) (client.List[T], error) { return page(api, ctx, q) }, client.Query{})
		return append([]T{}, rows...), err // never null
	}, show)
}

// PrintAnswer returns the error of a request, or else prints its answer as JSON.
func PrintAnswer(e *Env, answer any, err error) error {
	if err != nil {
		return err
	}
	return PrintJSON(e, answer)
}
