package cmdline

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/input"
)

// change starts a deployment of an app or a pod, after it has checked its
// arguments. If there is nothing to do it prints that and returns
// QuietExit(ExitOK).
type change func(ctx context.Context, api *client.Client, args []string) (id, deployment string, err error)

// DeployCommand makes c the command for a change. After the change it waits
// until the app or pod runs as wanted or, if gone is set, has been removed.
// With --dry-run it only checks the change.
func DeployCommand(e *Env, c *cobra.Command, gone bool, act change) *cobra.Command {
	w, dry := WaitFlags(c, false), DryRunFlag(c)
	c.RunE = WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if *dry {
			return DryRun(e, api, func(c *client.Client) error { _, _, err := act(ctx, c, args); return err })
		}
		id, deployment, err := act(ctx, api, args)
		if err != nil {
			return err
		}
		fmt.Fprintf(e.Out, "Created deployment %s\n", deployment)
		_, w.MustLast = c.Annotations[mustLastMark]
		w.Deployment, w.MustRun = deployment, w.MustLast
		return w.until(ctx, e, api, AppName(id), gone)
	})
	return c
}

// mustLastMark is the annotation that MustLast sets.
const mustLastMark = "must-last"

// MustLast makes a DeployCommand fail if the tasks that it starts crash or find no room.
func MustLast(c *cobra.Command) *cobra.Command {
	c.Annotations = map[string]string{mustLastMark: ""}
	return c
}

// DeployByName makes c the command for a change that needs nothing but the
// app's or pod's name.
func DeployByName(e *Env, c *cobra.Command, gone bool, how *client.Write, send func(*client.Client, context.Context, string, client.Write) (client.DeploymentResult, error)) *cobra.Command {
	return DeployCommand(e, c, gone, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		id := AppName(args[0])
		d, err := send(api, ctx, id, *how)
		return id, d.DeploymentID, err
	})
}

// WriteFlags adds --force to c, which defaults to force.
func WriteFlags(c *cobra.Command, force bool) *client.Write {
	how := &client.Write{}
	c.Flags().BoolVar(&how.Force, "force", force, "override a deployment that is in progress")
	return how
}

// KillCommand makes c a command that kills tasks or instances and prints their
// ids.
func KillCommand[T any](e *Env, c *cobra.Command, what string, name func(T) string, kill func(context.Context, *client.Client, []string) ([]T, error)) *cobra.Command {
	dry, asJSON := DryRunFlag(c), JSONFlag(c)
	c.RunE = WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		killed, err := Change(e, api, *dry, func(api *client.Client) ([]T, error) { return kill(ctx, api, args) })
		if err != nil {
			return err
		}
		if *asJSON {
			return PrintRows(e, true, killed, nil, "")
		}
		for _, k := range killed {
			fmt.Fprintln(e.Out, name(k))
		}
		fmt.Fprintf(e.Err, "Killing %d %s\n", len(killed), what)
		return nil
	})
	return c
}

// ReadDocument reads the JSON document given to a command and reports where it
// is malformed before anything is sent.
func ReadDocument(e *Env, args []string) ([]byte, error) {
	name := "-"
	if len(args) > 0 {
		name = args[0]
	}
	if name == "-" && e.TTY {
		fmt.Fprintln(e.Err, "Reading JSON from standard input; finish with Ctrl-D")
	}
	b, err := ReadFileOrStdin(e, name)
	if err != nil {
		return nil, err
	}
	return b, CheckJSON(name, b)
}

// CheckJSON returns a usage error that names the file if it is not JSON.
func CheckJSON(name string, b []byte) error {
	if err := input.CheckJSON(b); err != nil {
		return Usagef("%s: %w", NameOfInput(name), err)
	}
	return nil
}

// AppName returns an app's id as the API has it: with a leading slash.
func AppName(s string) string { return "/" + strings.Trim(s, "/") }

// DeploymentOf returns the id of an app's first deployment, or "".
func DeploymentOf(a client.App) string {
	if a.Deployments == nil || len(*a.Deployments) == 0 {
		return ""
	}
	return (*a.Deployments)[0].ID
}
