package monitoring

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// AlertCommand returns `dcos alert`.
func AlertCommand(e *cmdline.Env) *cobra.Command {
	test := &cobra.Command{Use: "test NAME", Short: "Send a test message to a receiver", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, receiverNames)}
	cmdline.WriteCommand(e, test, func(ctx context.Context, api *client.Client, args []string) (string, error) {
		return args[0] + " has accepted the test", api.TestReceiver(ctx, args[0])
	})
	return cmdline.CommandGroup("alert", "Send problems to a chat, to Alertmanager or by mail, and silence them", "run",
		alertAdd(e), alertList(e), test, alertRemove(e), alertSilence(e), alertUnsilence(e))
}

func alertAdd(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "add NAME KIND", Short: "Add a receiver: slack, alertmanager, mail or heartbeat", Args: cmdline.ExactArgs(2),
		Long: "Add a receiver of alerts. KIND is slack, alertmanager, mail or heartbeat.\n" +
			"URLs and passwords are secrets: they are read from files, and never shown again.",
		Example: "  dcos alert add ops slack --url-file webhook.txt\n" +
			"  dcos alert add shop mail --team shop --server mail.example.com:587 --from dcos@example.com --to shop@example.com",
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) (kinds []string, _ cobra.ShellCompDirective) {
			if len(args) == 1 {
				kinds = []string{dcos.ReceiverSlack, dcos.ReceiverAlertmanager, dcos.ReceiverMail, dcos.ReceiverHeartbeat}
			}
			return kinds, cobra.ShellCompDirectiveNoFileComp
		},
	}
	var in client.NewReceiver
	var mail client.Mail
	f, dry := c.Flags(), cmdline.DryRunFlag(c)
	urlFile := f.String("url-file", "", "the file with the URL, or - for standard input")
	f.StringVar(&in.Team, "team", "", "send only the problems of this team or group")
	f.BoolVar(&in.BadOnly, "bad-only", false, "leave out warnings")
	f.BoolVar(&in.Replace, "replace", false, "replace the receiver of this name, if there is one")
	every := f.Duration("every", 0, "heartbeat: the time between two calls; a minute by default")
	f.StringVar(&mail.Server, "server", "", "mail: the SMTP server, as HOST:PORT")
	f.StringVar(&mail.TLS, "tls", "", "mail: starttls, implicit or none; by default implicit on port 465, else starttls")
	f.StringVar(&mail.From, "from", "", "mail: the sender's address")
	f.StringSliceVar(&mail.To, "to", nil, "mail: the recipients, separated by commas")
	f.StringVar(&mail.User, "user", "", "mail: the user to log in as")
	passwordFile := f.String("password-file", "", "mail: the file with the password, or - for standard input")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) (err error) {
		in.Name, in.Kind, in.EverySeconds = args[0], args[1], every.Seconds()
		switch {
		case f.Changed("team") && in.Team == "":
			return cmdline.Usagef("--team is empty; leave it out to send the problems of all teams")
		case strings.Contains(*urlFile, "://"):
			return cmdline.Usagef("--url-file takes a file, because others can read a command's arguments: echo URL | dcos alert add NAME KIND --url-file -")
		}
		if in.URL, err = secretLine(e, *urlFile); err != nil {
			return err
		}
		if mail.Password, err = secretLine(e, *passwordFile); err != nil {
			return err
		}
		if in.URL = strings.TrimSpace(in.URL); slices.ContainsFunc([]string{"server", "tls", "from", "to", "user", "password-file"}, f.Changed) {
			in.Mail = &mail
		}
		return cmdline.Write(e, api, *dry, "Added. Try it: dcos alert test "+in.Name, func(c *client.Client) error { return c.AddReceiver(ctx, in) })
	})
	return c
}

// secretLine returns the text of a file without the end of its line, or "" without a file.
func secretLine(e *cmdline.Env, file string) (string, error) {
	if file == "" {
		return "", nil
	}
	if file == "-" && e.TTY {
		fmt.Fprintln(e.Err, "Reading from standard input; finish with Ctrl-D")
	}
	b, err := cmdline.ReadFileOrStdin(e, file)
	return strings.TrimRight(string(b), "\r\n"), err
}

func alertRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "remove NAME", Short: "Remove a receiver", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, receiverNames)}
	dry, yes := cmdline.DryRunFlag(c), c.Flags().Bool("yes", false, "do not ask for confirmation")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		remove := func(c *client.Client) error { return c.RemoveReceiver(ctx, args[0]) }
		if !*dry && !*yes {
			if _, err := api.Try(remove); err != nil {
				return err
			}
			if err := cmdline.Confirm(e, args[0]+" gets no more messages, and its address is forgotten.", args[0]); err != nil {
				return err
			}
		}
		return cmdline.Write(e, api, *dry, "Removed "+args[0], remove)
	})
	return c
}

