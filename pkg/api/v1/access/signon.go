package access

import (
	"encoding/base64"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/access/signon"
	"github.com/dcos-go/dcos/pkg/state"
)

func signOnRow(v state.View) (out client.SignOnStatus) {
	if s, ok := v.SignOn(); ok {
		out.Problem, out.Settings = s.Problem, &client.SignOn{
			Issuer: s.Issuer, ClientID: s.ClientID, Secret: string(s.Secret), Scopes: strings.Fields(s.Scopes),
			NameClaim: s.NameClaim, GroupsClaim: s.GroupsClaim, CA: s.CA, RecheckSeconds: s.Recheck.Seconds(),
		}
	}
	for session := range v.SignOnSessions() {
		out.Sessions++
		if len(session.Sealed) == 0 {
			out.Brief++
		}
	}
	return out
}

func (s *server) signOnStatus(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, signOnRow(v))
	}
	return err
}

// maySetSignOn asks for everything: whoever chooses the provider can be in any linked group.
func maySetSignOn(r *http.Request) error {
	if who := api.PrincipalOf(r.Context()); !who.Holds(auth.System().Grants) {
		return fmt.Errorf("%w: changing single sign-on takes the grant /=full, which %s does not have", dcos.ErrDenied, who.ID)
	}
	return nil
}

func (s *server) putSignOn(w http.ResponseWriter, r *http.Request) error {
	if err := maySetSignOn(r); err != nil {
		return err
	}
	v := s.State.Feed.View()
	if err := v.CheckLevel(state.PutSignOn{}); err != nil {
		return err
	}
	var in client.SignOn
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	// The text is not repeated: it may be the client's secret itself.
	if _, ok := v.Secret(dcos.SecretID(in.Secret)); in.Secret != "" && !ok {
		return fmt.Errorf("%w: secret: expected the path of a secret that exists, such as /sso/client: `dcos secret set` makes one", dcos.ErrInvalid)
	}
	next, err := s.SignOn.Prepare(r.Context(), dcos.SignOn{
		Issuer: in.Issuer, ClientID: in.ClientID, Secret: dcos.SecretID(in.Secret), Scopes: strings.Join(in.Scopes, " "),
		NameClaim: in.NameClaim, GroupsClaim: in.GroupsClaim, CA: in.CA, Recheck: time.Duration(in.RecheckSeconds * float64(time.Second)),
	})
	if err != nil {
		return err
	}
	if old, ok := v.SignOn(); ok && (old.Issuer != next.Issuer || old.ClientID != next.ClientID) {
		api.Warn(w, fmt.Sprintf("this replaces the client %s at %s, and ends %s", old.ClientID, old.Issuer, english.Many(signOnRow(v).Sessions, "session")))
	}
	return s.Change(w, r, state.PutSignOn{Settings: next}, "let people sign on at "+next.Issuer+", with the scopes "+next.Scopes)
}

func (s *server) removeSignOn(w http.ResponseWriter, r *http.Request) error {
	if err := maySetSignOn(r); err != nil {
		return err
	}
	if strings.HasPrefix(api.PrincipalOf(r.Context()).ID, dcos.SignOnPrefix) {
		return fmt.Errorf("%w: turning single sign-on off would lock you out: log in as a local user to do it", dcos.ErrConflict)
	}
	return s.Change(w, r, state.RemoveSignOn{}, "turn single sign-on off, and end "+english.Many(signOnRow(s.State.Feed.View()).Sessions, "session"))
}

// addSignOn adds the routes that a browser passes through.
func (s *server) addSignOn(rt *endpoint.Router) {
	rt = rt.With(writeSignOnError)
	rt.Get(client.SignOnPath, endpoint.Anybody, s.startSignOn, endpoint.Undocumented)
	rt.Get(client.SignOnCallback, endpoint.Anybody, s.finishSignOn, endpoint.Undocumented).By(api.LeaderOnly)
}

const (
	flowCookie = "dcos-sign-on"
	// toPage leads to the page of the master that the browser has asked.
	toPage = "/#/login?"
)

