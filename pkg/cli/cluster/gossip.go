package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/sleep"
)

const (
	gossipTimeout = 10 * time.Minute // how long to wait for a key rotation
	gossipPoll    = time.Second      // how often to look at it
)

// GossipCommand returns `dcos gossip`.
func GossipCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("gossip", "Manage gossip between the machines", "run",
		cmdline.CommandGroup("key", "Manage the keys that encrypt gossip", "", gossipKeyList(e), gossipKeyRotate(e)))
}

func gossipKeyList(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the fingerprints of the gossip keys, and the machines that lack them", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(list)
	list.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		keys, err := api.GossipKeys(ctx)
		if err != nil {
			return err
		}
		if *asJSON {
			return cmdline.PrintJSON(e, keys)
		}
		t := cmdline.NewTable("KEY", "ENCRYPTS")
		for _, k := range keys.Keys {
			t.Add(k.ID, strconv.FormatBool(k.Encrypts))
		}
		if err := t.Write(e, "no keys"); err != nil {
			return err
		}
		_, err = fmt.Fprintln(e.Err, GossipStatus(keys))
		return err
	})
	return list
}

// GossipStatus describes in one line how far a key rotation is.
func GossipStatus(k client.GossipKeys) string {
	text := map[string]string{
		"settled": "No key rotation in progress",
		"spread":  "Distributing the new key",
		"use":     "Using the new key, about to remove the old one",
	}[k.Step]
	have := k.Members - len(k.Waiting)
	text += fmt.Sprintf("; these keys are on %d of %s", have, cmdline.Count(k.Members, "machine"))
	if n := len(k.Waiting); n > 0 {
		text += ", missing: " + strings.Join(k.Waiting[:min(n, 5)], " ")
		if n > 5 {
			text += fmt.Sprintf(" and %d more", n-5)
		}
	}
	return cmdline.Printable(text + cmdline.InParentheses(k.Problem))
}

func gossipKeyRotate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "rotate", Short: "Replace the gossip key without downtime", Args: cmdline.NoArgs,
		Long: "Create a new gossip key, distribute it to every machine, switch to it and remove the old one. A machine that\n" +
			"is down during the rotation gets the new key from a master when it comes back.",
	}
	asJSON := cmdline.JSONFlag(c)
	noWait := c.Flags().Bool("no-wait", false, "do not wait; the masters finish the rotation by themselves")
	dry := c.Flags().Bool("dry-run", false, "only check whether the key can be rotated now")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		keys, err := api.RotateGossipKey(ctx, *dry)
		if err != nil {
			return err
		}
		if !*noWait && !*dry {
			if keys, err = followRotation(ctx, e, api, keys); err != nil {
				return err
			}
		}
		if *asJSON {
			return cmdline.PrintJSON(e, keys)
		}
		if *dry {
			_, err = fmt.Fprintln(e.Err, "The gossip key can be rotated now. Nothing was changed.")
			return err
		}
		if *noWait {
			_, err = fmt.Fprintln(e.Err, GossipStatus(keys))
			return err
		}
		_, err = fmt.Fprintf(e.Out, "The gossip key is now %s\n", cmdline.Printable(keys.Keys[0].ID))
		return err
	})
	return c
}

// followRotation reports each step until the new key is the only one.
func followRotation(ctx context.Context, e *cmdline.Env, api *client.Client, keys client.GossipKeys) (client.GossipKeys, error) {
	ctx, cancel := context.WithTimeout(ctx, gossipTimeout)
	defer cancel()
	said := ""
	for {
		if line := GossipStatus(keys); line != said && keys.Step != "settled" {
			said = line
			fmt.Fprintln(e.Err, line)
		}
		if keys.Step == "settled" && len(keys.Keys) > 0 {
			return keys, nil
		}
		if !sleep.For(ctx, gossipPoll) {
			return keys, fmt.Errorf("the gossip key is still being rotated: %w", ctx.Err())
		}
		// If the leader changes, the next one continues the rotation.
		if next, err := api.GossipKeys(ctx); err == nil {
			keys = next
		} else if ctx.Err() == nil && cmdline.ExitCode(err) != cmdline.ExitUnreachable {
			return keys, err
		}
	}
}
