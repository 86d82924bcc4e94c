package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// login holds the flags that say who logs in.
type login struct{ user, password, passwordFile, provider string }

func (l *login) flags(c *cobra.Command) {
	c.Flags().StringVar(&l.user, "username", "", "user name; the default is DCOS_USERNAME")
	c.Flags().StringVar(&l.password, "password", "", "password; others can see it in the process list, so prefer DCOS_PASSWORD or --password-file")
	c.Flags().StringVar(&l.passwordFile, "password-file", "", "file that holds the password; - reads standard input")
	c.Flags().StringVar(&l.provider, "provider", "", "login provider; the only one is dcos-users")
}

// maxLoginTries is how often a user at a terminal may enter a password.
const maxLoginTries = 3

// token returns a bearer token. It asks for what the flags and the environment
// do not tell.
func (l *login) token(ctx context.Context, e *Env, api *client.Client) (string, error) {
	if t := e.Get("DCOS_CLUSTER_SETUP_ACS_TOKEN"); t != "" {
		return t, nil
	}
	if l.provider != "" && l.provider != "dcos-users" {
		return "", usagef("unknown login provider %q; the only one is dcos-users", l.provider)
	}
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
				err = explanation{what: "user " + user + " could not log in", next: "check the user name and password; those of the first admin are in DATA_DIR/admin on the first master", err: err}
			}
			return token, err
		}
		fmt.Fprintln(e.Err, "Login refused, try again:")
	}
}

// knownPassword returns the password from the flags, a file or the environment,
// or "" if it must be asked for.
func (l *login) knownPassword(e *Env) (string, error) {
	switch {
	case l.password != "":
		return l.password, nil
	case l.passwordFile != "":
		b, err := readFileOrStdin(e, l.passwordFile)
		return strings.TrimSpace(string(b)), err
	}
	return e.Get("DCOS_PASSWORD"), nil
}

func (l *login) credentials(ctx context.Context, e *Env, password string) (string, string, error) {
	user := l.user
	if user == "" {
		user = e.Get("DCOS_USERNAME")
	}
	if (user == "" || password == "") && !e.TTY {
		return "", "", usagef("user name and password are missing: use --username and --password-file, or DCOS_USERNAME and DCOS_PASSWORD")
	}
	var err error
	if user == "" {
		fmt.Fprint(e.Err, "User: ")
		if user, err = readLine(e); err != nil {
			return "", "", err
		}
	}
	if password == "" {
		password, err = askPassword(ctx, e, "Password for "+user+": ")
	}
	return user, password, err
}

// askPassword reads a line without showing it on the terminal.
func askPassword(ctx context.Context, e *Env, prompt string) (string, error) {
	fmt.Fprint(e.Err, prompt)
	f, ok := e.In.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return readLine(e)
	}
	before, err := term.GetState(int(f.Fd()))
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	type answer struct {
		text []byte
		err  error
	}
	got := make(chan answer, 1)
	go func() { // ends with the line, or with the process
		b, err := term.ReadPassword(int(f.Fd()))
		got <- answer{b, err}
	}()
	defer fmt.Fprintln(e.Err)
	select {
	case a := <-got:
		return string(a.text), a.err
	case <-ctx.Done():
		// The terminal must echo input again.
		return "", errors.Join(ctx.Err(), term.Restore(int(f.Fd()), before))
	}
}

func authCommand(e *Env) *cobra.Command {
	return commandGroup("auth", "Log in and out", "run", authLogin(e), authLogout(e), authProviders(e))
}

func authLogin(e *Env) *cobra.Command {
	var l login
	c := &cobra.Command{Use: "login", Short: "Log in to the attached cluster", Args: noArgs}
	l.flags(c)
	c.RunE = func(cmd *cobra.Command, _ []string) error { return l.again(cmd.Context(), e) }
	return c
}

// again logs in to the attached cluster.
func (l *login) again(ctx context.Context, e *Env) error {
	cluster, err := target(e)
	if err != nil {
		return err
	}
	if cluster.ID == "" {
		return usagef("DCOS_URL names a cluster that this command line does not know yet: run `dcos cluster setup %s`", cluster.URL)
	}
	api, err := dial(cluster)
	if err != nil {
		return err
	}
	defer api.Close()
	token, err := l.token(ctx, e, api.As(""))
	if err != nil {
		return err
	}
	return changeToken(e, cluster.ID, token)
}

func authLogout(e *Env) *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Log out of the attached cluster", Args: noArgs,
		RunE: func(*cobra.Command, []string) error {
			profiles, err := profileDir(e)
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
func changeToken(e *Env, id, token string) error {
	profiles, err := profileDir(e)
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

func authProviders(e *Env) *cobra.Command {
	c := &cobra.Command{Use: "list-providers", Short: "List login providers", Args: noArgs}
	asJSON := jsonFlag(c)
	c.RunE = withClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := api.Providers(ctx)
		if err != nil {
			return err
		}
		if *asJSON {
			return printJSON(e, all)
		}
		t := newTable("PROVIDER ID", "LOGIN METHOD")
		for _, id := range slices.Sorted(maps.Keys(all)) {
			t.add(id, all[id].Description)
		}
		return t.write(e, "no login providers")
	})
	return c
}
