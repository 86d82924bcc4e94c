package balancer

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const upgrading = "POST / HTTP/1.1\r\nHost: web.test\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n"

// switching switches protocols before it has read a body, and in the end repeats all that it has got.
func switching(c *net.TCPConn) {
	fmt.Fprint(c, "HTTP/1.1 101 Yes\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nSec-WebSocket-Accept: a\r\n\r\n")
	repeat(c)
}

func TestAnUpgradeKeepsItsBodyAndItsSpelling(t *testing.T) {
	r := newRig(t)
	r.serve(app("/a", web, rawTask(t, "one", switching)))
	for _, body := range []string{
		"Content-Length: 2\r\n\r\n{}", "Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n", "Content-Length: 20000\r\n\r\n" + strings.Repeat("x", 20000),
	} {
		c := dial(t, r.plain, upgrading+"Sec-WebSocket-Key: k\r\nSOAPAction: s\r\n"+body)
		got, _ := bufio.NewReader(c).ReadString('!')
		fmt.Fprint(c, "typed")
		got += finish(c)
		for _, want := range []string{"HTTP/1.1 101", "Sec-WebSocket-Accept: a", "Sec-WebSocket-Key: k", "SOAPAction: s", body + "typed"} {
			if !strings.Contains(got, want) {
				t.Fatalf("%.60q is not in %.600q", want, got)
			}
		}
	}
}

func TestTheTrailersOfARequestReachTheTask(t *testing.T) {
	r := newRig(t)
	one := task(t, "one", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(w, r.Body)
		fmt.Fprint(w, r.RequestURI, r.Trailer)
	})
	for _, route := range []dcos.Route{web, grpc} {
		r.serve(app("/a", route, one))
		a := r.raw("PUT /? HTTP/1.1\r\nHost: web.test\r\nTransfer-Encoding: chunked\r\nTrailer: Sum, X-Real-Ip\r\n\r\n1\r\nx\r\n0\r\nSum: 7\r\nX-Real-Ip: 192.0.2.1\r\n\r\n")
		if a.text != "x/?map[Sum:[7]]" {
			t.Errorf("protocol %v: %v", route.Protocol, a)
		}
	}
}

func TestAStrippedPrefixComesBackInTheAppsOwnAddresses(t *testing.T) {
	r := newRig(t)
	one := task(t, "one", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(r.Header.Get("Name"), r.Header.Get("Value"))
	})
	r.serve(app("/a", dcos.Route{Host: "web.test", Path: "/files", Strip: "/files"}, one), app("/b", dcos.Route{Host: "web.test", Path: "/docs"}, one))
	for _, row := range [][3]string{
		{"Location", "/docs/", "/files/docs/"},
		{"Location", "/a%2Fb?c=/d#e", "/files/a%2Fb?c=/d#e"},
		{"Location", "https://web.test/", "https://web.test/files/"},
		{"Location", "/files/known", "/files/known"},
		{"Location", "/docs/other", "/docs/other"},
		{"Location", "//other.test/a", "//other.test/a"},
		{"Location", "http://web.test:81/a", "http://web.test:81/a"},
		{"Location", "next", "next"},
		{"Content-Location", "/a", "/files/a"},
		{"Refresh", "0; URL=/a", "0; URL=/files/a"},
		{"Set-Cookie", "path=/a; Path=/admin; Secure", "path=/a; Path=/files/admin; Secure"},
		{"Set-Cookie", "a=b; Path=/", "a=b; Path=/"},
	} {
		if got := r.get("web.test", "/files/docs", "Name: "+row[0], "Value: "+row[1]).Header.Get(row[0]); got != row[2] {
			t.Errorf("%s: %s becomes %s, want %s", row[0], row[1], got, row[2])
		}
	}
}

func TestOnlyATimeoutThatItsRouteNamesEndsASilentGRPCCall(t *testing.T) {
	for _, row := range []struct {
		route dcos.Route
		kind  string
		want  time.Duration
	}{
		{grpc, "application/grpc+proto", callTimeout},
		{grpc, "text/plain", time.Minute},
		{web, "application/grpc", time.Minute},
		{dcos.Route{Protocol: dcos.RouteHTTP2, TimeoutSeconds: 5}, "application/grpc", 5 * time.Second},
	} {
		x := exchange{choice: choice{route: newRoute(&row.route, &target{}, nil)}, r: request(t, "POST", "/", nil, "Content-Type: "+row.kind)}
		if got := x.timeout(); got != row.want {
			t.Errorf("%+v: %v", row, got)
		}
	}
}

func TestACookieForAPathAboveAStrippedPrefixStays(t *testing.T) {
	const cookie = "a=b; Path=/api"
	r := newRig(t)
	one := task(t, "one", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Set-Cookie", cookie) })
	r.serve(app("/a", dcos.Route{Host: "web.test", Path: "/api/auth", Strip: "/api/auth"}, one))
	if got := r.get("web.test", "/api/auth/login").Header.Get("Set-Cookie"); got != cookie {
		t.Errorf("got %q", got)
	}
}
