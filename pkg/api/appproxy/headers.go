package appproxy

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// minToken keeps a short text in the place of a token from removing what resembles it.
const minToken = 20

// holdsLogin returns a function that reports whether a text contains a token of the request.
func holdsLogin(r *http.Request) func(string) bool {
	token, _ := auth.FromHeader(r.Header.Get("Authorization")) // "" if it is none of ours
	tokens := []string{token}
	for _, c := range r.CookiesNamed(auth.CookieName) {
		tokens = append(tokens, c.Value)
	}
	return func(text string) bool {
		return slices.ContainsFunc(tokens, func(t string) bool { return len(t) >= minToken && strings.Contains(text, t) })
	}
}

// withoutLogin removes the user's credentials from a request, wherever the client has put
// them, and adds the app's own cookies.
func (x *exchange) withoutLogin(r *http.Request) {
	h, secret := r.Header, holdsLogin(x.in)
	for _, name := range []string{"Authorization", "Cookie", "Referer"} {
		h.Del(name)
	}
	maps.DeleteFunc(h, func(_ string, values []string) bool { return slices.ContainsFunc(values, secret) })
	r.URL.RawQuery = strings.Join(slices.DeleteFunc(strings.Split(r.URL.RawQuery, "&"), secret), "&")
	if x.program {
		// As they were written: net/http drops values with quotes in them, such as JSON.
		own := slices.DeleteFunc(strings.Split(strings.Join(x.in.Header["Cookie"], "; "), ";"), func(c string) bool {
			return strings.TrimSpace(c) == "" || strings.Contains(c, auth.CookieName) || secret(c)
		})
		if len(own) > 0 {
			h.Set("Cookie", strings.TrimSpace(strings.Join(own, ";")))
		}
		return
	}
	for _, c := range x.jars.get(x.guest, time.Now()) {
		r.AddCookie(c)
	}
	h.Del("Accept-Encoding") // or links could not be rewritten
	// The pass shows that the app's own content asks, which its checks against forged
	// requests cannot know.
	h.Del("Sec-Fetch-Site")
	if h.Get("Origin") == "null" {
		h.Set("Origin", h.Get("X-Forwarded-Proto")+"://"+x.in.Host)
	}
}

// forBrowsers lists the headers that concern only their own answer. Others could act on the
// page's whole origin, such as Clear-Site-Data, Alt-Svc, NEL or WWW-Authenticate.
var forBrowsers = []string{
	"Accept-Ranges", "Allow", "Cache-Control", "Connection", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Length",
	"Content-Range", "Content-Security-Policy", "Content-Type", "Date", "Etag", "Expires", "Last-Modified", "Location", "Retry-After",
	"Sec-Websocket-Accept", "Sec-Websocket-Extensions", "Sec-Websocket-Protocol", "Upgrade", "Vary",
}

// answer makes an app's answer fit for the client.
func (x *exchange) answer(res *http.Response) error {
	h := res.Header
	if err := x.confine(res); err != nil {
		return err
	}
	cookies := res.Cookies()
	// With the last two, a proxy in front of the masters would ask the API in the user's name.
	for _, name := range []string{"Set-Cookie", "X-Accel-Redirect", "X-Reproxy-Url"} {
		h.Del(name)
	}
	if x.program {
		for _, c := range cookies {
			if c.Domain, c.Path = "", x.prefix(); c.Name != auth.CookieName {
				h.Add("Set-Cookie", c.String())
			}
		}
	} else {
		x.jars.put(x.guest, cookies, time.Now())
		maps.DeleteFunc(h, func(name string, _ []string) bool {
			own := strings.HasPrefix(name, "X-") && name != "X-Frame-Options"
			return !own && !slices.Contains(forBrowsers, name)
		})
		h.Set("Access-Control-Expose-Headers", strings.Join(slices.Sorted(maps.Keys(h)), ", "))
		allowSandboxed(h)
		rewriteLinks(res, x.prefix(), x.through(""))
	}
	h.Add("Content-Security-Policy", "sandbox "+sandbox) // the app's own policies can only forbid more
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	for name, values := range h {
		if usual := traffic.Spelling(name); usual != name && res.StatusCode == http.StatusSwitchingProtocols {
			x.out[usual] = values // the proxy would spell it as net/http does
			delete(h, name)
		}
	}
	return nil
}

// confine keeps a redirect below the app's own path. Clients follow redirects with their
// credentials, and would repeat the request against the API or another port of its host.
func (x *exchange) confine(res *http.Response) error {
	text := res.Header.Get("Location")
	if text == "" {
		res.Header.Del("Location") // there may be a second one
		return nil
	}
	to, ok := x.inside(text)
	switch {
	case ok:
		res.Header.Set("Location", x.through(to))
	case res.StatusCode/100 == 3:
		return fmt.Errorf("%w: app %s redirects to %.100q, outside %s/, where your login must not follow: give the app a route", dcos.ErrDenied, x.app.ID, text, x.prefix())
	}
	return nil
}

// inside returns the path below the app's own for which an address of the app stands.
func (x *exchange) inside(address string) (string, bool) {
	to, err := url.Parse(address)
	if err != nil || to.Opaque != "" {
		return "", false
	}
	host := to.Hostname()
	if to.Host != "" && !strings.EqualFold(host, (&url.URL{Host: x.in.Host}).Hostname()) && host != x.asked.Addr().String() {
		return "", false
	}
	if to.Host != "" && to.Path == "" {
		to.Path = "/"
	}
	to.Scheme, to.User, to.Host = "", nil, ""
	own := root + x.name
	if strings.HasPrefix(to.Path, "/") && !strings.HasPrefix(to.Path+"/", own+"/") {
		to.Path, to.RawPath = own+to.Path, x.prefix()+to.EscapedPath()
	}
	from, err := url.Parse(x.prefix() + x.rest)
	if err != nil {
		return "", false
	}
	to = from.ResolveReference(to)
	within := strings.HasPrefix(to.EscapedPath()+"/", x.prefix()+"/") && !slices.Contains(parts(to.Path), "..")
	return to.String(), within && !reserved(x.view, strings.TrimPrefix(to.Path, root))
}
