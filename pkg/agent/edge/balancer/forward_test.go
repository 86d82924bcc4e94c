package balancer

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// everyWay runs a test for each version of HTTP on both sides of the edge, with and without TLS.
func everyWay(t *testing.T, route dcos.Route, h http.HandlerFunc, test func(t *testing.T, r *rig, c *http.Client, url string)) {
	t.Helper()
	for _, route.Protocol = range []dcos.RouteProtocol{dcos.RouteHTTP, dcos.RouteHTTP2} {
		for version := range 2 {
			for _, scheme := range []string{"http", "https"} {
				r := newRig(t)
				r.serve(app("/a", route, task(t, "one", h)))
				t.Run(fmt.Sprintf("%s%d to %d", scheme, version+1, route.Protocol+1), func(t *testing.T) {
					t.Parallel()
					test(t, r, r.client(version == 1), scheme+"://web.test")
				})
			}
		}
	}
}

func TestBodiesOfEverySizePassUnchanged(t *testing.T) {
	everyWay(t, web, echo, func(t *testing.T, _ *rig, c *http.Client, url string) {
		for _, size := range []int{0, 5, smallBody, smallBody + 1, 1 << 20} {
			text := strings.Repeat("0123456", size/7+1)[:size]
			for _, body := range []io.Reader{strings.NewReader(text), io.MultiReader(strings.NewReader(text))} {
				a := do(t, c, "POST", url+"//a%2Fb?c", body, "Expect: 100-continue")
				if a.text != "POST web.test//a%2Fb?c "+text || a.Close || a.Header.Get("Got-X-Forwarded-Proto")+"://web.test" != url {
					t.Errorf("%d bytes from a %T: %v, %d bytes, %v", size, body, a, len(a.text), a.Header)
				}
			}
		}
		if a := do(t, c, "HEAD", url+"/x", nil); a.ContentLength != int64(len("HEAD web.test/x ")) {
			t.Errorf("HEAD: %v with length %d", a, a.ContentLength)
		}
	})
}

func TestStreamsFlowBothWaysAndEndWithTrailers(t *testing.T) {
	everyWay(t, web, func(w http.ResponseWriter, r *http.Request) {
		rc := http.NewResponseController(w)
		_ = rc.EnableFullDuplex()
		w.Header().Set("Content-Type", "text/event-stream")
		_ = rc.Flush()
		for lines := bufio.NewScanner(r.Body); lines.Scan(); _ = rc.Flush() {
			fmt.Fprintln(w, "data:", lines.Text())
		}
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", r.Header.Get("Te"))
	}, func(t *testing.T, _ *rig, c *http.Client, url string) {
		body, say := io.Pipe()
		defer say.Close()
		res, err := c.Do(request(t, "POST", url, body, "Te: trailers"))
		if err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewReader(res.Body)
		for _, word := range []string{"one", "two"} {
			fmt.Fprintln(say, word)
			if line, err := lines.ReadString('\n'); line != "data: "+word+"\n" {
				t.Fatalf("got %q, %v", line, err)
			}
		}
		say.Close()
		if a := read(t, res, nil); a.Trailer.Get("Grpc-Status") != "trailers" {
			t.Errorf("the trailers are %v", a.Trailer)
		}
	})
}

func TestAnAnswerOfHeadersAloneStaysSo(t *testing.T) {
	r := newRig(t)
	r.serve(app("/a", dcos.Route{Host: "web.test", Protocol: dcos.RouteHTTP2}, task(t, "one", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Grpc-Status", "5")
	})))
	body, say := io.Pipe()
	defer say.Close()
	// gRPC takes a status in the headers only if they end the stream, which gives them a length.
	if a := do(t, r.client(true), "POST", "http://web.test/", body); a.Header.Get("Grpc-Status") != "5" || a.ContentLength != 0 || a.Header["Content-Type"] != nil {
		t.Errorf("length %d, headers %v", a.ContentLength, a.Header)
	}
}

