package balancer

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/traffic"
)

func at(host, path string, s dcos.RouteSteps) dcos.Route {
	return dcos.Route{Host: host, Path: path, Steps: &s}
}

// want fails unless an answer has a status and some headers. "Name: " asks for none of that name.
func (a answer) want(t *testing.T, status int, headers ...string) answer {
	t.Helper()
	if a.StatusCode != status {
		t.Errorf("got %v, want %d", a, status)
	}
	for _, line := range headers {
		if name, value, _ := strings.Cut(line, ": "); strings.Join(a.Header.Values(name), "|") != value {
			t.Errorf("%v has %s: %q, want %q", a, name, a.Header.Values(name), value)
		}
	}
	return a
}

func TestRedirectsNeedNoTaskAndStayOnTheirHosts(t *testing.T) {
	r := newRig(t)
	to := func(host, path, target string) *table.Item {
		return app(dcos.AppID("/"+host+path), at(host, path, dcos.RouteSteps{RedirectTo: target, RedirectStatus: 308}))
	}
	r.serve(to("www.test", "", "https://web.test"), to("web.test", "/old", "/"), to("web.test", "/ask", "/search?q=1"),
		to("a.test", "", "https://b.test/x"), to("b.test", "/x", "https://a.test"))
	for request, want := range map[string]string{
		"www.test /": "https://web.test", "www.test /a%2Fb?c": "https://web.test/a%2Fb?c", "web.test /%6fld/a": "http://web.test/a",
		"web.test /old//other.test": "http://web.test//other.test", "web.test /ask/a?b": "http://web.test/search?q=1",
	} {
		host, uri, _ := strings.Cut(request, " ")
		r.get(host, uri).want(t, 308, "Location: "+want)
	}
	r.get("a.test", "/").want(t, 508, "Dcos-Edge-Error: redirect-loop")
}

func TestAPrefixIsReplacedInBothDirections(t *testing.T) {
	r := newRig(t)
	route := at("web.test", "/api", dcos.RouteSteps{Replace: "/v2"})
	route.Strip = route.Path
	r.serve(app("/a", route, task(t, "one", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", r.URL.Query().Get("to"))
		fmt.Fprint(w, r.URL.Path)
	})))
	for uri, want := range map[string]string{"/api?to=/v2/a": "/v2 /api/a", "/api/?to=/v22": "/v2/ /v22", "/api/a?to=/v2": "/v2/a /api"} {
		if a := r.get("web.test", uri); a.text+" "+a.Header.Get("Location") != want {
			t.Errorf("%s: %v to %s, want %s", uri, a, a.Header.Get("Location"), want)
		}
	}
}

func TestHeadersAreSetAndRemovedInBothDirections(t *testing.T) {
	r := newRig(t)
	for _, protocol := range []dcos.RouteProtocol{dcos.RouteHTTP, dcos.RouteHTTP2} {
		route := at("web.test", "", dcos.RouteSteps{
			RequestHeaders:  map[string]string{"X-Set": "edge", "X-Gone": "", "X-Forwarded-Proto": "https", "Host": "inner"},
			ResponseHeaders: map[string]string{"Task": "", "Etag": "e"},
		})
		route.Protocol = protocol
		r.serve(app("/a", route, task(t, "one", echo)))
		a := r.get("web.test", "/", "X-Set: client", "X_Gone: 1", "x-gone: 2", "Connection: X-Set")
		if a.want(t, 200, "Got-X-Set: edge", "Got-X-Gone: ", "Got-X_gone: ", "Got-X-Forwarded-Proto: https", "Task: ", "Etag: e"); a.text != "GET inner/ " {
			t.Error(a)
		}
	}
}