func alertList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "list", Short: "List the receivers and the silences", Args: cmdline.NoArgs,
		Long: "List the receivers and the silences. `dcos status` shows the problems themselves.",
	}
	return cmdline.ShowCommand(e, c, (*client.Client).Alerts, func(all client.Alerts) error {
		t := cmdline.NewTable("RECEIVER", "KIND", "GETS", "AT", "OPEN", "FAILURE")
		for _, r := range all.Receivers {
			t.Add(r.Name, r.Kind, receiverGets(&r), r.Where, strconv.Itoa(r.Open), r.Failure)
		}
		if err := t.Write(e, "no receivers; an operator adds one with `dcos alert add`"); err != nil || len(all.Silences) == 0 {
			return err
		}
		fmt.Fprintln(e.Out)
		t = cmdline.NewTable("SILENCED", "KIND", "UNTIL", "BY", "REASON")
		for _, s := range all.Silences {
			t.Add(s.Of, cmp.Or(s.Kind, "all"), s.Until, s.By, s.Reason)
		}
		return t.Write(e, "")
	})
}

func receiverGets(r *client.Receiver) string {
	out := "everything"
	if r.Kind == dcos.ReceiverHeartbeat {
		out = "a call every " + cmdline.FormatNumber(r.EverySeconds) + " s"
	} else if r.Team != "" {
		out = "/" + r.Team
	}
	if r.BadOnly {
		out += " without warnings"
	}
	return out
}

// silenceFlags adds the flags that name a silence, and returns the function that reads them.
func silenceFlags(c *cobra.Command) func(args []string) (client.NewSilence, error) {
	all := c.Flags().Bool("all", false, "everything in the cluster")
	kind := c.Flags().String("kind", "", "only this kind of problem, such as crashing")
	return func(args []string) (client.NewSilence, error) {
		out := client.NewSilence{Of: dcos.Everything, Kind: *kind}
		if *all == (len(args) > 0) {
			return out, cmdline.Usagef("expected either --all or one thing, such as /shop/web or the name of a machine")
		}
		if !*all {
			out.Of = args[0]
		}
		return out, nil
	}
}

func alertSilence(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "silence [WHAT]", Short: "Keep problems from becoming alerts for a time", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
		Long: "Keep problems from becoming alerts for a time. WHAT is the id of an app, job or group with its leading slash,\n" +
			"or the name of a machine, pool, certificate or receiver. Problems that outlast it are reported when it ends.\n" +
			"A member's silence holds only for the receivers of the team.",
		Example: "  dcos alert silence /shop --for 2h --reason 'load test'\n  dcos alert silence --all --kind upgrade-unfinished --for 3d",
	}
	named, dry := silenceFlags(c), cmdline.DryRunFlag(c)
	lasts, reason := c.Flags().String("for", "1h", "how long the silence lasts, such as 30m or 2d"), c.Flags().String("reason", "", "why, for others to read")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		in, err := named(args)
		if err != nil {
			return err
		}
		if in.Seconds, in.Reason = cmdline.LifetimeSeconds(*lasts), *reason; in.Seconds <= 0 {
			return cmdline.Usagef("--for %.40q: expected a time such as 30m, 2h or 2d", *lasts)
		}
		return cmdline.Write(e, api, *dry, "Silenced for "+*lasts, func(c *client.Client) error { return c.Silence(ctx, in) })
	})
	return c
}

func alertUnsilence(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "unsilence [WHAT]", Short: "End a silence", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, silencedNames)}
	named, dry := silenceFlags(c), cmdline.DryRunFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		in, err := named(args)
		if err != nil {
			return err
		}
		return cmdline.Write(e, api, *dry, "The silence has ended", func(c *client.Client) error { return c.EndSilence(ctx, in.Of, in.Kind) })
	})
	return c
}

func receiverNames(ctx context.Context, api *client.Client) (names []string, _ error) {
	all, err := api.Alerts(ctx)
	for _, r := range all.Receivers {
		names = append(names, r.Name)
	}
	return names, err
}

func silencedNames(ctx context.Context, api *client.Client) (names []string, _ error) {
	all, err := api.Alerts(ctx)
	for _, s := range all.Silences {
		names = append(names, s.Of)
	}
	return names, err
}