// setFlowCookie keeps a sign-on in the browser. It is Lax, since the way back begins at the provider's site.
func setFlowCookie(w http.ResponseWriter, r signon.Request, value string, life time.Duration) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Referrer-Policy", "no-referrer")
	http.SetCookie(w, &http.Cookie{ //nolint:gosec // Secure with TLS; `dcos dev` serves plain HTTP on loopback
		Name: flowCookie, Value: value, Path: client.SignOnCallback, MaxAge: int(life.Seconds()),
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: strings.HasPrefix(r.Callback, "https:"),
	})
}

// startSignOn sends a browser to the provider. ?to says where the code goes afterwards: to the
// page, to a port on loopback, or without it to the person's eyes. No link can name another place.
func (s *server) startSignOn(w http.ResponseWriter, r *http.Request) error {
	if dest := r.Header.Get("Sec-Fetch-Dest"); dest != "" && dest != "document" {
		return fmt.Errorf("%w: a sign-on needs a tab of its own", dcos.ErrDenied)
	}
	want := signon.Request{Callback: "https://" + r.Host + client.SignOnCallback, Challenge: r.URL.Query().Get("challenge")}
	if r.TLS == nil {
		want.Callback = "http://" + r.Host + client.SignOnCallback
	}
	to := r.URL.Query().Get("to")
	if hash, err := base64.RawURLEncoding.DecodeString(want.Challenge); to+want.Challenge != "" && (err != nil || len(hash) != 32) {
		return fmt.Errorf("%w: the link is incomplete: copy all of it", dcos.ErrInvalid)
	}
	switch port, err := strconv.ParseUint(to, 10, 16); {
	case to == "page":
		want.Return = toPage
	case err == nil:
		want.Return = fmt.Sprintf("http://127.0.0.1:%d/%s?", port, url.PathEscape(want.Challenge))
	case to != "":
		return fmt.Errorf("%w: to: expected page or a port", dcos.ErrInvalid)
	}
	address, flow, err := s.SignOn.Start(r.Context(), want)
	if err != nil {
		return tellCommandLine(w, want, err)
	}
	setFlowCookie(w, want, flow, signon.FlowLife)
	sendBrowser(w, address)
	return nil
}

func (s *server) finishSignOn(w http.ResponseWriter, r *http.Request) error {
	sealed := ""
	if c, err := r.Cookie(flowCookie); err == nil {
		sealed = c.Value
	}
	flow, err := s.SignOn.Resume(sealed, r.URL.Query())
	if err != nil {
		return err
	}
	setFlowCookie(w, flow.Request, "", -time.Second)
	switch code, err := s.SignOn.Finish(r.Context(), flow, r.URL.Query()); {
	case err != nil:
		return tellCommandLine(w, flow.Request, err)
	case flow.Return != "":
		sendBrowser(w, flow.Return+"token="+code)
	default:
		writeSignOnPage(w, http.StatusOK, "Paste this code into your terminal",
			"<p><code>"+code+"</code></p><p>It logs that command line in as you. If somebody else has sent you here, do not give it to them.</p>")
	}
	return nil
}

// tellCommandLine passes an error on to a command line that waits, or else returns it.
func tellCommandLine(w http.ResponseWriter, r signon.Request, err error) error {
	if r.Return == "" || r.Return == toPage {
		return err
	}
	sendBrowser(w, r.Return+"error="+url.QueryEscape(api.ProblemOf(err).Detail))
	return nil
}

func sendBrowser(w http.ResponseWriter, address string) {
	w.Header().Set("Location", address)
	w.WriteHeader(http.StatusSeeOther)
}

func writeSignOnError(w http.ResponseWriter, _ *http.Request, err error) {
	p := api.ProblemOf(err)
	writeSignOnPage(w, p.Status, "You are not signed on", "<p>"+html.EscapeString(p.Detail)+`</p><p><a href="/">Back to the login</a></p>`)
}

func writeSignOnPage(w http.ResponseWriter, status int, title, body string) {
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors 'none'")
	h.Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	fmt.Fprintf(w, `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><link rel="icon" href="data:,">`+
		`<title>%s</title><style>:root{color-scheme:light dark;background:Canvas;font:15px/1.5 system-ui,sans-serif}h1{font-size:20px}code{user-select:all;word-break:break-all}`+
		`main{max-width:40em;margin:15vh auto;padding:0 16px;overflow-wrap:anywhere}</style><main><h1>%[1]s</h1>%s</main></html>`, title, body)
}