func TestCORSAnswersPreflightsBeforeTheLogin(t *testing.T) {
	r := newRig(t)
	cors := &dcos.CORS{Origins: []string{"https://*.shop.test"}, Credentials: true}
	r.serve(app("/a", at("web.test", "", dcos.RouteSteps{CORS: cors, Login: &dcos.Login{Kind: dcos.LoginBasic, Passwords: "ann:pw", Public: []string{"/open"}}}),
		task(t, "one", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Access-Control-Allow-Origin", "*") })))
	const preflight = "OPTIONS / HTTP/1.1\r\nHost: web.test\r\nAccess-Control-Request-Method: PUT\r\nAccess-Control-Request-Headers: a\r\nOrigin: %s\r\n\r\n"
	r.raw(fmt.Sprintf(preflight, "https://a.shop.test")).want(t, 204,
		"Access-Control-Allow-Origin: https://a.shop.test", "Access-Control-Allow-Methods: PUT", "Access-Control-Allow-Headers: a", "Access-Control-Allow-Credentials: true")
	for _, origin := range []string{"https://ashop.test", "http://a.shop.test", "https://a.shop.test:1", "https://a.b.shop.test", "null"} {
		r.raw(fmt.Sprintf(preflight, origin)).want(t, 403, "Access-Control-Allow-Origin: ")
		r.get("web.test", "/open", "Origin: "+origin).want(t, 200, "Access-Control-Allow-Origin: ", "Vary: Origin")
	}
	r.get("web.test", "/", "Origin: https://a.shop.test").want(t, 401, "Access-Control-Allow-Origin: https://a.shop.test")
}

func TestLimitsRefuseOneClientAndNameTheStep(t *testing.T) {
	r := newRig(t)
	r.group.Trusted = []string{"127.0.0.1"}
	began, release := make(chan bool), make(chan bool)
	one := task(t, "one", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			began <- true
			<-release
		}
		echo(w, r)
	})
	limited := func(host string, l dcos.RouteLimits) *table.Item {
		return app(dcos.AppID("/"+host), at(host, "", dcos.RouteSteps{Limits: l}), one)
	}
	r.serve(limited("rate.test", dcos.RouteLimits{RateMilli: 1, Burst: 2}), limited("open.test", dcos.RouteLimits{Connections: 1}), limited("body.test", dcos.RouteLimits{BodyBytes: 5}))
	for i, status := range []int{200, 200, 429} {
		r.get("rate.test", "/", fmt.Sprintf("X-Forwarded-For: 2001:db8::%d", i+1)).want(t, status)
	}
	if a := r.get("rate.test", "/", "X-Forwarded-For: 2001:db8::9"); len(a.Header.Get("Retry-After")) < 3 {
		t.Errorf("%v, Retry-After %q", a, a.Header.Get("Retry-After"))
	}
	r.get("rate.test", "/", "X-Forwarded-For: 2001:db8:0:1::1").want(t, 200)
	if got := r.Status().Refusals; len(got) != 1 || got[0].Kind != "limit" || got[0].Route != "rate.test" {
		t.Errorf("the status has %+v", got)
	}

	slow := dial(t, r.plain, "GET /slow HTTP/1.0\r\nHost: open.test\r\n\r\n")
	<-began
	r.get("open.test", "/").want(t, 429, "Retry-After: 1")
	close(release)
	finish(slow)
	r.get("open.test", "/").want(t, 200)

	const put = "PUT / HTTP/1.1\r\nHost: body.test\r\n"
	r.raw(put+"Content-Length: 5\r\n\r\n12345").want(t, 200)
	r.raw(put+"Content-Length: 6\r\nExpect: 100-continue\r\n\r\n").want(t, 413)
	r.raw(put+"Transfer-Encoding: chunked\r\n\r\n6\r\n123456\r\n0\r\n\r\n").want(t, 413, "Dcos-Edge-Error: limit")
}

func TestRefusalsAreCountedByTheirStep(t *testing.T) {
	r := newRig(t)
	one, _ := secureTask(t)
	r.serve(app("/a", at("web.test", "", dcos.RouteSteps{Limits: dcos.RouteLimits{RateMilli: 1, Burst: 2}, Login: &dcos.Login{Kind: dcos.LoginBasic, Passwords: "ann:pw"}})),
		app("/b", dcos.Route{Listen: r.own.Port(), Protocol: dcos.RouteTCP, Allow: []string{"192.0.2.1"}}, one))
	r.get("web.test", "/").want(t, 401)
	r.get("web.test", "/", basic("ann:pw")).want(t, 503) // no step is to blame
	r.get("web.test", "/").want(t, 429)
	r.get("web.test", "/").want(t, 429)
	finish(dial(t, r.own, ""))
	for i, n := range r.counted(5)[stable].Denied {
		if want := map[string]uint32{"login": 1, "limit": 2, "not-allowed": 1}[table.Denials[i]]; n != want {
			t.Errorf("%s: %d, want %d", table.Denials[i], n, want)
		}
	}
	if got := r.Status().Refusals; got[0].App != "/b" || got[0].Kind != "not-allowed" {
		t.Errorf("the status has %+v", got)
	}
}

func TestAMillionAddressesDoNotClearADebt(t *testing.T) {
	var l limiter
	route, now, greedy := newRoute(&dcos.Route{Steps: &dcos.RouteSteps{Limits: dcos.RouteLimits{RateMilli: 1000, Burst: 3}}}, &target{}, nil), time.Now(), netip.MustParseAddr("::1")
	admitted := func(client netip.Addr, after time.Duration) (n int) {
		for ; n < 10; n++ {
			if _, refusal := l.admit(route, client, now.Add(after)); refusal != nil {
				break
			}
		}
		return n
	}
	if n := admitted(greedy, 0); n != 3 {
		t.Fatalf("a burst of %d", n)
	}
	for i := range 1_000_000 {
		if _, refusal := l.admit(route, netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), now); refusal != nil {
			t.Fatalf("the new client %d is refused", i)
		}
	}
	if got := fmt.Sprint(admitted(greedy, 0), admitted(greedy, time.Second), admitted(greedy, 365*24*time.Hour), len(l.open)); got != "0 1 3 0" {
		t.Errorf("at once, after a second, after a year, and the entries for connections: %s", got)
	}
}

