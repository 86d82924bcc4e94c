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
	"github.com/dcos-go/dcos/pkg/english"
)

// GossipCommand returns `dcos gossip`.
func GossipCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("gossip", "Manage gossip between the machines", "run",
		cmdline.CommandGroup("key", "Manage the keys that encrypt gossip", "", gossipKeyList(e), gossipKeyRotate(e)))
}

func gossipKeyList(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the fingerprints of the gossip keys, and the machines that lack them", Args: cmdline.NoArgs}
	return cmdline.ShowCommand(e, list, (*client.Client).GossipKeys, func(keys client.GossipKeys) error {
		t := cmdline.NewTable("KEY", "ENCRYPTS")
		for _, k := range keys.Keys {
			t.Add(k.ID, strconv.FormatBool(k.Encrypts))
		}
		if err := t.Write(e, "no keys"); err != nil {
			return err
		}
		_, err := fmt.Fprintln(e.Err, GossipStatus(keys))
		return err
	})
}

// GossipStatus describes in one line how far a key rotation is.
func GossipStatus(k client.GossipKeys) string {
	text := map[string]string{
		"settled": "No key rotation in progress",
		"spread":  "Distributing the new key",
		"use":     "Using the new key, about to remove the old one",
	}[k.Step]
	have := k.Members - len(k.Waiting)
	text += fmt.Sprintf("; these keys are on %d of %s", have, english.Count(k.Members, "machine"))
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
	w := cmdline.NoWaitFlags(c, 10*time.Minute)
	dry := c.Flags().Bool("dry-run", false, "only check whether the key can be rotated now")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		keys, err := api.RotateGossipKey(ctx, *dry)
		if err != nil {
			return err
		}
		if !w.NoWait && !*dry {
			if keys, err = followRotation(ctx, e, api, keys, w); err != nil {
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
		if w.NoWait {
			_, err = fmt.Fprintln(e.Err, GossipStatus(keys))
			return err
		}
		_, err = fmt.Fprintf(e.Out, "The gossip key is now %s\n", cmdline.Printable(keys.Keys[0].ID))
		return err
	})
	return c
}

// followRotation reports each step until the new key is the only one.
func followRotation(ctx context.Context, e *cmdline.Env, api *client.Client, keys client.GossipKeys, w *cmdline.WaitOptions) (client.GossipKeys, error) {
	f := w.Follow(e, "the rotation of the gossip key", "dcos gossip key list")
	f.Say("%s", GossipStatus(keys))
	err := f.Until(ctx, func(ctx context.Context) (_ bool, err error) {
		if keys, err = api.GossipKeys(ctx); err == nil && keys.Step != "settled" {
			f.Say("%s", GossipStatus(keys))
		}
		return keys.Step == "settled" && len(keys.Keys) > 0, err
	})
	return keys, err
}
