package access

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/problem"
)

// SecretCommand returns `dcos secret`.
func SecretCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("secret", "Manage passwords, keys and other secrets of tasks", "use",
		setSecretCommand(e), cmdline.WithAtFlag(listSecretsCommand(e)), cmdline.WithAtFlag(showSecretCommand(e)), removeSecretCommand(e), restoreSecretCommand(e))
}

func secretNames(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.Secrets, func(s client.Secret) string { return s.ID })
}

// secretArg accepts the path of a secret. It quotes no second argument, which may be a value.
func secretArg(c *cobra.Command, args []string) error {
	if len(args) > 1 || len(args) == 1 && strings.Contains(args[0], "=") {
		return cmdline.Usagef("expected only the secret's path: `dcos secret set` takes a value from its prompt, from standard input or from --file, because others can see command lines")
	}
	if err := cmdline.ExactArgs(1)(c, args); err != nil {
		return err
	}
	if _, err := dcos.ParseSecretID(args[0]); err != nil {
		return cmdline.Usagef("%s", problem.Words(err, dcos.ErrInvalid))
	}
	return nil
}

// secretChanger makes c a command that changes a secret. prepare returns the write.
func secretChanger(e *cmdline.Env, c *cobra.Command, prepare func(ctx context.Context, api *client.Client, id string, dry bool) (secretWrite, error), done func(client.SecretChange) string) *cobra.Command {
	c.Args, c.ValidArgsFunction = secretArg, cmdline.Complete(e, secretNames)
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		write, err := prepare(ctx, api, args[0], *dry)
		if err != nil {
			return err
		}
		out, err := cmdline.Change(e, api, *dry, write)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, out, err)
		}
		fmt.Fprintln(e.Out, cmdline.Printable(done(out)))
		if len(out.Restarts) > 0 {
			fmt.Fprintln(e.Out, cmdline.Printable("Restarting: "+strings.Join(out.Restarts, ", ")))
		}
		if len(out.Updates) > 0 {
			fmt.Fprintln(e.Out, cmdline.Printable("Changing the file in: "+strings.Join(out.Updates, ", ")))
		}
		return nil
	})
	return c
}

type secretWrite func(*client.Client) (client.SecretChange, error)

func setSecretCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "set PATH", Short: "Give a secret a value, or generate one",
		Long: "Give a secret a value: typed at a prompt, from standard input, from a file, or generated. Apps that use it restart.\n" +
			"One line from standard input loses its newline, so that echo works. Several lines, and files, stay as they are.\n" +
			"Only apps, pods and jobs in the secret's group or below can use it. No command shows a value.",
		Example: "  dcos secret set /shop/db-password --generate\n  dcos secret set /shop/api-key\n  dcos secret set /shop/tls-key --file privkey.pem",
	}
	var in client.SecretWrite
	file := c.Flags().String("file", "", "take the value from this file, byte for byte; - for standard input")
	c.Flags().BoolVar(&in.Generate, "generate", false, "make a random value, unless the secret has one")
	c.Flags().IntVar(&in.Length, "length", secret.DefaultLength, "with --generate: the number of hexadecimal digits")
	c.Flags().BoolVar(&in.Replace, "replace", false, "with --generate: replace the value that the secret has")
	return secretChanger(e, c, func(ctx context.Context, _ *client.Client, id string, _ bool) (secretWrite, error) {
		switch given := c.Flags().Changed; {
		case in.Generate && given("file"):
			return nil, cmdline.Usagef("give --generate or --file, not both")
		case in.Generate:
			return func(c *client.Client) (client.SecretChange, error) { return c.WriteSecret(ctx, id, in) }, nil
		case given("length") || in.Replace:
			return nil, cmdline.Usagef("--length and --replace need --generate")
		case given("file") && *file == "":
			return nil, cmdline.Usagef("--file is empty: name a file, or - for standard input")
		}
		value, err := readSecretValue(ctx, e, id, *file)
		return func(c *client.Client) (client.SecretChange, error) { return c.SetSecret(ctx, id, value) }, err
	}, func(out client.SecretChange) string {
		switch s := out.Secret; {
		case out.Changed:
			return fmt.Sprintf("Secret %s is set, as version %d.", s.ID, s.Version)
		case in.Generate:
			return fmt.Sprintf("Secret %s exists and keeps its value; --replace generates another.", s.ID)
		}
		return fmt.Sprintf("Secret %s has this value already; nothing was changed.", out.Secret.ID)
	})
}