func TestTextIsCompressedAndStreamsAreNot(t *testing.T) {
	r := newRig(t)
	text := strings.Repeat("some words ", 20000)
	r.serve(app("/a", at("web.test", "", dcos.RouteSteps{Compress: true}), task(t, "one", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		w.Header().Set("Etag", `"1"`)
		maps.Copy(w.Header(), r.URL.Query())
		_, _ = io.WriteString(w, text)
	})))
	readers := map[string]func(io.Reader) (io.Reader, error){
		"":     func(r io.Reader) (io.Reader, error) { return r, nil },
		"gzip": func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) },
		"zstd": func(r io.Reader) (io.Reader, error) { return zstd.NewReader(r, zstd.WithDecoderConcurrency(1)) },
	}
	for _, c := range [][3]string{
		{"gzip, br, zstd", "", "zstd"},
		{"GZIP", "", "gzip"},
		{"zstd;q=0.5, gzip", fmt.Sprint("Content-Length=", len(text)), "gzip"},
		{"zstd", fmt.Sprint("Content-Length=", len(text)), "zstd"},
		{"gzip;q=0", "", ""},
		{"gzip", "Content-Type=text/event-stream", ""},
		{"gzip", "Content-Type=image/png", ""},
		{"gzip", "Cache-Control=no-transform", ""},
	} {
		for _, http2 := range []bool{false, true} {
			a := do(t, r.client(http2), "GET", "http://web.test/?"+c[1], nil, "Accept-Encoding: "+c[0]).want(t, 200, "Content-Encoding: "+c[2])
			if c[2] != "" && len(a.want(t, 200, `Etag: W/"1-dcos"`, "Vary: Accept-Encoding").text) > len(text)/10 {
				t.Errorf("%q: %d bytes", c, len(a.text))
			}
			plain, err := readers[c[2]](strings.NewReader(a.text))
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(plain); string(got) != text || err != nil {
				t.Errorf("%q: %d bytes, %v", c, len(got), err)
			}
		}
	}
}

func TestTheTagOfACompressedAnswerWorksInConditions(t *testing.T) {
	r := newRig(t)
	r.serve(app("/a", at("web.test", "", dcos.RouteSteps{Compress: true}), task(t, "one", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Etag", cmp.Or(r.URL.Query().Get("tag"), `"1"`))
		w.Header()["Got-If-Match"] = r.Header["If-Match"]
		http.ServeContent(w, r, "a.json", time.Time{}, strings.NewReader(strings.Repeat("1", 5000)))
	})))
	const coding, varies = "Accept-Encoding: gzip", "Vary: Accept-Encoding"
	tag := r.get("web.test", "/", coding).want(t, 200, "Content-Encoding: gzip").Header.Get("Etag")
	r.get("web.test", "/", coding, `If-None-Match: "0", `+tag).want(t, 304, "Etag: "+tag, varies)
	r.get("web.test", "/", `If-None-Match: "1"`).want(t, 304, `Etag: "1"`, varies)
	r.raw("PUT / HTTP/1.1\r\nHost: web.test\r\nIf-Match: "+tag+"\r\n\r\n").want(t, 200)
	r.get("web.test", `/?tag="2"`, "If-Match: "+tag).want(t, 412)
	r.get("web.test", "/", coding, "Range: bytes=9-", "If-Match: "+tag).want(t, 412) // it would continue other bytes
	r.get("web.test", "/", coding, "Range: bytes=9-").want(t, 206, `Etag: "1"`, "Content-Encoding: ", varies)
	r.get("web.test", `/?tag=W/"2"`, coding).want(t, 200, `Etag: W/"2"`)
	r.get("web.test", "/", `If-Match: W/"2"`).want(t, 412, `Got-If-Match: W/"2"`)
}

func TestACompressedAnswerWithoutALengthIsNotHeldBack(t *testing.T) {
	r := newRig(t)
	r.serve(app("/a", at("web.test", "", dcos.RouteSteps{Compress: true}), task(t, "one", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, "first line")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})))
	res, err := r.client(false).Get("http://web.test/")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if line, err := bufio.NewReader(res.Body).ReadString('\n'); line != "first line\n" || !res.Uncompressed {
		t.Errorf("%q, %v, compressed: %v", line, err, res.Uncompressed)
	}
}

