package access

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/oauth2"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func authSSO(e *cmdline.Env) *cobra.Command {
	show := &cobra.Command{Use: "show", Short: "Show the provider, and whether it works", Args: cmdline.NoArgs}
	cmdline.ShowCommand(e, show, (*client.Client).SignOn, func(s client.SignOnStatus) error {
		fmt.Fprintln(e.Out, cmdline.Printable(signOnLines(s)+"\n"+callbackLines(e)))
		return nil
	})
	off := cmdline.WriteCommand(e, &cobra.Command{Use: "off", Short: "Turn single sign-on off, and log its users out", Args: cmdline.NoArgs},
		func(ctx context.Context, api *client.Client, _ []string) (string, error) {
			s, err := api.SignOn(ctx)
			if err != nil {
				return "", err
			}
			return "Single sign-on is off. Its users and links stay. It had:\n" + signOnLines(s), api.RemoveSignOn(ctx)
		})
	return cmdline.CommandGroup("sso", "Set up single sign-on by OpenID Connect", "", authSSOSet(e), show, off)
}

func signOnLines(status client.SignOnStatus) string {
	s, sessions := status.Settings, strconv.Itoa(status.Sessions)
	if s == nil {
		return "Single sign-on is off."
	}
	if status.Brief > 0 {
		sessions += fmt.Sprintf(", %d of them brief: let the provider give refresh tokens to this client", status.Brief)
	}
	return labelledLines("Issuer", s.Issuer, "Client", s.ClientID, "Secret", s.Secret, "Scopes", strings.Join(s.Scopes, " "), "Name claim", s.NameClaim,
		"Groups claim", s.GroupsClaim, "Recheck", time.Duration(s.RecheckSeconds*float64(time.Second)).String(), "Sessions", sessions, "Problem", status.Problem)
}

// callbackLines names the addresses to register at the provider.
func callbackLines(e *cmdline.Env) string {
	cluster, err := cmdline.Target(e)
	if err != nil {
		return ""
	}
	out := "The provider must allow a redirect to each address by which people reach the cluster:\n  " + cluster.URL + client.SignOnCallback
	for _, master := range cluster.Masters {
		if master != cluster.URL {
			out += "\n  " + master + client.SignOnCallback
		}
	}
	return out
}

func authSSOSet(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "set [ISSUER]", Short: "Name the provider, or change some of its settings", Args: cmdline.RangeArgs(0, 1),
		Long:    "Name the provider, or change some of its settings. What you leave out stays as it is, unless the issuer is new.",
		Example: "  dcos auth sso set https://login.example.com --client-id dcos --secret /sso/client",
	}
	f := c.Flags()
	f.String("client-id", "", "the cluster's id at the provider")
	f.String("secret", "", "the `PATH` of the secret that holds the client's secret")
	f.String("name-claim", "email", "the claim that names a new user")
	f.String("groups-claim", "groups", "the claim with a user's groups; use dots for nested claims")
	ca := f.String("ca-certs", "", "file with the CA certificates of the provider, if the masters do not trust it")
	scopes := f.StringSlice("scopes", nil, "the scopes to ask for; by default profile, email, groups and offline_access, if the provider offers them")
	recheck := f.Duration("recheck", 5*time.Minute, "how often the provider is asked about those who have signed on")
	return cmdline.WriteCommand(e, c, func(ctx context.Context, api *client.Client, args []string) (string, error) {
		old, err := api.SignOn(ctx)
		s := old.Settings
		switch {
		case err != nil:
			return "", err
		case len(args) == 1 && (s == nil || s.Issuer != args[0]):
			s = &client.SignOn{Issuer: args[0]}
		case s == nil:
			return "", cmdline.Usagef("single sign-on is not set up yet: name the ISSUER")
		}
		for name, field := range map[string]*string{"client-id": &s.ClientID, "secret": &s.Secret, "name-claim": &s.NameClaim, "groups-claim": &s.GroupsClaim, "ca-certs": &s.CA} {
			if f.Changed(name) {
				*field = f.Lookup(name).Value.String()
			}
		}
		if f.Changed("scopes") {
			s.Scopes = *scopes
		}
		if f.Changed("recheck") {
			s.RecheckSeconds = recheck.Seconds()
		}
		if *ca != "" {
			if s.CA, err = readPEMFile(e, *ca); err != nil {
				return "", err
			}
		}
		return callbackLines(e) + "\nLet people in with: dcos user group link GROUP PROVIDER_GROUP", api.SetSignOn(ctx, *s)
	})
}

