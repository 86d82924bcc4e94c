package balancer

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// refusing returns a backend whose port is bound and refuses connections, and its socket.
func refusing(t *testing.T, name dcos.TaskID) (table.Backend, int) {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	ip := [4]byte{127, 0, 0, 2}
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: ip}); err != nil {
		t.Fatal(err)
	}
	at, _ := unix.Getsockname(fd)
	return table.Backend{Task: name, Addr: netip.AddrPortFrom(netip.AddrFrom4(ip), uint16(at.(*unix.SockaddrInet4).Port))}, fd
}

func TestOnlyHarmlessRequestsAreSentTwice(t *testing.T) {
	r := newRig(t)
	var got atomic.Int32
	crash := func(c *net.TCPConn) {
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			got.Add(1)
		}
	}
	var tasks []table.Backend
	for i := range 5 {
		tasks = append(tasks, rawTask(t, dcos.TaskID(fmt.Sprint(i)), crash))
	}
	r.serve(app("/a", web, tasks...))
	for method, want := range map[string]int32{"POST": 1, "DELETE": 1, "GET": 1 + maxResends} {
		if a := do(t, r.client(false), method, "http://web.test/", nil); a.StatusCode != 502 || got.Load() != want {
			t.Errorf("%s was sent %d times, want %d: %v", method, got.Load(), want, a)
		}
		got.Store(0)
	}
	r.serve(app("/a", web, tasks[0], task(t, "good", echo)))
	for range 10 {
		if a := r.get("web.test", "/"); a.StatusCode != 200 {
			t.Fatal(a)
		}
	}
}

func TestAConnectionThatATaskHasSpoiledIsNotUsedAgain(t *testing.T) {
	for _, after := range []string{"", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nstale"} {
		r, answered, spoiled := newRig(t), make(chan bool), make(chan bool)
		r.serve(app("/a", web, rawTask(t, "one", func(c *net.TCPConn) {
			_, _ = http.ReadRequest(bufio.NewReader(c))
			fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nfresh")
			<-answered
			if fmt.Fprint(c, after); after == "" {
				c.Close()
			}
			spoiled <- true
			<-t.Context().Done()
		})))
		for range 3 {
			if a := do(t, r.client(false), "POST", "http://web.test/", nil); a.String() != "200 fresh" {
				t.Fatal(a)
			}
			answered <- true
			<-spoiled
		}
	}
}

func TestAHangingTaskCostsOnlyItsOwnRequests(t *testing.T) {
	t.Parallel()
	hang := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/half" {
			w.Header().Set("Content-Length", "10")
			fmt.Fprint(w, "12345")
			_ = http.NewResponseController(w).Flush()
		}
		<-t.Context().Done()
	}
	for _, protocol := range []dcos.RouteProtocol{dcos.RouteHTTP, dcos.RouteHTTP2} {
		r := newRig(t)
		r.serve(app("/a", dcos.Route{Host: "web.test", TimeoutSeconds: 1, Protocol: protocol}, task(t, "hangs", hang)), app("/b", dcos.Route{Host: "other.test"}, task(t, "good", echo)))
		waiting := dial(t, r.plain, "GET / HTTP/1.1\r\nHost: web.test\r\n\r\n")
		half := dial(t, r.plain, "GET /half HTTP/1.1\r\nHost: web.test\r\n\r\n")
		uploading := dial(t, r.plain, "POST / HTTP/1.1\r\nHost: web.test\r\nContent-Length: 100000000\r\n\r\n")
		go func() { _, _ = uploading.Write(make([]byte, 32<<20)) }()
		if a := r.get("other.test", "/"); a.StatusCode != 200 {
			t.Error(a)
		}
		for _, c := range []net.Conn{waiting, uploading} {
			res, err := http.ReadResponse(bufio.NewReader(c), nil)
			if a := read(t, res, err); a.StatusCode != 504 || !strings.Contains(a.text, "did not answer within 1s") {
				t.Error(a)
			}
		}
		if text, err := io.ReadAll(half); err != nil || !strings.HasSuffix(string(text), "\r\n12345") {
			t.Errorf("half an answer: %q, %v", text, err)
		}
		if use := r.counted(4); use[stable].Errors != 3 {
			t.Errorf("counted %+v", use)
		}
	}
}

