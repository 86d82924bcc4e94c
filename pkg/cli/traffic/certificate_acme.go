package traffic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/master/traffic/issuer"
)

// accountWait is how long the command waits for the CA's first answer.
const accountWait = 2 * time.Minute

// acmeSettings are the flags that need --agree.
var acmeSettings = []string{"email", "directory", "root", "private-names", "eab-id", "eab-key-file", "new-account"}

func acmeCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "acme", Short: "Show or choose the CA from which certificates are ordered", Args: cmdline.NoArgs,
		Long: "Show or choose the CA from which the cluster orders and renews the certificates of routes. No CA is called before\n" +
			"you agree to its terms. Those of Let's Encrypt, the default, are at https://letsencrypt.org/repository/.\n" +
			"As long as the directory stays the same, so do the account and the settings that you leave out.",
		Example: "  dcos certificate acme --agree --email ops@example.com\n" +
			"  dcos certificate acme --agree --directory https://ca.internal/acme/directory --root ca.pem --private-names\n  dcos certificate acme --off",
	}
	f := c.Flags()
	f.Bool("agree", false, "agree to the terms of the CA, and order certificates from it")
	f.String("email", "", "the address to which the CA may write")
	f.String("directory", "", "the URL of the CA's directory; initially Let's Encrypt")
	f.String("root", "", "a file with the root that verifies a private CA's server; none for the machine's roots")
	f.Bool("private-names", false, "order for names such as db.internal too")
	f.String("eab-id", "", "the id of an external account's key, if the CA requires one")
	f.String("eab-key-file", "", "a file with that key; - for standard input")
	f.Bool("new-account", false, "discard the current account and its key")
	off, w := f.Bool("off", false, "stop ordering and renewing"), cmdline.NoWaitFlags(c, accountWait)
	c.Flag("no-wait").Usage = "do not wait until the account is registered"
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.MarkFlagsMutuallyExclusive("agree", "off")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		in, err := readACMESettings(e, c)
		if err != nil {
			return err
		}
		write := func(c *client.Client) error { return c.SetACME(ctx, in) }
		if *off {
			write = func(c *client.Client) error { return c.StopACME(ctx) }
		}
		switch changes := in.Agree || *off; {
		case changes && *dry:
			return cmdline.DryRun(e, api, write)
		case changes:
			if err := announced(e, api, write); err != nil {
				return err
			}
		}
		if in.Agree && !w.NoWait {
			// After a timeout the settings say that the account is not registered yet.
			if err := awaitAccount(ctx, e, api, w); err != nil && !errors.Is(err, context.DeadlineExceeded) {
				return err
			}
		}
		return showACME(ctx, e, api, *asJSON)
	})
	return c
}

// announced says what a write does, and makes it.
func announced(e *cmdline.Env, api *client.Client, write func(*client.Client) error) error {
	out, err := api.Try(write)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.Err, "This will %s.\n", cmdline.Printable(strings.Join(out.Would, "; ")))
	return write(api)
}

func readACMESettings(e *cmdline.Env, c *cobra.Command) (in client.ACMESettings, err error) {
	f := c.Flags()
	text := func(name string) string { return f.Lookup(name).Value.String() }
	is := func(name string) bool { return text(name) == "true" }
	if !is("agree") {
		if i := slices.IndexFunc(acmeSettings, f.Changed); i >= 0 {
			return in, cmdline.Usagef("--%s needs --agree: read the terms of the CA first; nothing was changed", acmeSettings[i])
		}
		return in, nil
	}
	for _, name := range []string{"directory", "root", "eab-id", "eab-key-file"} {
		if f.Changed(name) && text(name) == "" { // as from a variable that is not set
			return in, cmdline.Usagef("--%s is empty: give it a value, or leave it out", name)
		}
	}
	in = client.ACMESettings{
		Agree: true, Directory: text("directory"), BindingID: text("eab-id"), NewAccount: is("new-account"),
		Email: ifGiven(c, "email", new(text("email"))), PrivateNames: ifGiven(c, "private-names", new(is("private-names"))), Root: ifGiven(c, "root", new("")),
	}
	if file := text("root"); file != "" && file != "none" {
		if *in.Root, err = readCertificates(e, "root", file); err != nil {
			return in, err
		}
		if _, err := issuer.Roots([]byte(*in.Root)); err != nil { // a key in it must not leave this machine
			return in, cmdline.UsageError{Err: err}
		}
	}
	if file := text("eab-key-file"); file != "" {
		key, err := cmdline.ReadFileOrStdin(e, file)
		in.BindingKey = strings.TrimSpace(string(key))
		return in, cmdline.UnquotedFileError("eab-key-file", err)
	}
	return in, nil
}

// awaitAccount waits for the CA's first answer, and returns a refusal as an error.
func awaitAccount(ctx context.Context, e *cmdline.Env, api *client.Client, w *cmdline.WaitOptions) error {
	return w.Follow(e, "the registration with the CA", "dcos certificate acme").Until(ctx, func(ctx context.Context) (bool, error) {
		out, err := api.ACME(ctx)
		if out.Account == "" && out.Trouble != "" {
			return false, fmt.Errorf("the settings are stored and the cluster keeps trying, but it has no account yet, because %s", out.Trouble)
		}
		return !out.On || out.Account != "", err
	})
}

func showACME(ctx context.Context, e *cmdline.Env, api *client.Client, asJSON bool) error {
	out, err := api.ACME(ctx)
	switch {
	case err != nil:
		return err
	case asJSON:
		return cmdline.PrintJSON(e, out)
	case out.Directory == "":
		fmt.Fprintln(e.Out, "ACME is off: no CA is called. `dcos certificate acme --agree --email ADDRESS` orders certificates from Let's Encrypt.")
		return nil
	}
	printACME(e, out)
	return nil
}

func printACME(e *cmdline.Env, a client.ACME) {
	when := func(is bool, words string) string {
		if is {
			return words
		}
		return ""
	}
	for _, line := range [][2]string{
		{"ACME", when(a.On, "on") + when(!a.On, "off")},
		{"Directory", a.Directory},
		{"Root", when(a.PrivateRoot, "the CA's own")},
		{"Names", when(a.PrivateNames, "private ones too")},
		{"E-mail", a.Email},
		{"Account", a.Account + when(a.On && a.Account == "", "not registered yet")},
		{"Bound to", a.BindingID},
		{"Terms", a.Terms},
		{"Agreed", "by " + a.AgreedBy + " at " + cmdline.ToTheMinute(a.AgreedAt)},
		{"Problem", a.Trouble},
	} {
		if line[1] != "" {
			fmt.Fprintf(e.Out, "%-11s%s\n", line[0]+":", cmdline.Printable(line[1]))
		}
	}
}
