package appproxy

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/coder/websocket"
	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// world is a proxy before an API that answers 418, with the users admin, reader and nobody.
type world struct {
	*apitest.Cluster
	t      *testing.T
	portal *Proxy
	h      http.Handler
	tokens map[string]string
}

func newWorld(t *testing.T) *world {
	t.Helper()
	keys, err := auth.NewClusterKeys("test", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	w := &world{Cluster: apitest.New(), t: t, tokens: map[string]string{}}
	node := apitest.Node("n1")
	node.IP, node.Total.Ports = "127.0.0.1", resource.Ranges{{First: 1, Last: 65535}}
	w.Do(state.PutNode{Node: node})
	gate := auth.NewGate(func() *auth.ClusterKeys { return keys }, nil)
	for id, grant := range map[string]dcos.Grant{
		"admin": {Path: "/", Actions: []string{"full"}}, "reader": {Path: "/service", Actions: []string{"read"}}, "nobody": {Path: "/apps", Actions: []string{"full"}},
	} {
		w.Do(state.PutUser{User: dcos.User{ID: id, Grants: []dcos.Grant{grant}}})
		u, _ := w.View().User(id)
		if w.tokens[id], err = gate.Issue(u); err != nil {
			t.Fatal(err)
		}
	}
	w.portal, err = New(Config{Feed: w, Auth: api.Credentials{Bearers: gate, Feed: w}, ClusterKeys: func() *auth.ClusterKeys { return keys }, Log: apitest.Quiet()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.portal.Close)
	w.h = w.portal.Before(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	return w
}

// add adds an app with a running task at each listener. more holds labels and their values.
func (w *world) add(id dcos.AppID, name string, at []net.Listener, more ...string) {
	labels := map[string]string{nameLabel: name, portLabel: "0", schemeLabel: "http"}
	for i := 0; i < len(more); i += 2 {
		labels[more[i]] = more[i+1]
	}
	w.Do(state.PutApp{App: dcos.App{ID: id, Cmd: "serve", Instances: uint32(max(1, len(at))), Ports: []dcos.PortDef{{Protocol: "tcp"}}, Labels: labels}})
	if len(at) == 0 {
		return
	}
	row, _ := w.View().App(id)
	w.Do(state.AddTasks{App: id, Version: row.App.Version, Count: uint32(len(at)), First: row.NextOrdinal})
	for k := range w.View().TasksOf(id) {
		port := netip.MustParseAddrPort(at[0].Addr().String()).Port()
		w.Do(state.Place{Items: []state.Placement{{Task: k.ID, Node: "n1", Ports: []uint16{port}}}})
		w.Status(k.ID, dcos.TaskRunning)
		at = at[1:]
	}
}

// serve adds an app of one task, whose name is its id.
func (w *world) serve(name string, h http.HandlerFunc, labels ...string) {
	s := httptest.NewServer(h)
	w.t.Cleanup(s.Close)
	w.add(dcos.AppID("/"+name), name, []net.Listener{s.Listener}, labels...)
}

// echo answers with the request.
func echo(w http.ResponseWriter, r *http.Request) {
	b, _ := httputil.DumpRequest(r, true)
	_, _ = w.Write(b)
}

func (w *world) as(user string) string { return "Authorization: token=" + w.tokens[user] }

// want makes a request, and checks its status and that its answer contains a text.
func (w *world) want(status int, text, request string, headers ...string) *httptest.ResponseRecorder {
	w.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	res := apitest.Do(w.h, method, path, "", headers...)
	if res.Code != status || !strings.Contains(res.Body.String(), text) {
		w.t.Errorf("%s: %d %s, want %d with %q", request, res.Code, res.Body, status, text)
	}
	return res
}

// enter opens an app as a browser does, and returns /visit/PASS.
func (w *world) enter(user, name string) string {
	w.t.Helper()
	res := w.want(200, `sandbox="allow-scripts`, "GET /service/"+name, "Cookie: "+auth.CookieName+"="+w.tokens[user], "Sec-Fetch-Site: none", "Sec-Fetch-Dest: document")
	return html.UnescapeString(regexp.MustCompile(`src="(/visit/[^/]+)/service/` + name + `/"`).FindStringSubmatch(res.Body.String())[1])
}

func TestANameLeadsToItsAppWithThePathAsItWasSent(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", echo)
	w.serve("team/b", echo, rewriteLabel, "false")
	secure := httptest.NewTLSServer(http.HandlerFunc(echo))
	t.Cleanup(secure.Close)
	w.add("/c", "/c/", []net.Listener{secure.Listener}, schemeLabel, "https")
	for request, want := range map[string]string{
		"GET /service/a/":                    "GET / HTTP",
		"DELETE /service/a//x%2Fy/?dry-run;": "DELETE //x%2Fy/?dry-run; HTTP",
		"PUT /service/a/v1/plans":            "PUT /v1/plans HTTP",
		"GET /service/team/b/x":              "GET /service/team/b/x HTTP",
		"GET /service/c/x":                   "GET /x HTTP",
	} {
		w.want(200, want, request, w.as("admin"))
	}
	if to := w.want(307, "", "GET /service/a?x=1", w.as("admin")).Header().Get("Location"); to != "/service/a/?x=1" {
		t.Errorf("without a slash it leads to %q", to)
	}
}

func TestLabelsDoNotTakeThePathsOfTheAPI(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("marathon", echo)
	w.add("/up", "..", nil)
	w.Do(state.PutService{Service: dcos.Service{ID: "/data/db", Target: 1}, Add: &dcos.ServiceConfig{Service: "/data/db", Number: 1}})
	w.add("/data-page", "data", nil)
	for _, path := range []string{"/service/data/db/v1/plans", "/service/marathon/v2/apps", "/service//marathon", "/service/%6darathon/", "/service/metronome/", "/service/none/v1/plans", "/v2/apps", "/visit/x/v2/apps"} {
		w.want(http.StatusTeapot, "", "GET "+path, w.as("admin"))
	}
	w.want(404, "no app has this name", "GET /service/../", w.as("admin"))
}

func TestAnAppNeedsALoginAndAPermission(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", echo)
	cookie := "Cookie: " + auth.CookieName + "=" + w.tokens["admin"]
	w.want(401, "", "GET /service/a/")
	w.want(401, "Log in", "GET /service/a/", cookie, "Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: document", "Accept: text/html")
	w.want(403, "only open", "GET /service/a/x.js", cookie, "Sec-Fetch-Site: same-origin", "Sec-Fetch-Dest: script")
	w.want(403, "read on /service", "GET /service/a/", w.as("nobody"))
	w.want(200, "", "GET /service/a/", w.as("reader"))
	w.want(403, "write on /service", "POST /service/a/", w.as("reader"))
	w.want(403, "write on /service", "GET /service/a/", w.as("reader"), "Connection: Upgrade", "Upgrade: websocket")
	w.want(403, "write on /service", "POST "+w.enter("reader", "a")+"/service/a/")
}

func TestAnAppNeverGetsTheToken(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", echo)
	token := w.tokens["admin"]
	headers := []string{w.as("admin"), "Cookie: own=1; " + auth.CookieName + "=" + token + "; copy=" + token, "Referer: https://example.com/?t=1", "X-Token: " + token}
	for prefix, cookie := range map[string]bool{"": true, w.enter("admin", "a"): false} {
		got := w.want(200, "GET /?a=1&b=2 ", "GET "+prefix+"/service/a/?a=1&token="+token+"&b=2", headers...).Body.String()
		if strings.Contains(got, token) || strings.Contains(got, "Referer") || strings.Contains(got, "/visit/") || strings.Contains(got, "own=1") != cookie {
			t.Errorf("the app got\n%s", got)
		}
	}
}

func TestRedirectsStayBelowTheApp(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", r.Header.Get("X-To"))
		w.WriteHeader(http.StatusTemporaryRedirect)
	})
	pass := w.enter("admin", "a")
	for to, want := range map[string]string{
		"/login?next=%2F#x": "/login?next=%2F#x", "next": "/dir/next", "/service/a/x": "/x", "/v2/apps/db": "/v2/apps/db",
		"http://example.com:31000/x%2Fy": "/x%2Fy", "http://127.0.0.1:1": "/", `/\other.example`: "/%5Cother.example",
		"../../../v2/apps": "", "/../../v2/apps": "", "/x%2fy/%2e%2e/%2e%2e/b/": "", "//other.example/": "", "https://sub.example.com/": "", "https:v2": "",
	} {
		for _, prefix := range []string{"", pass} {
			res := apitest.Do(w.h, "DELETE", prefix+"/service/a/dir/page", "", w.as("admin"), "X-To: "+to)
			if got := res.Header().Get("Location"); want == "" && (res.Code != 403 || got != "") || want != "" && got != prefix+"/service/a"+want {
				t.Errorf("%q becomes %d %q, want %q", to, res.Code, got, want)
			}
		}
	}
}

func TestABrowserGetsOnlyWhatConcernsTheAnswer(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", func(w http.ResponseWriter, r *http.Request) {
		for _, name := range []string{"Clear-Site-Data", "Alt-Svc", "Service-Worker-Allowed", "Www-Authenticate", "X-Frame-Options", "X-Accel-Redirect", "X-Own"} {
			w.Header().Set(name, "x")
		}
		w.Header()["Set-Cookie"] = []string{"session=1; Path=/; Domain=example.com", auth.CookieName + "=theirs"}
		w.WriteHeader(http.StatusEarlyHints)
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<a href="/service/a/x">%s %s`, r.Header.Get("Cookie"), r.Header.Get("Origin"))
	})
	pass := w.enter("admin", "a")
	h := w.want(200, `href="`+pass+`/service/a/x"> http://example.com`, "POST "+pass+"/service/a/", "Origin: null").Header()
	for _, name := range []string{"Clear-Site-Data", "Alt-Svc", "Service-Worker-Allowed", "Www-Authenticate", "X-Frame-Options", "X-Accel-Redirect", "Set-Cookie"} {
		if h.Get(name) != "" {
			t.Errorf("%s has come through", name)
		}
	}
	if h.Get("X-Own") != "x" || h.Get("Content-Security-Policy") != "sandbox "+sandbox {
		t.Errorf("headers %v", h)
	}
	w.want(200, "session=1", "GET "+w.enter("admin", "a")+"/service/a/")
	if res := w.want(200, "", "GET "+w.enter("reader", "a")+"/service/a/"); strings.Contains(res.Body.String(), "session") {
		t.Error("another user has the session")
	}
	w.want(403, "service worker", "GET "+pass+"/service/a/sw.js", "Service-Worker: script")
	w.want(307, "", "GET "+pass+"/service/a/", "Sec-Fetch-Dest: document", "Sec-Fetch-Site: none")
	if got := w.want(200, `href="/service/a/x"`, "GET /service/a/", w.as("admin")).Header()["Set-Cookie"]; len(got) != 1 || got[0] != "session=1; Path=/service/a" {
		t.Errorf("a program gets the cookies %q", got)
	}
}

func TestAPassOpensOneAppForOneUserAtOneAddress(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", echo)
	w.serve("b", echo)
	pass := w.enter("reader", "a")
	w.want(200, "", "GET "+pass+"/service/a/")
	w.want(401, "another visit", "GET "+pass+"/service/b/", w.as("admin"))
	w.want(401, "another visit", "GET "+pass[:len(pass)-2]+"/service/a/")
	w.want(401, "", "GET /service/a/", "Authorization: token="+strings.TrimPrefix(pass, passRoot))
	r := httptest.NewRequest("GET", pass+"/service/a/", nil)
	v, _ := w.portal.claim(r)
	if _, err := w.portal.checkPass(r, v, time.Now().Add(passLife)); !errors.Is(err, auth.ErrExpired) {
		t.Errorf("after its life: %v", err)
	}
	r.RemoteAddr = "192.0.2.77:1234"
	if _, err := w.portal.checkPass(r, v, time.Now()); !errors.Is(err, errPass) {
		t.Errorf("from another address: %v", err)
	}
	w.Do(state.RemoveUser{ID: "reader"})
	w.want(401, "another visit", "GET "+pass+"/service/a/")
}

func TestWhatCannotBeReachedSaysWhy(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.portal.brief = newTransport(50 * time.Millisecond)
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l
	}
	w.add("/one", "twice", nil)
	w.add("/two", "twice", nil)
	w.add("/waits", "waits", nil)
	w.add("/index", "index", nil, portLabel, "1")
	w.add("/scheme", "scheme", nil, schemeLabel, "")
	w.add("/hangs", "hangs", []net.Listener{listen()})
	w.want(409, "/one and /two", "GET /service/twice/", w.as("admin"))
	w.want(503, "dcos why /waits", "GET /service/waits/", w.as("admin"))
	w.want(409, "from 0 to 0", "GET /service/index/", w.as("admin"))
	w.want(409, "http or https", "GET /service/scheme/", w.as("admin"))
	w.want(503, "has not answered in time", "GET /service/hangs/", w.as("admin"))
	if res := apitest.Do(w.h, "POST", "/service/hangs/", strings.Repeat("x", 32<<20), w.as("admin")); !strings.Contains(res.Body.String(), "may have happened") {
		t.Errorf("an upload that nobody reads: %d %s", res.Code, res.Body)
	}
}

