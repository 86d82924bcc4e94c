package balancer

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"testing"
)

func TestOneClientCannotTakeAllConnections(t *testing.T) {
	r := newRig(t)
	r.group.AcceptProxy, r.group.Trusted = true, []string{"127.0.0.0/8"}
	r.serve()
	var all []net.Conn
	served := func(from string) bool {
		c := dial(t, r.plain, "PROXY TCP6 "+from+" ::1 1 80\r\nGET "+HealthPath+" HTTP/1.1\r\nHost: a\r\n\r\n")
		all = append(all, c)
		_, err := http.ReadResponse(bufio.NewReader(c), nil)
		return err == nil
	}
	for i := range hostShare + 1 {
		if !served(fmt.Sprintf("2001:db8::%x", i)) {
			t.Fatalf("an edge with room refuses connection %d", i)
		}
	}
	r.open.Add(maxConnections / 2)
	if same, other := served("2001:db8::ffff"), served("2001:db8:1::1"); same || !other {
		t.Errorf("a crowded edge serves the same host: %t, and another: %t", same, other)
	}
	r.group.Trusted = append(r.group.Trusted, "2001:db8::/64")
	if r.serve(); !served("2001:db8::1") {
		t.Error("a trusted proxy is refused")
	}
	for _, c := range all {
		c.Close()
	}
	eventually(t, "all hosts are forgotten", func() bool {
		r.crowd.mu.Lock()
		defer r.crowd.mu.Unlock()
		return len(r.crowd.of) == 0
	})
}
