package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Login holds the flags that say who logs in.
type Login struct {
	user, password, passwordFile, provider, keyFile string
	noBrowser                                       bool
}

// Flags adds the flags for credentials to a command.
func (l *Login) Flags(c *cobra.Command) {
	c.Flags().StringVar(&l.user, "username", "", "user name; the default is DCOS_USERNAME")
	c.Flags().StringVar(&l.password, "password", "", "password; others can see it in the process list, so prefer DCOS_PASSWORD or --password-file")
	c.Flags().StringVar(&l.passwordFile, "password-file", "", "file that holds the password; - reads standard input")
	c.Flags().StringVar(&l.provider, "provider", "", "dcos-users for a password, dcos-services for a key, or sso; at a terminal and without a user name, sso if the cluster has it")
	c.Flags().StringVar(&l.keyFile, "private-key", "", "file with the private key of a service account; - reads standard input")
	c.Flags().BoolVar(&l.noBrowser, "no-browser", false, "sign on with a browser on another computer")
}

// maxLoginTries is how often a user at a terminal may enter a password.
const maxLoginTries = 3

// Token returns a bearer token. It asks for what the flags and the environment
// do not tell.
func (l *Login) Token(ctx context.Context, e *cmdline.Env, api *client.Client) (string, error) {
	if t := e.Get("DCOS_CLUSTER_SETUP_ACS_TOKEN"); t != "" {
		return t, nil
	}
	provider, err := l.choose(ctx, e, api)
	switch {
	case err != nil:
		return "", err
	case provider == client.UserSignOn:
		return l.signOn(ctx, e, api)
	case provider == byKey:
		return l.withKey(ctx, e, api)
	}
	return l.withPassword(ctx, e, api)
}

// DC/OS' names for ways to log in.
const byName, byKey = "dcos-users", "dcos-services"

// choose returns the provider to log in with.
func (l *Login) choose(ctx context.Context, e *cmdline.Env, api *client.Client) (string, error) {
	wanted := l.provider == client.UserSignOn || l.noBrowser
	local := l.user+l.password+l.passwordFile+l.keyFile != "" || l.provider == byName || l.provider == byKey
	switch {
	case !slices.Contains([]string{"", byName, byKey, client.UserSignOn}, l.provider):
		return "", cmdline.Usagef("unknown login provider %q; expected dcos-users, dcos-services or sso", l.provider)
	case wanted && local, l.keyFile != "" && l.password+l.passwordFile != "":
		return "", cmdline.Usagef("choose one way to log in: a password, a private key, or single sign-on")
	case l.keyFile != "" || l.provider == byKey:
		return byKey, nil
	case !wanted && (local || !e.TTY || e.Get("DCOS_USERNAME")+e.Get("DCOS_PASSWORD") != ""):
		return byName, nil
	}
	all, err := api.Providers(ctx)
	if _, on := all[client.UserSignOn]; on {
		fmt.Fprintln(e.Err, "Using single sign-on. Local users log in with --username.")
		return client.UserSignOn, nil
	}
	if wanted {
		return "", cmp.Or(err, cmdline.NotFound("this cluster has no single sign-on", "log in with --username; an administrator can run `dcos auth sso set`"))
	}
	return byName, nil
}

func (l *Login) withKey(ctx context.Context, e *cmdline.Env, api *client.Client) (string, error) {
	user := cmp.Or(l.user, e.Get("DCOS_USERNAME"))
	if user == "" || l.keyFile == "" {
		return "", cmdline.Usagef("a service account logs in with both --username and --private-key")
	}
	key, err := cmdline.ReadFileOrStdin(e, l.keyFile)
	if err != nil {
		return "", err
	}
	signed, err := auth.SignAccountLogin(user, key, time.Now())
	if err != nil {
		return "", cmdline.Usagef("%s: %w", cmdline.NameOfInput(l.keyFile), err)
	}
	token, err := api.LoginService(ctx, user, signed)
	if errors.Is(err, dcos.ErrUnauthenticated) {
		err = cmdline.Explanation{What: "service account " + user + " could not log in", Next: "check its name, its key and this computer's clock", Err: err}
	}
	return token, err
}

