package balancer

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// repeat greets, reads to the end, and only then says what it has read.
func repeat(c *net.TCPConn) {
	fmt.Fprint(c, "!")
	text, _ := io.ReadAll(c)
	_, _ = c.Write(text)
}

func finish(c *net.TCPConn) string {
	_ = c.CloseWrite()
	text, _ := io.ReadAll(c) // a refusal may be a reset
	return string(text)
}

func TestTCPEndsEachDirectionSeparately(t *testing.T) {
	r := newRig(t)
	route := dcos.Route{Listen: r.own.Port(), Protocol: dcos.RouteTCP, Balance: dcos.BalanceRoundRobin, Log: true}
	closed, _ := refusing(t, "closed")
	one := rawTask(t, "one", repeat)
	r.serve(app("/db", route, one, closed))
	c := dial(t, r.own, "")
	if _, err := c.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	r.serve(app("/db", route))
	if busy := r.Status().Busy; !slices.Equal(busy, []dcos.TaskID{"one"}) {
		t.Errorf("busy are %v", busy)
	}
	text := strings.Repeat("x", 1<<20)
	if fmt.Fprint(c, text); finish(c) != text {
		t.Error("the bytes did not come back")
	}
	if got := finish(dial(t, r.own, "")); got != "" {
		t.Errorf("without a task: %q", got)
	}
	route.Allow = []string{"192.0.2.0/24"}
	r.serve(app("/db", route, one))
	if got := finish(dial(t, r.own, "")); got != "" {
		t.Errorf("a client that is not allowed has got %q", got)
	}
	if use := r.counted(3); use[stable].Errors != 1 || use[stable].Route != route.Address() {
		t.Errorf("counted %+v", use)
	}
	var log []Entry
	eventually(t, "all are logged", func() bool { log = append(log, r.Log()...); return len(log) == 3 })
}

// The headers of a client at 192.0.2.7:1234 that has connected to 198.51.100.1:443.
const (
	headerV1 = "PROXY TCP4 192.0.2.7 198.51.100.1 1234 443\r\n"
	headerV2 = "\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xc0\x00\x02\x07\xc6\x33\x64\x01\x04\xd2\x01\xbb"
)

func TestThePROXYProtocolNamesTheClientOnBothSides(t *testing.T) {
	r := newRig(t)
	r.group.AcceptProxy, r.group.Trusted = true, []string{"127.0.0.0/8"}
	allow, stream := []string{"192.0.2.0/24", "127.0.0.0/8"}, rawTask(t, "stream", repeat)
	named := rawTask(t, "named", func(c *net.TCPConn) {
		h, rest, _ := readProxy(c)
		for in := bufio.NewReader(io.MultiReader(bytes.NewReader(rest), c)); ; {
			req, err := http.ReadRequest(in)
			if err != nil {
				return
			}
			fmt.Fprintf(c, "HTTP/1.1 204 Yes\r\nSeen: %s %s\r\n\r\n", h.from, req.Header.Get("X-Forwarded-For"))
		}
	})
	const get = "GET / HTTP/1.1\r\nHost: web.test\r\n\r\n"
	for i, out := range []string{headerV1, headerV2} {
		r.serve(
			app("/db", dcos.Route{Listen: r.own.Port(), Protocol: dcos.RouteTCP, SendProxy: uint8(i + 1), Allow: allow}, stream),
			app("/a", dcos.Route{Host: "web.test", SendProxy: uint8(i + 1), Allow: allow}, named),
		)
		for _, in := range []string{headerV1, headerV2} {
			if got := finish(dial(t, r.own, in+"hello")); got != "!"+out+"hello" {
				t.Errorf("%q becomes %q", in, got)
			}
			if a := r.raw(in + get); a.Header.Get("Seen") != "192.0.2.7:1234 192.0.2.7" {
				t.Errorf("%q: %v %v", in, a, a.Header)
			}
		}
		if a := r.raw("PROXY TCP4 192.0.2.8 198.51.100.1 5 80\r\n" + get); a.Header.Get("Seen") != "192.0.2.8:5 192.0.2.8" {
			t.Errorf("the next client: %v %v", a, a.Header)
		}
	}
	if a := r.raw("PROXY TCP6 2001:db8::1 ::1 1 2\r\n" + get); a.StatusCode != 403 || !strings.Contains(a.text, "2001:db8::1") {
		t.Errorf("a client that is not allowed: %v", a)
	}
	if a := r.raw(get); a.StatusCode != 400 || !strings.Contains(a.text, "PROXY") || finish(dial(t, r.own, "hello")) != "" {
		t.Errorf("without a header: %v", a)
	}
	if a := r.get("x", HealthPath); a.StatusCode != 200 {
		t.Errorf("a health check without a header: %v", a)
	}
	r.group.Trusted = []string{"10.0.0.0/8"}
	r.serve(app("/a", web, task(t, "one", echo)))
	if a := r.raw(headerV1 + get); a.StatusCode != 400 {
		t.Errorf("a header from anybody: %v", a)
	}
}