// signOn logs in through the cluster's provider. The code that the browser gets is of use only
// with a verifier that stays in this process.
func (l *Login) signOn(ctx context.Context, e *cmdline.Env, api *client.Client) (string, error) {
	verifier := oauth2.GenerateVerifier()
	challenge := oauth2.S256ChallengeFromVerifier(verifier)
	link := api.SignOnURL() + "?challenge=" + challenge
	var code string
	var err error
	if browser := browserCommand(e); browser != nil && !l.noBrowser {
		code, err = codeFromBrowser(ctx, e, browser, link, challenge)
	} else {
		fmt.Fprintf(e.Err, "Open this link in a browser on any computer:\n\n  %s\n\n", link)
		code, err = cmdline.AskPassword(ctx, e, "Paste the code that it shows: ")
	}
	if err != nil {
		return "", err
	}
	return api.LoginOnce(ctx, strings.TrimSpace(code)+"."+verifier)
}

// browserCommand returns the program that opens a link on this computer, or nil.
func browserCommand(e *cmdline.Env) []string {
	command := strings.Fields(e.Get("BROWSER"))
	switch {
	case len(command) > 0:
	case e.Get("SSH_CONNECTION") != "":
		return nil
	case runtime.GOOS == "darwin":
		command = []string{"open"}
	case runtime.GOOS == "windows":
		command = []string{"rundll32", "url.dll,FileProtocolHandler"}
	case e.Get("DISPLAY")+e.Get("WAYLAND_DISPLAY") != "":
		command = []string{"xdg-open"}
	default:
		return nil
	}
	if _, err := exec.LookPath(command[0]); err != nil {
		return nil
	}
	return command
}

// codeFromBrowser opens the link, and waits on loopback for the browser to come back.
func codeFromBrowser(ctx context.Context, e *cmdline.Env, browser []string, link, challenge string) (string, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("wait for the browser: %w; use --no-browser", err)
	}
	answers, mux := make(chan url.Values, 1), http.NewServeMux()
	mux.HandleFunc("GET /"+challenge, func(w http.ResponseWriter, r *http.Request) {
		const text = "You can close this tab. Your terminal shows the result.\n"
		w.Header().Set("Content-Length", strconv.Itoa(len(text)))
		fmt.Fprint(w, text)
		_ = http.NewResponseController(w).Flush() // fails only if the browser is gone
		select {
		case answers <- r.URL.Query():
		default:
		}
	})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	go func() { _ = server.Serve(l) }() // until Close
	defer server.Close()
	link += "&to=" + strings.TrimPrefix(l.Addr().String(), "127.0.0.1:")
	fmt.Fprintf(e.Err, "Continue in your browser. If none opens on this computer, use --no-browser.\n\n  %s\n\n", link)
	open := exec.CommandContext(context.WithoutCancel(ctx), browser[0], append(browser[1:], link)...)
	if err := open.Start(); err != nil {
		return "", fmt.Errorf("start the browser: %w; use --no-browser", err)
	}
	go func() { _ = open.Wait() }() // it may outlive this process
	select {
	case answer := <-answers:
		if answer.Has("error") {
			return "", cmdline.Explanation{What: "you are not signed on", Why: answer.Get("error"), Err: dcos.ErrDenied}
		}
		return answer.Get("token"), nil
	case <-time.After(10 * time.Minute):
		return "", errors.New("the browser has not come back: try again, perhaps with --no-browser")
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