// port is a listener's address without a listener.
type port struct {
	net.Listener
	number int
}

func (p port) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: p.number} }

func TestARequestGoesOnToATaskThatListens(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	// The port of a connection's client is taken, and nothing listens on it.
	s := httptest.NewServer(http.HandlerFunc(echo))
	t.Cleanup(s.Close)
	deaf := func() net.Listener {
		c, err := net.Dial("tcp", s.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return port{number: c.LocalAddr().(*net.TCPAddr).Port}
	}
	w.add("/a", "a", []net.Listener{deaf(), s.Listener, deaf()})
	w.add("/deaf", "deaf", []net.Listener{deaf()})
	w.want(503, "cannot connect to app /deaf", "GET /service/deaf/", w.as("admin"))
	r := httptest.NewRequest("POST", "/service/a/", iotest.OneByteReader(strings.NewReader("hello")))
	r.Header.Set("Authorization", "token="+w.tokens["admin"])
	res := httptest.NewRecorder()
	if w.h.ServeHTTP(res, r); !strings.Contains(res.Body.String(), "Content-Length: 5\r\n") || !strings.HasSuffix(res.Body.String(), "hello") {
		t.Errorf("a body of unknown length: %d %s", res.Code, res.Body)
	}
}

func TestStreamsAndWebSocketsPassAsTheyCome(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/events" {
			fmt.Fprintln(w, "first")
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		} else if c, err := websocket.Accept(w, r, nil); err == nil {
			defer c.CloseNow() //nolint:errcheck // the client checks what it gets
			kind, b, _ := c.Read(r.Context())
			_ = c.Write(r.Context(), kind, b)
		}
	})
	master := httptest.NewServer(w.h)
	defer master.Close()
	header := http.Header{"Authorization": {"token=" + w.tokens["admin"]}}
	r, _ := http.NewRequestWithContext(t.Context(), "GET", master.URL+"/service/a/events", nil)
	r.Header = header
	res, err := master.Client().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if line, err := bufio.NewReader(res.Body).ReadString('\n'); line != "first\n" {
		t.Errorf("the stream begins with %q, %v", line, err)
	}
	c, _, err := websocket.Dial(t.Context(), master.URL+"/service/a/socket", &websocket.DialOptions{HTTPHeader: header, HTTPClient: master.Client()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseNow() //nolint:errcheck // the app has closed it
	if err := c.Write(t.Context(), websocket.MessageText, []byte("hello")); err != nil {
		t.Fatal(err)
	}
	if _, b, err := c.Read(t.Context()); string(b) != "hello" {
		t.Errorf("the socket answers %q, %v", b, err)
	}
}

func TestAHandshakeKeepsItsSpellingAndItsCookies(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", func(w http.ResponseWriter, r *http.Request) {
		if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
			fmt.Fprintf(c, "HTTP/1.1 101 Yes\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n", r.Header.Get("Cookie"))
			c.Close()
		}
	})
	master := httptest.NewServer(w.h)
	defer master.Close()
	c, err := net.Dial("tcp", master.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const cookie = `view={"a":1}`
	fmt.Fprintf(c, "GET /service/a/ HTTP/1.1\r\nHost: m\r\nAuthorization: token=%s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nCookie: %s\r\n\r\n", w.tokens["admin"], cookie)
	head := ""
	for in := bufio.NewScanner(c); in.Scan() && in.Text() != ""; {
		head += in.Text() + "\n"
	}
	if !strings.Contains(head, "Sec-WebSocket-Accept: "+cookie) {
		t.Error(head)
	}
}