func TestAnAnswerThatIsBrokenIsNotPassedOffAsWhole(t *testing.T) {
	r := newRig(t)
	answering := func(text string) {
		r.serve(app("/a", web, rawTask(t, "one", func(c *net.TCPConn) {
			_, _ = http.ReadRequest(bufio.NewReader(c))
			fmt.Fprint(c, text)
		})))
	}
	for _, text := range []string{
		"SSH-2.0-OpenSSH\r\n", "HTTP/1.1 099 Low\r\n\r\n", "HTTP/1.1 101 Unasked\r\nUpgrade: h2c\r\n\r\n", strings.Repeat("HTTP/1.1 100 Continue\r\n\r\n", 20),
		"HTTP/1.1 200 OK\r\nHuge: " + strings.Repeat("x", 2*maxAnswerHead) + "\r\n\r\n",
	} {
		answering(text)
		if a := r.get("web.test", "/"); a.StatusCode != 502 || !strings.Contains(a.text, "cannot read the app's answer") {
			t.Errorf("%.30q: %v", text, a)
		}
	}
	answering("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n")
	for _, http2 := range []bool{false, true} {
		res, err := r.client(http2).Get("http://web.test/")
		if err == nil {
			_, err = io.ReadAll(res.Body)
			res.Body.Close()
		}
		if err == nil {
			t.Error("the client has got no error")
		}
	}
}

func TestAnEarlyAnswerEndsTheUploadAndItsConnection(t *testing.T) {
	r := newRig(t)
	r.serve(app("/a", web, rawTask(t, "one", func(c *net.TCPConn) {
		_, _ = http.ReadRequest(bufio.NewReader(c))
		fmt.Fprint(c, "HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno")
		_, _ = io.Copy(io.Discard, c)
	})))
	if a := r.raw("POST / HTTP/1.1\r\nHost: web.test\r\nContent-Length: 100000\r\n\r\nonly this"); a.String() != "413 no" || !a.Close {
		t.Errorf("%v %v", a, a.Header)
	}
	r.counted(1)
}

func TestHugeHeadersAndSlowClientsAreSentAway(t *testing.T) {
	t.Parallel()
	r := rigOf(t, newBalancer(time.Second, time.Second))
	r.serve(app("/a", web, task(t, "one", echo)), app("/b", dcos.Route{Host: "endless.test"}, task(t, "endless", func(w http.ResponseWriter, _ *http.Request) {
		for buf, err := make([]byte, 1<<16), error(nil); err == nil; {
			_, err = w.Write(buf)
		}
	})))
	const post = "POST / HTTP/1.1\r\nHost: web.test\r\n"
	slow := map[*net.TCPConn]string{
		dial(t, r.plain, ""): "", dial(t, r.secure, "\x16\x03\x01"): "", dial(t, r.plain, post): "",
		dial(t, r.plain, post+"Content-Length: 10\r\n\r\n1"):                                  "HTTP/1.1 408",
		dial(t, r.plain, post+"Transfer-Encoding: chunked\r\n\r\nxyz\r\n"):                    "HTTP/1.1 400",
		dial(t, r.plain, post+"Content-Length: 1\r\nContent-Length: 2\r\n\r\n"):               "HTTP/1.1 400",
		dial(t, r.plain, post+"Content-Length: 100000\r\n\r\n1"):                              "HTTP/1.1 408",
		dial(t, r.plain, "POST / HTTP/1.1\r\nHost: other.test\r\nContent-Length: 10\r\n\r\n"): "HTTP/1.1 404",
	}
	dial(t, r.plain, "GET / HTTP/1.1\r\nHost: endless.test\r\n\r\n")
	unread, err := r.client(true).Get("http://endless.test/")
	if err != nil {
		t.Fatal(err)
	}
	defer unread.Body.Close()
	for c, want := range slow {
		if text, err := io.ReadAll(c); err != nil || !strings.HasPrefix(string(text), want) {
			t.Errorf("got %q, %v; want %q and the end", text, err, want)
		}
	}
	if use := r.counted(5); use[stable].Errors > 0 { // with the two that do not read
		t.Errorf("the app is blamed: %+v", use)
	}
	for header, want := range map[string]int{
		"Large: " + strings.Repeat("x", maxHeadBytes-100): 200, "Huge: " + strings.Repeat("x", maxHeadBytes+8<<10): 431, "Connection: " + strings.Repeat("x,", 1000): 431,
	} {
		if a := r.get("web.test", "/", header); a.StatusCode != want {
			t.Errorf("%.12s: %v", header, a)
		}
	}
}

func TestAClientThatLeavesFreesItsTask(t *testing.T) {
	r, arrived, cancelled := newRig(t), make(chan bool), make(chan bool)
	r.serve(app("/a", web, task(t, "one", func(_ http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-r.Context().Done()
		close(cancelled)
	})))
	c := dial(t, r.plain, "GET / HTTP/1.1\r\nHost: web.test\r\n\r\n")
	<-arrived
	c.Close()
	<-cancelled
	if use := r.counted(1); use[stable].Errors != 0 {
		t.Errorf("the app is blamed: %+v", use)
	}
}
