package access

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
)

// UserCommand returns `dcos user`.
func UserCommand(e *cmdline.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List users", Args: cmdline.NoArgs}
	cmdline.ListCommand(e, list, (*client.Client).Users, func(all []client.User) error {
		t := cmdline.NewTable("ID", "GRANTS", "CREATED", "KIND", "GROUPS")
		for _, u := range all {
			t.Add(u.ID, grantsOf(u.Grants), u.CreatedAt, cmp.Or(u.Kind, "password"), strings.Join(u.Groups, " "))
		}
		return t.Write(e, "no users")
	})
	edit := func(use, short string, args cobra.PositionalArgs, read func(*client.UserChange, []string) error) *cobra.Command {
		c := &cobra.Command{Use: use, Short: short, Args: args, ValidArgsFunction: cmdline.Complete(e, userIDs)}
		return cmdline.WriteCommand(e, c, func(ctx context.Context, api *client.Client, args []string) (string, error) {
			var change client.UserChange
			if err := read(&change, args[1:]); err != nil {
				return "", err
			}
			return "", api.ChangeUser(ctx, args[0], change)
		})
	}
	grant := edit("grant USER GRANT...", "Give a user grants such as /apps/shop=read,write", cmdline.RangeArgs(2, -1), func(c *client.UserChange, args []string) (err error) {
		c.Grant, err = readGrants("grant", args)
		return err
	})
	revoke := edit("revoke USER GRANT...", "Take grants from a user", cmdline.RangeArgs(2, -1), func(c *client.UserChange, args []string) (err error) {
		c.Revoke, err = readGrants("grant", args)
		return err
	})
	key := edit("key USER FILE", "Replace the public key of a service account, and end its logins", cmdline.ExactArgs(2), func(c *client.UserChange, args []string) (err error) {
		c.PublicKey, err = readPEMFile(e, args[0])
		return err
	})
	remove := cmdline.WriteCommand(e, &cobra.Command{Use: "remove USER", Short: "Remove a user and revoke their tokens", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, userIDs)},
		func(ctx context.Context, api *client.Client, args []string) (string, error) {
			return "", api.RemoveUser(ctx, args[0])
		})
	return cmdline.CommandGroup("user", "Manage users and their permissions", "run", userCreate(e), list, remove, userPassword(e), grant, revoke, key, userGroupCommand(e))
}

const grantUsage = "permission as PATH=ACTION[,ACTION], with the actions read, write, exec and full; can be repeated"

// readGrants parses grants. what names them in errors.
func readGrants(what string, texts []string) ([]client.Grant, error) {
	out := []client.Grant{}
	for _, g := range texts {
		if err := input.CheckArgument(g); err != nil {
			return nil, cmdline.Usagef("%s %q: %w", what, g, err)
		}
		path, actions, ok := strings.Cut(g, "=")
		if !ok || path == "" || actions == "" {
			return nil, cmdline.Usagef("%s %q: expected PATH=ACTION, as in /apps=read,write", what, g)
		}
		out = append(out, client.Grant{Path: path, Actions: strings.Split(actions, ",")})
	}
	return out, nil
}

// readPEMFile reads a public key or certificates, and keeps a private key from being sent.
func readPEMFile(e *cmdline.Env, name string) (string, error) {
	b, err := cmdline.ReadFileOrStdin(e, name)
	text := string(b)
	if err == nil && (!strings.Contains(text, "-----BEGIN") || strings.Contains(text, "PRIVATE KEY")) {
		return "", cmdline.Usagef("%s: expected PEM without a private key", cmdline.NameOfInput(name))
	}
	return text, err
}

func userIDs(ctx context.Context, api *client.Client) ([]string, error) {
	return cmdline.ListNames(ctx, api.Users, func(u client.User) string { return u.ID })
}

func userCreate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "create USER", Short: "Create a user", Args: cmdline.ExactArgs(1),
		Example: "  dcos user create ann --grant /apps=read,write --grant /logs=read\n  dcos user create ci --service --group shop\n  dcos user create sso:bob@example.com --group shop",
	}
	var u client.User
	passwordFile := c.Flags().String("password-file", "", "file that holds the password; - reads standard input")
	grants := c.Flags().StringArray("grant", nil, grantUsage)
	c.Flags().StringArrayVar(&u.Groups, "group", nil, "a group of users or a team to join; can be repeated")
	service := c.Flags().Bool("service", false, "create a service account, which has tokens or a key instead of a password")
	keyFile := c.Flags().String("public-key", "", "file with the public RSA key of a service account")
	return cmdline.WriteCommand(e, c, func(ctx context.Context, api *client.Client, args []string) (_ string, err error) {
		u.ID = args[0]
		if u.Grants, err = readGrants("--grant", *grants); err != nil {
			return "", err
		}
		if *keyFile != "" {
			if u.PublicKey, err = readPEMFile(e, *keyFile); err != nil {
				return "", err
			}
		}
		if *service || *keyFile != "" {
			u.Kind = client.UserService
		}
		if *passwordFile != "" || u.Kind == "" && !strings.HasPrefix(u.ID, dcos.SignOnPrefix) {
			if u.Password, err = newPassword(ctx, e, *passwordFile); err != nil {
				return "", err
			}
		}
		made, err := api.CreateUser(ctx, u)
		return made.ID, err
	})
}

func userPassword(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "passwd [USER]", Short: "Change your own password, or that of another user, and end their logins", Args: cmdline.RangeArgs(0, 1)}
	file := c.Flags().String("password-file", "", "file that holds the password; - reads standard input")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		present := ""
		if len(args) == 0 {
			if !e.TTY {
				return cmdline.Usagef("your own password can only be changed at a terminal, since it asks for the current one; name a USER to change that of another")
			}
			var err error
			if present, err = cmdline.AskPassword(ctx, e, "Present password: "); err != nil {
				return err
			}
		}
		password, err := newPassword(ctx, e, *file)
		if err != nil {
			return err
		}
		if len(args) == 0 {
			return api.SetOwnPassword(ctx, present, password)
		}
		return api.SetPassword(ctx, args[0], password)
	})
	return c
}

// newPassword reads a new password from a file, or asks for it twice.
func newPassword(ctx context.Context, e *cmdline.Env, file string) (string, error) {
	if file != "" {
		b, err := cmdline.ReadFileOrStdin(e, file)
		return strings.TrimSpace(string(b)), err
	}
	if !e.TTY {
		return "", cmdline.Usagef("the password is missing: use --password-file FILE, or - for standard input")
	}
	first, err := cmdline.AskPassword(ctx, e, "New password: ")
	if err != nil {
		return "", err
	}
	again, err := cmdline.AskPassword(ctx, e, "Repeat the password: ")
	if err != nil {
		return "", err
	}
	if first != again {
		return "", cmdline.Usagef("the two passwords differ")
	}
	return first, nil
}

func grantsOf(gs []client.Grant) string {
	var out []string
	for _, g := range gs {
		out = append(out, g.Path+"="+strings.Join(g.Actions, ","))
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}
