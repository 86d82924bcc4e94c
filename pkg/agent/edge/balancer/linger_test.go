package balancer

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// The end of such a stream comes with a reset, on which curl drops the answer.
func TestARefusedUploadByHTTP2HasTimeToReadItsAnswer(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.serve(app("/a", web, rawTask(t, "one", func(c *net.TCPConn) {
		_, _ = http.ReadRequest(bufio.NewReader(c))
		fmt.Fprint(c, "HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n")
		<-t.Context().Done()
	})))
	for host, want := range map[string]int{"web.test": 413, "other.test": 404} {
		body, _ := io.Pipe()
		req, began := request(t, "PUT", "http://"+host+"/", body), time.Now()
		req.ContentLength = 1 << 20
		res, err := r.client(true).Do(req)
		if a := read(t, res, err); a.StatusCode != want || time.Since(began) < lingerTimeout {
			t.Errorf("%s: %v, and the stream ended after %v", host, a, time.Since(began))
		}
	}
}
