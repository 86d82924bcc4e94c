package appproxy

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"html"
	"net/http"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// sandbox is what an app's content may do. It must never get allow-same-origin, nor a way
// to open or navigate a tab without the sandbox: the app's own port may be on the master's
// host, and browsers send the login to every port.
const sandbox = "allow-scripts allow-forms allow-popups allow-modals allow-downloads"

const style = `:root{color-scheme:light dark;font:14px/1.5 system-ui,sans-serif}` +
	`body{margin:0;height:100vh;display:flex;flex-direction:column}` +
	`header{display:flex;flex-wrap:wrap;gap:0 12px;align-items:baseline;padding:6px 16px;border-bottom:1px solid GrayText}` +
	`h1{font-size:inherit;margin:0}main{flex:1;display:flex}iframe{flex:1;border:0;background:#fff;color-scheme:light}` +
	`article{max-width:40em;margin:15vh auto 0;padding:0 16px;overflow-wrap:anywhere}article h1{font-size:20px}`

// writePage answers with a page of the proxy itself. It has no scripts.
func writePage(w http.ResponseWriter, status int, ancestors, title, body string) {
	sum := sha256.Sum256([]byte(style))
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'sha256-"+base64.StdEncoding.EncodeToString(sum[:])+
		"'; img-src data:; frame-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors "+ancestors)
	h.Set("Cache-Control", "no-store")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	fmt.Fprintf(w, `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">`+
		`<link rel="icon" href="data:,"><title>%s</title><style>%s</style>%s</html>`, html.EscapeString(title), style, body)
}

// frame answers a browser with a page that shows the app in a sandboxed frame.
func (p *Proxy) frame(w http.ResponseWriter, r *http.Request, v *visit) error {
	who := api.PrincipalOf(r.Context())
	u, ok := v.view.User(who.ID)
	ok = ok && who.Token == "" // a pass has all grants of its user, and would outlast the token
	if dest := r.Header.Get("Sec-Fetch-Dest"); !ok || r.Method != http.MethodGet || dest != "document" && dest != "" {
		return fmt.Errorf("%w: a browser can only open %s/ as a page; programs send their token in the Authorization header", dcos.ErrDenied, v.prefix())
	}
	pass, err := p.issuePass(r, v, u, time.Now())
	if err != nil {
		return err
	}
	id := html.EscapeString(string(v.apps[0].App.ID))
	w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
	writePage(w, http.StatusOK, "'none'", v.name, fmt.Sprintf(
		`<header><a href="/">dcos</a><h1>%s</h1><span>The app shows what is below. Never enter your dcos password there.</span></header>`+
			`<main><iframe title="%s" sandbox="%s" src="%s"></iframe></main>`, id, id, sandbox, html.EscapeString(passRoot+pass+v.address())))
	return nil
}

// writeError answers with a problem document, or with a page if a browser will show it.
func writeError(w http.ResponseWriter, r *http.Request, err error) {
	v := visitOf(r)
	if v.pass != "" {
		allowSandboxed(w.Header())
	}
	if v.program || !strings.Contains(r.Header.Get("Accept"), "text/html") {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		api.WriteProblem(w, r, err)
		return
	}
	problem := api.ProblemOf(err)
	text := html.EscapeString(problem.Detail)
	switch {
	case !errors.Is(err, dcos.ErrUnauthenticated):
	case r.Header.Get("Sec-Fetch-Dest") == "document":
		// A link from another site comes without the cookie; one from this page has it.
		text = `<a href="/" target="_blank">Log in to dcos</a> if you have not yet, then <a href="` + html.EscapeString(v.address()) + `">open the app</a>.`
	case v.pass == "":
		text = "The app has made up an address that does not work in this frame. Go back, or give the app a route of its own."
	}
	api.Headers(w, problem.Status)
	writePage(w, problem.Status, "'self'", problem.Title, "<main><article><h1>"+html.EscapeString(root+v.name)+"/</h1><p>"+text+"</p></article></main>")
}

// allowSandboxed lets sandboxed content read an answer. Only the holder of a pass can ask
// for it, so it does not matter that all such content has the same origin, null.
func allowSandboxed(h http.Header) {
	h.Set("Access-Control-Allow-Origin", "null")
	h.Set("Access-Control-Allow-Credentials", "true")
}

// preflight allows a request of the app's own scripts, which is cross-origin for them.
func preflight(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	allowSandboxed(h)
	h.Set("Access-Control-Allow-Methods", r.Header.Get("Access-Control-Request-Method"))
	h.Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
	w.WriteHeader(http.StatusNoContent)
}
