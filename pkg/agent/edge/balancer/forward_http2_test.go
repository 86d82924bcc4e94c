package balancer

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const frameHead, resetFrame = 9, 3

func frameOf(kind, flags byte, stream uint32, payload ...byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0, byte(len(payload) >> 8), byte(len(payload)), kind, flags}, stream), payload...)
}

// turningAway answers its first request of HTTP/2 with a frame, and the others with 200.
func turningAway(with []byte, requests *atomic.Int32) func(*net.TCPConn) {
	const preface, headers, settings, whole, ok = 24, 1, 4, 5, 0x88
	return func(c *net.TCPConn) {
		_, _ = c.Write(frameOf(settings, 0, 0))
		for head, skip := make([]byte, frameHead), int64(preface); ; skip = int64(binary.BigEndian.Uint16(head[1:])) {
			_, _ = io.CopyN(io.Discard, c, skip)
			switch _, err := io.ReadFull(c, head); {
			case err != nil:
				return
			case head[3] != headers:
			case requests.Add(1) == 1:
				_, _ = c.Write(with)
			default:
				_, _ = c.Write(frameOf(headers, whole, binary.BigEndian.Uint32(head[5:]), ok))
			}
		}
	}
}

func TestAPostOfHTTP2IsSentAgainOnlyIfItsTaskHasNotTakenIt(t *testing.T) {
	broken := frameOf(resetFrame, 0, 1, 0, 0, 0, protocolError)
	for name, row := range map[string]struct {
		method, body string
		frame        []byte
		status, sent int
	}{
		"a protocol error": {"POST", "pay", broken, 502, 1},
		"without a body":   {"POST", "", broken, 502, 1},
		"a GET":            {"GET", "", broken, 200, 2},
		"a refused stream": {"POST", "pay", frameOf(resetFrame, 0, 1, 0, 0, 0, 7), 200, 2},
		"GOAWAY":           {"POST", "pay", frameOf(7, 0, 0, make([]byte, 8)...), 200, 2},
	} {
		var requests atomic.Int32
		r := newRig(t)
		r.serve(app("/a", dcos.Route{Host: web.Host, Protocol: dcos.RouteHTTP2}, rawTask(t, "one", turningAway(row.frame, &requests))))
		if got := do(t, r.client(false), row.method, "http://web.test/", strings.NewReader(row.body)); got.StatusCode != row.status || int(requests.Load()) != row.sent {
			t.Errorf("%s: %v, after %d requests", name, got, requests.Load())
		}
	}
}