func TestAWebSocketKeepsItsTaskBusyAfterItIsWithdrawn(t *testing.T) {
	for _, scheme := range []string{"ws", "wss"} {
		r := newRig(t)
		r.serve(app("/a", web, task(t, "old", func(w http.ResponseWriter, r *http.Request) {
			if c, err := websocket.Accept(w, r, nil); err == nil {
				stream := websocket.NetConn(context.Background(), c, websocket.MessageText)
				_, _ = io.Copy(stream, stream)
				stream.Close()
			}
		})))
		c, _, err := websocket.Dial(t.Context(), scheme+"://web.test/", &websocket.DialOptions{HTTPClient: r.client(false)})
		if err != nil {
			t.Fatal(err)
		}
		if busy := r.Status().Busy; len(busy) > 0 {
			t.Errorf("%v is busy though it is in the table", busy)
		}
		r.serve(app("/a", web, task(t, "new", echo)))
		_ = c.Write(t.Context(), websocket.MessageText, []byte("hello"))
		if _, got, err := c.Read(t.Context()); string(got) != "hello" {
			t.Errorf("got %q, %v", got, err)
		}
		if busy := r.Status().Busy; !slices.Equal(busy, []dcos.TaskID{"old"}) {
			t.Errorf("busy are %v", busy)
		}
		if err := c.Close(websocket.StatusNormalClosure, ""); err != nil {
			t.Error(err)
		}
		eventually(t, "no task is busy", func() bool { return len(r.Status().Busy) == 0 })
	}
}

func TestATaskThatIsNotBusyGetsNoMoreRequests(t *testing.T) {
	r := newRig(t)
	var stopped [2]atomic.Bool
	var served atomic.Int64
	var tasks [2]table.Backend
	for i := range tasks {
		tasks[i] = task(t, "", func(w http.ResponseWriter, _ *http.Request) {
			if served.Add(1); stopped[i].Load() {
				w.WriteHeader(500)
			}
		})
	}
	r.serve(app("/a", web, tasks[0]))
	var done atomic.Bool
	var load sync.WaitGroup
	defer load.Wait()
	defer done.Store(true)
	for c, i := r.client(false), 0; i < 8; i++ {
		load.Go(func() {
			for !done.Load() {
				res, err := c.Post("http://web.test/", "", strings.NewReader("x"))
				if err != nil || res.Body.Close() != nil || res.StatusCode != 200 {
					t.Errorf("a request has failed: %v, %v", res, err)
					return
				}
			}
		})
	}
	for round := 1; round <= 100 && !t.Failed(); round++ {
		next := tasks[round%2]
		next.Task = dcos.TaskID(fmt.Sprint("t", round))
		stopped[round%2].Store(false)
		r.serve(app("/a", web, next))
		eventually(t, "the old task is idle", func() bool { return len(r.Status().Busy) == 0 })
		stopped[1-round%2].Store(true)
		before := served.Load()
		eventually(t, "requests go on", func() bool { return served.Load() > before || t.Failed() })
	}
}

func TestConnectionsToTasksAreUsedAgainAndThenClosed(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	var opened, closed atomic.Int32
	r.serve(app("/a", web, rawTask(t, "one", func(c *net.TCPConn) {
		opened.Add(1)
		defer closed.Add(1)
		for in := bufio.NewReader(c); ; fmt.Fprint(c, "HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\nHTTP/1.1 204 No Content\r\nKeep-Alive: timeout=5\r\n\r\n") {
			if _, err := http.ReadRequest(in); err != nil {
				return
			}
		}
	})))
	for c, i := r.client(false), 0; i < 50; i++ {
		if a := do(t, c, "GET", "http://web.test/", nil); a.StatusCode != 204 || a.Header.Get("Keep-Alive")+a.Header.Get("Link") != "" {
			t.Fatalf("%v %v", a, a.Header)
		}
	}
	if n := opened.Load(); n > 10 {
		t.Errorf("%d connections for 50 requests", n)
	}
	eventually(t, "idle connections are closed", func() bool { return closed.Load() == opened.Load() })
}

func TestRetiringSendsClientsAwayWithTheirAnswer(t *testing.T) {
	everyWay(t, web, echo, func(t *testing.T, r *rig, c *http.Client, url string) {
		do(t, c, "GET", url, nil)
		r.Keep(nil)
		r.Retire()
		if r.Idle() {
			t.Error("the idle connection was closed")
		}
		if a := do(t, c, "POST", url, strings.NewReader("x")); a.text != "POST web.test/ x" {
			t.Error(a)
		}
		eventually(t, "the client has left", r.Idle)
	})
}