// readSecretValue reads a value from a file, or if that is "", from the user.
func readSecretValue(ctx context.Context, e *cmdline.Env, id, file string) (value []byte, err error) {
	switch in, isFile := e.In.(*os.File); {
	case file != "" && file != "-":
		f, err := os.Open(file)
		if err != nil {
			return nil, cmdline.UnquotedFileError("file", err)
		}
		defer f.Close()
		return readValue(ctx, f)
	case file == "-":
		return readValue(ctx, e.In)
	case isFile && term.IsTerminal(int(in.Fd())):
		value, err = askSecretValue(ctx, e, id)
	default:
		value, err = readValue(ctx, e.In)
		value = singleLine(value)
	}
	if err == nil && len(value) == 0 { // an unset variable of a script, more often than not
		return nil, cmdline.Usagef("the value is empty: give one, or use --generate; --file can set an empty value")
	}
	return value, err
}

// askSecretValue asks twice. That also catches a pasted text of several lines.
func askSecretValue(ctx context.Context, e *cmdline.Env, id string) ([]byte, error) {
	value, err := cmdline.AskPassword(ctx, e, "Value of "+id+": ")
	if err != nil || value == "" {
		return nil, err
	}
	again, err := cmdline.AskPassword(ctx, e, "Once more: ")
	if err == nil && again != value {
		return nil, cmdline.Usagef("the two values differ, and nothing was changed; for several lines use --file")
	}
	return []byte(value), err
}

// readValue reads up to the end, or until it is interrupted.
func readValue(ctx context.Context, from io.Reader) ([]byte, error) {
	var value []byte
	var err error
	read := make(chan struct{})
	go func() { // after an interruption, it ends with the process
		defer close(read)
		value, err = io.ReadAll(io.LimitReader(from, dcos.MaxSecretBytes+1))
	}()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-read:
	}
	if err != nil {
		return nil, fmt.Errorf("read the value: %w", err)
	}
	if len(value) > dcos.MaxSecretBytes {
		return nil, cmdline.Usagef("the value is larger than %d KiB", dcos.MaxSecretBytes>>10)
	}
	return value, nil
}

// singleLine returns one line of text without what shells and editors add: a byte order mark
// and the line end. Anything else it returns as it is.
func singleLine(value []byte) []byte {
	text, err := input.Text(value)
	if err != nil || bytes.ContainsRune(text, 0) {
		return value
	}
	if line, ended := bytes.CutSuffix(text, []byte("\n")); ended {
		text = bytes.TrimSuffix(line, []byte("\r"))
	}
	if bytes.ContainsAny(text, "\r\n") {
		return value
	}
	return text
}

func listSecretsCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list [GROUP]", Short: "List the secrets and who uses them", Args: cmdline.RangeArgs(0, 1)}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		all, err := client.All(ctx, api.Secrets, client.Query{})
		if err != nil {
			return err
		}
		if all, err = secretsIn(ctx, api, all, strings.Join(args, "")); cmdline.IsNotFound(err) && *asJSON {
			cmdline.PrintWarning(e, cmdline.Explain(err).What) // scripts ask in this way before they set the first one
		} else if err != nil {
			return err
		}
		t := cmdline.NewTable("PATH", "STATUS", "VERSION", "CHANGED", "BY", "USED BY")
		for _, s := range all {
			var users []string
			for _, u := range s.Users {
				users = append(users, u.ID)
			}
			t.Add(s.ID, s.Status, strconv.FormatUint(s.Version, 10), cmdline.ToTheMinute(s.ChangedAt), s.ChangedBy, cmdline.Excerpt(strings.Join(slices.Compact(users), ",")))
		}
		return cmdline.PrintRows(e, *asJSON, all, t, "no secrets; `dcos secret set PATH` makes one")
	})
	return c
}

// secretsIn returns the secrets at or below what a name stands for. An app or a group may have none.
func secretsIn(ctx context.Context, api *client.Client, all []client.Secret, name string) ([]client.Secret, error) {
	id := "/" + strings.Trim(name, "/")
	within := func(s client.Secret) bool { return cmdline.Below(s.ID+"/", id) }
	if id != "/" && !slices.ContainsFunc(all, within) && !cmdline.IsGroup(ctx, api, id) {
		switch n, err := cmdline.Resolve(ctx, api, name); {
		case cmdline.IsNotFound(err):
			return nil, cmdline.NotFound(fmt.Sprintf("no secret, app or group is called %q", name), "dcos secret list")
		case err == nil:
			id = n.ID
		case !errors.Is(err, dcos.ErrDenied): // a grant for secrets is enough
			return nil, err
		}
	}
	return slices.DeleteFunc(all, func(s client.Secret) bool { return !within(s) }), nil
}

func showSecretCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show PATH", Short: "Show the versions and users of a secret, but no value", Args: secretArg, ValidArgsFunction: cmdline.Complete(e, secretNames)}
	return cmdline.ShowNamedCommand(e, c, (*client.Client).Secret, func(s client.Secret) error {
		fmt.Fprintf(e.Out, "%s\n\n", cmdline.Printable(secretStanding(s)))
		versions, users := cmdline.NewTable("VERSION", "SET", "BY", "HOW"), cmdline.NewTable("USED BY", "KIND", "AS", "ON CHANGE", "STALE TASKS")
		for _, v := range s.Versions {
			versions.Add(strconv.FormatUint(v.Version, 10), cmdline.ToTheMinute(v.At), v.By, howSet(v))
		}
		for _, u := range s.Users {
			users.Add(u.ID, u.Kind, strings.Join(u.As, ", "), u.OnChange, strconv.Itoa(u.Stale))
		}
		var err error
		if len(s.Versions) > 0 {
			err = versions.Write(e, "")
			fmt.Fprintln(e.Out)
		}
		return cmp.Or(err, users.Write(e, "nothing uses it"))
	})
}

func secretStanding(s client.Secret) string {
	switch s.Status {
	case secret.StatusRemoved:
		return fmt.Sprintf("Secret %s is removed. Until %s, `dcos secret restore %[1]s` brings it back.", s.ID, cmdline.ToTheMinute(s.KeptUntil))
	case secret.StatusMissing:
		return fmt.Sprintf("Secret %s is missing, and new tasks of its users wait for `dcos secret set %[1]s`.", s.ID)
	case secret.StatusUnreadable:
		return fmt.Sprintf("Secret %s was sealed with other keys than this cluster's: set it again.", s.ID)
	}
	return fmt.Sprintf("Secret %s is at version %d.", s.ID, s.Version)
}

func howSet(v client.SecretVersion) string {
	switch {
	case v.Restores != 0:
		return fmt.Sprintf("restored from %d", v.Restores)
	case v.Generated:
		return "generated"
	}
	return "given"
}

func removeSecretCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "remove PATH", Short: "Remove a secret",
		Long: "Remove a secret. For 30 days `dcos secret restore` brings it back. One that is in use needs --force:\n" +
			"running tasks then keep their value, and new ones wait.",
	}
	var how client.SecretRemoval
	c.Flags().BoolVar(&how.Force, "force", false, "remove it even if it is in use")
	c.Flags().BoolVar(&how.Purge, "purge", false, "forget all its values now, so that it cannot be restored")
	yes := c.Flags().Bool("yes", false, "with --purge: do not ask")
	return secretChanger(e, c, func(ctx context.Context, api *client.Client, id string, dry bool) (secretWrite, error) {
		write := secretWrite(func(c *client.Client) (client.SecretChange, error) { return c.RemoveSecret(ctx, id, how) })
		if !how.Purge || dry || *yes {
			return write, nil
		}
		return write, cmdline.ConfirmWrite(e, api, "purge", cmdline.Unanswered(write))
	}, func(out client.SecretChange) string {
		if how.Purge {
			return "Secret " + out.Secret.ID + " is removed, with all its values."
		}
		return secretStanding(out.Secret)
	})
}

func restoreSecretCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "restore PATH", Short: "Bring back an earlier value, or a removed secret",
		Long:    "Undo the removal of a secret, or else its last change. The earlier value becomes a new version, and apps restart.",
		Example: "  dcos secret restore /shop/api-key\n  dcos secret restore /shop/api-key --version 3",
	}
	version := c.Flags().Uint64("version", 0, "bring back the value of this version")
	return secretChanger(e, c, func(ctx context.Context, _ *client.Client, id string, _ bool) (secretWrite, error) {
		return func(c *client.Client) (client.SecretChange, error) { return c.RestoreSecret(ctx, id, *version) }, nil
	}, func(out client.SecretChange) string {
		if s := out.Secret; out.Changed && len(s.Versions) > 0 && s.Versions[0].Restores != 0 {
			return fmt.Sprintf("Secret %s has the value of version %d again, as version %d.", s.ID, s.Versions[0].Restores, s.Version)
		}
		return secretStanding(out.Secret)
	})
}