func (l *Login) withPassword(ctx context.Context, e *cmdline.Env, api *client.Client) (string, error) {
	given, err := l.knownPassword(e)
	if err != nil {
		return "", err
	}
	for try := 1; ; try++ {
		user, password, err := l.credentials(ctx, e, given)
		if err != nil {
			return "", err
		}
		token, err := api.Login(ctx, user, password)
		refused := errors.Is(err, dcos.ErrUnauthenticated) || errors.Is(err, dcos.ErrDenied)
		if !refused || given != "" || !e.TTY || try == maxLoginTries {
			if refused {
				err = cmdline.Explanation{What: "user " + user + " could not log in", Next: "check the user name and password; those of the first admin are in DATA_DIR/admin on the first master", Err: err}
			}
			return token, err
		}
		fmt.Fprintln(e.Err, "Login refused, try again:")
	}
}

// knownPassword returns the password from the flags, a file or the environment,
// or "" if it must be asked for.
func (l *Login) knownPassword(e *cmdline.Env) (string, error) {
	switch {
	case l.password != "":
		return l.password, nil
	case l.passwordFile != "":
		b, err := cmdline.ReadFileOrStdin(e, l.passwordFile)
		return strings.TrimSpace(string(b)), err
	}
	return e.Get("DCOS_PASSWORD"), nil
}

func (l *Login) credentials(ctx context.Context, e *cmdline.Env, password string) (string, string, error) {
	user := l.user
	if user == "" {
		user = e.Get("DCOS_USERNAME")
	}
	if (user == "" || password == "") && !e.TTY {
		return "", "", cmdline.Usagef("user name and password are missing: use --username and --password-file, or DCOS_USERNAME and DCOS_PASSWORD")
	}
	var err error
	if user == "" {
		fmt.Fprint(e.Err, "User: ")
		if user, err = cmdline.ReadLine(e); err != nil {
			return "", "", err
		}
	}
	if password == "" {
		password, err = cmdline.AskPassword(ctx, e, "Password for "+user+": ")
	}
	return user, password, err
}

// AuthCommand returns `dcos auth`.
func AuthCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("auth", "Log in and out; manage tokens and single sign-on", "run", authLogin(e), authLogout(e), authProviders(e), authWhoami(e), authCan(e), authToken(e), authSSO(e))
}

func authLogin(e *cmdline.Env) *cobra.Command {
	var l Login
	c := &cobra.Command{Use: "login", Short: "Log in to the attached cluster", Args: cmdline.NoArgs}
	l.Flags(c)
	c.RunE = func(cmd *cobra.Command, _ []string) error { return l.Again(cmd.Context(), e) }
	return c
}

// Again logs in to the attached cluster.
func (l *Login) Again(ctx context.Context, e *cmdline.Env) error {
	cluster, err := cmdline.Target(e)
	if err != nil {
		return err
	}
	if cluster.ID == "" {
		return cmdline.Usagef("DCOS_URL names a cluster that this command line does not know yet: run `dcos cluster setup %s`", cluster.URL)
	}
	api, err := cmdline.Dial(cluster)
	if err != nil {
		return err
	}
	defer api.Close()
	token, err := l.Token(ctx, e, api.As(""))
	if err != nil {
		return err
	}
	return changeToken(e, cluster.ID, token)
}

func authLogout(e *cmdline.Env) *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Log out of the attached cluster", Args: cmdline.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			profiles, err := cmdline.ProfileDir(e)
			if err != nil {
				return err
			}
			cluster, err := profiles.Current(e.Get("DCOS_CLUSTER"))
			if err != nil {
				return err
			}
			return changeToken(e, cluster.ID, "")
		},
	}
}

// changeToken stores a token for a cluster. It reads the stored entry again
// because values from flags and the environment must not be written to it.
func changeToken(e *cmdline.Env, id, token string) error {
	profiles, err := cmdline.ProfileDir(e)
	if err != nil {
		return err
	}
	cluster, err := profiles.Read(id)
	if err != nil {
		return err
	}
	cluster.Token = token
	return profiles.Write(cluster)
}

func authProviders(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list-providers", Short: "List login providers", Args: cmdline.NoArgs}
	return cmdline.ShowCommand(e, c, (*client.Client).Providers, func(all map[string]client.Provider) error {
		t := cmdline.NewTable("PROVIDER ID", "LOGIN METHOD")
		for _, id := range slices.Sorted(maps.Keys(all)) {
			t.Add(id, all[id].Description)
		}
		return t.Write(e, "no login providers")
	})
}