func TestJarsAreBounded(t *testing.T) {
	t.Parallel()
	var j jars
	now := time.Now()
	for i := range 2 * maxJars {
		j.put(guest{byte(i), byte(i >> 8)}, []*http.Cookie{{Name: "a"}}, now.Add(time.Duration(i)))
		j.put(guest{}, []*http.Cookie{{Name: fmt.Sprint(i), MaxAge: 60}}, now.Add(time.Duration(i)))
	}
	if len(j.of) != maxJars || len(j.get(guest{}, now)) != maxCookies || len(j.get(guest{}, now.Add(time.Hour))) != 0 {
		t.Errorf("%d jars, %d cookies", len(j.of), len(j.get(guest{}, now)))
	}
}

func FuzzLinks(f *testing.F) {
	f.Add(`<a href="/service/a">/service/a/ url(/service/a/x) '/service/ab' "/service/a`)
	link := regexp.MustCompile("([\"'`(=])/service/a([\"'`)/?#> ])")
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "/P") {
			return
		}
		want := text
		for range 2 { // one link may end where the next begins
			want = link.ReplaceAllString(want, "$1/P/service/a$2")
		}
		for _, from := range []io.Reader{strings.NewReader(text), iotest.OneByteReader(strings.NewReader(text))} {
			if got, err := io.ReadAll(&links{ReadCloser: io.NopCloser(from), prefix: []byte("/service/a"), pass: "/P"}); string(got) != want || err != nil {
				t.Errorf("%q, %v, want %q", got, err, want)
			}
		}
	})
}