func TestBrowsersGetTheRoutesOwnPages(t *testing.T) {
	r := newRig(t)
	pages := map[string]string{"404": "<p>lost", "5xx": "<p>sorry", dcos.MaintenancePage: "<p>later"}
	r.serve(app("/a", at("web.test", "", dcos.RouteSteps{ErrorPages: pages}), task(t, "one", http.NotFound)),
		app("/b", at("none.test", "", dcos.RouteSteps{ErrorPages: pages})),
		app("/c", at("closed.test", "", dcos.RouteSteps{ErrorPages: pages, Maintenance: true})))
	r.get("closed.test", "/").want(t, 503, "Dcos-Edge-Error: maintenance", "Retry-After: 60")
	if use := r.counted(1)[stable]; use.Errors != 0 {
		t.Errorf("maintenance counts as an error: %+v", use)
	}
	for host, want := range map[string]string{"web.test": "404 <p>lost", "none.test": "503 <p>sorry", "closed.test": "503 <p>later"} {
		if a := r.get(host, "/", "Accept: text/html,*/*"); a.String() != want {
			t.Errorf("%s: %v, want %s", host, a, want)
		}
		if a := r.get(host, "/"); strings.Contains(a.text, "<p>") {
			t.Errorf("%s gives a program %v", host, a)
		}
	}
}

// secureTask serves TLS for example.com, and returns the certificate too.
func secureTask(t *testing.T) (table.Backend, string) {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS == nil { // HTTP/2 was told another scheme
			w.WriteHeader(http.StatusBadRequest)
		}
		echo(w, r)
	}))
	s.EnableHTTP2, s.Config.ErrorLog, s.TLS = true, log.New(io.Discard, "", 0), &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return table.Backend{Task: "secure", Addr: addrOf(s.Listener.Addr())}, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

func TestEachRouteVerifiesAnAppsCertificateForItself(t *testing.T) {
	r := newRig(t)
	one, ca := secureTask(t)
	for _, protocol := range []dcos.RouteProtocol{dcos.RouteHTTP, dcos.RouteHTTP2} {
		it := app("/a", web, one)
		for i, verify := range []dcos.AppTLS{{Unverified: true}, {Name: "example.com", CA: ca}, {Name: "other.test", CA: ca}, {Name: "example.com"}} {
			it.App.Exact = append(it.App.Exact, dcos.Route{Host: fmt.Sprint(i, ".test"), Protocol: protocol, Steps: &dcos.RouteSteps{TLS: &verify}})
		}
		r.serve(it)
		for i, status := range []int{200, 200, 502, 502} {
			for _, size := range []int{0, 100_000, 10} {
				a := do(t, r.client(false), "POST", fmt.Sprint("http://", i, ".test/"), strings.NewReader(strings.Repeat("x", size*(502-status)/302))).want(t, status)
				if status == 200 && len(a.text) != len("POST 0.test/ ")+size || status == 502 && a.Header.Get(errorHeader) != "tls" {
					t.Errorf("route %d, protocol %d: %v", i, protocol, a)
				}
			}
		}
	}
	if got := r.Status().Refusals; len(got) != 2 || !strings.Contains(got[0].Why, "not other.test") {
		t.Errorf("the status has %+v", got)
	}
}

func TestTLSIsPassedThroughByName(t *testing.T) {
	r := newRig(t)
	one, _ := secureTask(t)
	r.serve(app("/a", dcos.Route{Host: "*.own.test", Protocol: dcos.RoutePassthrough, Redirect: 308}, one), app("/b", dcos.Route{Host: "b.own.test"}, task(t, "b", echo)))
	for host, own := range map[string]bool{"a.own.test": true, "b.own.test": false} {
		if a := do(t, r.client(false), "GET", "https://"+host, nil).want(t, 200); (a.TLS.PeerCertificates[0].VerifyHostname("example.com") == nil) != own {
			t.Errorf("%s shows %v", host, a.TLS.PeerCertificates[0].Subject)
		}
	}
	r.get("a.own.test", "/x").want(t, 308, fmt.Sprintf("Location: https://a.own.test:%d/x", r.secure.Port()))
	req := request(t, "GET", "https://b.own.test", nil)
	req.Host = "a.own.test"
	res, err := r.client(true).Do(req)
	read(t, res, err).want(t, 421)
}

func TestAnEarlierEdgeRefusesWhatItCannotGuard(t *testing.T) {
	r := newRig(t)
	it := app("/a", web, task(t, "one", echo))
	it.App.Routes = traffic.ForEarlierEdges([]dcos.Route{at("web.test", "", dcos.RouteSteps{Compress: true}), at("web.test", "/admin", dcos.RouteSteps{Login: &dcos.Login{}})})
	r.serve(it)
	r.get("web.test", "/").want(t, 200)
	r.get("web.test", "/admin").want(t, 403)
}
