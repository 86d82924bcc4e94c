package balancer

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

// closingTask closes a connection without a word once it has been idle for limit. A request
// that arrives within the given time before that meets the close, as it may over a network.
func closingTask(limit, within time.Duration, connections *atomic.Int32) func(*net.TCPConn) {
	return func(c *net.TCPConn) {
		connections.Add(1)
		for in, doomed := bufio.NewReader(c), (time.Time{}); ; {
			if _, err := http.ReadRequest(in); err != nil || !doomed.IsZero() && time.Now().After(doomed) {
				return
			}
			doomed = time.Now().Add(limit - within)
			fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
			_ = c.SetReadDeadline(time.Now().Add(limit))
		}
	}
}

func TestPostsDoNotFailAtATaskThatClosesEveryConnectionUnannounced(t *testing.T) {
	r := newRig(t)
	r.serve(app("/a", web, rawTask(t, "one", closingTask(time.Millisecond, time.Millisecond, new(atomic.Int32)))))
	failed := 0
	for c, i := r.client(false), 0; i < 100; i++ {
		if do(t, c, "POST", "http://web.test/", nil).StatusCode != 200 {
			failed++
		}
	}
	if failed > 2 { // a busy machine may keep the task from closing in time
		t.Errorf("%d of 100 requests failed", failed)
	}
}

func TestPostsStopMeetingTheCloseOfATaskWithAShortIdleTimeout(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.serve(app("/a", web, rawTask(t, "one", closingTask(500*time.Millisecond, 440*time.Millisecond, new(atomic.Int32)))))
	failed := 0
	for c, i := r.client(false), 0; i < 10; i++ {
		if do(t, c, "POST", "http://web.test/", nil).StatusCode != 200 {
			failed++
		}
		<-time.After(70 * time.Millisecond)
	}
	if failed > 1 {
		t.Errorf("%d of 10 requests failed, though the first showed when the task closes", failed)
	}
}

func TestPostsShareTheConnectionsOfATaskThatKeepsThem(t *testing.T) {
	r, connections := newRig(t), new(atomic.Int32)
	r.serve(app("/a", web, rawTask(t, "one", closingTask(time.Hour, 0, connections))))
	c := r.client(false)
	eventually(t, "20 requests need no new connection", func() bool {
		before := connections.Load()
		for range 20 {
			do(t, c, "POST", "http://web.test/", nil)
		}
		return connections.Load() == before
	})
}