func TestEachRequestByHTTP2GetsItsOwnPROXYHeader(t *testing.T) {
	r, inner := newRig(t), task(t, "inner", echo)
	seen := make(chan netip.AddrPort, 2)
	r.serve(app("/a", dcos.Route{Host: "web.test", Protocol: dcos.RouteHTTP2, SendProxy: 2}, rawTask(t, "one", func(c *net.TCPConn) {
		h, rest, _ := readProxy(c)
		if far, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(inner.Addr)); err == nil {
			defer far.Close()
			seen <- h.from
			join(t.Context(), c, rest, far, nil)
		}
	})))
	for range 2 {
		c := dial(t, r.plain, "GET / HTTP/1.1\r\nHost: web.test\r\n\r\n")
		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		if a := read(t, res, err); a.StatusCode != 200 || len(seen) != 1 || <-seen != addrOf(c.LocalAddr()) {
			t.Fatalf("the task was not told this client: %v", a)
		}
	}
}

func TestMalformedPROXYHeadersAreRefused(t *testing.T) {
	for text, valid := range map[string]bool{
		headerV1: true, headerV2: true, "PROXY UNKNOWN whatever\r\n": true, proxyV2 + "\x20\x00\x00\x02ab": true,
		strings.Replace(headerV2, "\x0c", "\x0f", 1) + "\x04\x00\x00": true,
		"PROXY TCP4 ::1 ::1 1 2\r\n":                                  false, "PROXY TCP4 1.1.1.1 1.1.1.1 1 65536\r\n": false, "PROXY TCP4 1.1.1.1\r\n": false,
		"PROXY UNKNOWN " + strings.Repeat("x", 200) + "\r\n": false, proxyV2 + "\x21\x11\x00\x02ab": false, proxyV2 + "\x21\x11\xff\xff": false,
		proxyV2 + "\x31\x00\x00\x00": false, headerV2[:20]: false,
	} {
		if _, rest, err := readProxy(iotest.OneByteReader(strings.NewReader(text))); (err == nil) != valid || valid && len(rest) > 0 {
			t.Errorf("%q: %v, with the rest %q", text, err, rest)
		}
	}
}

func FuzzProxyHeader(f *testing.F) {
	mixed := proxyHeader{netip.MustParseAddrPort("[2001:db8::1]:1"), netip.MustParseAddrPort("192.0.2.1:2")}
	for _, seed := range [][]byte{[]byte(headerV1 + "GET"), []byte(headerV2), mixed.encode(1), mixed.encode(2), []byte("PROXY UNKNOWN\r\n")} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		h, n, err := parseProxy(b)
		if n > len(b) || n > maxProxyV2 || err == nil && n == 0 && len(b) >= maxProxyV2 {
			t.Fatalf("used %d of %d bytes: %v", n, len(b), err)
		}
		for version := uint8(1); err == nil && h.from.IsValid() && version <= 2; version++ {
			text := h.encode(version)
			if again, n, err := parseProxy(text); again != h || n != len(text) {
				t.Errorf("%v is written as %q and read as %v: %v", h, text, again, err)
			}
		}
	})
}
