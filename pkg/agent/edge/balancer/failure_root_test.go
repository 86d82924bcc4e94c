//go:build root

package balancer

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// deafen makes a socket drop every packet, like a machine without power.
func deafen(fd int) error {
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET}})
}

func TestAPostGoesToAnotherTaskIfNothingWasSent(t *testing.T) {
	t.Parallel()
	for _, protocol := range []dcos.RouteProtocol{dcos.RouteHTTP, dcos.RouteHTTP2} {
		t.Run(fmt.Sprint("HTTP ", protocol+1), func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			closed, closedSocket := refusing(t, "closed")
			silent, silentSocket := refusing(t, "silent")
			if err := deafen(silentSocket); err != nil || unix.Listen(silentSocket, 8) != nil {
				t.Fatal(err)
			}
			route := dcos.Route{Host: "web.test", Protocol: protocol, Balance: dcos.BalanceRoundRobin}
			r.serve(app("/a", route, closed, silent, task(t, "good", echo)))
			for c, i := r.client(false), 0; i < 6; i++ {
				text := strings.Repeat("x", 1+(i+1)%2*smallBody)
				if a := do(t, c, "POST", "http://web.test/", strings.NewReader(text)); a.text != "POST web.test/ "+text {
					t.Fatal(a)
				}
			}
			if down := r.Status().Down; !slices.Equal(down, []dcos.TaskID{"closed", "silent"}) {
				t.Errorf("down are %v", down)
			}
			r.serve(app("/a", route, closed))
			if a := r.get("web.test", "/"); a.StatusCode != 502 || !strings.Contains(a.text, "cannot connect") || strings.Contains(a.text, "127.") {
				t.Errorf("with no task that listens: %v", a)
			}
			if err := unix.Listen(closedSocket, 8); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the task is up again", func() bool { return len(r.Status().Down) == 0 })
			r.serve(app("/a", route))
			if a := r.get("web.test", "/"); a.StatusCode != 503 || !strings.Contains(a.text, "no instance") {
				t.Errorf("with no task: %v", a)
			}
		})
	}
}

func TestARequestToAMachineThatFallsSilentEnds(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.serve(app("/a", web, rawTask(t, "dying", func(c *net.TCPConn) {
		_, _ = http.ReadRequest(bufio.NewReader(c))
		raw, _ := c.SyscallConn()
		_ = raw.Control(func(fd uintptr) { _ = deafen(int(fd)) })
		<-t.Context().Done()
	})))
	// The client has less patience than the route.
	if a := do(t, r.client(false), "POST", "http://web.test/", strings.NewReader("x")); a.StatusCode != 502 {
		t.Error(a)
	}
}
